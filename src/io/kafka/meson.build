kafka_lib = static_library('kafka',
  'batches.c', 'fetch.c', 'kafka.c', 'link.c', 'metadata.c', 'offsets.c', 'unpack.c',
  include_directories: src_inc,
  dependencies: [base_dep, env_dep, net_dep, isal_dep, lz4_dep, zstd_dep])
kafka_dep = declare_dependency(link_with: kafka_lib, include_directories: src_inc,
  dependencies: [base_dep, env_dep, net_dep])
