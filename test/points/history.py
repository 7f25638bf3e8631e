# SPDX-License-Identifier: Apache-2.0
"""The steps of a random history in one warehouse, and the comparison of a moment with the model."""

import collections
import dataclasses
import itertools
import json
import random

import pyarrow as pa
from both import ON, SHARED, rows
from lake import refused
from model import Ref, State, Table, View, identity, restored, splits_a_move
from past import broker, fresh, now
from pyiceberg.types import LongType
from waiting import until

NAMESPACES, TABLES, VIEW = ("ns", "b", "c"), ("t0", "t1", "t2"), "v"
EVENTS = ("in", "events")  # the pipeline's table
SCHEMA = {"type": "struct", "schema-id": 0,
          "fields": [{"id": 1, "name": "id", "type": "long", "required": False}]}
WEIGHTS = {"create": 4, "append": 4, "transaction": 6, "delete": 2, "alter": 3, "branch": 2,
           "tag": 2, "view": 2, "namespace": 2, "rename": 3, "swap": 1, "drop": 2, "compact": 1,
           "expire": 1, "feed": 1, "point": 3, "drop_point": 1, "restore": 6, "kill_leader": 0.5,
           "relocate": 3, "copy_moment": 2, "disaster": 0.5, "insert": 2, "forbid": 2,
           "write_delta": 3, "cluster": 1, "erase": 1}
# A take-over finds these steps in the store again.
COMMITS = ("append", "transaction", "delete", "alter", "branch", "tag", "compact", "feed",
           "insert", "write_delta", "cluster")


@dataclasses.dataclass
class Moment:
    text: str
    state: State
    scope: tuple = ()


def identifier(name):
    return {"namespace": name[:1], "name": name[1]}


def scope_of(scope):
    return dict(zip(("namespace", "table"), (scope[:1], *scope[1:]))) if scope else {}


