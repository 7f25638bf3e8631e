test('route', executable('api_route_test', 'route_test.c',
    dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
test('etcd_wire', executable('api_etcd_wire_test', 'etcd_wire_test.c',
    dependencies: [api_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/api')
test('sign_check', executable('api_sign_check_test', 'sign_check_test.c',
    dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
test('origin', executable('api_origin_test', 'origin_test.c',
    dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
test('forward_wire', executable('api_forward_wire_test', 'forward_wire_test.c',
    dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
test('pool_job', executable('api_pool_job_test', 'pool_job_test.c',
    dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
test('tag', executable('api_tag_test', 'tag_test.c', dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
test('vend', executable('api_vend_test', 'vend_test.c', '../object_store/fake_http.c',
    include_directories: include_directories('../object_store'),
    dependencies: [api_dep, threads_dep, cmocka_dep]),
  suite: 'unit/api')
test('unity', executable('api_unity_test', 'unity_test.c', dependencies: [api_dep, cmocka_dep]),
  suite: 'unit/api')
