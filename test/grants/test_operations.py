# SPDX-License-Identifier: Apache-2.0
"""Every operation with every single privilege, and what one tenant learns about another."""

import json
import re
from typing import Any

import cases
import judge
from cases import Case, Objects
from harness import Response
from judge import Caller, Statement, Thing
from lab import MANAGE, ROOT, SERVER, Client, Lab, change, on
from webhook_receiver import receiver

PARENTS = {"warehouse": "server", "namespace": "warehouse", "table": "namespace",
           "view": "namespace"}
PARTS = {"server": "name", "warehouse": "w", "namespace": "ns", "table": "t", "view": "v"}
ABOVE = {"create": "namespace", "describe": "namespace", "locate": "warehouse"}  # after a `+`
OWN_KINDS = ("compact rewrite-manifests compute-statistics expire-rows move-storage-class "
             "verify-table repair-table expire-snapshots remove-orphans").split()
# Operations that need no grant, or have another port: the tests that try them.
ELSEWHERE = {
    "the suite cost: money.within_the_grants": "COST_REPORT",
    "the suite hive: access.grants_audit_and_events": "HIVE_LOCK HIVE_LOCK_LIST",
    "the suite points: restrictions.a_rebuild_keeps_the_restrictions_of_its_name":
        "RESTRICTION_LIST RESTRICTION_REMOVE",
    "the suite erase: guards.only_owners_erase_and_the_value_is_kept_nowhere":
        "ERASURE_SHOW ERASURE_START ERASURE_CANCEL ERASURE_COMPLETE",
    "the suite erase: readers.every_api_on_every_node": "TABLE_READ",
    "identity.ways_to_send_a_token": "OAUTH_TOKEN",
    "identity.the_first_token_works_once": "ACCESS_STATUS ACCESS_LOGIN ACCESS_INIT",
    "identity.the_admin_port": "CLUSTER_SHOW CLUSTER_CHANGE SNAPSHOT_TAKE SNAPSHOT_READ PROBE "
                               "DEBUG_READ",
    "engines.etcdctl": "ETCD_AUTHENTICATE",
    "etcd_streams.a_revocation_ends_a_watch": "KEY_WATCH",
    "etcd_whole.snapshots_and_imports_need_all_keys": "KEY_SNAPSHOT KEY_IMPORT",
    "etcd_streams.locks_and_elections": "KEY_LOCK",
    "etcd_streams.the_lease_of_another_user": "LEASE_GRANT LEASE_RENEW LEASE_REVOKE LEASE_SHOW",
    "etcd_users.who_may_call": "ETCD_AUTH_STATUS ETCD_AUTH_SWITCH ETCD_USER_CHANGE "
                               "ETCD_ROLE_CHANGE ETCD_ROLE_PERMIT ETCD_AUTH_SHOW",
    "engines.every_call_of_etcd": "KEY_RANGE KEY_PUT KEY_DELETE KEY_TRANSACTION KEY_COMPACT "
                                  "ETCD_MEMBER_LIST ETCD_STATUS ETCD_ALARM"}


class Stage:
    """A node that can make new objects for each request."""

    def __init__(self, lab: Lab) -> None:
        self.admin = lab.serve("--worker", "off", "--log-level", "error")
        self.root, self.url = f"{lab.node.data}/warehouse", lab.stack.enter_context(receiver()).url

    def prepare(self, case: Case) -> tuple[Objects, tuple[str, str, Any]]:
        objects = Objects(self.admin, self.root, self.url)
        assert objects[PARTS[case.on]]
        return objects, case.made_for(objects)


def expected(case: Case, objects: Objects, privilege: str, place: str) -> set[int]:
    things = {"server": Thing("server")}
    for kind, parent in PARENTS.items():
        if kind in objects.made:
            things[kind] = Thing(kind, parent=things[parent])
            things[parent].children.append(things[kind])
    if privilege and place in things:
        things[place].statements.add(Statement("grant", "it", privilege))
    caller, thing = Caller({"it"}), things[case.on]
    has = {"", *judge.privileges(caller, thing), *["see"] * judge.sees(caller, thing)}
    for name, kind in ABOVE.items():
        if f"+{name}" in case.needs and name not in judge.privileges(caller, things[kind]):
            has.discard(name)
    if any(has.issuperset(way.split("+")) for way in case.needs.split("|")):
        return {200}
    # The server is always seen, but a task, a token or a warehouse in the path may be hidden.
    if "/tasks/" in case.request or case.on == "server" and "{" in case.request:
        return {403, 404}
    if case.operation == "POLICY_ATTACH" and judge.status(caller, things["namespace"]) == 200:
        return {403} if "see" in has else {403, 404}
    return {403} if "see" in has else {404}


