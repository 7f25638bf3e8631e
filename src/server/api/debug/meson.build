debug_sources = files('debug.c', 'sampler.c')
debug_deps = [conditions_dep, recorder_dep]
