# SPDX-License-Identifier: Apache-2.0
"""A valid request for each route, and what it needs; and the objects that these requests name."""

import itertools
from functools import cached_property
from typing import Any, Callable, NamedTuple

import judge
from lab import (MANAGE, SERVER, Client, Json, append, change, commit, ident, on, properties,
                 rename, table_body, view_body)

NUMBERS = itertools.count(1)
POLICY = '{"version": "2025-02-03", "enable": true}'


class Objects:
    """Each object is made when a request first names it.

    The user `PRIVILEGE-KIND` then gets this privilege on it, and `made` has its kind.
    """

    def __init__(self, admin: Client, root: str, receiver: str) -> None:
        self.admin, self.root, self.receiver = admin, root, receiver
        self.name = f"n{next(NUMBERS):05}"
        self.wh = f"wh{self.name}"
        self.made: dict[str, Json] = {"server": SERVER}

    def __getitem__(self, name: str) -> Any:
        return getattr(self, name)

    def granted(self, kind: str, name: str = "") -> None:
        self.made[kind] = on(kind, name, self.wh)
        self.admin.change(*(change("grant", f"{each}-{kind}", each, self.made[kind])
                            for each in judge.GRANTABLE[kind]))

    @cached_property
    def w(self) -> str:
        self.admin.ok("POST", MANAGE + "/warehouse", {
            "name": self.wh, "publish": "async",
            "delete-profile": {"type": "soft", "expiration-seconds": 3600}})
        self.granted("warehouse")
        return self.wh

    @cached_property
    def ns(self) -> str:
        self.admin.namespace("space1", self.w)
        self.granted("namespace", "space1")
        return f"{self.w}/namespaces/space1"

    @cached_property
    def t(self) -> str:
        self.admin.ok("POST", f"/v1/{self.ns}/tables", table_body("item1"))
        self.granted("table", "space1.item1")
        return f"{self.ns}/tables/item1"

    @cached_property
    def v(self) -> str:
        self.admin.ok("POST", f"/v1/{self.ns}/views", view_body("sight1"))
        self.granted("view", "space1.sight1")
        return f"{self.ns}/views/sight1"

    def file(self, kind: str, body: Json) -> str:
        """The metadata file of an object that the catalog no longer has."""
        path = f"/v1/{self.ns}/{kind}"
        self.admin.ok("POST", f"{MANAGE}/warehouse/{self.w}", {"publish": "sync"})
        location = self.admin.ok("POST", path, body)["metadata-location"]
        self.admin.ok("DELETE", f"{path}/{body['name']}?force=true")
        return location

    @cached_property
    def table_file(self) -> str:
        return self.file("tables", table_body("gone"))

    @cached_property
    def view_file(self) -> str:
        return self.file("views", view_body("gone"))

    @cached_property
    def dropped(self) -> Json:
        self.admin.ok("POST", f"/v1/{self.ns}/tables", table_body("old"))
        self.admin.ok("DELETE", f"/v1/{self.ns}/tables/old")
        (old,) = self.admin.ok("GET", f"{MANAGE}/warehouse/{self.w}/deleted-tabulars")["tabulars"]
        return {"targets": [{"type": "table", "id": old["id"]}]}

    @cached_property
    def point(self) -> str:
        self.admin.ok("POST", f"{MANAGE}/warehouse/{self.w}/points", {"name": "p"})
        return f"{self.w}/points/p"

    @cached_property
    def past(self) -> str:
        """The warehouse at a point that has the objects made so far."""
        assert self.point
        return f"{self.w}@p"

    def changed_since_point(self, **members: Any) -> Json:
        assert self.t and self.point
        self.admin.ok("POST", f"/v1/{self.t}", properties({"k": "v"}))
        return {"namespace": ["space1"], "table": "item1", **members}

    def webhook(self, name: str) -> Json:
        return {"name": name, "url": self.receiver, "allow-private-endpoint": True,
                "filter": {"operation-types": ["rename-view"]}}

    @cached_property
    def hook(self) -> str:
        self.admin.ok("POST", f"{MANAGE}/warehouse/{self.w}/webhooks", self.webhook("h"))
        return f"{self.w}/webhooks/h"

    @cached_property
    def pipeline(self) -> str:
        self.admin.ok("POST", f"{MANAGE}/warehouse/{self.w}/pipelines", PIPELINE)
        return f"{self.w}/pipelines/p"

    @cached_property
    def replica(self) -> str:
        self.admin.ok("POST", f"{MANAGE}/warehouse/{self.w}/replica", SOURCE)
        return f"{self.w}/replica"

    @cached_property
    def policy(self) -> str:
        self.admin.ok("POST", f"/polaris/v1/{self.ns}/policies", policy_body("p"))
        return f"{self.ns}/policies/p"

    @cached_property
    def attached(self) -> str:
        self.admin.ok("PUT", f"/polaris/v1/{self.policy}/mappings", mapping("namespace", "space1"))
        return self.policy

    def work(self, kind: str) -> Json:
        """For a queue that no worker has."""
        table = {"warehouse": self.w, "namespace": ["space1"], "table": self.t.rsplit("/")[-1]}
        return {"kind": kind, "queue": self.name, "input": table}

    def define(self, kind: str) -> str:
        self.admin.ok("POST", MANAGE + "/jobs", {"name": self.name, **self.work(kind)})
        return self.name

    def submit(self, kind: str) -> int:
        return self.admin.ok("POST", MANAGE + "/tasks", self.work(kind))["id"]

    def cancel(self, task: int) -> int:
        self.admin.ok("POST", f"{MANAGE}/tasks/{task}/cancel")
        return task

    job = cached_property(lambda self: self.define("load"))
    own_job = cached_property(lambda self: self.define("compact"))
    task = cached_property(lambda self: self.submit("load"))
    own_task = cached_property(lambda self: self.submit("compact"))
    ended = cached_property(lambda self: self.cancel(self.task))
    own_ended = cached_property(lambda self: self.cancel(self.own_task))

    @cached_property
    def session(self) -> Json:
        made = self.admin.ok("POST", MANAGE + "/workers", {
            "name": self.name, "queues": [self.name], "lease-ms": 600000})
        return {"session": made["session"]}

    @cached_property
    def fence(self) -> Json:
        assert self.task
        claimed = self.admin.ok("POST", f"{MANAGE}/workers/{self.name}/claim", self.session)
        return {"fence": claimed["tasks"][0]["fence"]}

    @cached_property
    def token(self) -> str:
        return self.admin.ok("POST", MANAGE + "/access/tokens", {"user": "somebody"})["id"]

    def object(self, kind: str) -> Json:
        assert self.t
        return self.made[kind]


