# SPDX-License-Identifier: Apache-2.0
"""Memory that a node used for something large is the system's again afterwards."""

import json
import os
import uuid

from harness import SCHEMA, Skip, assert_error, needs_node
from pyiceberg.io import load_file_io
from waiting import until

SNAPSHOTS = 30000


def own_mib(target):
    """Resident memory without that of files."""
    with open(f"/proc/{target.node.process.pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("RssAnon")) / 1024


def long_history(table, snapshots=SNAPSHOTS, value=""):
    """Its metadata, with so many snapshots."""
    first, made = table["last-updated-ms"], dict(table)
    made["snapshots"] = [
        {"snapshot-id": i, "sequence-number": i, "timestamp-ms": first, "schema-id": 0,
         "manifest-list": f"{table['location']}/metadata/snap-{i}-{uuid.UUID(int=i)}.avro",
         "summary": {"operation": "append", **{f"total-{j}": f"{i}{value}" for j in range(12)}}}
        for i in range(1, snapshots + 1)]
    made["refs"] = {"main": {"type": "branch", "snapshot-id": snapshots}}
    return {**made, "current-snapshot-id": snapshots, "last-sequence-number": snapshots}


def register_history(target, snapshots, value=""):
    """The answer for a table that came with so many."""
    namespace = target.namespace()
    made = target.v1("POST", f"/namespaces/{namespace}/tables", {"name": "t", "schema": SCHEMA})
    location = f"{made.json['metadata']['location']}/metadata/00001-long.metadata.json"
    with load_file_io({}, location).new_output(location).create() as file:
        file.write(json.dumps(long_history(made.json["metadata"], snapshots, value)).encode())
    return target.v1("POST", f"/namespaces/{namespace}/register",
                     {"name": "t", "metadata-location": location, "overwrite": True})


@needs_node
def test_a_long_history_leaves_little_behind(target):
    if os.environ.get("TARN_SANITIZER"):
        raise Skip("a sanitizer's allocator keeps freed memory")
    before = own_mib(target)
    answer = register_history(target, SNAPSHOTS)
    assert answer.status == 200, answer
    until(lambda: own_mib(target) < before + 80)


@needs_node
def test_a_history_that_is_too_long_says_what_to_do(target):
    answer = register_history(target, 2000, "0" * 3000)  # too large to be packed
    assert_error(answer, 413, "BadRequestException")
    assert "expire snapshots" in answer.json["error"]["message"], answer
