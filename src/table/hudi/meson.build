hudi_lib = static_library('hudi',
  'archive.c', 'follow.c', 'groups.c', 'partitions.c', 'schema.c', 'timeline.c',
  include_directories: src_inc, dependencies: [foreign_dep])
hudi_dep = declare_dependency(link_with: hudi_lib, dependencies: [foreign_dep])