def policy_body(name: str) -> Json:
    return {"name": name, "type": "system.data-compaction", "content": POLICY}


def mapping(kind: str, *path: str) -> Json:
    return {"target": {"type": kind, "path": path}}


def catalog_body(objects: Objects) -> Json:
    return {"catalog": {"type": "INTERNAL", "name": objects.name + "new", "properties": {
        "default-base-location": f"file://{objects.root}/{objects.name}new"},
        "storageConfigInfo": {"storageType": "FILE"}}}


class Case(NamedTuple):
    """`needs`: privileges on the object of the kind `on`; `a+b` is both, `a|b` one of them,
    `see` that the caller sees it, and nothing that any identity will do.
    `then`: the type of the error that a caller with the privileges gets instead of a success."""
    operation: str
    request: str
    on: str
    needs: str
    body: Json | Callable[..., Any] | None = None
    then: str = ""

    def made_for(self, objects: Objects) -> tuple[str, str, Any]:
        method, path = self.request.format_map(objects).split()
        return method, path, self.body(objects) if callable(self.body) else self.body

    def keeps_objects(self) -> bool:
        """The request may succeed again with the same objects."""
        return self.request.startswith(("GET", "HEAD")) or self.body in ({}, REPORT, commit()) or \
            bool(self.then) or self.request.endswith(("grants", "explain", "who-can", "protection",
                                                      "diff"))


M, W, P = MANAGE, MANAGE + "/warehouse", "/polaris/v1"
PROTECT, NO_PLAN = {"protected": False}, "NoSuchPlanIdException"
SIGN = {"method": "GET", "region": "r", "headers": {}, "uri": "http://127.0.0.1/b/k"}
REPORT = {"report-type": "commit-report", "table-name": "t", "snapshot-id": 1,
          "sequence-number": 1, "operation": "append", "metrics": {}}

