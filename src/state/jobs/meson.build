jobs_lib = static_library('jobs',
  'define.c', 'end.c', 'fields.c', 'gpus.c', 'guard.c', 'lease.c', 'list.c', 'names.c', 'oldest.c',
  'input.c', 'kinds.c', 'placement.c', 'pool.c',
  'preempt.c', 'queue.c', 'repair_rows.c', 'rows.c', 'schedule.c', 'shape.c', 'task_log.c',
  'tick.c', 'trigger.c', 'waiting.c',
  include_directories: src_inc, dependencies: [base_dep, kv_dep], override_options: busy_code)
jobs_dep = declare_dependency(link_with: jobs_lib, include_directories: src_inc,
  dependencies: [base_dep, kv_dep])
