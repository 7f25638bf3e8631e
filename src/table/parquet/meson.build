parquet_lib = static_library('parquet',
  'bloom.c', 'bound.c', 'cells.c', 'decode.c', 'dictionary.c', 'footer.c', 'gpu_layout.c',
  'layout.c', 'lineage.c', 'regroup.c', 'relabel.c',
  'metrics.c', 'move.c', 'offset_index.c', 'pages.c', 'parquet.c', 'position_file.c', 'records.c',
  'rle.c', 'splice.c', 'thrift.c', 'tree.c', 'writer.c',
  include_directories: src_inc, dependencies: [iceberg_dep, isal_dep, zstd_dep],
  override_options: busy_code)
parquet_dep = declare_dependency(link_with: parquet_lib, dependencies: [iceberg_dep])