class History:
    """A step returns False if the state does not allow it."""
    weights, slow_steps = WEIGHTS, ("cluster", "erase", "kill_leader", "disaster")

    def __init__(self, seed):
        self.lake, self.random, self.numbers = fresh(), random.Random(seed), itertools.count(1)
        self.state, self.times, self.points = State({"ns": None}, {}), [], {}
        self.expired, self.read, self.counts = set(), {}, collections.Counter()
        self.readers = itertools.cycle(self.lake.through_each_node())
        self.topic, self.messages, self.is_paused = None, 0, False
        self.last_restore = None
        self.forbidden = set()  # the identities of the tables that the analyst may not read
        self.lake.admin.tarn("grant", "read", "on", "warehouse", self.lake.warehouse, "to",
                             "analyst")
        self.analyst = self.lake.user("analyst").token

    def record(self):
        self.times.append(Moment(str(now()), self.state.copy()))

    def tables(self, count=1, has_rows=False, is_plain=False):
        names = [name for name in self.state.names(Table) if name != EVENTS
                 and (self.state.objects[name].ids() or not has_rows)
                 and not (self.state.objects[name].is_delta and is_plain)]
        return self.random.sample(names, count) if len(names) >= count else []

    def free_name(self):
        names = [name for name in itertools.product(NAMESPACES, TABLES)
                 if name[0] in self.state.namespaces and name not in self.state.objects]
        return self.random.choice(names) if names else None

    def load(self, name):
        return self.lake.catalog.load_table(name)

    def is_shared(self, name):
        return self.state.objects[name].is_delta and \
            SHARED.items() <= self.load(name).properties.items()

    def change(self, name, **members):
        self.state.objects[name] = dataclasses.replace(self.state.objects[name], **members)

    def wrote(self, name, ids, ref="main"):
        """Only the snapshot's id is taken from the catalog."""
        snapshot = self.load(name).metadata.refs[ref].snapshot_id
        self.change(name, refs=self.state.objects[name].refs | {ref: Ref(snapshot, frozenset(ids))})

    def new_rows(self):
        ids = [next(self.numbers) for _ in range(self.random.randint(1, 3))]
        return set(ids), pa.table({"id": pa.array(ids, pa.int64())})

    # --- steps ---

    def create(self, is_delta=None):
        if not (name := self.free_name()):
            return False
        is_delta = self.random.random() < 0.3 if is_delta is None else is_delta
        properties = self.random.choice([ON, SHARED]) if is_delta else {}
        made = self.lake.catalog.create_table(name, rows().schema, properties=properties)
        self.state.objects[name] = Table(str(made.metadata.table_uuid), is_delta)
        return True

    def append(self, count=1, ref="main"):
        names, transactions, added = self.tables(count, ref != "main", ref != "main"), [], {}
        for name in names:
            transactions.append(self.load(name).transaction())
            if ref != "main" and ref not in self.state.objects[name].refs:
                main = self.state.objects[name].refs["main"]
                self.load(name).manage_snapshots().create_branch(main.snapshot, ref).commit()
                transactions[-1] = self.load(name).transaction()
            added[name], batch = self.new_rows()
            transactions[-1].append(batch, branch=ref)
        if names:
            self.lake.together(*transactions)
        for name in names:
            self.wrote(name, self.state.objects[name].ids(ref) | added[name], ref)
        return bool(names)

    def insert(self):
        for name in self.tables():
            number = next(self.numbers)
            self.lake.sql(f"INSERT INTO lake.{'.'.join(name)} (id) VALUES ({number})")
            self.wrote(name, self.state.objects[name].ids() | {number})
            return True
        return False

    def write_delta(self):
        shared = list(filter(self.is_shared, self.state.names(Table)))
        for name in self.random.sample(shared, min(len(shared), 1)):
            ids, batch = self.new_rows()
            for column in self.state.objects[name].columns[1:]:
                batch = batch.append_column(column, pa.nulls(len(ids), pa.int64()))
            self.lake.changed(namespace=name[0]).append(name[1], batch)
            self.wrote(name, self.state.objects[name].ids() | ids)
        return bool(shared)

    def forbid(self):
        for name in self.tables():
            if identity(self.state.objects[name]) in self.forbidden:
                return False
            self.lake.admin.tarn("forbid", "read", "on", "table", ".".join(name), "to", "analyst")
            self.forbidden.add(identity(self.state.objects[name]))
            return True
        return False

    def transaction(self):
        return self.append(self.random.randint(2, 3))

    def branch(self):
        return self.append(ref="work")

    def delete(self):
        for name in self.tables(has_rows=True):
            ids = self.state.objects[name].ids()
            gone = self.random.choice(sorted(ids))
            self.load(name).delete(f"id = {gone}")
            self.wrote(name, ids - {gone})
            return True
        return False

    def alter(self):
        for name in self.tables():
            table, number = self.state.objects[name], next(self.numbers)
            kind, last = self.random.choice(["add", "note", "rename", "drop"]), table.columns[-1]
            if kind == "note":
                self.load(name).transaction().set_properties(note=str(number)).commit_transaction()
                self.change(name, note=str(number))
            elif kind == "add" or (table.is_delta and kind == "rename") or last == "id":
                self.load(name).update_schema().add_column(f"c{number}", LongType()).commit()
                self.change(name, columns=(*table.columns, f"c{number}"))
            elif kind == "rename":
                self.load(name).update_schema().rename_column(last, f"c{number}").commit()
                self.change(name, columns=(*table.columns[:-1], f"c{number}"))
            else:
                self.load(name).update_schema().delete_column(last).commit()
                self.change(name, columns=table.columns[:-1])
            return True
        return False

    def tag(self):
        for name in self.tables(has_rows=True, is_plain=True):
            refs, manager = dict(self.state.objects[name].refs), self.load(name).manage_snapshots()
            if refs.pop("tag", None):
                manager.remove_tag("tag").commit()
            else:
                refs["tag"] = refs["main"]
                manager.create_tag(refs["tag"].snapshot, "tag").commit()
            self.change(name, refs=refs)
            return True
        return False

    def view(self):
        name = (self.random.choice(sorted(self.state.namespaces)), VIEW)
        path, sql = f"namespaces/{name[0]}/views", f"SELECT {next(self.numbers)}"
        version = {"version-id": 1, "timestamp-ms": now(), "schema-id": 0, "summary": {},
                   "default-namespace": ["ns"],
                   "representations": [{"type": "sql", "sql": sql, "dialect": "spark"}]}
        if name not in self.state.objects:
            made = self.lake.rest("POST", path, {"name": VIEW, "schema": SCHEMA, "properties": {},
                                                 "view-version": version})
            self.state.objects[name] = View(made["metadata"]["view-uuid"], sql)
        elif self.random.random() < 0.7:
            self.lake.rest("POST", f"{path}/{VIEW}", {"updates": [
                {"action": "add-view-version", "view-version": version},
                {"action": "set-current-view-version", "view-version-id": -1}]})
            self.change(name, sql=sql)
        else:
            self.lake.rest("DELETE", f"{path}/{VIEW}")
            del self.state.objects[name]
        return True

    def namespace(self):
        name, catalog = self.random.choice(NAMESPACES), self.lake.catalog
        if name not in self.state.namespaces:
            catalog.create_namespace(name)
            self.state.namespaces[name] = None
        elif name != "ns" and not self.state.within((name,)).objects:
            catalog.drop_namespace(name)
            del self.state.namespaces[name]
        else:
            self.state.namespaces[name] = note = str(next(self.numbers))
            catalog.update_namespace_properties(name, updates={"note": note})
        return True

    def move(self, source, target):
        self.lake.rest("POST", "tables/rename",
                       {"source": identifier(source), "destination": identifier(target)})
        self.state.objects[target] = self.state.objects.pop(source)
        self.record()

    def rename(self):
        names, target = self.tables(), self.free_name()
        if names and target:
            self.move(names[0], target)
        return bool(names and target)

    def swap(self):
        names, spare = self.tables(2), self.free_name()
        if names and spare:
            for source, target in (names[0], spare), names[::-1], (spare, names[1]):
                self.move(source, target)
        return bool(names and spare)

    def drop(self):
        for name in self.tables():
            catalog = self.lake.catalog
            self.random.choice([catalog.drop_table, catalog.purge_table])(name)
            del self.state.objects[name]
            return True
        return False

    def compact(self):
        for name in self.tables(has_rows=True):
            self.lake.changed(namespace=name[0]).rewrite(name[1])
            self.wrote(name, self.state.objects[name].ids())
            return True
        return False

    def cluster(self):
        """Two files with enough rows for two new ones, which overlap completely."""
        for name in self.tables():
            ids = [self.random.getrandbits(62) for _ in range(24000)]
            for half in ids[::2], ids[1::2]:
                self.load(name).append(pa.table({"id": pa.array(half, pa.int64())}))
            done = self.lake.json("table", "cluster", ".".join(name), "--by", "id", "--now", "-p",
                                  "target-file-size-bytes=90000")
            assert done["rewritten-data-files"] >= 2 and not done["refused-data-files"], done
            self.wrote(name, self.state.objects[name].ids() | set(ids))
            return True
        return False

    def expire(self):
        for name in self.tables(has_rows=True):
            before = {each.snapshot_id for each in self.load(name).snapshots()}
            self.lake.admin.tarn("table", "expire", ".".join(name), "--older-than", "1ms",
                                 "--below-window", "--yes")
            after = {each.snapshot_id for each in self.load(name).snapshots()}
            self.expired |= {(self.state.objects[name].uuid, each) for each in before - after}
            return True
        return False

    def erase(self):
        """The filter has a column of its own, so it meets no dropped table and no earlier copy."""
        for name in self.tables():
            number, ids = next(self.numbers), self.state.objects[name].ids()
            self.load(name).update_schema().add_column(f"c{number}", LongType()).commit()
            self.change(name, columns=(*self.state.objects[name].columns, f"c{number}"))
            kept, batch = self.new_rows()
            batch = pa.table({"id": [*batch["id"].to_pylist(), number],
                              f"c{number}": [*[0] * len(kept), number]})
            self.load(name).append(batch)
            self.wrote(name, ids | kept | {number})
            self.record()
            before = {each.snapshot_id for each in self.load(name).snapshots()}
            done = self.lake.admin.json("erase", ".".join(name), "--where", f"c{number} = {number}",
                                        "--now", "--force", "--yes")
            assert done["state"] == "complete", done
            after = {each.snapshot_id for each in self.load(name).snapshots()}
            assert before - after == {self.state.objects[name].refs["main"].snapshot}, done
            self.expired |= {(self.state.objects[name].uuid, each) for each in before - after}
            self.wrote(name, ids | kept)
            return True
        return False

    def relocate(self):
        for name in self.tables():
            self.lake.admin.tarn("table", "move", ".".join(name), "--location",
                                 f"{self.lake.root}/moved/{next(self.numbers)}")
            self.change(name, uuid=str(self.load(name).metadata.table_uuid),
                        first_uuid=identity(self.state.objects[name]))
            return True
        return False

    def copy_moment(self):
        moment, target = self.random.choice(self.times), self.free_name()
        for name in self.tables() if target else []:
            then = moment.state.objects.get(name)
            if getattr(then, "uuid", "") != self.state.objects[name].uuid or any(
                    (then.uuid, each.snapshot) in self.expired for each in then.refs.values()):
                return False
            self.lake.admin.at(moment.text).tarn("table", "copy", ".".join(name), ".".join(target))
            copy = dataclasses.replace(then, uuid=str(self.load(target).metadata.table_uuid),
                                       first_uuid="")
            self.state.objects[target] = copy
            self.forbidden |= {copy.uuid} if identity(then) in self.forbidden else set()
            self.read.clear()  # The copy has the same snapshot ids.
            self.check_table(self.lake, target, copy)
            return True
        return False

    def disaster(self):
        """The cluster is lost some commits after its backup, and so are the moments between."""
        if self.is_paused:  # The backup would not know that a later step has resumed it.
            self.step("feed")
        world, backup = self.lake.world, self.lake.world.copied()
        for name in self.random.choices(COMMITS, k=6):
            getattr(self, name)()
        for name in self.state.names(Table):  # A load waits for the table's metadata file.
            self.load(name)
        world.come_back(backup)
        self.until_served()
        with refused("take-over"):
            self.lake.rest("GET", "namespaces")
        self.lake.admin.tarn("warehouse", "take-over", self.lake.warehouse, "--register-newer",
                             "--yes")
        for each in self.lake.admin.call("GET", "/management/v1/warehouse")["warehouses"]:
            self.lake.admin.changed(warehouse=each["name"]).manage("POST", "take-over",
                                                                   {"warehouse": True})
        self.check_present()
        return True

    def start_pipeline(self):
        self.topic = broker().create_topic(self.lake.warehouse, 2)
        self.lake.catalog.create_namespace(EVENTS[0])
        made = self.lake.catalog.create_table(EVENTS, rows().schema)
        self.state.namespaces[EVENTS[0]] = None
        self.state.objects[EVENTS] = Table(str(made.metadata.table_uuid))
        self.lake.admin.manage("POST", "pipelines", {
            "name": "feed", "brokers": broker().address, "topics": [self.topic],
            "namespace": EVENTS[:1], "table": EVENTS[1], "freshness-ms": 1000})

    def feed(self):
        """Afterwards the table has each message of the topic, also those that a restore took."""
        def is_committed():
            seen = self.lake.admin.manage("GET", "pipelines/feed")
            return sum(max(each["next"], 0) for each in seen["partitions"]) == self.messages
        broker().produce(self.topic, [{"value": json.dumps({"id": number}), "partition": number % 2}
                                      for number in range(self.messages, self.messages + 5)])
        self.messages += 5
        if self.is_paused:
            self.lake.admin.manage("POST", "pipelines/feed/resume")
            self.counts["resumed"] += 1
        self.is_paused = False
        until(is_committed, "the pipeline has committed all messages", 120)
        self.wrote(EVENTS, range(self.messages))
        self.check(self.lake, self.state.within(EVENTS[:1]), EVENTS[:1])
        return True

    def point(self):
        name, members = f"p{next(self.numbers)}", {}
        moment = Moment(name, self.state.copy())
        if self.random.random() < 0.3:
            earlier = self.random.choice(self.times)
            moment.state, members = earlier.state, {"at": earlier.text}
        if self.random.random() < 0.3:
            moment.scope = ("ns",)
        self.lake.point(name, **members, **scope_of(moment.scope))
        self.points[name] = moment
        return True

    def drop_point(self):
        if names := sorted(self.points):
            name = self.points.pop(self.random.choice(names)).text
            self.lake.admin.manage("DELETE", f"points/{name}")
        return bool(names)

    def restore(self, moment=None, scope=None):
        moment = moment or self.random.choice([*self.times[-12:], *self.points.values()])
        names = sorted({*self.state.names(Table), *moment.state.names(Table)})
        name = self.random.choice(names)
        if scope is None:
            scope = moment.scope or self.random.choice([(), name[:1], name])
        before, wanted = self.state, restored(self.state, moment.state, scope)
        if wanted is None or (moment.scope and self.crosses(moment, scope)):
            return False
        if splits_a_move(before, moment.state, scope):
            with refused(": 409 "):
                self.lake.restore(moment.text, **scope_of(scope))
            self.check_present()
            return False
        lost = {ref for table in wanted.objects.values() if isinstance(table, Table)
                for ref, each in table.refs.items() if (table.uuid, each.snapshot) in self.expired}
        if "main" in lost:
            with refused(": 409 "):
                self.lake.restore(moment.text, **scope_of(scope))
            self.counts["refused restores"] += 1
        if lost:
            return False
        undo = self.restore_to(moment.text, scope, wanted)
        self.counts[f"restores of {('warehouses', 'namespaces', 'tables')[len(scope)]}"] += 1
        if undo and not scope:
            self.points[undo] = Moment(undo, before)
        if undo and self.random.random() < 0.4:
            self.record()
            self.restore_to(undo, (), before)
            self.counts["undone"] += 1
        return True

    def crosses(self, moment, scope):
        """Whether an object has come from outside of what a namespace's point covers."""
        inside = set(map(identity, self.state.within(scope).objects.values()))
        return any(identity(each) in inside and name[:1] != scope
                   for name, each in moment.state.objects.items())

    def restore_to(self, text, scope, wanted):
        plan = self.lake.restore(text, **scope_of(scope), **{"dry-run": True})
        self.last_restore = text, scope, plan
        assert not plan["left"], plan["left"]
        answer = self.lake.restore(text, **scope_of(scope))
        assert (answer["steps"], answer["left"]) == (plan["steps"], []), answer
        assert "undo-point" in answer or wanted == self.state, answer
        self.is_paused |= any(each["paused"] for each in answer["pipelines"])
        self.state = wanted.copy()
        self.check_present()
        return answer.get("undo-point")

    def kill_leader(self):
        self.lake.world.kill_leader()
        self.until_served()
        return True

    def until_served(self):
        path = f"/v1/{self.lake.warehouse}/namespaces"
        for lake in self.lake, *self.lake.through_each_node():
            until(lambda lake=lake: all(lake.admin.send("GET", path).ok for _ in range(3)),
                  "the balancer reaches the nodes")

    # --- comparisons ---

    def ids_of(self, table, snapshot):
        if snapshot not in self.read:
            found = table.scan(snapshot_id=snapshot).to_arrow_batch_reader().read_all()
            self.read[snapshot] = sorted(found["id"].to_pylist())
        return self.read[snapshot]

    def check_access(self, lake, name, wanted):
        """Forbids also pass to the heirs of a name, so other tables may be closed too."""
        is_open = lake.changed(token=self.analyst).send(
            "GET", f"/v1/{lake.warehouse}/namespaces/{name[0]}/tables/{name[1]}/credentials").ok
        assert not is_open or identity(wanted) not in self.forbidden, (lake.warehouse, name)
        self.counts["open tables" if is_open else "closed tables"] += 1

    def check_table(self, lake, name, wanted):
        self.check_access(lake, name, wanted)
        if "main" in wanted.refs and (wanted.uuid, wanted.refs["main"].snapshot) in self.expired:
            with refused("HistoryExpiredException"):
                lake.rest("GET", f"namespaces/{name[0]}/tables/{name[1]}")
            self.counts["expired reads"] += 1
            return
        table = lake.catalog.load_table(name)
        found = (str(table.metadata.table_uuid), tuple(table.schema().column_names),
                 table.properties.get("note"),
                 {ref: (each.snapshot_id, self.ids_of(table, each.snapshot_id))
                  for ref, each in table.metadata.refs.items()})
        expected = (wanted.uuid, wanted.columns, wanted.note,
                    {ref: (each.snapshot, sorted(each.ids)) for ref, each in wanted.refs.items()
                     if (wanted.uuid, each.snapshot) not in self.expired})
        assert found == expected, f"{name} in {lake.warehouse} is\n{found}, and not\n{expected}"

    def check(self, lake, state, only=()):
        if not only:
            listed = sorted(name for name, in lake.catalog.list_namespaces())
            assert listed == sorted(state.namespaces), (lake.warehouse, listed, state)
        for namespace, note in state.namespaces.items():
            assert lake.catalog.load_namespace_properties(namespace).get("note") == note
            for kind, listed in (Table, lake.catalog.list_tables), (View, lake.catalog.list_views):
                assert sorted(listed(namespace)) == state.within((namespace,)).names(kind), \
                    (lake.warehouse, listed(namespace), state)
        for name in state.names(Table):
            self.check_table(lake, name, state.objects[name])
        for name in state.names(View):
            view = lake.rest("GET", f"namespaces/{name[0]}/views/{name[1]}")["metadata"]
            version, = (each for each in view["versions"]
                        if each["version-id"] == view["current-version-id"])
            assert View(view["view-uuid"], version["representations"][0]["sql"]) == \
                state.objects[name], (lake.warehouse, view)

    def check_present(self):
        self.check(self.lake, self.state)
        for name in self.state.names(Table):
            if self.state.objects[name].is_delta:
                self.check_delta(name, self.state.objects[name])
        for name in self.tables():
            found = self.lake.sql(f"SELECT id FROM lake.{'.'.join(name)}")["id"].to_pylist()
            assert sorted(found) == sorted(self.state.objects[name].ids()), (name, found)
            self.counts["reads by DuckDB"] += 1

    def check_delta(self, name, wanted):
        lake = self.lake.changed(namespace=name[0])
        found = (lake.through_unity if self.is_shared(name) else lake.as_delta)(name[1])
        assert sorted(found["id"].to_pylist()) == sorted(wanted.ids()), (name, found, wanted)
        assert tuple(found.column_names) == wanted.columns, (name, found, wanted)
        self.counts["reads by deltalake"] += 1

    def check_moment(self, moment):
        self.check(next(self.readers).at(moment.text), moment.state.within(moment.scope))
        self.counts["moments"] += 1

    # --- a whole history ---

    def step(self, name):
        if is_done := getattr(self, name)():
            self.counts[name] += 1
            self.record()
        return is_done

    def run(self, steps, is_short):
        self.start_pipeline()
        for is_delta in False, True, False:
            self.create(is_delta)
        self.record()
        self.step("transaction")
        self.step("feed")
        self.lake.point("first")
        first = Moment("first", self.state.copy())
        self.step("feed")
        # A short history has each slow step once.
        weights = self.weights | dict.fromkeys(("feed", *self.slow_steps) if is_short else (), 0)
        planned = {steps * at // (len(self.slow_steps) + 1): name
                   for at, name in enumerate(self.slow_steps, 1)}
        for number in range(steps):
            self.step(*self.random.choices(list(weights), list(weights.values())))
            if number in planned:
                self.step(planned[number])
            if number % 5 == 0:
                self.check_moment(self.random.choice(self.times))
        assert self.restore(first, ())
        self.step("feed")
        self.read.clear()  # so that a file which was deleted meanwhile is missed
        for moment in first, *self.points.values(), *self.times:
            self.check_moment(moment)

    def end(self):
        self.lake.admin.manage("POST", "pipelines/feed/pause")
