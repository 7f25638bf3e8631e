command_lib = static_library('command', 'command.c', 'copy.c', 'erasure_steps.c', 'owned.c',
  'parts.c', 'restore.c', 'restore_moved.c', 'table_name.c',
  include_directories: src_inc, dependencies: [access_dep, etcd_dep, jobs_dep, pipelines_dep,
                 usage_dep])
command_dep = declare_dependency(link_with: command_lib, include_directories: src_inc,
  dependencies: [access_dep, etcd_dep, jobs_dep, pipelines_dep,
                 standby_dep, usage_dep])
