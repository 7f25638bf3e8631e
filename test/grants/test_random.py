# SPDX-License-Identifier: Apache-2.0
"""Random grants and requests: every answer of a node is compared with the judge's.

A round changes grants or roles, lets two users try a change, and asks 22 questions.
Between them users define jobs, tasks and pipelines, and a worker commits for them.
GRANTS_SEED and GRANTS_ROUNDS choose another or a longer run.
"""

import collections
import json
import os
import random
import socket
from typing import Any, NamedTuple

import judge
from harness import Response
from judge import Caller, Statement, Thing
from lab import (MANAGE, SERVER, Client, Json, Lab, append, change, on, properties, rename,
                 table_body, view_body)

SEED = int(os.environ.get("GRANTS_SEED", "1"))
ROUNDS = int(os.environ.get("GRANTS_ROUNDS", "2000"))
TENANTS = ("acme", "beta")
USERS = [*(f"user:u{i}" for i in range(4)), *(f"user:{name}/u" for name in TENANTS)]
ROLES = [f"role:r{i}" for i in range(4)]
GROUPS = ["group:corp~g0", "group:corp~g1"]
NAMES = "abcd"  # few, so that the names of dropped objects come again
PAST, FUTURE = "2001-01-01T00:00:00Z", "2099-01-01T00:00:00Z"
CONDITIONS: list[dict[str, str]] = [
    {"from": PAST}, {"from": FUTURE}, {"until": PAST}, {"from": PAST, "until": FUTURE},
    {"network": "127.0.0.0/8"}, {"network": "10.0.0.0/9"}, {"network": "2001:db8::/32"},
    {"property": "access.class", "value": "public"}, {"property": "access.class", "value": "pub"},
    {"property": "access.class", "value": "public", "network": "127.0.0.1/32", "until": FUTURE}]
ADDRESSES = ["127.0.0.1", "10.127.255.255", "10.128.0.0", "2001:db8::1"]  # only named, in explain
# Forbids of `everyone` bind the administrator too, who must stay able to run the test.
HARMLESS = {"read", "append", "write", "maintain", "locate", "work", "delegate"}
STATEMENTS = range(25, 60)  # so that about half of the requests are allowed
LEAVES = ("table", "view")


def levels(thing: Thing) -> list[str]:
    """The names below the warehouse."""
    return [each.name for each in reversed(thing.upwards())][2:]


def warehouse(thing: Thing) -> str:
    return thing.upwards()[-2].name


def described(thing: Thing) -> Json:
    if thing.kind == "server":
        return SERVER
    if thing.kind == "tenant":
        return {"type": "tenant", "name": thing.name}
    return on(thing.kind, ".".join(levels(thing)), warehouse(thing))


def path(thing: Thing) -> str:
    if thing.parent and thing.kind in LEAVES:
        return f"{path(thing.parent)}/{thing.kind}s/{thing.name}"
    return f"/v1/{warehouse(thing)}/namespaces/{'%1F'.join(levels(thing))}".rstrip("/")


def tenant_of(user: str) -> str:
    return user[5:].rpartition("/")[0]


class Work(NamedTuple):
    """A task that the administrator has claimed as a worker."""
    owner: str
    kind: str
    table: Thing
    name: str  # the path of the table at that time
    id: int
    fence: int
    pipeline: str  # its path, if the task has one


class Quick(Client):
    """Reads only status and body: http.client would take most of the run's time."""

    def __init__(self, client: Client) -> None:
        super().__init__(client.port, client.token)
        self.socket = socket.create_connection(("127.0.0.1", self.port), 60)
        self.answers = self.socket.makefile("rb")

    def send(self, method: str, path: str, body: Any = None,
             headers: dict[str, str] | None = None) -> Response:
        text = "" if body is None else json.dumps(body)
        more = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\nhost: 127.0.0.1\r\nauthorization: Bearer "
                            f"{self.token}\r\n{more}content-length: {len(text)}\r\n\r\n{text}"
                            .encode())
        status, size = int(self.answers.readline().split()[1]), 0
        while line := self.answers.readline().strip():
            if line.startswith(b"content-length:"):
                size = int(line[15:])
        return Response(status, {}, self.answers.read(size))


