# Splices real files, for test/suites/parquet.sh and for measuring.
executable('splice-files', 'splice_files.c', dependencies: [parquet_dep])
# Writes JSON rows as the files of a table, for the same suite and for measuring.
executable('write-rows', 'write_rows.c', dependencies: [writer_dep])
