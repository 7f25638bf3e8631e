kafka_lib = static_library('kafka', 'kafka.c', 'kafka_read.c', 'library.c',
  include_directories: src_inc, dependencies: [base_dep, dl_dep])
kafka_dep = declare_dependency(link_with: kafka_lib, include_directories: src_inc,
  dependencies: [base_dep, dl_dep])
