# The checks of a store against a real server; test/suites/stores.sh starts the servers.
executable('store-check', 'store_check.c', dependencies: [object_store_dep, threads_dep])
executable('aws-endpoints', 'aws_endpoints.c', dependencies: object_store_dep)
executable('transfer-check', 'transfer_check.c', dependencies: object_store_dep)
