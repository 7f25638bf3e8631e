relocate_lib = static_library('relocate',
  'deletes.c', 'manifests.c', 'places.c',
  include_directories: src_inc, dependencies: [parquet_dep], override_options: busy_code)
relocate_dep = declare_dependency(link_with: relocate_lib, dependencies: [parquet_dep])
