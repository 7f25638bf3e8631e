#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Watches, leases, locks and the JSON gateway of etcd's API, on one node and on three. Kubernetes
# and Patroni run on tarn where they are installed. Arguments: parts of the names of tests.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
# Python forks to start Patroni as another user. gRPC would restart its threads in that child, and
# they can crash it while it closes their descriptors.
export GRPC_ENABLE_FORK_SUPPORT=0
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/etcd" --jobs 4 "$@"
