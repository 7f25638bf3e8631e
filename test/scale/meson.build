executable('make-manifests', 'make_manifests.c', dependencies: iceberg_dep)