def verdict(case: Case, answer: Response) -> int:
    if answer.status // 100 == 2 and not case.then or \
            case.then and answer.json.get("error", {}).get("type") == case.then:
        return 200
    return answer.status


def names_a_privilege(case: Case, answer: Response) -> bool:
    """One that the case needs, or one that this includes."""
    needed = {name for each in re.split(r"\W", case.needs) for name in judge.INCLUDES.get(each, ())}
    return bool(needed & set(answer.json["error"]["message"].split()))


def try_all(lab: Lab, table: list[Case]) -> str:
    stage = Stage(lab)
    admin = stage.admin
    callers = {(privilege, place): admin.user(f"{privilege}-{place}")
               for place, names in judge.GRANTABLE.items() for privilege in sorted(names)}
    admin.change(*(change("grant", f"{each}-server", each, SERVER) for each in judge.ALL))
    callers["", "nothing"] = admin.user("nobody")
    wrong, count = [], 0
    for case in table:
        objects, request = stage.prepare(case)
        for stranger in (Client(admin.port), Client(admin.port, "tarn_unknown")):
            stranger.gets(401, *request)
        differences: dict[str, list[str]] = {}
        for (privilege, place), client in callers.items():
            wanted, answer = expected(case, objects, privilege, place), client.send(*request)
            got, count = verdict(case, answer), count + 1
            if got == 403 and answer.body and not names_a_privilege(case, answer):
                differences.setdefault("no needed privilege is named", [str(answer)])
            if got not in wanted:
                differences.setdefault(f"wanted {wanted}, got {got}", []).append(
                    f"{privilege} on {place}")
            if got == 200 and not case.keeps_objects():
                objects, request = stage.prepare(case)
        wrong += [f"{case.operation} {case.request} ({case.on}): {what}: {', '.join(who)}"
                  for what, who in differences.items()]
    assert not wrong, "\n" + "\n".join(wrong)
    return f"{count} requests"


def test_catalog(lab: Lab) -> str:
    return try_all(lab, cases.CATALOG)


def test_warehouses(lab: Lab) -> str:
    return try_all(lab, cases.WAREHOUSES)


def test_points(lab: Lab) -> str:
    return try_all(lab, cases.POINTS)


def test_replicas(lab: Lab) -> str:
    return try_all(lab, cases.REPLICAS)


def test_jobs(lab: Lab) -> str:
    return try_all(lab, cases.JOBS)


def test_access(lab: Lab) -> str:
    return try_all(lab, cases.ACCESS)


def test_no_operation_is_left_out(_: Lab) -> None:
    table = (ROOT / "src/state/access/rules.def").read_text()
    rules = re.findall(r"^\w+\((\w+),", table, re.MULTILINE)
    tried = {case.operation for case in cases.ALL} | set(" ".join(ELSEWHERE.values()).split())
    assert set(rules) == tried, f"not tried: {set(rules) - tried}; no rule: {tried - set(rules)}"


def alike(client: Client, request: tuple[str, str, Any], real: str, unreal: str) -> str | None:
    """What differs when a name in the request is replaced by one that nothing has."""
    other = json.loads(json.dumps(request).replace(real, unreal))
    assert other != json.loads(json.dumps(request)), (request, real)
    answers = [client.send(*request), client.send(*other)]
    seen = [(each.status, each.body.decode().replace(unreal, real),
             sorted(name.lower() for name in each.headers)) for each in answers]
    return None if seen[0] == seen[1] else f"{request[0]} {request[1]} ({real}): {answers}"


