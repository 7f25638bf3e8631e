# SPDX-License-Identifier: Apache-2.0
#
# The simulator and its checkers; see README.md.
sim_inc = include_directories('..')
lincheck_dep = declare_dependency(
  link_with: static_library('lincheck', 'lincheck.c', 'lincheck_text.c',
    include_directories: sim_inc, dependencies: base_dep),
  include_directories: sim_inc, dependencies: base_dep)

executable('tarn-lincheck', 'lincheck_main.c', dependencies: lincheck_dep)

core_sim_sources = files('core_check.c', 'core_client.c', 'core_disk.c', 'core_events.c',
  'core_fault.c', 'core_live.c', 'core_net.c', 'core_node.c', 'core_run.c', 'core_swarm.c',
  'queue.c', 'rare.c', 'tell.c')
world_sim_sources = files('world_access.c', 'world_access_command.c', 'world_access_judge.c',
  'world_catalog.c', 'world_client.c', 'world_fault.c',
  'world_keyspace.c', 'world_keyspace_client.c', 'world_keyspace_judge.c', 'world_keyspace_watch.c',
  'world_points.c', 'world_points_judge.c', 'world_points_look.c',
  'world_removal.c',
  'world_standby.c', 'world_standby_carrier.c', 'world_standby_command.c',
  'world_standby_copy.c', 'world_standby_judge.c', 'world_standby_look.c',
  'world_delta.c', 'world_delta_judge.c', '../test/support/memory_store.c',
  'world_hive.c', 'world_hive_command.c', 'world_hive_judge.c', 'world_hive_model.c',
  'world_hive_read.c',
  'world_jobs.c', 'world_jobs_judge.c',
  'world_judge.c', 'world_members.c', 'world_model.c',
  'world_node.c', 'world_run.c', 'world_streams.c', 'world_streams_judge.c',
  'world_version.c', 'world_wal.c',
  '../test/support/env_sim.c', '../test/support/env_sim_image.c', '../test/support/env_sim_world.c')
tarn_sim = executable('tarn-sim', 'sim_main.c', core_sim_sources, world_sim_sources,
  include_directories: [sim_inc, include_directories('../test/support')],
  dependencies: [lincheck_dep, base_dep, raft_dep, kv_dep, env_dep, storage_dep,
    proposal_dep, standby_dep])

# A few seeds with every build of the test matrix; the suite `sim` runs many.
test('core-sim', tarn_sim, args: ['--core', '--seed', '1', '--runs', '60', '--quiet'],
  suite: 'unit/sim', timeout: 120)
test('world-sim', tarn_sim, args: ['--world', '--seed', '1', '--runs', '12', '--quiet'],
  suite: 'unit/sim', timeout: 120)