# No worker runs beside these cases, so nothing connects to the brokers.
PIPELINE = {"name": "p", "brokers": "kafka.invalid:9092", "topics": ["c"], "namespace": ["piped"],
            "table": "c"}

CATALOG = [
    Case("CONFIG", "GET /v1/config", "server", ""),
    Case("CONFIG", "GET /v1/config?warehouse={w}", "warehouse", "see"),
    Case("NAMESPACE_LIST", "GET /v1/{w}/namespaces", "warehouse", "see"),
    Case("NAMESPACE_LIST", "GET /v1/{w}/namespaces?parent=space1", "namespace", "see"),
    Case("NAMESPACE_CREATE", "POST /v1/{w}/namespaces", "warehouse", "create",
         {"namespace": ["new"]}),
    Case("NAMESPACE_CREATE", "POST /v1/{w}/namespaces", "namespace", "create",
         {"namespace": ["space1", "new"]}),
    Case("NAMESPACE_LOAD", "GET /v1/{ns}", "namespace", "see"),
    Case("NAMESPACE_EXISTS", "HEAD /v1/{ns}", "namespace", "see"),
    Case("NAMESPACE_DROP", "DELETE /v1/{ns}", "namespace", "drop"),
    Case("NAMESPACE_PROPERTIES", "POST /v1/{ns}/properties", "namespace", "alter",
         {"updates": {"k": "v"}}),
    Case("TABLE_LIST", "GET /v1/{ns}/tables", "namespace", "see"),
    Case("TABLE_CREATE", "POST /v1/{ns}/tables", "namespace", "create", table_body("new")),
    Case("TABLE_CREATE", "POST /v1/{ns}/tables", "namespace", "create",
         table_body("new", **{"stage-create": True})),
    Case("TABLE_REGISTER", "POST /v1/{ns}/register", "namespace", "create+locate",
         lambda o: {"name": "new", "metadata-location": o.table_file}),
    Case("TABLE_LOAD", "GET /v1/{t}", "table", "describe"),
    Case("TABLE_LOAD", "GET /api/catalog/v1/{t}", "table", "describe"),
    Case("TABLE_LOAD", "GET /iceberg/main/v1/{t}", "table", "describe"),
    Case("TABLE_EXISTS", "HEAD /v1/{t}", "table", "see"),
    Case("TABLE_COMMIT", "POST /v1/{t}", "table", "append", append()),
    Case("TABLE_COMMIT", "POST /catalog/v1/{t}", "table", "alter", properties({"k": "v"})),
    Case("TABLE_COMMIT", "POST /v1/{t}", "table", "read|alter", commit()),
    Case("TABLE_DROP", "DELETE /v1/{t}", "table", "drop"),
    Case("TABLE_DROP", "DELETE /v1/{t}?purgeRequested=true", "table", "drop"),
    Case("TABLE_UNREGISTER", "POST /v1/{t}/unregister", "table", "drop"),
    Case("TABLE_METRICS", "POST /v1/{t}/metrics", "table", "describe", REPORT),
    Case("TABLE_PLAN", "POST /v1/{t}/plan", "table", "read", {}),
    Case("PLAN_FETCH", "GET /v1/{t}/plan/none", "table", "read", None, NO_PLAN),
    Case("PLAN_CANCEL", "DELETE /v1/{t}/plan/none", "table", "read"),
    Case("TABLE_TASKS", "POST /v1/{t}/tasks", "table", "read", {"plan-task": "none"},
         "NoSuchPlanTaskException"),
    Case("TABLE_CREDENTIALS", "GET /v1/{t}/credentials", "table", "read"),
    Case("TABLE_SIGN", "POST /v1/{t}/sign", "table", "read", SIGN,
         "UnsupportedOperationException"),
    Case("TABLE_RENAME", "POST /v1/{w}/tables/rename", "table", "drop+create",
         rename("space1.item1", "space1.new")),
    Case("EVENTS", "POST /v1/{w}/events", "warehouse", "audit", {}),
    Case("TRANSACTION_COMMIT", "POST /v1/{w}/transactions/commit", "table", "append",
         {"table-changes": [{"identifier": ident("space1.item1"), **append()}]}),
    Case("VIEW_LIST", "GET /v1/{ns}/views", "namespace", "see"),
    Case("VIEW_CREATE", "POST /v1/{ns}/views", "namespace", "create", view_body("new")),
    Case("VIEW_REGISTER", "POST /v1/{ns}/register-view", "namespace", "create+locate",
         lambda o: {"name": "new", "metadata-location": o.view_file}),
    Case("VIEW_LOAD", "GET /v1/{v}", "view", "describe"),
    Case("VIEW_EXISTS", "HEAD /v1/{v}", "view", "see"),
    Case("VIEW_REPLACE", "POST /v1/{v}", "view", "alter", properties({"k": "v"})),
    Case("VIEW_DROP", "DELETE /v1/{v}", "view", "drop"),
    Case("VIEW_RENAME", "POST /v1/{w}/views/rename", "view", "drop+create",
         rename("space1.sight1", "space1.new")),
    Case("FUNCTION_LIST", "GET /v1/{ns}/functions", "namespace", "see"),
    Case("FUNCTION_LOAD", "GET /v1/{ns}/functions/f", "namespace", "see", None,
         "NoSuchFunctionException"),
]

