debug_sources = files('debug.c', 'sampler.c')
debug_deps = [recorder_dep]
