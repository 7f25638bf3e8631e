scan_lib = static_library('scan',
  'deletes.c', 'entries.c', 'expr.c', 'file_json.c', 'filter.c', 'health.c', 'partitions.c',
  'dropped.c', 'project.c', 'spec.c', 'table_scan.c', 'where.c',
  include_directories: src_inc, dependencies: iceberg_dep)
scan_dep = declare_dependency(link_with: scan_lib, dependencies: iceberg_dep)
