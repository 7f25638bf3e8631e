#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The Helm chart, with Helm and a control plane of Kubernetes. Arguments: parts of the names of
# tests. TARN_ALL=1 adds upgrades, lost volumes, workers and backups: test/kubernetes/README.md.
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
PATH=$PATH:/usr/sbin
exec "${PYTHON:-$root/.venv/bin/python}" "$root/test/cluster/main.py" \
  --tests "$root/test/kubernetes" --jobs 2 "$@"
