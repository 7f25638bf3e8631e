# Requests over a store in memory.
coord_fixture = static_library('coord_fixture', 'coord_fixture.c',
  dependencies: [etcd_dep, kv_dep, base_dep])
coord_fixture_dep = declare_dependency(link_with: coord_fixture,
  include_directories: include_directories('.'), dependencies: [etcd_dep, kv_dep, base_dep])

foreach name : ['kv', 'txn', 'history', 'lease', 'watch', 'contest']
  test('coord-' + name,
    executable('coord_' + name + '_test', name + '_test.c',
      dependencies: [coord_fixture_dep, test_support_dep, cmocka_dep]),
    suite: 'unit/etcd', timeout: 60)
endforeach

test('coord-fence',
  executable('coord_fence_test', 'fence_test.c', dependencies: [coord_fixture_dep, cmocka_dep]),
  suite: 'unit/etcd', timeout: 60)

test('coord-long-keys',
  executable('coord_long_keys_test', 'long_keys_test.c',
    dependencies: [coord_fixture_dep, cmocka_dep]),
  suite: 'unit/etcd', timeout: 60)