def test_hidden_is_like_missing(lab: Lab) -> str:
    """For another tenant, for a neighbour in the warehouse, and for one in the namespace."""
    stage = Stage(lab)
    admin = stage.admin
    tenant, near, nearer = (admin.user(name) for name in ("tenant", "near", "nearer"))
    admin.grant("tenant", "own", on("warehouse"))
    wrong: list[str | None] = []
    count = 0
    for case in cases.ALL:
        objects, request = stage.prepare(case)
        text, tries = json.dumps(request), [(tenant, objects.wh, "whmissing")]
        if "space1" in text:
            admin.namespace("beside", objects.wh)
            admin.table("space1.beside", objects.wh)
            admin.grant("near", "own", on("namespace", "beside", objects.wh))
            admin.grant("nearer", "own", on("table", "space1.beside", objects.wh))
            tries += [(near, "space1", "space2"), (nearer, "item1", "item2"),
                      (nearer, "sight1", "sight2")]
        for name in ("job", "own_job", "token", "task", "own_task"):
            if name in vars(objects) and f"/{objects[name]}" in request[1]:
                real = str(objects[name])
                unreal = {"token": "0" * 16, "job": "nojob"}.get(name.split("_")[-1], "987654321")
                method, path, body = request
                answers = [tenant.send(method, path.replace(f"s/{real}", f"s/{each}"), body)
                           for each in (real, unreal)]
                count += 1
                if len({(each.status, each.body.decode().replace(unreal, real))
                        for each in answers}) > 1:
                    wrong.append(f"{method} {path}: {answers}")
        for client, real, unreal in tries:
            if real in text:
                wrong.append(alike(client, request, real, unreal))
                count += 1
    assert not any(wrong), "\n" + "\n".join(filter(None, wrong))
    return f"{count} pairs"


def test_two_tenants(lab: Lab) -> None:
    """Ids and lists, which the test above does not reach."""
    stage = Stage(lab)
    admin = stage.admin
    mine, theirs = (Objects(admin, stage.root, stage.url) for _ in range(2))
    alice = admin.user("alice", "own", on("warehouse", "", mine.w))
    admin.user("bob", "own", on("warehouse", "", theirs.w))
    assert mine.own_task and theirs.own_task and theirs.own_job and theirs.hook and theirs.policy

    number = admin.ok("GET", f"{MANAGE}/warehouse/{theirs.w}")["id"]
    dropped = theirs.dropped["targets"][0]["id"]
    wrong = [alike(alice, (method, f"{MANAGE}/warehouse/{number}{part}", None), number,
                   number[:-3] + "fff")
             for method, part in (("GET", ""), ("DELETE", ""), ("GET", "/deleted-tabulars"),
                                  ("GET", "/webhooks"), ("POST", "/validate"))]
    wrong += [alike(alice, ("POST", f"{MANAGE}/warehouse/{mine.w}/deleted-tabulars/{part}",
                            theirs.dropped), dropped, dropped[:-3] + "fff")
              for part in ("undrop", "expire")]
    assert not any(wrong), "\n" + "\n".join(filter(None, wrong))
    assert admin.ok("GET", f"{MANAGE}/warehouse/{theirs.w}/deleted-tabulars")["tabulars"]

    feed = admin.ok("POST", f"/v1/{theirs.w}/events", {"page-size": 1})["continuation-token"]
    lists: list[tuple[str, str, Any]] = [("GET", f"{MANAGE}/{part}", None) for part in (
        "info", "warehouse", "tasks", f"tasks?job={theirs.name}", "jobs", "workers",
        "access/tokens", "access/roles", "access/tenants", "audit?after=0")]
    lists += [("GET", "/api/management/v1/catalogs", None), ("GET", "/v1/config", None),
              ("POST", MANAGE + "/access/grants", {}),
              ("POST", MANAGE + "/access/grants", {"subject": "user:bob"}),
              ("POST", f"/v1/{mine.w}/events", {"continuation-token": feed})]
    for request in lists:
        answer = alice.send(*request)
        assert theirs.name.encode() not in answer.body, (request, answer)
    assert [task["id"] for task in alice.ok("GET", MANAGE + "/tasks")["tasks"]] == [mine.own_task]
    # One task of several, or a task for a whole warehouse, is no way in.
    tasks: list[Any] = [{"tasks": [mine.work("compact"), theirs.work("compact")]},
                        theirs.work("compact") | {"input": {"warehouse": theirs.w}},
                        theirs.work("expire-snapshots") | {"input": {}},
                        *map(theirs.work, OWN_KINDS)]
    for body in tasks:
        assert alice.send("POST", MANAGE + "/tasks", body).status in (400, 403, 404), body
