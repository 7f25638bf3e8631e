# One static library per folder, lowest layer first (docs/ARCHITECTURE.md).
src_inc = include_directories('.')
foreach folder : ['base', 'bolt', 'raft', 'kv', 'schema', 'catalog', 'coord', 'jobs', 'streams',
                  'access', 'command', 'env', 'storage', 'net', 'node', 'object', 'lake', 'parquet',
                  'rows', 'formats', 'kafka', 'engine', 'plan', 'services', 'worker', 'auth',
                  'recorder', 'api', 'cli']
  if fs.exists(folder / 'meson.build')
    subdir(folder)
  endif
endforeach
