streams_lib = static_library('streams', 'definition.c',
  include_directories: src_inc, dependencies: [catalog_dep, jobs_dep])
streams_dep = declare_dependency(link_with: streams_lib, include_directories: src_inc,
  dependencies: [catalog_dep, jobs_dep])
