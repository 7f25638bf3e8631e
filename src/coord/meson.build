coord_lib = static_library('coord',
  'check.c', 'compact.c', 'dispatch.c', 'range.c', 'rows.c', 'sort.c', 'txn.c', 'write.c',
  'fence.c',
  include_directories: src_inc, dependencies: [base_dep, kv_dep])
coord_dep = declare_dependency(link_with: coord_lib, include_directories: src_inc,
  dependencies: [base_dep, kv_dep])
