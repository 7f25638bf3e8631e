test('formats', executable('foreign_formats_test', 'formats_test.c',
    dependencies: [memory_store_dep, hive_dep, cmocka_dep]),
  suite: 'unit/foreign')
test('foreign_names', executable('foreign_names_test', 'names_test.c',
    dependencies: [hive_dep, cmocka_dep]),
  suite: 'unit/foreign')
test('delta_copying', executable('delta_copying_test', 'delta_copying_test.c',
    dependencies: [memory_store_dep, cmocka_dep]),
  suite: 'unit/foreign')
