usage_lib = static_library('usage', 'charge.c', 'meters.c', 'prices.c', 'readers.c', 'worth.c',
  include_directories: src_inc, dependencies: [access_dep, catalog_dep, jobs_dep, pipelines_dep])
usage_dep = declare_dependency(link_with: usage_lib, include_directories: src_inc,
  dependencies: [access_dep, catalog_dep, jobs_dep, pipelines_dep])
