formats_lib = static_library('formats', 'format.c',
  include_directories: src_inc, dependencies: [base_dep, lake_dep, net_dep, streams_dep])
formats_dep = declare_dependency(link_with: formats_lib, include_directories: src_inc,
  dependencies: [base_dep, lake_dep, net_dep, streams_dep])
