# The fuzzer uses the judge, too.
relocate_judge_dep = declare_dependency(
  link_with: static_library('relocate_judge', 'judge.c', dependencies: relocate_dep),
  include_directories: include_directories('.'), dependencies: relocate_dep)
test('relocate', executable('relocate_test', 'relocate_test.c', link_with: lake_support,
    include_directories: include_directories('../iceberg'),
    dependencies: [relocate_judge_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/relocate', timeout: 120,
  env: {'TARN_FIXTURES': meson.project_source_root() / 'test/fixtures'})
