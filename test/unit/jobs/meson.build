# Requests over a store in memory, with the invariants looked at after each.
jobs_fixture = static_library('jobs_fixture', 'jobs_fixture.c',
  dependencies: [jobs_dep, kv_dep, base_dep])
jobs_fixture_dep = declare_dependency(link_with: jobs_fixture,
  include_directories: include_directories('.'), dependencies: [jobs_dep, kv_dep, base_dep])

foreach name : ['task', 'defaults', 'broken', 'row_bytes', 'task_log', 'schedule', 'random', 'many']
  test('jobs-' + name,
    executable('jobs_' + name + '_test', name + '_test.c',
      dependencies: [jobs_fixture_dep, cmocka_dep]),
    suite: 'unit/jobs', timeout: 180)
endforeach
