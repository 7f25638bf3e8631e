coord_lib = static_library('coord',
  'alarm.c', 'history.c', 'check.c', 'compact.c', 'contest.c', 'dispatch.c', 'fence.c', 'lease.c',
  'range.c', 'renewals.c', 'rows.c', 'sort.c', 'txn.c',
  'watch.c', 'watch_deliver.c', 'watch_hub.c', 'write.c',
  'restore.c',
  include_directories: src_inc, dependencies: [base_dep, kv_dep])
coord_dep = declare_dependency(link_with: coord_lib, include_directories: src_inc,
  dependencies: [base_dep, kv_dep])
