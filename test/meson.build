# SPDX-License-Identifier: Apache-2.0
#
# test/unit/<folder>/meson.build, where it exists, lists the unit tests of the folder of that name
# in src/.  One entry:
#
#   test('arena',
#     executable('base_arena_test', 'arena_test.c', dependencies: [base_dep, cmocka_dep]),
#     suite: 'unit/base')
#
# `./dev test` asks cmocka for TAP and counts each case; a program without TAP counts as one.

if cmocka_dep.found()
  # test/support holds what tests of several folders share; test/crash cuts the power.
  foreach folder : ['support', 'crash']
    if fs.exists(folder / 'meson.build')
      subdir(folder)
    endif
  endforeach
  foreach folder : ['base', 'bolt', 'env', 'raft', 'kv', 'schema', 'catalog', 'etcd', 'jobs',
                    'pipelines', 'access', 'command', 'storage', 'net', 'node', 'object_store',
                    'iceberg', 'foreign', 'parquet', 'writer', 'decode', 'duckdb', 'scan', 'worker',
                    'background', 'auth', 'recorder', 'usage', 'api', 'cli', 'bench', 'sim',
                    'relocate', 'clustering']
    if fs.exists('unit' / folder / 'meson.build')
      subdir('unit' / folder)
    endif
  endforeach
  # every interleaving of concurrent requests against the catalog
  if fs.exists('permutation/meson.build')
    subdir('permutation')
  endif
endif

# Programs that the suites of these names drive.
subdir('stores')
subdir('rewrite')
subdir('gpu')
subdir('scale')
subdir('parquet')
