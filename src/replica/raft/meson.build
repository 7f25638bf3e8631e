raft_lib = static_library('raft',
  'raft_config.c', 'raft_create.c', 'raft_election.c', 'raft_follow.c', 'raft_log.c',
  'raft_membership.c', 'raft_message.c', 'raft_peers.c', 'raft_read.c', 'raft_replicate.c',
  'raft_send.c', 'raft_step.c', 'raft_storage.c',
  include_directories: src_inc, dependencies: base_dep, override_options: busy_code)
raft_dep = declare_dependency(link_with: raft_lib, dependencies: base_dep)
