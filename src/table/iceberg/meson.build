iceberg_lib = static_library('iceberg',
  'append_check.c',
  'append_list.c', 'data_file.c', 'manifest.c', 'manifest_entries.c', 'manifest_spec.c',
  'manifest_write.c', 'moved_deletes.c', 'new_file.c', 'partition_stats.c', 'positions.c',
  'positions_format.c', 'puffin.c', 'replace.c', 'rewrite_manifests.c', 'snapshot_write.c',
  'stored_names.c', 'table.c', 'theta.c', 'time_text.c', 'transform.c', 'value.c',
  'defaults.c', 'delete_check.c', 'erased.c',
  'snapshot_history.c', 'ref_moves.c', 'snapshot_read.c',
  'snapshot_walk.c', 'snapshot_difference.c', 'snapshot_facts.c', 'repeated_deletes.c',
  include_directories: src_inc, dependencies: [avro_dep, schema_dep, zstd_dep],
  override_options: busy_code)
iceberg_dep = declare_dependency(link_with: iceberg_lib, dependencies: [avro_dep, schema_dep])
