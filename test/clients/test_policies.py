# SPDX-License-Identifier: Apache-2.0
"""Policies, as Apache Polaris' clients write them, carried out; care without being asked for it."""

import json

import pyarrow as pa
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import LongType, NestedField

from harness import assert_error, exchange, needs_engine, needs_node
from test_jobs import ask
from waiting import until

ON = {"version": "2025-02-03", "enable": True}


def polaris(target, method, path, body=None):
    data = None if body is None else json.dumps(body).encode()
    return exchange(target.address, method, "/polaris/v1/lake" + path, data,
                    {"Content-Type": "application/json"})


def create(target, namespace, name, content, kind="system.data-compaction"):
    return polaris(target, "POST", f"/namespaces/{namespace}/policies",
                   {"name": name, "type": kind, "content": json.dumps(content)})


def attach(target, namespace, name, kind, *path, method="PUT"):
    return polaris(target, method, f"/namespaces/{namespace}/policies/{name}/mappings",
                   {"target": {"type": kind, "path": list(path)}})


def applicable(target, query):
    found = polaris(target, "GET", "/applicable-policies" + query).json["applicable-policies"]
    return {(policy["name"], policy["inherited"]) for policy in found}


@needs_node
def test_policies_are_inherited(target):
    """What is attached nearer to a table wins; what is attached cannot be dropped by accident."""
    namespace = target.namespace()
    target.table(namespace)
    made = create(target, namespace, "far", ON)
    assert (made.status, made.json["policy"]["version"]) == (200, 0), made
    assert_error(create(target, namespace, "far", ON), 409, "AlreadyExistsException")
    assert_error(create(target, namespace, "bad", {"enable": "yes"}), 400, "InvalidPolicyException")
    assert create(target, namespace, "near", {**ON, "enable": False}).status == 200
    query = f"?namespace={namespace}&target-name=t"
    assert applicable(target, query) == set()
    assert attach(target, namespace, "far", "namespace", namespace).status == 204
    assert applicable(target, query) == {("far", True)}
    assert_error(attach(target, namespace, "near", "namespace", namespace), 409,
                 "ConflictPolicyAttachmentException")
    assert_error(attach(target, namespace, "near", "table-like", namespace, "no"), 404,
                 "NoSuchTargetException")
    assert attach(target, namespace, "near", "table-like", namespace, "t").status == 204
    assert applicable(target, query) == {("near", False)}
    path = f"/namespaces/{namespace}/policies/near"
    assert_error(polaris(target, "DELETE", path), 400, "PolicyInUseException")
    change = {"content": json.dumps(ON), "current-policy-version": 0}
    assert polaris(target, "PUT", path, change).json["policy"]["version"] == 1
    assert_error(polaris(target, "PUT", path, change), 409, "PolicyVersionMismatchException")
    detached = attach(target, namespace, "near", "table-like", namespace, "t", method="POST")
    assert detached.status == 204, detached
    assert polaris(target, "DELETE", path).status == 204
    assert_error(polaris(target, "GET", path), 404, "NoSuchPolicyException")
    assert applicable(target, query) == {("far", True)}


def append(table, first):
    """One file in each of four partitions."""
    ids = range(first, first + 4)
    table.append(pa.table({"id": pa.array(ids, pa.int64()),
                           "part": pa.array([i % 4 for i in ids], pa.int64())}))


def partitioned(target, namespace, appends):
    """A table with four small files more for each append."""
    schema = Schema(NestedField(1, "id", LongType(), required=False),
                    NestedField(2, "part", LongType(), required=False))
    spec = PartitionSpec(PartitionField(2, 1000, IdentityTransform(), "part"))
    table = target.catalog().create_table(f"{namespace}.t", schema, partition_spec=spec)
    for i in range(appends):
        append(table, i * 4)
    return table


def advice(target, namespace):
    found = ask(target, "GET", f"/warehouse/lake/namespaces/{namespace}/tables/t/advice")
    return {row["kind"]: row for row in found["advice"]}


def care_tasks(target, namespace):
    tasks = ask(target, "GET", "/tasks")["tasks"]
    return [task for task in tasks if task["kind"] == "compact"
            and task.get("input", {}).get("namespace") == [namespace]]


@needs_engine
def test_a_table_gets_maintenance_by_itself(target):
    """Few files: none. With a policy that asks for it: at once, and with its options."""
    namespace = target.namespace()
    table = partitioned(target, namespace, 5)
    found = advice(target, namespace)["compact"]
    assert not found["due"] and found["saves"] == {"requests-per-scan": 19}, found
    content = {**ON, "config": {"min-input-files": "2"}}
    assert create(target, namespace, "eager", content).status == 200
    assert attach(target, namespace, "eager", "namespace", namespace).status == 204
    assert advice(target, namespace)["compact"]["policy"] == "eager"
    append(table, 20)
    until(lambda: care_tasks(target, namespace))
    task, = care_tasks(target, namespace)
    assert task["input"]["min-input-files"] == "2", task
    until(lambda: care_tasks(target, namespace)[0]["state"] in ("done", "parked"))
    task, = care_tasks(target, namespace)
    assert task["state"] == "done", task
    scan = target.catalog().load_table(f"{namespace}.t").scan()
    assert sorted(scan.to_arrow()["id"].to_pylist()) == list(range(24))
    assert len(list(scan.plan_files())) < 20
