# Asks the scheduler's rules, for this folder and for bench/gpu.
executable('gpu-drive', 'gpu_drive.c', '../unit/jobs/jobs_fixture.c',
  dependencies: [jobs_dep, kv_dep, base_dep])
