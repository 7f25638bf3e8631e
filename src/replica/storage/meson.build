storage_lib = static_library('storage',
  'lmdb_fail.c', 'lmdb_files.c', 'lmdb_grow.c',
  'lmdb_memory.c', 'lmdb_snapshot.c', 'lmdb_store.c', 'lmdb_trim.c',
  'wal.c', 'wal_append.c', 'wal_check.c', 'wal_checkpoint.c', 'wal_files.c', 'wal_format.c',
  'wal_measure.c', 'wal_memory.c', 'wal_prepare.c', 'wal_read.c', 'wal_recover.c', 'wal_salvage.c',
  'wal_segment.c', 'wal_spares.c', 'wal_state.c',
  'snapshot.c', 'snapshot_manifest.c', 'snapshot_restore.c', 'snapshot_transfer.c',
  'state_lmdb.c', 'state_mem.c',
  include_directories: src_inc,
  dependencies: [base_dep, kv_dep, env_dep, lmdb_dep, xxhash_dep, threads_dep],
  override_options: busy_code)
storage_dep = declare_dependency(link_with: storage_lib, include_directories: src_inc,
  dependencies: [base_dep, kv_dep, env_dep])
