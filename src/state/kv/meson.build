kv_lib = static_library('kv',
  'batch.c', 'cluster_version.c', 'digest.c', 'inflight.c', 'keys.c', 'mem_store.c', 'name_rule.c',
  'overlay.c', 'payload.c', 'row_map.c', 'row_reader.c',
  include_directories: src_inc, dependencies: [base_dep, xxhash_dep], override_options: busy_code)
kv_dep = declare_dependency(link_with: kv_lib, include_directories: src_inc,
  dependencies: base_dep)
