#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Workers read large tables for expiries, purges and searches for orphans. See README.md."""

import contextlib
import functools
import glob
import importlib
import json
import os
import shutil
import sys
import urllib.error
import urllib.request
import warnings

import fastavro
import large
import pyarrow as pa
import runner
from large import worlds

sys.path.append(os.path.join(worlds.ROOT, "test"))
s3 = importlib.import_module("credentials.world")  # `world` is the name of another one here

M = "/management/v1"
KIND = "find-unneeded-files"
ALL_LARGE = ("--leader-files-max", "1", "--purge-rate", "0")


def node_flags(*flags):
    def mark(test):
        test.flags = flags
        return test
    return mark


def local(location):
    return location.removeprefix("file://")


def on_disk(table):
    return {os.path.join(folder, name) for folder, _, names in os.walk(local(table.location()))
            for name in names}


def needed(table):
    """By PyIceberg."""
    found = {table.refresh().metadata_location,
             *(each.metadata_file for each in table.metadata.metadata_log)}
    for snapshot in table.snapshots():
        found.add(snapshot.manifest_list)
        for manifest in snapshot.manifests(table.io):
            found.add(manifest.manifest_path)
            found |= {each.data_file.file_path for each in manifest.fetch_manifest_entry(table.io)}
    return set(map(local, found))


