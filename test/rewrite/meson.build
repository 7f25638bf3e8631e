# Runs the engine for test/rewrite/run.py; test/suites/rewrite.sh starts it.
executable('engine-drive', 'engine_drive.c', dependencies: [engine_dep, threads_dep])
