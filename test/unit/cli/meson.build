foreach name : ['args', 'settings', 'text', 'import', 'import_newest']
  test('cli-' + name, executable('cli_' + name + '_test', name + '_test.c',
    include_directories: inc, dependencies: [cli_dep, cmocka_dep],
    c_args: cc.get_supported_arguments('-Wno-unsuffixed-float-constants')),
    suite: 'unit/cli', timeout: 60)
endforeach
test('cli-row_kind', executable('cli_row_kind_test', 'row_kind_test.c',
  include_directories: inc, dependencies: [cli_dep, cmocka_dep],
  c_args: ['-DKEYS_H="@0@/src/state/kv/keys.h"'.format(meson.project_source_root())]),
  suite: 'unit/cli', timeout: 60)