class Run:
    """A node, and the judge's picture of it."""

    def __init__(self, lab: Lab, seed: int) -> None:
        self.seed, self.chance, self.round = seed, random.Random(seed), 0
        self.admin = lab.serve("--log-level", "error", "--worker", "off", *(
            word for name in ("lake", "pond")
            for word in ("--warehouse", f"{name}={lab.folder}/{name},publish=async")))
        self.admin.change(*({"action": "create-tenant", "tenant": name} for name in TENANTS))
        self.clients = {user: Quick(self.admin.user(user[5:])) for user in USERS}
        self.admin = self.clients["user:admin"] = Quick(self.admin)
        self.server = Thing("server", statements={Statement("grant", "user:admin", "own")})
        self.server.children = [Thing("warehouse", name, self.server) for name in ("lake", "pond")]
        self.tenants = [Thing("tenant", name, self.server) for name in TENANTS]
        self.works: list[Work] = []
        self.waiting: dict[tuple, tuple[Thing, set[Statement]]] = {}  # by name
        self.roles: dict[str, set[str]] = {role: set() for role in ROLES}
        self.admin.change(*({"action": "create-role", "role": role[5:]} for role in ROLES))
        self.heads: dict[Thing, tuple[int | None, int]] = {}
        self.locations: dict[Thing, str] = {}  # where the node looks for manifests
        self.things = list(self.server.downwards())
        self.counts: collections.Counter[tuple[str, int]] = collections.Counter()

    def pick(self, *kinds: str) -> Thing | None:
        found = [thing for thing in self.things if thing.kind in kinds]
        return self.chance.choice(found) if found else None

    def caller(self, user: str) -> Caller:
        return Caller(judge.subjects({user}, self.roles), tenant=tenant_of(user))

    def explained(self, caller: Caller, thing: Thing) -> str:
        """What a failure prints: all that bears on this caller near this object."""
        lines = [f"seed {self.seed}, round {self.round}: {sorted(caller.subjects)}"]
        for place in [*reversed(thing.places()[1:]), *thing.downwards()]:
            own = [tuple(each) for each in place.statements if each.subject in caller.subjects]
            if own or place.managed or place is thing:
                lines.append(f"  {place.kind} {'.'.join(p.name for p in place.upwards()[-2::-1])}"
                             f" {place.properties or ''}"
                             f"{' managed' if place.managed else ''} {own}")
        return "\n".join(lines)

    def request(self, kind: str, user: str, thing: Thing, wanted: set[int], method: str,
                address: str, body: Any = None) -> Any:
        """The answer if it is a success. Of several reasons to refuse, any may be given."""
        answer = self.clients[user].send(method, address, body)
        got = 200 if answer.status in (201, 204) else answer.status
        assert got in (wanted - {200} or {200}), \
            f"{method} {address} {body}: wanted {wanted}, got {answer}\n" + \
            self.explained(self.caller(user), thing)
        self.counts[kind, got] += 1
        return answer if got == 200 else None

    def needs(self, user: str, thing: Thing, *needed: str) -> set[int]:
        return {judge.status(self.caller(user), thing, *needed)}

    # --- changes ---

    def send_change(self, user: str, thing: Thing, allowed: bool, body: Json) -> bool:
        wanted = {404 if not judge.sees(self.caller(user), thing) else 200 if allowed else 403}
        if tenant_of(user) and ("role" in body or body["action"] in ("grant", "forbid")
                                and body["subject"] in ROLES):
            wanted.add(404)  # the users of a tenant know only its roles
        return bool(self.request("grant", user, thing, wanted, "POST",
                                 MANAGE + "/access/changes", {"changes": [body]}))

    def state(self, user: str) -> None:
        """Grants or forbids something."""
        chance = self.chance
        thing = chance.choice(chance.choice(self.things).upwards()[:chance.randint(1, 5)])
        subject = chance.choice([*USERS, *ROLES, *ROLES, *GROUPS, "everyone"])
        privilege = chance.choice(sorted(judge.GRANTABLE[thing.kind]))
        if thing.tenant and chance.random() < 0.5:
            thing = thing.tenant
        forbids = chance.random() < 0.2 and (subject != "everyone" or privilege in HARMLESS)
        condition = chance.choice(CONDITIONS) if chance.random() < 0.25 else {}
        option = not forbids and not condition and chance.random() < 0.3
        made = Statement("forbid" if forbids else "grant", subject, privilege,
                         tuple(sorted(condition.items())), option)
        caller = self.caller(user)
        allowed = judge.may_grant(caller, thing, "grant" if forbids or option else privilege)
        body = change(made.effect, subject, privilege, described(thing), grant_option=option)
        if self.send_change(user, thing, allowed,
                            body | ({"condition": condition} if condition else {})):
            judge.forget_lifted(thing)
            thing.statements.add(made)

    def stated(self) -> list[tuple[Thing, Statement]]:
        return [(thing, each) for thing in self.things + self.tenants
                for each in sorted(thing.statements)
                if thing is not self.server or each.subject != "user:admin"]

    def give(self, user: str, privilege: str, thing: Thing) -> None:
        self.admin.grant(user, privilege, described(thing))
        thing.statements.add(Statement("grant", user, privilege))

    def revoke(self, user: str) -> None:
        if not (stated := self.stated()):
            return
        thing, old = self.chance.choice(stated)
        forbid = old.effect == "forbid"
        caller = self.caller(user)
        ends_any = forbid and not caller.tenant and "grant" in judge.privileges(caller, self.server)
        checked = self.server if ends_any else thing
        allowed = judge.may_grant(caller, checked, "grant" if forbid else old.privilege)
        if forbid and not ends_any and judge.is_inherited(thing, old):
            allowed &= "grant" in judge.privileges(caller, thing.upwards()[-2])
        if self.send_change(user, checked, allowed, change(
                "unforbid" if forbid else "revoke", old.subject, old.privilege, described(thing))):
            thing.statements = {each for each in thing.statements if each[:3] != old[:3]}

    def revoke_all(self, user: str) -> None:
        thing, subject = self.chance.choice(self.things), self.chance.choice(USERS + ROLES)
        if user == "user:admin":
            self.admin.change({"action": "revoke-all", "subject": subject, "on": described(thing)})
            for each in [*thing.downwards(), *self.tenants * (thing is self.server)]:
                each.statements = {s for s in each.statements if s[:2] != ("grant", subject)}

    def member(self, user: str) -> None:
        """Roles hold only roles with a higher number, so there is no circle."""
        at = self.chance.randrange(len(ROLES))
        role, subject = ROLES[at], self.chance.choice(USERS + GROUPS + 2 * ROLES[at + 1:])
        adds = self.chance.random() < 0.35
        body = {"action": "add-member" if adds else "remove-member", "role": role[5:],
                "subject": subject}
        allowed = "grant" in judge.privileges(self.caller(user), self.server)
        if self.send_change(user, self.server, allowed, body):
            (self.roles[role].add if adds else self.roles[role].discard)(subject)

    def renew_role(self, user: str) -> None:
        role = self.chance.choice(ROLES)
        if user == "user:admin" and self.chance.random() < 0.3:
            self.admin.change({"action": "drop-role", "role": role[5:]},
                              {"action": "create-role", "role": role[5:]})
            self.roles = {name: set() if name == role else members - {role}
                          for name, members in self.roles.items()}
            for thing in self.things + self.tenants:
                thing.statements = {each for each in thing.statements if each.subject != role}

    def manage(self, user: str) -> None:
        if thing := self.pick("namespace"):
            managed = self.chance.random() < 0.4
            allowed = "grant" in judge.privileges(self.caller(user), thing)
            if self.send_change(user, thing, allowed, {
                    "action": "set-managed", "on": described(thing), "managed": managed}):
                thing.managed = managed

    def settle(self, _: str) -> None:
        """Gives a warehouse to a tenant, or to none."""
        thing = self.chance.choice(self.server.children)
        if not self.is_free(thing):
            return
        thing.tenant = self.chance.choice([*self.tenants, *self.tenants, None])
        self.admin.change({"action": "set-tenant", "on": described(thing),
                           "tenant": thing.tenant.name if thing.tenant else ""})

    def free_name(self, parent: Thing) -> str | None:
        free = sorted(set(NAMES) - {child.name for child in parent.children})
        return self.chance.choice(free) if free else None

    def leave_name(self, thing: Thing) -> None:
        self.waiting[warehouse(thing), thing.kind in LEAVES, *levels(thing)] = (
            thing, judge.left_by(thing))

    def take_name(self, thing: Thing) -> None:
        earlier, forbids = self.waiting.pop(
            (warehouse(thing), thing.kind in LEAVES, *levels(thing)), (None, set()))
        judge.inherit(thing, forbids, earlier is thing)

    def create(self, user: str) -> None:
        parent = self.pick("warehouse", "namespace")
        if parent is None or len(self.things) > 24 or not (name := self.free_name(parent)):
            return
        depth = len(levels(parent))
        kind = self.chance.choice(["table", "table", "view"] * (depth > 0) +
                                  ["namespace"] * (depth < 3))
        if kind == "namespace":
            address = f"/v1/{warehouse(parent)}/namespaces"
            body = {"namespace": [*levels(parent), name]}
        else:
            address = f"{path(parent)}/{kind}s"
            body = (table_body if kind == "table" else view_body)(name)
        if made := self.request("create", user, parent, self.needs(user, parent, "create"), "POST",
                                address, body):
            parent.children.append(
                Thing(kind, name, parent, statements={Statement("grant", user, "own")},
                      author=user))
            self.take_name(parent.children[-1])
            if kind == "table":
                self.locations[parent.children[-1]] = made.json["metadata"]["location"]

    def drop(self, user: str) -> None:
        thing = self.pick("namespace", *LEAVES)
        if thing and thing.parent and not thing.children and self.request(
                "drop", user, thing, self.needs(user, thing, "drop"), "DELETE", path(thing)):
            self.leave_name(thing)
            thing.parent.children.remove(thing)

    def move(self, user: str) -> None:
        thing, home = self.pick(*LEAVES), self.pick("namespace")
        if not thing or not thing.parent or not home:
            return
        home = home if warehouse(home) == warehouse(thing) else thing.parent
        if not (name := self.free_name(home)):
            return
        wanted = self.needs(user, home, "create") | \
            self.needs(user, thing, "drop", *(() if home is thing.parent else ("grant",)))
        if self.request("rename", user, thing, wanted, "POST",
                        f"/v1/{warehouse(thing)}/{thing.kind}s/rename",
                        rename(".".join(levels(thing)), ".".join([*levels(home), name]))):
            self.leave_name(thing)
            had = judge.forbids_on(thing.places(), thing.properties)
            thing.parent.children.remove(thing)
            home.children.append(thing)
            thing.parent, thing.name = home, name
            judge.inherit(thing, had, True)
            self.take_name(thing)

    def set_property(self, user: str) -> None:
        if thing := self.pick(*LEAVES):
            name = self.chance.choice(["access.class", "access.class", "class"])
            value = self.chance.choice([each for each in ("public", "pub", "Public")
                                        if each != thing.properties.get(name)])
            needed = ["alter"] + ["grant"] * name.startswith("access.")
            if self.request("alter", user, thing, self.needs(user, thing, *needed), "POST",
                            path(thing), properties({name: value})):
                thing.properties[name] = value

    def add_snapshot(self, user: str) -> None:
        if not (thing := self.pick("table")):
            return
        operation, privileges = self.chance.choice(sorted(judge.COMMITS.items()))
        head, sequence = self.heads.get(thing, (None, 0))
        body = append(head, sequence + 1, operation, self.locations[thing])
        wanted = {min(min(self.needs(user, thing, each)) for each in privileges)}
        if self.request("commit", user, thing, wanted, "POST", path(thing), body):
            self.heads[thing] = body["updates"][1]["snapshot-id"], sequence + 1

    # --- work ---

    def is_free(self, thing: Thing) -> bool:
        """No forbid of `everyone` binds the administrator there."""
        caller = self.caller("user:admin")
        return not any(judge.forbidden(caller, each) for each in thing.places())

    def define(self, user: str, table: Thing, kind: str) -> bool:
        """A pipeline, a job that is run at once, or a task."""
        name, home = f"r{self.round}", table.upwards()[-2]
        where = {"namespace": levels(table)[:-1], "table": table.name}
        if kind == "ingest":
            wanted = self.needs(user, home, "own") | self.needs(user, table, "append")
            return bool(self.request(
                "define", user, table, wanted, "POST", f"{MANAGE}/warehouse/{home.name}/pipelines",
                {"name": name, "brokers": "kafka.invalid:9092", "topics": ["c"],
                 "evolve-schema": False, "start": "latest", **where}))
        work = {"kind": kind, "queue": name, "input": {"warehouse": home.name, **where}}
        wanted = self.needs(user, table, *judge.EFFECTS[kind]) if kind in judge.EFFECTS else \
            self.needs(user, self.server, "work")
        if self.chance.random() < 0.5:
            return bool(self.request("define", user, table, wanted, "POST", MANAGE + "/tasks",
                                     work))
        wanted |= self.needs(user, self.server, "maintain" if kind in judge.EFFECTS else "work")
        if not self.request("define", user, table, wanted, "POST", MANAGE + "/jobs",
                            {"name": name, **work}):
            return False
        self.clients[user].ok("POST", f"{MANAGE}/jobs/{name}/run")
        self.clients[user].ok("DELETE", f"{MANAGE}/jobs/{name}")
        return True

    def begin_work(self) -> None:
        table, user = self.pick("table"), self.chance.choice(USERS)
        kind = self.chance.choice([*judge.EFFECTS, "load", "ingest"])
        if not table or not self.is_free(table):
            return
        if kind == "ingest" and self.chance.random() < 0.3:  # few users own a warehouse
            self.give(user, "own", table.upwards()[-2])
        if not self.define(user, table, kind):
            return
        name, tenant = f"r{self.round}", tenant_of(user)
        queue = "streams" if kind == "ingest" else f"{tenant}~{name}".lstrip("~")
        made = self.admin.ok("POST", MANAGE + "/workers", {
            "name": name, "queues": [queue], "lease-ms": 3600000, "capacity": {"cpu-milli": 1000}})
        (task,) = self.admin.ok("POST", f"{MANAGE}/workers/{name}/claim",
                                {"session": made["session"]})["tasks"]
        assert task["owner"] == user, task
        pipeline = f"{MANAGE}/warehouse/{warehouse(table)}/pipelines/{name}" * (kind == "ingest")
        self.works.append(Work(user, kind, table, path(table), task["id"], task["fence"], pipeline))
        if len(self.works) > 8 and (old := self.works.pop(0)).pipeline:
            self.admin.send("DELETE", old.pipeline)  # a forbid of `everyone` may keep it

    def pick_work(self) -> Work | None:
        found = [work for work in self.works if work.table in self.things
                 and path(work.table) == work.name and self.is_free(work.table)]
        return self.chance.choice(found) if found else None

    def commit_for_owner(self) -> None:
        """No entry has an effect that its owner could not have had by a direct request."""
        if not (work := self.pick_work()):
            return
        table, owner = work.table, self.caller(work.owner)
        operation = self.chance.choice(sorted(judge.COMMITS))
        head, sequence = self.heads.get(table, (None, 0))
        body = change_ = append(head, sequence + 1, operation, self.locations[table])
        address = work.name
        if work.kind == "ingest":
            address = f"/v1/{warehouse(table)}/transactions/commit"
            body = {"pipeline": {"name": work.pipeline.rsplit("/")[-1]}, "table-changes": [
                change_ | {"identifier": {"namespace": levels(table)[:-1], "name": table.name}}]}
        allowed = judge.may_own(owner, table, work.kind) and \
            judge.may_commit(owner, table, operation)
        answer = self.admin.send("POST", address, body, {"Tarn-Task": f"{work.id}:{work.fence}"})
        got = 200 if answer.status == 204 else answer.status
        assert got == (200 if allowed else 403), \
            f"{work.kind}, {operation}: {answer}\n{self.explained(owner, table)}"
        self.counts["for-owner", got] += 1
        if allowed:
            self.heads[table] = change_["updates"][1]["snapshot-id"], sequence + 1

    def show_task(self) -> None:
        if not (work := self.pick_work()):
            return
        user = self.chance.choice(USERS)
        caller, theirs = self.caller(user), tenant_of(work.owner)
        if work.kind == "load":
            home = next((each for each in self.tenants if each.name == theirs), self.server)
            shown = "work" in judge.privileges(caller, self.server) and (
                caller.tenant == theirs
                or not caller.tenant and "maintain" in judge.privileges(caller, home))
        else:
            scope = work.table.upwards()[-2] if work.kind == "ingest" else work.table
            shown = "maintain" in judge.privileges(caller, scope) and \
                (not caller.tenant or theirs in ("", caller.tenant))
        self.request("task", user, work.table, {200 if shown or user == work.owner else 404},
                     "GET", f"{MANAGE}/tasks/{work.id}")

    # --- questions ---

    def read_through_view(self) -> None:
        view, table = self.pick("view"), self.pick("table")
        if not view or not table or warehouse(view) != warehouse(table):
            return
        user = self.chance.choice(USERS)
        if self.chance.random() < 0.05:  # both together are too rare by chance
            self.give(user, "delegate", self.server)
            self.give(user, "read", view)
        caller, author = self.caller(user), self.caller(view.author)
        passes = "delegate" in judge.privileges(caller, self.server) and \
            "read" in judge.privileges(caller, view) and \
            "read" in judge.privileges(author, table) and judge.may_grant(author, table, "read")
        wanted = self.needs(user, table, "read")
        self.request("view" if passes and wanted != {200} else "read", user, table,
                     {200} if passes else wanted, "GET",
                     f"{path(table)}/credentials?referenced-by={'%1F'.join(levels(view))}")

    def explain(self) -> None:
        chance = self.chance
        thing, user = chance.choice(self.things), chance.choice(USERS)
        groups = [group for group in GROUPS if chance.random() < 0.3]
        caller = Caller(judge.subjects({user, *groups}, self.roles), chance.choice(ADDRESSES),
                        tenant_of(user))
        privilege = chance.choice(sorted(judge.GRANTABLE[thing.kind]))
        body = {"privilege": privilege, "on": described(thing), "subject": user, "groups": groups,
                "address": caller.address}
        answer = self.admin.ok("POST", MANAGE + "/access/explain", body)
        wanted = privilege in judge.privileges(caller, thing)
        assert answer["allowed"] == wanted, f"{body}: {answer}\n{self.explained(caller, thing)}"
        self.counts["explain", 200 if wanted else 403] += 1

    def read(self) -> None:
        if not (thing := self.pick(*LEAVES)):
            return self.explain()
        user = self.chance.choice(USERS)
        if thing.kind == "table" and self.chance.random() < 0.5:
            self.request("read", user, thing, self.needs(user, thing, "read"), "GET",
                         path(thing) + "/credentials")
        else:
            self.request("read", user, thing, self.needs(user, thing, "describe"), "GET",
                         path(thing) + "?snapshots=refs" * (thing.kind == "table"))

    def list_names(self) -> None:
        user, thing = self.chance.choice(USERS), self.pick("server", "warehouse", "namespace")
        assert thing
        kind = {"server": "warehouse", "warehouse": "namespace"}.get(thing.kind) or \
            self.chance.choice(["namespace", "table", "table", "view"])
        if kind == "warehouse":
            address, member = MANAGE + "/warehouse", "warehouses"
        elif kind == "namespace":
            address, member = f"/v1/{warehouse(thing)}/namespaces", "namespaces"
            address += f"?parent={'%1F'.join(levels(thing))}" * (thing.kind == "namespace")
        else:
            address, member = f"{path(thing)}/{kind}s", "identifiers"
        if answer := self.request("list", user, thing, self.needs(user, thing), "GET", address):
            caller = self.caller(user)
            got = sorted(each[-1] if kind == "namespace" else each["name"]
                         for each in answer.json[member])
            wanted = sorted(child.name for child in thing.children
                            if child.kind == kind and judge.sees(caller, child))
            assert got == wanted, f"{address}: {got}, not {wanted}\n{self.explained(caller, thing)}"

    def compare_statements(self) -> None:
        """The node has the judge's statements and no others, such as those of dropped objects."""
        listed = self.admin.ok("POST", MANAGE + "/access/grants", {})
        got = {(str(sorted(each["on"].items())), each["effect"], each["subject"], privilege,
                len(each.get("condition") or ()))
               for each in listed["grants"] for privilege in each["privileges"]}
        wanted = {(str(sorted(described(thing).items())), *each[:3], len(each.condition))
                  for thing in self.things + self.tenants for each in thing.statements}
        assert got == wanted, f"seed {self.seed}, round {self.round}: only the node has " \
            f"{got - wanted}, only the judge {wanted - got}"
        assert len(listed["managed"]) == sum(thing.managed for thing in self.things), listed

    def play(self) -> str:
        changes = [self.state, self.state, self.revoke, self.member, self.manage, self.create,
                   self.create, self.drop, self.move, self.set_property, self.add_snapshot]
        duties = [*changes, self.state, self.state, self.member, self.revoke_all, self.renew_role,
                  self.settle]
        for _ in range(20):
            self.create("user:admin")
            self.things = list(self.server.downwards())
        for self.round in range(ROUNDS):
            while (count := len(self.stated())) not in STATEMENTS:
                (self.state if count < STATEMENTS.start else self.revoke)("user:admin")
            self.chance.choice(duties)("user:admin")
            for _ in range(2):
                self.things = list(self.server.downwards())
                self.chance.choice(changes)(self.chance.choice(USERS))
            self.things = list(self.server.downwards())
            self.begin_work()
            self.commit_for_owner()
            for question in [*[self.explain] * 12, *[self.read] * 5, *[self.list_names] * 3,
                             self.show_task, self.read_through_view]:
                question()
            if self.round % 50 == 0:
                self.compare_statements()
        kinds = ("grant", "create", "drop", "rename", "alter", "commit", "define", "read")
        rare = [(kind, status) for kind in kinds for status in (200, 403, 404)
                if not self.counts[kind, status]]
        rare += [each for each in (("for-owner", 200), ("for-owner", 403), ("task", 200),
                                   ("task", 404), ("view", 200)) if not self.counts[each]]
        assert not rare, f"the run never met {rare}"
        totals = collections.Counter[str]()
        for (kind, _), count in self.counts.items():
            totals["changes" if kind in kinds[:-1] else kind] += count
        allowed = sum(count for (_, status), count in self.counts.items() if status == 200)
        return f"{totals.total()} compared, {allowed} allowed: {dict(totals)}"


def test_first_half(lab: Lab) -> str:
    return Run(lab, 2 * SEED).play()


def test_second_half(lab: Lab) -> str:
    return Run(lab, 2 * SEED + 1).play()
