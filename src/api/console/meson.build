console_sources = files('console.c')
