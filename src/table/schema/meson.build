schema_lib = static_library('schema',
  'field_names.c', 'name_mapping.c', 'partition.c', 'partition_transform.c', 'schema.c',
  'schema_fresh.c',
  'schema_same.c', 'schema_type.c', 'schema_validate.c', 'schema_write.c', 'sort.c',
  include_directories: src_inc, dependencies: base_dep)
schema_dep = declare_dependency(link_with: schema_lib, include_directories: src_inc,
  dependencies: base_dep)
