duckdb_lib = static_library('duckdb',
  'column_types.c', 'convert.c', 'convert_fields.c', 'convert_select.c', 'convert_tally.c',
  'conversion.c', 'convert_text.c', 'filter.c',
  'columns.c', 'cut.c', 'distinct.c', 'engine.c', 'equality.c', 'files.c', 'functions.c',
  'inputs.c', 'json_rows.c', 'library.c', 'moves.c', 'order.c', 'parting.c', 'position_deletes.c',
  'program_request.c', 'program_result.c', 'project.c',
  'read_rows.c', 'regroup_files.c', 'rewrite.c', 'rewrite_regroup.c', 'rewrite_sql.c',
  'scan.c', 'show_rows.c', 'slices.c',
  'sql.c', 'values.c',
  include_directories: src_inc,
  dependencies: [base_dep, env_dep, net_dep, parquet_dep, decode_dep, clustering_dep, dl_dep])
duckdb_dep = declare_dependency(link_with: duckdb_lib,
  dependencies: [base_dep, env_dep, net_dep, parquet_dep, decode_dep, clustering_dep])
