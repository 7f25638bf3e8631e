# SPDX-License-Identifier: Apache-2.0
#
# fuzz/NAME_fuzz.c defines LLVMFuzzerTestOneInput; fuzz/corpus/NAME holds its inputs, among them
# each one that ever failed.  With -Dfuzz=true (./dev fuzz NAME) a target is a libFuzzer program; in
# every other build it is linked with replay.c and runs its corpus as a test.

fuzz_targets = {
  'avro': [iceberg_dep],
  'aws_profile': [cloud_dep],
  'cells': [decode_dep],
  'clustering': [catalog_dep],
  'etcd_file': [api_dep],
  'etcd_proto': [api_dep],
  'fence': [etcd_dep],
  'formats': [decode_dep],
  'grpc': [net_dep],
  'http2': [net_dep],
  'http_request': [net_dep],
  'json': [base_dep],
  'jwt': [auth_dep],
  # 'NAME': [the dependencies of NAME_fuzz.c],
  'kv_payload': [kv_dep],
  'location': [catalog_dep],
  'node_wire': [node_dep],
  'otlp': [net_dep],
  'packs': [catalog_dep],
  'parquet': [parquet_dep],
  'peer_frame': [net_dep],
  'positions': [iceberg_dep],
  'puffin': [iceberg_dep],
  'plan_filter': [scan_dep],
  'recorder': [recorder_dep],
  'route': [api_dep],
  'rows': [writer_dep],
  'schema': [catalog_dep],
  'spec': [catalog_dep],
  'view': [catalog_dep],
  'where': [scan_dep],
  'snapshot_manifest': [storage_dep],
  'wal_frame': [storage_dep],
  'zone': [base_dep],
}

if is_variable('catalog_fixture_dep') # the tests are built
  fuzz_targets += {
    'access': [access_fixture_dep],
    'commit_request': [catalog_fixture_dep],
    'delta': [memory_store_dep],
    'history': [catalog_fixture_dep],
    'hive': [hive_dep],
    'hudi': [memory_store_dep, hudi_dep],
    'offload': [memory_store_dep, offload_dep],
    'relocate': [relocate_judge_dep],
    'streams': [command_dep, jobs_fixture_dep],
    'table_metadata': [catalog_fixture_dep],
  }
endif

# Their inputs hold JSON.
json_targets = ['access', 'formats', 'recorder', 'rows', 'streams']

foreach name, deps : fuzz_targets
  if get_option('fuzz')
    executable(name + '_fuzz', name + '_fuzz.c', name in json_targets ? ['json_mutator.c'] : [],
      include_directories: inc, dependencies: deps, link_args: fuzz_link_args)
  else
    replay = executable(name + '_fuzz', name + '_fuzz.c', 'replay.c', include_directories: inc,
      dependencies: deps)
    test('fuzz-' + name, replay, args: meson.current_source_dir() / 'corpus' / name,
      suite: 'fuzz', timeout: 120)
  endif
endforeach
