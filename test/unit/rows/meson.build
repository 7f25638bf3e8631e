test('rows', executable('rows_test', 'rows_test.c',
    dependencies: [rows_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/rows', timeout: 120)
