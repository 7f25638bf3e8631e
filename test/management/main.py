#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Manages a cluster through a client that is generated from the document that a node serves."""

import concurrent.futures
import functools
import importlib
import json
import pathlib
import ssl
import subprocess
import sys

TEST = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(TEST / "support"), str(TEST / "openapi")]

import openapi_spec_validator  # noqa: E402
import pyarrow as pa  # noqa: E402
import runner  # noqa: E402
import traffic  # noqa: E402
import yaml  # noqa: E402
from lake import Lake  # noqa: E402
from proxy import Proxy  # noqa: E402
from waiting import until  # noqa: E402
from world import World, secrets  # noqa: E402

DOCUMENT = "/management/v1/openapi.yaml"


@functools.cache
def models(lake):
    """Generates the package tarn_client, and returns its classes."""
    folder = pathlib.Path(lake.world.folder)
    (folder / "openapi.yaml").write_bytes(lake.send("GET", DOCUMENT).content)
    (folder / "generator.json").write_text('{"post_hooks": []}')  # they only format the code
    subprocess.run([sys.executable, "-m", "openapi_python_client", "generate", "--path",
                    "openapi.yaml", "--config", "generator.json", "--meta", "none",
                    "--output-path", "tarn_client", "--fail-on-warning"], cwd=folder, check=True)
    sys.path.append(str(folder))
    return importlib.import_module("tarn_client.models")


def caller(lake, token):
    """A function that calls a generated operation over TLS, and returns the parsed answer."""
    models(lake)
    client = importlib.import_module("tarn_client").AuthenticatedClient(
        lake.world.own_uri, token, timeout=60,
        verify_ssl=ssl.create_default_context(cafile=f"{secrets()}/ca.crt"))

    def call(operation, *path, fails=False, **more):
        answer = importlib.import_module(f"tarn_client.api.{operation}").sync_detailed(
            *path, client=client, **more)
        assert (answer.status_code >= 400) == fails, answer
        return answer.parsed
    return call


def table_of_small_files(lake, name):
    table = lake.catalog.create_table(f"ns.{name}", pa.schema({"id": pa.int64()}))
    for number in range(3):
        table.append(pa.table({"id": [number]}))


def test_each_node_serves_a_valid_document(lake):
    (text,) = {node.ask(node.uri + DOCUMENT, token=lake.token)[1] for node in lake.world.nodes}
    document = yaml.safe_load(text)
    openapi_spec_validator.validate(document)
    # A generated client would send null for each field that is left out, which removes it.
    assert "nullable" not in json.dumps(document["components"]["schemas"]["StorageProfile"])
    assert document == traffic.openapi.Document(traffic.routes.Api()).whole()
    assert lake.world.nodes[0].ask(lake.world.nodes[0].uri + DOCUMENT)[0] == 401


def test_a_generated_client_grants_and_is_refused(lake):
    m, admin = models(lake), caller(lake, lake.world.admin_token)
    token = admin("access.create_token", body=m.TokenRequest(user="analyst"))
    analyst = caller(lake, token.token)
    assert analyst("warehouses.list_warehouses").warehouses == []
    grant = m.AccessChange(action="grant", subject="analyst", privileges=["read"],
                           on=m.AccessObject(type_="warehouse", warehouse="lake"))
    assert admin("access.change_access", body=m.AccessChanges([grant])).changed == 1
    assert analyst("warehouses.get_warehouse", "lake").storage_type == "s3"
    assert analyst("warehouses.drop_warehouse", "lake", fails=True).error.code == 403
    admin("access.revoke_token", token.id)
    assert analyst("access.who_am_i", fails=True).error.code == 401


def test_a_generated_client_compacts_and_restores_a_table(lake):
    m, admin = models(lake), caller(lake, lake.world.admin_token)
    table_of_small_files(lake, "orders")
    worker = lake.world.worker("--queue", "tables")
    task = admin("jobs.submit_task", body=m.Work(kind="compact", queue="tables", input_={
        "warehouse": "lake", "namespace": ["ns"], "table": "orders", "rewrite-all": True}))
    until(lambda: admin("jobs.get_task", task.id).state == "done", "the compaction ends")
    worker.stop()
    admin("warehouses.update_warehouse", "lake", body=m.WarehouseSettings(
        delete_profile=m.DeleteProfile(type_="soft", expiration_seconds=3600)))
    lake.catalog.drop_table("ns.orders")
    (dropped,) = admin("deletion.list_dropped", "lake").tabulars
    admin("deletion.undrop", "lake", body=m.DroppedTargets([m.DroppedTarget(dropped.id)]))
    assert len(lake.data_files("orders")) == 1
    assert sorted(lake.table("orders").scan().to_arrow()["id"].to_pylist()) == [0, 1, 2]


