bolt_lib = static_library('bolt', 'bolt_read.c', 'bolt_write.c',
  include_directories: src_inc, dependencies: base_dep)
bolt_dep = declare_dependency(link_with: bolt_lib, include_directories: src_inc,
  dependencies: base_dep)
