services_support = static_library('services_test_support', 'services_support.c',
  dependencies: [background_dep, env_dep, threads_dep, cmocka_dep])
foreach name : ['publisher', 'purge_files', 'delayed_delete', 'maintenance', 'stored_input',
                'loop']
  slow_store = name == 'publisher' ? ['../object_store/fake_http.c',
  '../object_store/fake_s3.c'] : []
  test(name == 'maintenance' ? 'services-maintenance' : name,
    executable('services_' + name + '_test', [name + '_test.c'] + slow_store,
      include_directories: include_directories('../iceberg', '../object_store'),
      link_with: [services_support, lake_support],
      dependencies: [background_dep, env_dep, storage_dep, threads_dep, cmocka_dep]),
    suite: 'unit/background', timeout: 120)
endforeach
test('deletion', executable('services_deletion_test', 'deletion_test.c', 'deletion_world.c',
    include_directories: include_directories('../iceberg'), link_with: lake_support,
    dependencies: [catalog_fixture_dep, background_dep, cmocka_dep]),
  suite: 'unit/background', timeout: 120)
test('body_cache', executable('services_body_cache_test', 'body_cache_test.c',
    dependencies: [background_dep, cmocka_dep]),
  suite: 'unit/background')
test('document', executable('services_document_test', 'document_test.c',
    '../catalog/table_support.c', include_directories: include_directories('../catalog'),
    dependencies: [catalog_fixture_dep, background_dep, zlib_dep, zstd_dep, cmocka_dep]),
  suite: 'unit/background')
test('name_filter', executable('services_name_filter_test', 'name_filter_test.c',
    dependencies: [background_dep, cmocka_dep]),
  suite: 'unit/background')
test('journal', executable('services_journal_test', 'journal_test.c',
    dependencies: [background_dep, cmocka_dep]),
  suite: 'unit/background')
test('file_set', executable('meter_file_set_test', 'file_set_test.c',
    dependencies: [memory_store_dep, background_dep, cmocka_dep]),
  suite: 'unit/background')
