# Runs the engine for test/rewrite/run.py; test/suites/rewrite.sh starts it.
executable('engine-drive', 'engine_drive.c', dependencies: [duckdb_dep, threads_dep])
