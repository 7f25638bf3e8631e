avro_lib = static_library('avro',
  'avro.c', 'avro_codec.c', 'avro_edit.c', 'avro_flat.c', 'avro_json.c', 'avro_plan.c',
  'avro_schema.c', 'avro_write.c',
  include_directories: src_inc, dependencies: [base_dep, isal_dep, zstd_dep],
  override_options: busy_code)
avro_dep = declare_dependency(link_with: avro_lib, dependencies: base_dep)
