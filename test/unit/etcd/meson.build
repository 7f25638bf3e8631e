# Requests over a store in memory.
keyspace_fixture = static_library('keyspace_fixture', 'keyspace_fixture.c',
  dependencies: [etcd_dep, kv_dep, base_dep])
keyspace_fixture_dep = declare_dependency(link_with: keyspace_fixture,
  include_directories: include_directories('.'), dependencies: [etcd_dep, kv_dep, base_dep])

foreach name : ['kv', 'txn', 'history', 'lease', 'watch', 'contest']
  test('keyspace-' + name,
    executable('keyspace_' + name + '_test', name + '_test.c',
      dependencies: [keyspace_fixture_dep, test_support_dep, cmocka_dep]),
    suite: 'unit/etcd', timeout: 60)
endforeach

test('keyspace-fence',
  executable('keyspace_fence_test', 'fence_test.c',
    dependencies: [keyspace_fixture_dep, cmocka_dep]),
  suite: 'unit/etcd', timeout: 60)

test('keyspace-long-keys',
  executable('keyspace_long_keys_test', 'long_keys_test.c',
    dependencies: [keyspace_fixture_dep, cmocka_dep]),
  suite: 'unit/etcd', timeout: 60)
