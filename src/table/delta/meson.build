delta_lib = static_library('delta',
  'actions.c', 'checkpoint.c', 'columns.c', 'copying.c', 'log.c', 'paths.c', 'properties.c',
  'settings.c',
  'state.c', 'tally.c', 'tidy.c', 'values.c', 'vector.c', 'whole.c', 'from_iceberg/changes.c',
  'from_iceberg/definition.c', 'from_iceberg/files.c', 'from_iceberg/prepare.c',
  'from_iceberg/checks.c', 'from_iceberg/features.c', 'from_iceberg/limits.c',
  'from_iceberg/mapping.c', 'from_iceberg/overwrites.c', 'parsed_stats.c',
  'from_iceberg/schema.c', 'from_iceberg/text.c',
  'from_iceberg/configuration.c', 'to_iceberg/commit.c', 'to_iceberg/draft.c',
  'to_iceberg/follow.c', 'to_iceberg/rules.c', 'to_iceberg/spelling.c',
  include_directories: src_inc, dependencies: [foreign_dep])
delta_dep = declare_dependency(link_with: delta_lib, dependencies: [foreign_dep])
