clustering_lib = static_library('clustering', 'axis.c', 'curve.c', 'groups.c', 'keys.c', 'search.c',
  'shape.c', include_directories: src_inc, dependencies: [scan_dep])
clustering_dep = declare_dependency(link_with: clustering_lib, dependencies: [scan_dep])
