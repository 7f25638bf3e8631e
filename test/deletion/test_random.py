# SPDX-License-Identifier: Apache-2.0
"""Random histories. The model has the data files of every snapshot and of every Hive table.

After each step no needed file is missing. At the end, a table's folder has no data file that nobody
needs.
"""

import json
import os
import random
import time
import uuid

import runner
from hive_metastore import ttypes as t
from node import stop_all
from pyiceberg.exceptions import BadRequestError
from sites import hive_get, hive_storage, hive_table, rows, started
from thrift.Thrift import TException
from waiting import until

SEED = int(os.environ.get("DELETION_SEED", "1"))
STEPS = int(os.environ.get("DELETION_STEPS", "600" if runner.LONG else "60"))


class Iceberg:
    def __init__(self, name, warehouse):
        self.name, self.warehouse = name, warehouse
        self.snapshots, self.tagged, self.current = {}, set(), None
        self.has_policy = False

    def files(self):
        return self.snapshots.get(self.current, set())


class History:
    def __init__(self, site, chance):
        self.site, self.chance, self.number = site, chance, 0
        self.icebergs, self.backup = [], None
        self.managed = {}  # name: the files of a managed Hive table
        self.partitions = {}  # value: the files of a partition of the external table `days`
        site.hive().create_table(hive_table("days", f"{site.store.root}/lake/days", ["day"]))
        self.delta = site.filled("delta", properties={"delta-log.enabled": "true",
                                                      "delta-log.writers": "catalog"})
        self.delta_files, self.delta_newest = set(), None  # Delta keeps all of them for a week

    def fresh(self):
        self.number += 1
        return self.number

    def needed(self):
        return set().union(*(each for table in self.icebergs for each in table.snapshots.values()),
                           *self.managed.values(), *self.partitions.values(), self.delta_files)

    def pick(self):
        if len(self.icebergs) < 3:
            self.icebergs.append(Iceberg(f"t{self.fresh()}", self.chance.choice(["lake", "other"])))
            self.site.filled(self.icebergs[-1].name, warehouse=self.icebergs[-1].warehouse)
        model = self.chance.choice(self.icebergs)
        return model, self.site.catalog(model.warehouse).load_table(f"shop.{model.name}")

    def note(self, model, table):
        for each in table.snapshots():
            if each.snapshot_id not in model.snapshots:
                plan = table.scan(snapshot_id=each.snapshot_id).plan_files()
                model.snapshots[each.snapshot_id] = {task.file.file_path for task in plan}
        model.current = table.metadata.current_snapshot_id

    # --- steps ---

    def append(self):
        model, table = self.pick()
        table.append(rows(self.fresh()))
        self.note(model, table)

    def overwrite(self):
        model, table = self.pick()
        table.overwrite(rows(self.fresh()))
        self.note(model, table)

    def take(self):
        model, table = self.pick()
        others = sorted(self.needed() - model.files())
        if others:
            table.add_files(self.chance.sample(others, min(len(others), 2)))
            self.note(model, table)

    def tag(self):
        model, table = self.pick()
        if model.current is not None and not model.tagged:
            table.manage_snapshots().create_tag(model.current, "kept").commit()
            model.tagged.add(model.current)

    def expire_one(self, model):
        if model.has_policy:
            at = f"--warehouse {model.warehouse} --grace 0s"
            self.site.tarn(f"table expire shop.{model.name} {at}")
            self.site.tarn(f"table expire shop.{model.name} {at} --older-than 1ms", fails=True)
            self.site.settle(model.warehouse)
            return
        self.site.expire(model.name, model.warehouse)
        model.snapshots = {each: files for each, files in model.snapshots.items()
                           if each == model.current or each in model.tagged}

    def expire(self):
        self.expire_one(self.pick()[0])

    def orphans_of(self, model):
        self.site.orphans(model.name, warehouse=model.warehouse)

    def orphans(self):
        self.orphans_of(self.pick()[0])

    def slow_writer(self):
        """A search for orphans runs between its files and its commit."""
        model, table = self.pick()
        slow = table.transaction()
        slow.append(rows(self.fresh()))
        is_delayed = self.chance.random() < 0.5
        self.site.orphans(model.name, "" if is_delayed else "--grace 0s", model.warehouse)
        if self.chance.random() < 0.3:
            self.site.kill_leader()
        try:
            slow.commit_transaction()
        except BadRequestError:
            assert not is_delayed, "a commit during the delay is refused"
        self.note(model, table.refresh())

    def delta_commit(self):
        """A Delta client replaces the table's file through Unity Catalog's API. It may be slow."""
        site, folder, name = self.site, self.delta.location(), f"part-{uuid.uuid4()}.parquet"
        route = "/api/2.1/unity-catalog/delta/v1/catalogs/lake/schemas/shop/tables/delta"
        file = site.store.put(f"{folder}/{name}", rows(self.fresh()))
        actions = [{"add": {"path": name, "partitionValues": {}, "dataChange": True,
                            "size": os.path.getsize(site.store.path(file)), "modificationTime": 1}}]
        if self.delta_newest:
            actions.append({"remove": {"path": self.delta_newest, "dataChange": True}})
        grace = self.chance.choice([None, "", "--grace 0s"])
        if grace is not None:
            site.expire("delta")
            site.orphans("delta", grace)
        loaded = until(lambda: (site.ask(site.leader().uri + route)[1]), "the table loads")
        version, now_ms = loaded["latest-table-version"] + 1, time.time_ns() // 10**6 + 1
        staged = f"{version:020}.{uuid.uuid4()}.json"
        with site.store.files.open_output_stream(
                f"{folder.split('://')[1]}/_delta_log/_staged_commits/{staged}") as out:
            for each in ({"commitInfo": {"inCommitTimestamp": now_ms, "txnId": staged}}, *actions):
                out.write(json.dumps(each).encode() + b"\n")
        status, said = site.ask(site.node().uri + route, {
            "requirements": [{"type": "assert-table-uuid",
                              "uuid": loaded["metadata"]["table-uuid"]}],
            "updates": [{"action": "add-commit", "commit": {
                "version": version, "timestamp": now_ms, "file-name": staged, "file-size": 1,
                "file-modification-timestamp": 1}}]})
        assert status == 200 or (grace and name in str(said)), (status, said)
        if status == 200:
            self.delta_files.add(file)
            self.delta_newest = name

    def branch(self):
        model, table = self.pick()
        if model.current is not None and "side" not in table.refs():
            table.manage_snapshots().create_branch(model.current, "side").commit()
            table.overwrite(rows(self.fresh()), branch="side")
            self.note(model, table)
            model.tagged.add(table.refs()["side"].snapshot_id)

    def policy(self):
        """From now on the table keeps all snapshots, whoever expires them."""
        model, _ = self.pick()
        if not model.has_policy:
            at, name = f"--warehouse {model.warehouse}", f"shop.p{self.fresh()}"
            self.site.tarn(f"policy create {name} snapshot-expiry max_snapshot_age_days=365 {at}")
            self.site.tarn(f"policy attach {name} table shop.{model.name} {at}")
            model.has_policy = True
        self.expire_one(model)

    def rename(self):
        model, _ = self.pick()
        name = f"t{self.fresh()}"
        self.site.catalog(model.warehouse).rename_table(f"shop.{model.name}", f"shop.{name}")
        model.name = name

    def purge(self):
        model, _ = self.pick()
        self.site.tarn(f"table drop shop.{model.name} --warehouse {model.warehouse} --purge --yes")
        self.icebergs.remove(model)
        if self.chance.random() < 0.4:
            self.site.kill_leader()
        self.site.settle(model.warehouse)

    def partition(self):
        """It lies in an Iceberg table, for which its file is an orphan."""
        model, table = self.pick()
        value = str(self.fresh())
        folder = f"{table.location()}/data/day={value}"
        self.partitions[value] = {self.site.store.put(f"{folder}/{value}.parquet", rows(0))}
        self.site.hive().add_partition(
            t.Partition([value], "shop", "days", sd=hive_storage(folder), parameters={}))
        self.orphans_of(model)

    def hive_create(self):
        name, hive = f"h{self.fresh()}", self.site.hive()
        hive.create_table(hive_table(name))
        folder = hive_get(hive, name).sd.location
        self.managed[name] = {self.site.store.put(f"{folder}/{name}.parquet", rows(0))}

    def hive_drop(self):
        if self.managed:
            name = self.chance.choice(sorted(self.managed))
            self.site.hive().drop_table("shop", name, True)
            del self.managed[name]

    def hive_rename(self):
        if not self.managed:
            return
        name, hive = self.chance.choice(sorted(self.managed)), self.site.hive()
        table, files = hive_get(hive, name), self.managed.pop(name)
        table.tableName = f"h{self.fresh()}"
        try:
            hive.alter_table("shop", name, table)
        except TException:
            assert files & self.needed(), "the rename is refused, though nobody has taken a file"
            self.managed[name] = files
            return
        folder = hive_get(hive, table.tableName).sd.location
        self.managed[table.tableName] = {f"{folder}/{os.path.basename(each)}" for each in files}

    def restore(self):
        """An older backup runs beside production, and is told to delete all that it can."""
        if self.backup is None:
            self.backup = self.site.backup()
            return
        copy, self.backup = self.site.restored(self.backup), None
        for warehouse in ("lake", "other"):
            for name in copy.catalog(warehouse).list_tables("shop"):
                until(lambda: "warehouse-not-owned" in copy.conditions(), "it knows what it is")
                copy.tarn(f"table orphans shop.{name[1]} --warehouse {warehouse} --older-than 1ms "
                          "--max-share 100 --yes", fails=True)
                copy.tarn(f"table drop shop.{name[1]} --warehouse {warehouse} --purge --yes")
        self.site.settle()
        stop_all(copy.nodes)

    # --- the whole ---

    def check(self, steps):
        missing = [each for each in self.needed() if not self.site.store.has(each)]
        assert not missing, f"seed {SEED}, after {' '.join(steps)}: {missing} are missing"

    def run(self):
        weights = {"append": 5, "overwrite": 4, "take": 6, "tag": 1, "expire": 3, "orphans": 1,
                   "rename": 1, "purge": 3, "partition": 1, "hive_create": 2, "hive_drop": 1,
                   "hive_rename": 2, "restore": 1, "slow_writer": 3, "branch": 1, "policy": 1,
                   "delta_commit": 3}
        steps = self.chance.choices(list(weights), list(weights.values()), k=STEPS)
        for done, step in enumerate(steps, 1):
            getattr(self, step)()
            self.check(steps[:done])
        for model in self.icebergs:
            self.expire_one(model)
        for model in self.icebergs:
            self.orphans_of(model)
            table = self.site.catalog(model.warehouse).load_table(f"shop.{model.name}")
            assert table.scan().to_arrow().num_rows == len(model.files())
            assert self.site.store.below(f"{table.location()}/data") <= self.needed()
        self.check(steps)


def test_histories():
    with started() as site:
        History(site, random.Random(SEED)).run()
