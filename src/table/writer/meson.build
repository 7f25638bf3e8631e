writer_lib = static_library('writer',
  'rows.c', 'rows_files.c', 'rows_grow.c',
  'rows_names.c', 'rows_rewrite.c', 'rows_schema.c', 'rows_sent.c',
  'rows_shred.c', 'rows_store.c', 'rows_table.c', 'rows_text.c', 'rows_time.c', 'rows_value.c',
  include_directories: src_inc, dependencies: [parquet_dep], override_options: busy_code)
writer_dep = declare_dependency(link_with: writer_lib, dependencies: [parquet_dep])
