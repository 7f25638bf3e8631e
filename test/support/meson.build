# SPDX-License-Identifier: Apache-2.0
#
# A world in memory (virtual disk, clock, chance), and a heap that fails at the n-th call.
test_support = static_library('test_support', 'env_sim.c', 'env_sim_image.c', 'env_sim_world.c',
  'failing_allocator.c',
  include_directories: inc, dependencies: [base_dep, env_dep], override_options: busy_code)
test_support_dep = declare_dependency(link_with: test_support,
  include_directories: include_directories('.'), dependencies: [base_dep, env_dep])

# What a write-ahead log must contain, and random walks over one.
wal_model = static_library('wal_model', 'wal_model.c',
  dependencies: [storage_dep, test_support_dep], override_options: busy_code)
wal_model_dep = declare_dependency(link_with: wal_model,
  dependencies: [storage_dep, test_support_dep])

memory_store_dep = declare_dependency(
  link_with: static_library('memory_store', 'memory_store.c', dependencies: [delta_dep]),
  include_directories: include_directories('.'), dependencies: [delta_dep])
