# Nothing of libpulsar is needed to build: it is loaded at run time.
pulsar_lib = static_library('pulsar', 'admin.c', 'client.c', 'entry.c', 'ledgers.c', 'library.c',
  'message.c', 'read.c', 'reader.c', 'subscription.c', 'topics.c',
  include_directories: src_inc, dependencies: [base_dep, env_dep, net_dep, dl_dep])
pulsar_dep = declare_dependency(link_with: pulsar_lib, include_directories: src_inc,
  dependencies: [base_dep, env_dep, net_dep, dl_dep])