WAREHOUSES = [
    Case("INFO", f"GET {M}/info", "server", ""),
    Case("INFO", f"GET {M}/openapi.yaml", "server", ""),
    Case("WAREHOUSE_LIST", f"GET {W}", "server", ""),
    Case("WAREHOUSE_LIST", "GET /api/management/v1/catalogs", "server", ""),
    Case("WAREHOUSE_CREATE", f"POST {W}", "server", "own", lambda o: {"name": o.name + "new"}),
    Case("WAREHOUSE_CREATE", "POST /api/management/v1/catalogs", "server", "own", catalog_body),
    Case("WAREHOUSE_SHOW", f"GET {W}/{{w}}", "warehouse", "see"),
    Case("WAREHOUSE_SHOW", "GET /api/management/v1/catalogs/{w}", "warehouse", "see"),
    Case("WAREHOUSE_UPDATE", f"POST {W}/{{w}}", "server", "own", {"publish": "sync"}),
    *(Case("WAREHOUSE_UPDATE", f"POST {W}/{{w}}/{part}", "server", "own", {"publish": "sync"})
      for part in ("storage", "storage-credential", "delete-profile")),
    Case("WAREHOUSE_DROP", f"DELETE {W}/{{w}}", "warehouse", "own"),
    Case("WAREHOUSE_DROP", "DELETE /api/management/v1/catalogs/{w}", "warehouse", "own"),
    Case("WAREHOUSE_VALIDATE", f"POST {W}/{{w}}/validate", "warehouse", "own"),
    Case("WAREHOUSE_VALIDATE", f"POST {W}/{{w}}/storage/validate-access", "warehouse", "own"),
    Case("WAREHOUSE_VALIDATE", f"GET {W}/{{w}}/safeguards", "warehouse", "own"),
    Case("WAREHOUSE_PROTECTION", f"GET {W}/{{w}}/protection", "warehouse", "see"),
    Case("WAREHOUSE_PROTECT", f"POST {W}/{{w}}/protection", "warehouse", "own", PROTECT),
    Case("DROPPED_LIST", f"GET {W}/{{w}}/deleted-tabulars", "warehouse", "own"),
    Case("OBJECT_UNDROP", f"POST {W}/{{w}}/deleted-tabulars/undrop", "warehouse", "own",
         lambda o: o.dropped),
    Case("DROPPED_EXPIRE", f"POST {W}/{{w}}/deleted-tabulars/expire?below-window=true",
         "warehouse", "own", lambda o: o.dropped),
    Case("DROPPED_LIST", f"GET {W}/{{w}}/left-files", "warehouse", "own"),
    Case("DROPPED_PURGE", f"POST {W}/{{w}}/left-files/purge", "warehouse", "own",
         {"table-uuid": "unknown"}, then="NotFoundException"),
    Case("TABLE_EXPORT", f"POST {W}/{{w}}/export", "warehouse", "see", {"tables": []}),
    Case("PURGE_LIST", f"GET {W}/{{w}}/purges", "warehouse", "own"),
    Case("WEBHOOK_LIST", f"GET {W}/{{w}}/webhooks", "warehouse", "own"),
    Case("WEBHOOK_CREATE", f"POST {W}/{{w}}/webhooks", "server", "own",
         lambda o: o.webhook("new")),
    Case("WEBHOOK_CREATE", f"POST {W}/{{w}}/webhooks", "warehouse", "own",
         lambda o: o.webhook("new") | {"allow-private-endpoint": False},
         "IllegalArgumentException"),
    Case("WEBHOOK_SHOW", f"GET {W}/{{hook}}", "warehouse", "own"),
    Case("WEBHOOK_DELETE", f"DELETE {W}/{{hook}}", "warehouse", "own"),
    Case("WEBHOOK_PAUSE", f"POST {W}/{{hook}}/pause", "warehouse", "own"),
    Case("WEBHOOK_RESUME", f"POST {W}/{{hook}}/resume", "warehouse", "own"),
    Case("PIPELINE_LIST", f"GET {W}/{{w}}/pipelines", "warehouse", "own"),
    Case("PIPELINE_CREATE", f"POST {W}/{{w}}/pipelines", "warehouse", "own", PIPELINE),
    Case("PIPELINE_CREATE", f"POST {W}/{{w}}/pipelines", "server", "own",
         PIPELINE | {"brokers": "kafka.invalid:9092,127.0.0.1:1"}),
    Case("PIPELINE_REPLACE", f"PUT {W}/{{pipeline}}", "warehouse", "own", PIPELINE),
    Case("PIPELINE_REPLACE", f"PUT {W}/{{pipeline}}", "server", "own",
         PIPELINE | {"registry": "http://localhost:1"}),
    Case("PIPELINE_REPLACE", f"PUT {W}/{{pipeline}}", "server", "own",
         PIPELINE | {"registry": "http://registry.invalid", "registry-user": "u",
                     "registry-token-url": "http://localhost:1"}),
    Case("PIPELINE_SHOW", f"GET {W}/{{pipeline}}", "warehouse", "own"),
    Case("PIPELINE_DELETE", f"DELETE {W}/{{pipeline}}", "warehouse", "own"),
    *(Case(f"PIPELINE_{verb.upper()}", f"POST {W}/{{pipeline}}/{verb}", "warehouse", "own", {})
      for verb in ("pause", "resume", "replay")),
    Case("PIPELINE_REWIND", f"POST {W}/{{pipeline}}/rewind", "warehouse", "own",
         {"to-start": True}),
    Case("PIPELINE_REPORT", f"POST {W}/{{pipeline}}/report", "server", "maintain",
         {"task": 1, "fence": 0}, "TaskFencedException"),
    *(case for part, kind in (("{ns}", "namespace"), ("{t}", "table"), ("{v}", "view"))
      for case in (
          Case(f"{kind.upper()}_PROTECTION", f"GET {W}/{part}/protection", kind, "describe"),
          Case(f"{kind.upper()}_PROTECT", f"POST {W}/{part}/protection", kind, "alter", PROTECT))),
    Case("CONDITION_LIST", f"GET {M}/conditions", "server", ""),
    Case("COST_PRICES", f"GET {M}/cost/prices", "server", ""),
    Case("COST_PRICES_SET", f"DELETE {M}/cost/prices", "server", "operate"),
    Case("WAREHOUSE_OWNERSHIP", f"GET {W}/{{w}}/ownership", "warehouse", "own"),
    Case("WAREHOUSE_OWNERSHIP", f"GET {W}/{{w}}/ownership/tables", "warehouse", "own"),
    Case("WAREHOUSE_TAKE_OVER", f"POST {W}/{{w}}/take-over", "warehouse", "own", {"tables": []}),
    Case("FILE_WHY", f"GET {W}/{{w}}/files/restored", "warehouse", "own"),
    *(Case(rule, f"POST {W}/{{w}}/files/{verb}", "warehouse", "own", {"path": "file:///elsewhere"},
           "IllegalArgumentException")
      for rule, verb in (("FILE_WHY", "why"), ("FILE_RESTORE", "restore"),
                         ("FILE_RESTORE", "release"))),
    Case("BORROWER_LIST", f"GET {W}/{{t}}/borrowers", "table", "own"),
    Case("BORROWER_REVOKE", f"POST {W}/{{t}}/borrowers", "table", "own",
         {"id": "00000001-0000-8000-8000-00000000002a", "revoked": True}, "NotFoundException"),
    Case("READER_LIST", f"GET {W}/{{t}}/readers", "table", "own"),
    Case("READER_SEARCH", f"POST {W}/{{w}}/readers", "warehouse", "own", {"user": "user:somebody"}),
    Case("TABLE_SEARCH", f"POST {W}/{{w}}/table-search", "warehouse", "see", {"column": "id"}),
    Case("ERASURE_LIST", f"GET {W}/{{w}}/erasures", "warehouse", "see"),
    Case("ERASURE_PLAN", f"POST {W}/{{w}}/erasures", "table", "own",
         {"names": [{"namespace": ["space1"], "table": "item1"}], "where": "id = 1"}),
    Case("TABLE_ADVICE", f"GET {W}/{{t}}/advice", "table", "describe"),
    Case("TABLE_COMMITTERS", f"POST {W}/{{t}}/committers", "table", "describe",
         {"snapshot-ids": [1]}),
    Case("TABLE_DELTA_LOG", f"GET {W}/{{t}}/delta-log", "table", "describe"),
    Case("POLICY_LIST", f"GET {P}/{{ns}}/policies", "namespace", "describe"),
    Case("POLICY_CREATE", f"POST {P}/{{ns}}/policies", "namespace", "maintain", policy_body("new")),
    Case("POLICY_SHOW", f"GET /api/catalog{P}/{{policy}}", "namespace", "describe"),
    Case("POLICY_UPDATE", f"PUT {P}/{{policy}}", "namespace", "maintain",
         {"content": POLICY, "current-policy-version": 0}),
    Case("POLICY_DROP", f"DELETE {P}/{{policy}}", "namespace", "maintain"),
    Case("POLICY_ATTACH", f"PUT {P}/{{policy}}/mappings", "namespace", "maintain",
         mapping("namespace", "space1")),
    Case("POLICY_ATTACH", f"PUT {P}/{{policy}}/mappings", "warehouse", "maintain",
         mapping("catalog")),
    Case("POLICY_ATTACH", f"PUT {P}/{{policy}}/mappings", "table", "maintain+describe",
         mapping("table-like", "space1", "item1")),
    Case("POLICY_DETACH", f"POST {P}/{{attached}}/mappings", "namespace", "maintain",
         mapping("namespace", "space1")),
    Case("POLICY_APPLICABLE", f"GET {P}/{{w}}/applicable-policies?namespace=space1&"
         "target-name=item1", "table", "describe"),
]

