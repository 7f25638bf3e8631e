foreach name : ['policy', 'boundary', 'passwords']
  test(name, executable('access_' + name + '_test', name + '_test.c',
    dependencies: [access_dep, cmocka_dep]),
    suite: 'unit/access')
endforeach

access_fixture_lib = static_library('access_fixture', 'access_fixture.c', dependencies: command_dep)
access_fixture_dep = declare_dependency(link_with: access_fixture_lib,
  include_directories: include_directories('.'), dependencies: command_dep)
test('grants', executable('access_grants_test', 'grants_test.c',
    dependencies: [access_fixture_dep, test_support_dep, cmocka_dep]),
  suite: 'unit/access')
