test('worker-compact-plan', executable('worker_compact_plan_test', 'compact_plan_test.c',
    dependencies: [worker_dep, cmocka_dep]),
  suite: 'unit/worker')
test('worker-age', executable('worker_age_test', 'age_test.c',
    dependencies: [worker_dep, cmocka_dep]),
  suite: 'unit/worker')
test('worker-remote-table', executable('worker_remote_table_test', 'remote_table_test.c',
    dependencies: [worker_dep, cmocka_dep]),
  suite: 'unit/worker')
test('worker-key-index', executable('worker_key_index_test', 'key_index_test.c',
    dependencies: [worker_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/worker')
