# One static library per folder, lowest layer first (tools/layers.txt).
src_inc = include_directories('.')
foreach folder : [
  'base',
  'table/schema', 'table/avro', 'table/iceberg', 'table/scan', 'table/parquet', 'table/writer',
  'table/relocate', 'table/foreign', 'table/hudi', 'table/delta', 'table/hive', 'table/rewrite',
  'table/clustering',
  'state/kv', 'state/catalog', 'state/etcd', 'state/jobs', 'state/pipelines', 'state/access',
  'state/usage', 'state/standby', 'state/command',
  'io/env', 'io/net', 'io/cloud', 'io/object_store', 'io/kafka', 'io/pulsar', 'io/removal',
  'io/gpu', 'io/catalog', 'io/offload',
  'replica/raft', 'replica/storage', 'replica/node',
  'worker/decode', 'worker/duckdb', 'worker',
  'server/bolt', 'server/plan', 'server/background', 'server/auth', 'server/conditions',
  'server/recorder', 'server/api',
  'cli']
  subdir(folder)
endforeach