def test_a_user_who_may_not_list_workers_waits_without_an_error(lake):
    """After five seconds the command line asks whether any worker could take the task."""
    table_of_small_files(lake, "late")
    lake.admin.call("POST", "/management/v1/access/changes", {"changes": [
        {"action": "grant", "subject": "keeper", "privileges": ["maintain"],
         "on": {"type": "warehouse", "warehouse": "lake"}}]})
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        said = pool.submit(lake.user("keeper").tarn, "table", "compact", "ns.late",
                           "-p", "rewrite-all=true", with_notes=True)
        assert not concurrent.futures.wait([said], timeout=8).done
        worker = lake.world.worker("--queue", "tables")
        assert "compacted 3 of 3" in said.result() and "error" not in said.result(), said.result()
    worker.stop()


def test_a_generated_client_is_a_worker(lake):
    m, user = models(lake), caller(lake, lake.token)
    (task,) = user("jobs.submit_task", body=m.TaskBatch([m.Work("load", queue="etl")])).tasks
    session = user("workers.register_worker", body=m.WorkerRequest(
        "mine", queues=["etl"], lease_ms=60_000)).session
    (claimed,) = user("workers.claim_tasks", "mine", body=m.Claim(session)).tasks
    user("workers.complete_task", claimed.id, body=m.Completion(
        claimed.fence, result={"rows": 2**62 + 1},
        log=m.LastLines(["first", m.LogLine("second")])))
    assert user("jobs.get_task", task.id).result == {"rows": 2**62 + 1}
    assert {"first", "second"} <= {line.text for line in user("jobs.get_task_log", task.id).lines}


def test_the_command_line_and_the_worker_follow_the_document(lake):
    table_of_small_files(lake, "clicks")
    proxy = Proxy(lake.uri)
    try:
        worker = lake.world.worker("--queue", "tables", uri=proxy.uri)
        for command in ("table advise ns.clicks", "table compact ns.clicks",
                        "table verify ns.clicks", "table borrowers ns.clicks", "job tasks",
                        "warehouse validate lake", "cost report", "files ls",
                        f"files why {lake.data_files('clicks')[0]}",
                        "job create nightly load --schedule @daily",
                        "policy create ns.merge data-compaction",
                        "policy attach ns.merge namespace ns"):
            lake.admin.changed(uri=proxy.uri).tarn(*command.split())
        worker.stop()
    finally:
        proxy.stop()
    found = [problem for each in proxy.exchanges for problem in traffic.problems(
        each.method, each.path, each.request_body, each.status, each.body)]
    assert not found, "\n".join(found)
    called = [traffic.route_of(each.method, each.path) for each in proxy.exchanges]
    assert {"claimTasks", "getCosts", "explainFile"} <= {route.id for route in called if route}


def test_the_comparison_finds_differences(lake):
    path = "/management/v1/warehouse/lake"
    real = lake.call("GET", path)

    def found(answer, query="", status=200):
        return " ".join(traffic.problems("GET", path + query, b"", status,
                                         json.dumps(answer).encode()))
    assert found(real) == ""
    assert "colour" in found(real | {"colour": "red"})
    assert "colour" in found(real | {"storage": {"colour": "red"}})
    assert "later" in found(real | {"publish": "later"})
    assert "boolean" in found(real | {"protected": None})
    assert "required" in found({})
    assert "no parameter" in found(real, query="?all=true")
    assert "instead of 200" in found(real, status=201)
    assert "no such route" in found(real, query="/colour")


def main():
    options = runner.parser(__doc__).parse_args()
    with Lake(World("--worker", "off", "--maintenance", "off", is_production=True)) as lake:
        lake.catalog.create_namespace("ns")
        return runner.main({name: functools.partial(test, lake) for name, test
                            in runner.functions(sys.modules[__name__]).items()}, options)


if __name__ == "__main__":
    sys.exit(main())
