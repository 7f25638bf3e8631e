# tarn-bench, which `tarn bench` starts; the other benchmarks are in Python.
bench_inc = include_directories('.')
# The benchmarks compute with doubles, and C has no suffix that says so.
bench_c_args = cc.get_supported_arguments('-Wno-unsuffixed-float-constants')
bench_lib = static_library('bench',
  'driver/access.c', 'driver/decision.c',
  'driver/bench.c', 'driver/commit.c', 'driver/history.c', 'driver/http.c', 'driver/list.c',
  'driver/load.c', 'driver/loop.c', 'driver/loopback.c', 'driver/manifests.c', 'driver/peers.c',
  'driver/proc.c', 'driver/reference.c', 'driver/scheduler.c', 'driver/server.c', 'driver/soak.c',
  'driver/table.c', 'driver/target.c', 'driver/trees.c',
  include_directories: inc, c_args: bench_c_args, dependencies: [cli_dep, threads_dep])
bench_dep = declare_dependency(link_with: bench_lib, include_directories: bench_inc,
  dependencies: cli_dep)

executable('delta-replay', 'delta/replay.c', include_directories: inc, dependencies: worker_dep,
  build_by_default: false)