def old_file(table, name, like=None):
    path = os.path.join(local(table.location()), name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    shutil.copyfile(like or os.devnull, path)
    os.utime(path, (1, 1))
    return path


def file_of(table, row):
    (task,) = table.scan(row_filter=f"id = {row}").plan_files()
    return local(task.file.file_path)


def small_table(world, name="t"):
    """Three commits. Returns the table, and the data file that the last one removes. Another file
    of the same manifest stays."""
    rows = pa.table({"id": [1, 3]})
    table = world.catalog.create_table(("ns", name), rows.schema, properties={
        "maintenance.enabled": "false", "write.target-file-size-bytes": "8"})
    table.append(rows)
    first = file_of(table, 1)
    assert first != file_of(table, 3)
    table.append(pa.table({"id": [2]}))
    table.delete("id = 1")
    return table, first


def age(table):
    for path in on_disk(table):
        os.utime(path, (1, 1))


def orphans(world, name="t", **options):
    return world.call("POST", f"{M}/tasks", {
        "kind": "remove-orphans", "queue": "catalog",
        "input": {"warehouse": "lake", "namespace": ["ns"], "table": name, "grace-ms": 0,
                  **options}})["id"]


def expire(world, name="t"):
    world.wait(world.submit(name, "expire-snapshots", "catalog", keep=1,
                            **{"older-than-ms": 1 << 50, "grace-ms": 1}))


def purge(world, name="t", warehouse="lake"):
    world.call("DELETE", f"/v1/{warehouse}/namespaces/ns/tables/{name}?purgeRequested=true")
    for each in world.call("GET", f"{M}/warehouse/{warehouse}/deleted-tabulars")["tabulars"]:
        world.call("POST", f"{M}/warehouse/{warehouse}/deleted-tabulars/expire",
                   {"targets": [{"id": each["id"], "type": "table"}]})


def until_purged(world, count):
    world.node.wait_until(lambda: world.node.said().count("purge.done") >= count, 60)


def searches(world):
    tasks = [each for each in world.call("GET", f"{M}/tasks")["tasks"] if each["kind"] == KIND]
    return [(each["input"]["find"], each["state"]) for each in tasks]


def log_of(world, task):
    return "\n".join(each["text"] for each in world.call("GET", f"{M}/tasks/{task}/logs")["lines"])


def real_worker(world, *flags):
    worker = world.start_worker(None, *flags)
    worker.wait_until(lambda: any(each["name"] == worker.name
                                  for each in world.call("GET", f"{M}/workers")["workers"]))
    return worker


def refusal(call, *arguments, **more):
    try:
        raise AssertionError(call(*arguments, **more))
    except urllib.error.HTTPError as error:
        return error.code
    except worlds.Parked as parked:
        return str(parked)


class Program:
    """A worker that says what the test wants, by docs/unneeded-files.md."""

    def __init__(self, world, queue="tables"):
        self.world, self.path, self.task, self.sent = world, f"{M}/workers/{queue}", {}, 0
        self.session = world.call("POST", f"{M}/workers", {
            "name": queue, "queues": [queue], "lease-ms": 600000})["session"]

    def claim(self):
        (self.task,) = self.world.call("POST", f"{self.path}/claim",
                                       {"session": self.session, "wait-ms": 10000})["tasks"]
        self.sent = 0
        return self.task["input"]

    def post(self, route, **body):
        return self.world.call("POST", f"{M}/tasks/{self.task['id']}/{route}",
                               {"fence": self.task["fence"], "from": self.sent} | body)

    def begin(self):
        self.claim()
        return self.post("sources")["sources"]

    def report(self, *paths, scheme="file://"):
        files = [{"location": scheme + path, "bytes": 0, "modified-ms": 1} for path in paths]
        self.sent = self.post("unneeded", files=files)["received"]

    def complete(self, more=0):
        self.post("complete", result={"files": self.sent + more, "listed-files": 100})


@node_flags("--leader-files-max", "50000", "--purge-rate", "0")
def test_the_worker_reads_and_not_the_leader(world):
    table = large.make(world, "t", 60000, 200)
    size, worker = large.manifest_bytes(table), real_worker(world)
    gone = large.add_small_files(table, 1)
    table.manage_snapshots().rollback_to_snapshot(1).commit()
    gone.append(old_file(table, "data/lost.parquet"))
    age(table)
    data = set(glob.glob(f"{local(table.location())}/data/**/*.*", recursive=True))

    def reads(work, share):
        before = [large.bytes_read(each) for each in (world.node, worker)]
        work()
        assert large.bytes_read(world.node) - before[0] < size * share
        assert large.bytes_read(worker) - before[1] > size
    reads(lambda: world.wait(orphans(world)), 0.1)
    reads(lambda: (expire(world), until_purged(world, 1)), 0.1)
    assert data - on_disk(table) == set(gone)
    reads(lambda: (purge(world), until_purged(world, 2)), 0.6)  # the names, from its socket
    assert on_disk(table) == set()
    assert searches(world) == [(find, "done") for find in (
        "orphans", "data-files", "manifests", "data-files", "manifests")]
    whole, search = (each["id"] for each in world.call("GET", f"{M}/tasks")["tasks"][:2])
    assert f"in the task {search}" in log_of(world, whole)
    assert "lists and manifests, and reported" in log_of(world, search)
    small_table(world, "small")
    world.wait(orphans(world, "small"))
    assert len(searches(world)) == 5


@node_flags(*ALL_LARGE)
def test_a_worker_with_little_memory_reads_slices(world):
    table = large.make(world, "t", 220000, 200)
    lost = {old_file(table, f"data/lost-{number}") for number in range(10)}
    age(table)
    before = on_disk(table)
    real_worker(world, "--memory", "64MiB", "--parallel", "16")
    task = orphans(world)
    assert world.wait(task)["listed-files"] == len(before)
    assert "in 2 slices" in log_of(world, task + 1)
    gone = before - on_disk(table)
    assert gone <= lost and len(gone) >= 9  # the filter misses one in 50,000


def remove_all(world):
    """Exactly the unneeded files go."""
    table, first = small_table(world)
    name = os.path.basename(file_of(table, 2))
    others = {old_file(table, each) for each in (
        "metadata/version-hint.text", "data/_SUCCESS", f"data/.{name}.crc", "notes/a")}
    for each in "data/lost", "data/.lost.crc", "metadata/lost.avro":
        old_file(table, each)
    age(table)
    others.add(old_file(table, "data/young"))
    os.utime(f"{local(table.location())}/data/young")
    listed = len(on_disk(table))
    done = world.wait(orphans(world))
    assert [done[f"{each}-files"] for each in ("listed", "young", "orphan", "removed")] == \
        [listed, 2, 3, 3], done
    assert on_disk(table) == needed(table) | others
    expire(world)
    until_purged(world, 1)
    assert on_disk(table) == needed(table) | others and not os.path.exists(first)
    purge(world)
    until_purged(world, 2)
    assert on_disk(table) == others


@node_flags(*ALL_LARGE)
def test_removals_without_a_worker(world):
    remove_all(world)
    assert searches(world) == []


@node_flags(*ALL_LARGE, "--worker", "auto")
def test_removals_with_the_worker_of_a_single_node(world):
    remove_all(world)
    assert [state for _, state in searches(world)] == ["done"] * 5


@node_flags(*ALL_LARGE)
def test_removals_with_a_worker_that_cannot(world):
    """As one of an older version, or without access to the files."""
    real_worker(world, "--run", f"{KIND}={shutil.which('false')}")
    remove_all(world)
    assert world.node.said().count("removal.taken_back") == 3
    assert searches(world) == []  # nothing stays parked


@node_flags(*ALL_LARGE)
def test_credentials_for_a_bucket(world):
    """They come from the catalog, and for a dropped table from the environment."""
    with s3.moto(s3.moto_program(), world.folder) as store:
        place = s3.World(world.node.uri, store)
        place.warehouse("w", credentials="sts", **{"role-arn": s3.ROLE, "sts-endpoint": store})
        catalog = place.catalog("w", "vended-credentials")
        catalog.create_namespace("ns")
        for name in "t", "u":
            rows = pa.table({"id": [1]})
            table = catalog.create_table(("ns", name), rows.schema)
            table.append(rows)
        with table.io.new_output(f"{table.location()}/data/lost").create() as out:
            out.write(b"x")
        # Hadoop and PyArrow leave such markers of folders.
        marker = f"{store}/{table.location().removeprefix('s3://')}/metadata/"
        urllib.request.urlopen(urllib.request.Request(marker, b"", method="PUT")).close()
        os.environ |= {"AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b",
                       "AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL_S3": "http://127.0.0.1:9"}
        worker = real_worker(world)
        done = world.wait(orphans(world, "u", warehouse="w", **{"older-than-ms": 1 << 50}))
        assert done["examples"][0] == f"{table.location()}/data/lost", done
        assert "removal.taken_back" not in world.node.said()
        purge(world, "t", "w")
        until_purged(world, 1)
        assert "has no credentials for" in world.node.said()
        assert searches(world) == [("orphans", "done")]
        worker.stop()
        os.environ["AWS_ENDPOINT_URL_S3"] = store
        real_worker(world)
        purge(world, "u", "w")
        until_purged(world, 2)
        assert searches(world)[1:] == [("data-files", "done"), ("manifests", "done")]
        with urllib.request.urlopen(f"{store}/lake?list-type=2", timeout=60) as listing:
            keys = listing.read().decode().split("<Key>")[1:]
        assert keys and all("_tarn/" in key.split("<")[0] for key in keys), keys


@node_flags(*ALL_LARGE)
def test_the_checks_of_orphans_hold_with_a_worker(world):
    real_worker(world)
    table, first = small_table(world)
    other, _ = small_table(world, "other")
    deep = "/".join(["d" * 250] * 12)  # so that few names fill the leader's memory for them
    lost = {old_file(table, f"data/{deep}/{number}") for number in range(5500)}
    age(table)
    before = on_disk(table)
    assert "5500 of" in refusal(world.wait, orphans(world))
    foreign = old_file(table, "metadata/x.metadata.json", local(other.metadata_location))
    assert "another table" in refusal(world.wait, orphans(world, **{"max-share": 100}))
    os.remove(foreign)
    manifest = local(table.snapshots()[0].manifests(table.io)[0].manifest_path)
    for path, why in (manifest, "not all files"), (first, "in the listing"):
        os.rename(path, f"{world.folder}/away")
        assert why in refusal(world.wait, orphans(world, **{"max-share": 100}))
        os.rename(f"{world.folder}/away", path)
    assert on_disk(table) == before
    count = len(searches(world))
    assert world.wait(orphans(world, **{"max-share": 100}))["removed-files"] == len(lost)
    assert on_disk(table) == before - lost
    assert searches(world)[count:] == [("orphans", "done")] * 2


@node_flags(*ALL_LARGE)
def test_a_manifest_that_ends_after_a_block_is_not_whole(world):
    real_worker(world)
    table, _ = small_table(world)
    age(table)
    before = on_disk(table)
    path = local(table.snapshots()[0].manifests(table.io)[0].manifest_path)
    with open(path, "r+b") as manifest:
        whole = manifest.read()
        manifest.truncate(whole.index(whole[-16:]) + 16)  # the marker that ends each block
    assert "shorter than its manifest list says" in refusal(world.wait, orphans(world))
    assert on_disk(table) == before


@node_flags(*ALL_LARGE)
def test_a_file_that_is_named_through_a_link_stays(world):
    real_worker(world)
    table, first = small_table(world)
    linked, lost = old_file(table, "data/linked.parquet", first), old_file(table, "data/lost")
    os.symlink(os.path.dirname(linked), f"{world.folder}/link")
    table.add_files([f"file://{world.folder}/link/linked.parquet"])
    assert world.wait(orphans(world))["examples"] == [f"file://{lost}"]
    assert os.path.exists(linked) and not os.path.exists(lost)


def keep_lines(file, stays):
    reader = fastavro.reader(file)
    lines = list(filter(stays, reader))
    file.seek(0)
    file.truncate()
    fastavro.writer(file, reader.writer_schema, lines)


def cut_list(world):
    """The lost line has the only manifest with the file of the row 2."""
    table, _ = small_table(world)
    with open(local(table.current_snapshot().manifest_list), "r+b") as file:
        keep_lines(file, lambda line: line["added_snapshot_id"] != table.snapshots()[1].snapshot_id)
    age(table)
    before = on_disk(table)
    assert "its snapshot's summary says 2" in refusal(world.wait, orphans(world))
    expire(world)
    world.node.wait_until(lambda: "maintenance.check-totals=false" in world.node.said()
                          and "drop.failed" in world.node.said())
    assert on_disk(table) >= before
    table.refresh().transaction().set_properties(
        {"maintenance.check-totals": "false"}).commit_transaction()
    until_purged(world, 1)


@node_flags(*ALL_LARGE)
def test_a_list_with_fewer_files_than_its_summary_is_not_whole(world):
    cut_list(world)


@node_flags(*ALL_LARGE)
def test_a_worker_sees_that_a_list_is_not_whole(world):
    real_worker(world)
    cut_list(world)


@node_flags()
def test_the_totals_of_duckdb_stop_no_removal(world):
    with world.duckdb() as duck:
        for version in 2, 3:
            name = f"lake.ns.v{version}"
            duck.execute(f"CREATE TABLE {name} (a INTEGER) WITH ('format-version' = {version})")
            duck.execute(f"INSERT INTO {name} FROM range(10)")
            for row in range(3):
                duck.execute(f"DELETE FROM {name} WHERE a = {row}")
            assert world.wait(orphans(world, f"v{version}"))["orphan-files"] == 0
    with open(local(world.catalog.load_table("ns.v2").current_snapshot().manifest_list),
              "r+b") as file:
        keep_lines(file, lambda line: line["content"] == 0)
    assert "has 0 delete files" in refusal(world.wait, orphans(world, "v2"))


def links_inside(world):
    """A file is needed by one name, and leaves or is listed by another."""
    table, first = small_table(world)
    data = f"{local(table.location())}/data"
    names = {name: old_file(table, f"data/real/{name}", first) for name in "abcde"}
    lost = old_file(table, "data/real/lost")
    os.symlink("real", f"{data}/link")
    os.symlink(names["b"], f"{data}/other-name")
    os.symlink("real/d", f"{data}/leaving-link")
    os.symlink("real/e", f"{data}/middle")
    os.symlink("middle", f"{data}/chain")
    table.add_files([f"file://{data}/{each}" for each in (
        "real/a", "real/b", "link/c", "leaving-link", "middle")])
    table.delete()
    table.add_files([f"file://{data}/{each}" for each in (
        "link/a", "other-name", "real/c", "real/d", "chain")])
    expire(world)
    until_purged(world, 1)
    assert not os.path.exists(first)
    assert world.wait(orphans(world))["examples"] == [f"file://{lost}"]
    assert table.refresh().scan().to_arrow()["id"].to_pylist() == [1] * 5


@node_flags(*ALL_LARGE)
def test_links_inside_of_the_warehouse_are_followed(world):
    links_inside(world)


@node_flags(*ALL_LARGE)
def test_a_worker_follows_links_inside_of_the_warehouse(world):
    real_worker(world)
    links_inside(world)
    assert [state for _, state in searches(world)] == ["done"] * 3


@node_flags()
def test_orphans_may_have_any_name(world):
    table, _ = small_table(world)
    quotes = "/".join(['"' * 250] * 12)
    lost = [old_file(table, f"data/{name}") for name in
            (os.fsdecode(b"a\xff"), *(f"{quotes}/{number}" for number in range(19)))]
    assert world.wait(orphans(world, **{"max-share": 100}), 20)["removed-files"] == len(lost)


@node_flags(*ALL_LARGE)
def test_gc_may_be_switched_off_during_a_search(world):
    table, _ = small_table(world)
    lost, program = old_file(table, "data/lost"), Program(world)
    task = orphans(world)
    program.begin()
    table.transaction().set_properties({"gc.enabled": "false"}).commit_transaction()
    program.report(lost)
    program.complete()
    assert "GC is disabled" in refusal(world.wait, task) and os.path.exists(lost)


@node_flags(*ALL_LARGE)
def test_gc_may_be_switched_off_during_the_search_of_an_expiry(world):
    table, first = small_table(world)
    program = Program(world)
    expire(world)
    program.begin()
    table.refresh().transaction().set_properties({"gc.enabled": "false"}).commit_transaction()
    program.report(first)
    with contextlib.suppress(urllib.error.HTTPError):  # the leader may have given up by now
        program.complete()
    world.node.wait_until(lambda: not world.call("GET", f"{M}/warehouse/lake/purges")["purges"])
    assert os.path.exists(first)


@node_flags()
def test_an_expiry_counts_all_its_snapshots(world):
    table, _ = small_table(world)
    last = json.loads(table.current_snapshot().model_dump_json())
    world.call("POST", "/v1/lake/namespaces/ns/tables/t", {"requirements": [], "updates": [
        {"action": "add-snapshot", "snapshot": last | {"snapshot-id": n, "sequence-number": n}}
        for n in range(10, 1210)]})

    def counts(**options):
        done = world.wait(world.submit("t", "expire-snapshots", "catalog", keep=1,
                                       **{"older-than-ms": 1 << 50}, **options))
        return [done[f"{each}-snapshots"] for each in ("removed", "following", "kept")]
    assert counts(**{"dry-run": True}) == [1202, 0, 1]
    assert counts() == [1000, 202, 1]
    world.node.wait_until(lambda: len(table.refresh().snapshots()) == 1)


@node_flags("--leader-files-max", "1", "--purge-rate", "500")
def test_a_long_purge_gives_its_worker_to_other_tasks(world):
    large.make(world, "t", 100000)
    small_table(world, "small")
    real_worker(world, "--parallel", "1")
    purge(world)
    world.node.wait_until(lambda: searches(world) == [("data-files", "running")])
    world.wait(world.submit("small", "verify-table"), 60)
    assert "waited for its idle worker" in world.node.said()


@node_flags("--leader-files-max", "1", "--purge-rate", "8000")
def test_a_worker_is_killed_in_a_purge(world):
    table = large.make(world, "t", 15000, 15000)
    worker, count = real_worker(world), len(on_disk(table))
    purge(world)
    worker.wait_until(lambda: any(each["removed-files"] for each in world.call(
        "GET", f"{M}/warehouse/lake/purges")["purges"]))
    worker.kill()
    assert 0 < len(on_disk(table)) < count and searches(world) == [("data-files", "running")]
    worker.launch()  # its name ends the old session
    until_purged(world, 1)
    assert on_disk(table) == set()
    assert searches(world) == [("data-files", "done"), ("manifests", "done")]


@node_flags(*ALL_LARGE)
def test_a_commit_keeps_what_the_worker_reports(world):
    table, first = small_table(world)
    program = Program(world)
    adopted, lost = (old_file(table, f"data/{name}.parquet", first) for name in ("a", "b"))
    task = orphans(world)
    assert program.begin() == [{"location": each.manifest_list, "type": "manifest-list",
                                "needed": True, "total-data-files": files, "total-delete-files": 0}
                               for each, files in zip(table.snapshots(), (2, 3, 2))]
    table.add_files([f"file://{adopted}"])
    program.report(adopted, lost)
    program.complete()
    assert world.wait(task)["removed-files"] == 1
    assert on_disk(table) == needed(table) >= {adopted}

    manifest = local(table.snapshots()[0].manifests(table.io)[0].manifest_path)
    expire(world)
    assert [each["needed"] for each in program.begin()] == [False, False, False, True]
    table.refresh().add_files([f"file://{first}"])
    program.report(first)
    program.complete()
    program.begin()
    program.report(manifest)
    program.complete()
    until_purged(world, 1)
    assert os.path.exists(first) and not os.path.exists(manifest)
    assert sorted(table.scan().to_arrow()["id"].to_pylist()) == [1, 1, 2, 3]


@node_flags(*ALL_LARGE)
def test_wrong_reports_delete_nothing(world):
    table, first = small_table(world)
    _, elsewhere = small_table(world, "other")
    live = file_of(table, 2), file_of(table, 3)
    program, before = Program(world), on_disk(table)
    for wrong in (lambda: program.report(first, *live),
                  lambda: program.report(first, local(table.snapshots()[0].manifest_list)),
                  lambda: program.report(first, elsewhere),
                  lambda: program.report(first, scheme="file:"),
                  lambda: (program.report(first), program.complete(more=1)),
                  lambda: (program.report(first), program.post("cancel"))):
        task = orphans(world)
        program.begin()
        wrong()
        assert world.wait(task)["orphan-files"] == 0
        assert "did not help" in log_of(world, task)
        assert refusal(program.report, first) == 409
    task = orphans(world)
    program.claim()
    assert refusal(program.report, first) == 400
    assert refusal(program.post, "sources", **{"from": 1}) == 400
    program.post("sources")
    one = {"location": f"file://{first}", "bytes": 0, "modified-ms": 1}
    for body in ({"files": [one], "from": 1}, {"files": [one] * 1001}, {"files": {}},
                 {"files": [{"location": one["location"]}]}, {"files": [one], "from": -1},
                 {"files": [one | {"location": "x" * 9000}]}):
        assert refusal(program.post, "unneeded", **body) == 400
    assert refusal(program.post, "unneeded", files=[one], fence=1) == 409
    assert [program.post("unneeded", files=[one]) for _ in range(2)] == [{"received": 1}] * 2
    world.call("POST", f"{M}/tasks/{task}/cancel")
    world.node.wait_until(lambda: searches(world)[-1] == ("orphans", "cancelled"))
    world.submit("t", KIND, find="orphans")  # only the leader's tasks have sources
    program.claim()
    assert refusal(program.post, "sources") == 409
    assert on_disk(table) == before and os.path.exists(elsewhere)


@node_flags(*ALL_LARGE)
def test_a_new_leader_asks_again(world):
    table, _ = small_table(world)
    lost, program = old_file(table, "data/lost"), Program(world)
    task = orphans(world)
    program.begin()
    program.report(lost)
    world.node.kill()
    world.node.start()
    world.node.wait_until(lambda: len(searches(world)) == 2, 30)  # before its own lease has ended
    assert refusal(program.complete) == 409 and os.path.exists(lost)
    real_worker(world)
    assert world.wait(task)["removed-files"] == 1


@node_flags(*ALL_LARGE)
def test_tasks_of_the_catalog_run_side_by_side(world):
    small_table(world)
    quick, _ = small_table(world, "quick")
    program = Program(world)
    slow = orphans(world)
    program.begin()
    program.post("checkpoint", progress={"done": 7})
    expire(world, "quick")
    assert len(quick.refresh().snapshots()) == 1
    waiting = world.call("GET", f"{M}/tasks/{slow}")
    assert (waiting["state"], waiting["progress"]) == ("running", {"done": 7})


@node_flags(*ALL_LARGE)
def test_a_policy_names_the_queue(world):
    table, _ = small_table(world)
    spark = Program(world, "spark")
    real_worker(world)
    policies = "/polaris/v1/lake/namespaces/ns/policies"

    def policy(name, **config):
        world.call("POST", policies, {"name": name, "type": f"system.{name}", "content": json.dumps(
            {"enable": True, "config": config})})
        world.call("PUT", f"{policies}/{name}/mappings",
                   {"target": {"type": "namespace", "path": ["ns"]}})
    for wrong in ({"engine-queue": "catalog"}, {"engine-queue": "a~b"}, {"engine-queue": 1},
                  {"engine-above-files": -1}):
        assert refusal(policy, "snapshot-expiry", **wrong) == 400
        if all(isinstance(value, str) for value in wrong.values()):
            assert "engine-" in refusal(world.wait, orphans(world, **wrong))
        else:  # a value of the wrong type makes no task
            assert refusal(orphans, world, **wrong) == 400
    for wrong in "tables", "a~b", "a b":
        assert refusal(policy, "data-compaction", **{"engine-queue": wrong}) == 400
    policy("snapshot-expiry", **{"engine-queue": "spark", "engine-above-files": "2"})
    policy("orphan-file-removal", **{"engine-queue": "spark", "engine-above-files": 1000})
    world.wait(orphans(world))
    assert searches(world) == [("orphans", "done")]
    task = orphans(world, **{"engine-queue": "spark"})
    spark.begin()
    spark.complete()
    world.wait(task)
    world.catalog.rename_table("ns.t", "ns.u")
    expire(world, "u")
    assert spark.claim() == {"warehouse": "lake", "namespace": ["ns"], "table": "u",
                             "find": "data-files",
                             "root": world.call("GET", f"{M}/warehouse/lake")["location"]}
    spark.post("fail", **{"error": "no cluster", "error-class": "permanent"})
    until_purged(world, 1)
    assert searches(world)[-2:] == [("data-files", "done"), ("manifests", "done")]
    table = world.catalog.load_table("ns.u")
    assert on_disk(table) == needed(table)


def run_test(test):
    folder = runner.scratch("tarn-removals-")
    with contextlib.closing(worlds.World(worlds.nodes.TARN, folder, *test.flags)) as world:
        try:
            test(world)
        except Exception as failure:
            failure.add_note(worlds.nodes.tail(world.node.log, 15))
            raise


def main():
    options = runner.parser(__doc__, jobs=4).parse_args()
    warnings.filterwarnings("ignore")
    return runner.main({name.removeprefix("test_"): functools.partial(run_test, test)
                        for name, test in globals().items() if name.startswith("test_")},
                       options, limit_s=600, processes=True)


if __name__ == "__main__":
    sys.exit(main())
