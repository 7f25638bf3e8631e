# SPDX-License-Identifier: Apache-2.0
"""What a worker may do under the fence of a pipeline's task, and who gets the secrets."""

import json

from harness import SCHEMA, assert_error
from lab import MANAGE, Json, Lab, append, commit, on, properties, table_body

P = MANAGE + "/warehouse/lake/pipelines"
TABLES, COMMIT = "/v1/lake/namespaces/shop/tables", "/v1/lake/transactions/commit"
WIDER = SCHEMA | {"fields": [*SCHEMA["fields"],
                             {"id": 3, "name": "more", "type": "long", "required": False}]}
EVOLVE: list[Json] = [{"action": "add-schema", "schema": WIDER},
                      {"action": "set-current-schema", "schema-id": -1}]


def test_a_worker_writes_only_its_tables(lab: Lab) -> None:
    admin = lab.shop("--worker", "off")
    worker, clerk = admin.user("worker", "maintain"), admin.user("clerk", "work")
    local = admin.user("local", "maintain", on("warehouse"))
    admin.ok("POST", P, {"name": "p", "brokers": "127.0.0.1:1", "topics": ["c"], "table": "clicks",
                         "namespace": ["shop"], "secrets": {"sasl-password": "sesame"}})
    made = worker.ok("POST", MANAGE + "/workers", {
        "name": "w", "queues": ["streams"], "lease-ms": 600000, "capacity": {"cpu-milli": 1000}})
    (task,) = worker.ok("POST", MANAGE + "/workers/w/claim", {"session": made["session"]})["tasks"]
    fence = {"Tarn-Task": f"{task['id']}:{task['fence']}"}
    report = {"task": task["id"], "fence": task["fence"], "wants-definition": True}
    clerk.gets(404, "POST", P + "/p/report", report)
    local.lacks("work", "POST", P + "/p/report", report)
    assert "sesame" in json.dumps(worker.ok("POST", P + "/p/report", report))

    worker.lacks("create", "POST", TABLES, table_body("clicks"))
    worker.lacks("create", "POST", TABLES, table_body("other"), fence)
    worker.lacks("locate", "POST", TABLES, table_body("clicks", location="file:///other"), fence)
    clerk.gets(404, "POST", TABLES, table_body("clicks"), fence)
    worker.ok("POST", TABLES, table_body("clicks"), fence)
    worker.lacks("drop", "DELETE", TABLES + "/clicks")
    worker.lacks("alter", "POST", TABLES + "/clicks", commit(*EVOLVE))
    worker.lacks("alter", "POST", TABLES + "/clicks", properties({"a": "b"}), fence)

    def body(table: str, *updates: Json) -> Json:
        change: Json = append() | {"identifier": {"namespace": ["shop"], "name": table}}
        change["updates"][:0] = updates
        return {"table-changes": [change], "pipeline": {"name": "p"}}

    worker.gets(403, "POST", COMMIT, body("orders"), fence)
    clerk.gets(404, "POST", COMMIT, {"table-changes": [], "pipeline": {"name": "p"}}, fence)
    worker.ok("POST", COMMIT, body("clicks", *EVOLVE), fence)
    own = "tarn.shared-keys.1"
    for action, member, alone, with_other in (
            ("set-properties", "updates", {own: "2:3"}, {own: "2:3", "a": "b"}),
            ("set-properties", "updated", None, {"a": "b"}),
            ("remove-properties", "removals", [own], [own, "a"])):
        worker.lacks("alter", "POST", TABLES + "/clicks",
                     commit({"action": action, member: with_other}), fence)
        if alone:
            update = commit({"action": action, member: alone})
            worker.lacks("alter", "POST", TABLES + "/clicks", update)
            worker.ok("POST", TABLES + "/clicks", update, fence)
    admin.ok("POST", P + "/p/pause")
    assert_error(worker.send("POST", TABLES, table_body("p_rejected"), fence), 409,
                 "TaskFencedException")
    assert_error(worker.send("POST", P + "/p/report", report), 409, "TaskFencedException")
    assert "sesame" not in json.dumps(admin.audit()) + lab.log()


def test_stored_secrets_follow_no_other_server(lab: Lab) -> None:
    admin = lab.shop("--worker", "off")
    made = {"name": "p", "brokers": "127.0.0.1:1", "topics": ["c"], "table": "clicks",
            "namespace": ["shop"], "security": "sasl-tls", "sasl-user": "etl"}
    secrets = {"secrets": {"sasl-password": "sesame"}}
    admin.ok("POST", P, made | secrets)
    for change in ({"brokers": "127.0.0.1:2"}, {"security": "sasl"},
                   {"registry": "http://127.0.0.1:2"},
                   {"sasl-mechanism": "OAUTHBEARER", "token-url": "http://127.0.0.1:2"},
                   {"kafka-settings": {"ssl.endpoint.identification.algorithm": "none"}}):
        admin.gets(400, "PUT", P + "/p", made | change)
    assert admin.ok("PUT", P + "/p", made | {"freshness-ms": 2000})["has-secrets"]
    admin.ok("PUT", P + "/p", made | {"brokers": "127.0.0.1:2"} | secrets)
    admin.ok("PUT", P + "/p", made | {"secrets": {}})
    admin.ok("PUT", P + "/p", made | {"brokers": "127.0.0.1:3"})


def test_a_private_broker_needs_an_administrator(lab: Lab) -> None:
    owner = lab.shop("--worker", "off").user("etl", "own", on("warehouse"))
    made = {"name": "p", "topics": ["c"], "table": "clicks", "namespace": ["shop"]}
    owner.lacks("a private address", "POST", P, made | {"brokers": "127.0.0.1:1"})