POINTS = [
    Case("CONFIG", "GET /v1/config?warehouse={past}", "warehouse", "see"),
    Case("TABLE_LIST", "GET /v1/{past}/namespaces/space1/tables", "namespace", "see"),
    Case("TABLE_LOAD", "GET /v1/{past}/namespaces/space1/tables/item1", "table", "describe"),
    Case("TABLE_CREDENTIALS", "GET /v1/{past}/namespaces/space1/tables/item1/credentials", "table",
         "read"),
    Case("VIEW_LOAD", "GET /v1/{past}/namespaces/space1/views/sight1", "view", "describe"),
    Case("POINT_LIST", f"GET {W}/{{w}}/points", "warehouse", "see"),
    Case("POINT_SHOW", f"GET {W}/{{point}}", "warehouse", "see"),
    Case("POINT_CREATE", f"POST {W}/{{w}}/points", "warehouse", "maintain", {"name": "new"}),
    Case("POINT_CREATE", f"POST {W}/{{w}}/points", "namespace", "maintain",
         {"name": "new", "namespace": ["space1"]}),
    Case("POINT_KEEP", f"POST {W}/{{point}}", "warehouse", "own", {"keep-seconds": 3600}),
    Case("POINT_DROP", f"DELETE {W}/{{point}}", "warehouse", "own"),
    Case("HISTORY_DIFF", f"POST {W}/{{w}}/diff", "table", "see",
         lambda o: o.changed_since_point(**{"from": "p"})),
    Case("HISTORY_RESTORE", f"POST {W}/{{w}}/restore", "table", "alter",
         lambda o: o.changed_since_point(to="p")),
    Case("HISTORY_RESTORE", f"POST {W}/{{w}}/restore", "table", "alter",
         lambda o: o.changed_since_point(to="p", **{"dry-run": True})),
]

