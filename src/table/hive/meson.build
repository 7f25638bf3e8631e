hive_lib = static_library('hive',
  'avro_columns.c', 'statistics.c',
  'adopt.c', 'binary.c', 'filter.c', 'names.c', 'stream_log.c', 'structs.c', 'types.c',
  include_directories: src_inc, dependencies: [delta_dep, hudi_dep])
hive_dep = declare_dependency(link_with: hive_lib, dependencies: [delta_dep, hudi_dep])
