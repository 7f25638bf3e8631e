test('streams', executable('streams_test', 'streams_test.c',
    dependencies: [command_dep, jobs_fixture_dep, cmocka_dep]),
  suite: 'unit/pipelines', timeout: 180)
