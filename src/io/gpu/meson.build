# Only hwloc's headers are needed: the library is loaded at run time.
gpu_lib = static_library('gpu', 'hold.c', 'hwloc.c', 'machine.c',
  include_directories: src_inc, dependencies: [base_dep, jobs_dep, dl_dep])
gpu_dep = declare_dependency(link_with: gpu_lib, include_directories: src_inc,
  dependencies: [base_dep, jobs_dep, dl_dep])
