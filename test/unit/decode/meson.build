formats_bed = static_library('formats_bed', 'bed.c', dependencies: [decode_dep, cmocka_dep])
test('formats-fixtures', executable('formats_fixtures_test', 'fixtures_test.c',
    link_with: formats_bed, dependencies: [decode_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/decode',
  env: {'TARN_FIXTURES': meson.project_source_root() / 'test/fixtures/formats'})
test('formats-text', executable('formats_text_test', 'text_test.c', link_with: formats_bed,
    dependencies: [decode_dep, cmocka_dep]),
  suite: 'unit/decode')
test('formats-binary', executable('formats_binary_test', 'binary_test.c', link_with: formats_bed,
    dependencies: [decode_dep, cmocka_dep]),
  suite: 'unit/decode', timeout: 120)
test('formats-registries', executable('formats_registries_test', 'registries_test.c',
    link_with: formats_bed, dependencies: [decode_dep, cmocka_dep]),
  suite: 'unit/decode')
