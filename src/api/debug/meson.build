debug_sources = files('debug.c')
debug_deps = []
