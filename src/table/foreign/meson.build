foreign_lib = static_library('foreign',
  'column_ids.c', 'by_name.c', 'choices.c',
  'calendar.c', 'columns.c', 'documents.c', 'draft.c', 'entries.c', 'footers.c', 'keys.c',
  'locate.c', 'new_files.c', 'old_files.c', 'partition_values.c', 'snapshot.c', 'store.c',
  'mapping.c', 'partition_bounds.c', 'parts.c',
  include_directories: src_inc, dependencies: [writer_dep, relocate_dep])
foreign_dep = declare_dependency(link_with: foreign_lib, dependencies: [writer_dep, relocate_dep])
