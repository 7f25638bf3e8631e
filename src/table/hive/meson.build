hive_lib = static_library('hive',
  'binary.c', 'filter.c', 'names.c', 'structs.c', 'types.c',
  include_directories: src_inc, dependencies: [base_dep])
hive_dep = declare_dependency(link_with: hive_lib, dependencies: [base_dep])
