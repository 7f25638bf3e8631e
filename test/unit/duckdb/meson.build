test('engine', executable('engine_test', 'engine_test.c',
    dependencies: [duckdb_dep, test_support_dep, cmocka_dep, dl_dep]),
  suite: 'unit/duckdb', timeout: 60)
