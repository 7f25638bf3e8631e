hive_lib = static_library('hive',
  'adopt.c', 'binary.c', 'filter.c', 'names.c', 'structs.c', 'types.c',
  include_directories: src_inc, dependencies: [hudi_dep])
hive_dep = declare_dependency(link_with: hive_lib, dependencies: [hudi_dep])
