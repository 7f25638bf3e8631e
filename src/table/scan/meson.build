scan_lib = static_library('scan',
  'deletes.c', 'expr.c', 'file_json.c', 'filter.c', 'project.c', 'spec.c', 'where.c',
  include_directories: src_inc, dependencies: iceberg_dep)
scan_dep = declare_dependency(link_with: scan_lib, dependencies: iceberg_dep)