# No worker runs beside these cases, so nothing connects to the source.
SOURCE = {"source-uri": "https://source.invalid"}
REPLICAS = [
    Case("REPLICA_LIST", f"GET {M}/replicas", "server", ""),
    Case("REPLICA_SHOW", f"GET {W}/{{replica}}", "warehouse", "own"),
    Case("REPLICA_CREATE", f"POST {W}/{{w}}/replica", "server", "own", SOURCE),
    Case("REPLICA_DROP", f"DELETE {W}/{{replica}}", "server", "own"),
    Case("REPLICA_PROMOTE", f"POST {W}/{{replica}}/promote", "server", "own", {"mode": "cancel"}),
    Case("REPLICA_CHECK", f"POST {W}/{{replica}}/check", "server", "own", {"promote": "cancel"}),
    Case("REPLICA_FENCE", f"POST {W}/{{w}}/replica/fence", "warehouse", "alter+maintain+audit", {}),
    Case("REPLICA_LOST", f"POST {W}/{{w}}/replica/lost", "warehouse", "audit", {"since": "1"},
         "IllegalArgumentException"),
    Case("REPLICA_CHANGES", f"POST {W}/{{w}}/replica/changes", "warehouse", "maintain+audit", {}),
    Case("REPLICA_REPORT", f"POST {W}/{{replica}}/report", "server", "maintain",
         {"task": 1, "fence": 0}, "TaskFencedException"),
]

