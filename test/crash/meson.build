# SPDX-License-Identifier: Apache-2.0
#
# Power cuts and damage: on virtual disks, and where the machine permits on a real file system.
wal_files = static_library('wal_files', 'wal_files.c', dependencies: [wal_model_dep, cmocka_dep],
  override_options: busy_code)
foreach name : ['wal_power_cut', 'wal_damage', 'wal_salvage', 'snapshot_power_cut']
  test('crash-' + name.replace('_', '-'),
    executable(name + '_test', name + '_test.c', link_with: wal_files,
      dependencies: [wal_model_dep, cmocka_dep]),
    suite: 'crash', timeout: 120)
endforeach

power_cut_fs = executable('power_cut_fs', 'power_cut_fs.c', dependencies: storage_dep)
test('crash-power-cut-fs', find_program('power_cut_fs.sh'), args: power_cut_fs, suite: 'disk',
  timeout: 60, is_parallel: false)
