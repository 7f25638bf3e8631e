formats_lib = static_library('formats',
  'avro_row.c', 'avro_schema.c', 'connect.c', 'csv.c', 'debezium.c', 'format.c',
  'proto_descriptor.c', 'proto_row.c', 'proto_schema.c', 'proto_tokens.c', 'row_text.c',
  'schemas.c', 'shape.c',
  include_directories: src_inc,
  dependencies: [base_dep, lake_dep, net_dep, object_dep, streams_dep])
formats_dep = declare_dependency(link_with: formats_lib, include_directories: src_inc,
  dependencies: [base_dep, lake_dep, net_dep, object_dep, streams_dep])
