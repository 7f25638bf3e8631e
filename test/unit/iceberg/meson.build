lake_support = static_library('lake_test_support', 'lake_support.c',
  dependencies: [iceberg_dep, cmocka_dep])
fixtures_env = environment({'TARN_FIXTURES': meson.project_source_root() / 'test/fixtures/avro'})
test('positions', executable('lake_positions_test', 'positions_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('moved-deletes', executable('lake_moved_deletes_test', 'moved_deletes_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('theta', executable('lake_theta_test', 'theta_test.c', dependencies: [iceberg_dep,
  cmocka_dep]),
  suite: 'unit/iceberg')
test('partition-stats', executable('lake_partition_stats_test', 'partition_stats_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('puffin', executable('lake_puffin_test', 'puffin_test.c', link_with: lake_support,
    dependencies: [iceberg_dep, zstd_dep, cmocka_dep]),
  suite: 'unit/iceberg',
  env: {'TARN_FIXTURES': meson.project_source_root() / 'test/fixtures/puffin'})
test('manifest', executable('lake_manifest_test', 'manifest_test.c', link_with: lake_support,
    dependencies: [iceberg_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/iceberg', env: fixtures_env, timeout: 120)
test('avro', executable('lake_avro_test', 'avro_test.c', link_with: lake_support,
    dependencies: [iceberg_dep, zlib_dep, zstd_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('append-list', executable('lake_append_list_test', 'append_list_test.c',
    link_with: lake_support, dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg', env: fixtures_env)
test('data-file', executable('lake_data_file_test', 'data_file_test.c', link_with: lake_support,
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg', env: fixtures_env)
test('value', executable('lake_value_test', 'value_test.c', dependencies: [iceberg_dep,
  cmocka_dep]),
  suite: 'unit/iceberg')
test('manifest-entries', executable('lake_manifest_entries_test', 'manifest_entries_test.c',
    link_with: lake_support, dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg', env: fixtures_env)
test('replace', executable('lake_replace_test', 'replace_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('snapshot-walk', executable('lake_snapshot_walk_test', 'snapshot_walk_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('snapshot-difference', executable('lake_snapshot_difference_test',
    'snapshot_difference_test.c', dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('table', executable('lake_table_test', 'table_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
test('erased', executable('lake_erased_test', 'erased_test.c',
    dependencies: [iceberg_dep, cmocka_dep]),
  suite: 'unit/iceberg')
