test('plan-project', executable('plan_project_test', 'project_test.c',
    dependencies: [scan_dep, cmocka_dep]),
  suite: 'unit/scan', timeout: 120)
test('plan-where', executable('plan_where_test', 'where_test.c',
    dependencies: [scan_dep, cmocka_dep]),
  suite: 'unit/scan')
test('table-scan', executable('table_scan_test', 'table_scan_test.c',
    dependencies: [scan_dep, cmocka_dep]),
  suite: 'unit/scan')
