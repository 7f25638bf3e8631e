test('clustering', executable('clustering_test', 'clustering_test.c',
    dependencies: [clustering_dep, cmocka_dep]),
  suite: 'unit/clustering')
