streams_lib = static_library('streams',
  'commit.c', 'definition.c', 'history.c', 'pipeline.c', 'report.c', 'rewind.c', 'rows.c', 'show.c',
  'spread.c', 'tables.c', 'tasks.c',
  include_directories: src_inc, dependencies: [catalog_dep, jobs_dep])
streams_dep = declare_dependency(link_with: streams_lib, include_directories: src_inc,
  dependencies: [catalog_dep, jobs_dep])
