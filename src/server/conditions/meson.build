conditions_lib = static_library('conditions', 'board.c', 'finding.c', 'gauges.c', 'list.c',
  include_directories: src_inc, dependencies: [base_dep, env_dep, threads_dep])
conditions_dep = declare_dependency(link_with: conditions_lib, include_directories: src_inc,
  dependencies: [base_dep, env_dep, threads_dep])
