rows_lib = static_library('rows',
  'rows.c', 'rows_files.c', 'rows_grow.c', 'rows_rewrite.c', 'rows_schema.c', 'rows_shred.c',
  'rows_store.c', 'rows_table.c', 'rows_text.c', 'rows_value.c',
  include_directories: src_inc, dependencies: [parquet_dep])
rows_dep = declare_dependency(link_with: rows_lib, dependencies: [parquet_dep])