JOBS = [
    Case("JOB_LIST", f"GET {M}/jobs", "server", "work"),
    Case("JOB_SHOW", f"GET {M}/jobs/{{job}}", "server", "work"),
    *(case for kind, job, needs in (("load", "{job}", "work"), ("compact", "{own_job}", "maintain"))
      for case in (
          Case("JOB_DEFINE", f"POST {M}/jobs", "server", needs,
               lambda o, kind=kind: {"name": o.name + "new", **o.work(kind)}),
          Case("JOB_DROP", f"DELETE {M}/jobs/{job}", "server", needs),
          Case("JOB_RUN", f"POST {M}/jobs/{job}/run", "server", needs),
          Case("JOB_PAUSE", f"POST {M}/jobs/{job}/pause", "server", needs),
          Case("JOB_RESUME", f"POST {M}/jobs/{job}/resume", "server", needs))),
    Case("JOB_DEFINE", f"POST {M}/jobs", "server", "maintain",
         lambda o: {"name": o.own_job, **o.work("load")}),
    Case("TASK_LIST", f"GET {M}/tasks?pageSize=1", "server", ""),
    *(case for kind, own, place, needs in (("load", "", "server", "work"),
                                           ("compact", "own_", "table", "maintain"))
      for case in (
          Case("TASK_SUBMIT", f"POST {M}/tasks", place, needs, lambda o, kind=kind: o.work(kind)),
          Case("TASK_SUBMIT", f"POST {M}/tasks", place, needs,
               lambda o, kind=kind: {"tasks": [o.work(kind)]}),
          Case("TASK_SHOW", f"GET {M}/tasks/{{{own}task}}", place, needs),
          Case("TASK_LOGS", f"GET {M}/tasks/{{{own}task}}/logs", place, needs),
          Case("TASK_CANCEL", f"POST {M}/tasks/{{{own}task}}/cancel", place, needs),
          Case("TASK_RETRY", f"POST {M}/tasks/{{{own}ended}}/retry", place, needs),
          Case("TASK_FORGET", f"DELETE {M}/tasks/{{{own}ended}}", place, needs))),
    Case("TASK_SUBMIT", f"POST {M}/tasks", "table", "maintain+write",
         lambda o: o.work("expire-rows")),
    *(Case(name, f"POST {M}/tasks/{{task}}/{part}", "server", "work",
           lambda o, more=more: o.fence | more) for name, part, more in (
               ("TASK_LOG", "logs", {"lines": ["a line"]}),
               ("TASK_CHECKPOINT", "checkpoint", {"checkpoint": 1}),
               ("TASK_COMPLETE", "complete", {}), ("TASK_FAIL", "fail", {"error": "no"}))),
    # The leader does not wait for this task. test_owners.py has one for which it does.
    *(Case(f"TASK_{part.upper()}", f"POST {M}/tasks/{{task}}/{part}", "server", "work",
           lambda o: o.fence | {"from": 0, "files": []}, "CommitFailedException")
      for part in ("sources", "unneeded")),
    Case("TASK_MESSAGE", f"POST {M}/tasks/{{task}}/leader", "server", "work",
         lambda o: o.fence | {"from": 0, "files": []}, "CommitFailedException"),
    Case("TASK_ERASURE", f"POST {M}/tasks/{{task}}/erasure", "server", "work", lambda o: o.fence,
         "NotFoundException"),
    Case("TASK_COPY", f"POST {M}/tasks/{{task}}/copy", "server", "work",
         lambda o: o.fence | {"step": "check"}, "CommitFailedException"),
    *(Case("COPY_TARGET", f"POST {W}/{{w}}/{path}", "warehouse", "maintain",
           lambda o: o.ns and {"namespace": ["space1"], "table": "copy", "source-uuid": "foreign"})
      for path in ("copy-target", "copy-target/reserve")),
    Case("FILE_WORK_LIST", f"GET {M}/file-work", "server", ""),
    Case("WORKER_LIST", f"GET {M}/workers", "server", "work"),
    Case("WORKER_REGISTER", f"POST {M}/workers", "server", "work",
         lambda o: {"name": o.name, "queues": [o.name]}),
    # The session is the administrator's, so it is over for all others.
    *(Case(f"WORKER_{verb.upper()}", f"POST {M}/workers/{{name}}/{verb}", "server", "work",
           lambda o: o.session, "TaskFencedException") for verb in ("heartbeat", "claim")),
    Case("POOL_SIZE", f"POST {M}/pools/{{name}}", "server", "operate", {"capacity": 2}),
    Case("TENANT_WEIGH", f"POST {M}/tenants/{{name}}", "server", "operate", {"weight": 200}),
]

