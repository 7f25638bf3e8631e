plan_lib = static_library('plan',
  'lists.c', 'page.c', 'request.c', 'scan.c', 'specs.c', 'token.c', 'write.c',
  include_directories: src_inc, dependencies: [catalog_dep, scan_dep])
plan_dep = declare_dependency(link_with: plan_lib, dependencies: [catalog_dep, scan_dep])
