test('rows', executable('rows_test', 'rows_test.c',
    dependencies: [writer_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/writer', timeout: 120)