ACCESS = [
    Case("ACCESS_SWITCH", f"POST {M}/access", "server", "own", {"enabled": True}),
    Case("ACCESS_WHOAMI", f"GET {M}/access/whoami", "server", ""),
    Case("TOKEN_CREATE", f"POST {M}/access/tokens", "server", "grant", {"user": "somebody"}),
    Case("TOKEN_LIST", f"GET {M}/access/tokens", "server", ""),
    Case("TOKEN_REVOKE", f"DELETE {M}/access/tokens/{{token}}", "server", "grant"),
    Case("TENANT_LIST", f"GET {M}/access/tenants", "server", ""),
    Case("ROLE_LIST", f"GET {M}/access/roles", "server", "grant|audit"),
    Case("ACCESS_CHANGE", f"POST {M}/access/changes", "server", "grant",
         lambda o: {"changes": [{"action": "create-role", "role": o.name}]}),
    *(case for kind in ("warehouse", "namespace", "table") for case in (
        Case("ACCESS_CHANGE", f"POST {M}/access/changes", kind, "grant", lambda o, kind=kind: {
            "changes": [change("grant", "somebody", "read", o.object(kind))]}),
        Case("ACCESS_LIST", f"POST {M}/access/grants", kind, "grant|audit",
             lambda o, kind=kind: {"on": o.object(kind), "subject": "user:somebody"}),
        Case("ACCESS_EXPLAIN", f"POST {M}/access/explain", kind, "grant|audit",
             lambda o, kind=kind: {"on": o.object(kind), "privilege": "read",
                                   "subject": "user:somebody"}),
        Case("ACCESS_EXPLAIN", f"POST {M}/access/explain", kind, "see",
             lambda o, kind=kind: {"on": o.object(kind), "privilege": "read"}),
        Case("ACCESS_WHO_CAN", f"POST {M}/access/who-can", kind, "grant|audit",
             lambda o, kind=kind: {"on": o.object(kind), "privilege": "read"}))),
    Case("AUDIT_READ", f"GET {M}/audit?after=0&pageSize=1", "server", "audit"),
]

ALL = CATALOG + WAREHOUSES + POINTS + REPLICAS + JOBS + ACCESS
