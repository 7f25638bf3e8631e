# SPDX-License-Identifier: Apache-2.0
"""Scan planning: PyIceberg plans on the server what it can also plan itself, and both must agree.

The tables are written by PyIceberg, delete files by DuckDB; filters are random. Pruning may be
finer than PyIceberg's but never lose a row: files are compared as sets, rows as they are read.
"""

import datetime
import decimal
import json
import pathlib
import random
import uuid

import engines
import pyarrow as pa
import runner
from harness import assert_error, exchange, reference_differs, single_node
from pyiceberg.expressions import (AlwaysTrue, And, EqualTo, GreaterThan, GreaterThanOrEqual, In,
                                   IsNaN, IsNull, LessThan, LessThanOrEqual, Not, NotEqualTo, NotIn,
                                   NotNaN, NotNull, NotStartsWith, Or, StartsWith)
from pyiceberg.io.pyarrow import PyArrowFileIO, write_file
from pyiceberg.partitioning import (PartitionField, PartitionFieldValue, PartitionKey,
                                    PartitionSpec)
from pyiceberg.schema import Schema
from pyiceberg.table import WriteTask
from pyiceberg.transforms import (BucketTransform, DayTransform, HourTransform, IdentityTransform,
                                  MonthTransform, TruncateTransform, YearTransform)
from pyiceberg.types import (BinaryType, BooleanType, DateType, DecimalType, DoubleType, FloatType,
                             IntegerType, LongType, NestedField, StringType, TimestampType,
                             TimestamptzType)

SEED = 20260819
WORDS = ["", "a", "ab", "abc", "abd", "b", "ba", "zz", "é", "日本", "日本語"]
SCHEMA = Schema(NestedField(1, "id", LongType(), required=False),
                NestedField(2, "small", IntegerType(), required=False),
                NestedField(3, "ratio", DoubleType(), required=False),
                NestedField(4, "name", StringType(), required=False),
                NestedField(5, "day", DateType(), required=False),
                NestedField(6, "at", TimestampType(), required=False),
                NestedField(7, "flag", BooleanType(), required=False),
                NestedField(8, "price", DecimalType(9, 2), required=False),
                NestedField(9, "since", TimestamptzType(), required=False),
                NestedField(10, "bytes", BinaryType(), required=False))
SPECS = {
    "none": [],
    "identity": [(2, IdentityTransform())],
    "name": [(4, IdentityTransform())],
    "bucket": [(1, BucketTransform(5))],
    "truncate": [(4, TruncateTransform(2)), (1, TruncateTransform(10))],
    "bytes": [(10, TruncateTransform(4))],
    "since": [(9, DayTransform())],
    "day": [(6, DayTransform())],
    "month": [(5, MonthTransform())],
    "year": [(6, YearTransform())],
    "hour": [(6, HourTransform())],
    "price": [(8, TruncateTransform(500))],
}


def value_of(draw, column):
    """A value from a small set, so that filters meet rows."""
    if column == "id":
        return draw.randrange(-20, 60)
    if column == "small":
        return draw.randrange(-3, 4)
    if column == "ratio":
        return draw.choice([-1.5, 0.25, 2.0, 1e300])
    if column == "name":
        return draw.choice(WORDS)
    if column == "day":
        return datetime.date(1969, 12, 1) + datetime.timedelta(days=draw.randrange(90))
    if column == "at":
        return (datetime.datetime(1969, 12, 30) +
                datetime.timedelta(hours=draw.randrange(24 * 120), microseconds=7))
    if column == "flag":
        return draw.random() < 0.5
    if column == "since":
        return value_of(draw, "at").replace(tzinfo=datetime.timezone.utc)
    if column == "bytes":
        return draw.choice(WORDS).encode()
    return decimal.Decimal(draw.randrange(-2000, 2000)).scaleb(-2)


def random_rows(draw, count, nulls):
    def cell(column):
        if draw.random() < nulls:
            return None
        if column == "ratio" and draw.random() < 0.1:
            return float("nan")
        return value_of(draw, column)
    columns = [field.name for field in SCHEMA.fields]
    return pa.Table.from_pylist([{c: cell(c) for c in columns} for _ in range(count)],
                                schema=SCHEMA.as_arrow())


def random_filter(draw, depth=2):
    if depth > 0 and draw.random() < 0.5:
        left, right = random_filter(draw, depth - 1), random_filter(draw, depth - 1)
        kind = draw.choice([And, Or, "not"])
        return Not(left) if kind == "not" else kind(left, right)
    column = draw.choice([field.name for field in SCHEMA.fields])
    kinds = [LessThan, LessThanOrEqual, GreaterThan, GreaterThanOrEqual, EqualTo, NotEqualTo, In,
             NotIn, IsNull, NotNull]
    if column == "name":
        kinds += [StartsWith, NotStartsWith]
    if column == "ratio":
        kinds += [IsNaN, NotNaN]
    if column == "flag":
        kinds = [EqualTo, NotEqualTo, IsNull, NotNull]
    kind = draw.choice(kinds)
    if kind in (IsNull, NotNull, IsNaN, NotNaN):
        return kind(column)
    if kind in (In, NotIn):
        return kind(column, {value_of(draw, column) for _ in range(draw.randrange(2, 5))})
    return kind(column, value_of(draw, column))


def catalogs(target):
    """(local, remote): one plans by itself, one on the server."""
    return target.catalog(), target.catalog(**{"scan-planning-mode": "server"})


def transformed(field, row):
    """The partition value of a row."""
    source = SCHEMA.find_field(field.source_id)
    value = row[source.name]
    if isinstance(value, datetime.datetime):
        epoch = datetime.datetime(1970, 1, 1, tzinfo=value.tzinfo)
        value = (value - epoch) // datetime.timedelta(microseconds=1)
    elif isinstance(value, datetime.date):
        value = (value - datetime.date(1970, 1, 1)).days
    return field.transform.transform(source.field_type)(value)


def append(table, data):
    """Appends with partitions made here: PyIceberg itself leaves that to a native library."""
    keys = {}
    for row in data.to_pylist():
        values = [PartitionFieldValue(field, transformed(field, row))
                  for field in table.spec().fields]
        key = PartitionKey(values, table.spec(), table.schema())
        keys.setdefault(repr(key.partition), (key, []))[1].append(row)
    tasks = []
    for number, (key, rows) in enumerate(keys.values()):
        batches = pa.Table.from_pylist(rows, schema=SCHEMA.as_arrow()).to_batches()
        tasks.append(WriteTask(uuid.uuid4(), number, table.schema(), batches,
                               partition_key=key if table.spec().fields else None))
    with table.transaction() as transaction:
        with transaction.update_snapshot().fast_append() as producer:
            for file in write_file(io=table.io, table_metadata=table.metadata, tasks=iter(tasks)):
                producer.append_data_file(file)


def make(target, parts, nulls, version=2, writes=4, seed=0):
    draw = random.Random(SEED + seed)
    local, remote = catalogs(target)
    names = {field.field_id: field.name for field in SCHEMA.fields}
    spec = PartitionSpec(*[PartitionField(source_id=source, field_id=1000 + i, transform=transform,
                                          name=f"p{i}_{names[source]}")
                           for i, (source, transform) in enumerate(parts)])
    namespace = target.namespace("plan")
    table = local.create_table((namespace, "t"), schema=SCHEMA, partition_spec=spec,
                               properties={"format-version": str(version)})
    for _ in range(writes):
        append(table, random_rows(draw, 25, nulls))
    return draw, table, remote.load_table((namespace, "t"))


class ReadOnce(PyArrowFileIO):
    """Lets many scans of an unchanged table share one download of each file."""

    def __init__(self, table):
        super().__init__(table.io.properties)
        self.source, self.folder, self.copies = table.io, runner.scratch("tarn-plan-"), {}

    def new_input(self, location):
        if location not in self.copies:
            with self.source.new_input(location).open() as file:
                (copy := pathlib.Path(self.folder, str(uuid.uuid4()))).write_bytes(file.read())
            self.copies[location] = str(copy)
        return super().new_input(self.copies[location])


def files_of(scan):
    return {task.file.file_path: sorted(d.file_path for d in task.delete_files)
            for task in scan.plan_files()}


def rows_of(scan):
    return sorted(map(repr, scan.to_arrow().to_pylist()))


def compare(local, remote, filters, exact):
    """Both plan alike, and what the server plans has the rows."""
    for row_filter in filters:
        mine, theirs = local.scan(row_filter=row_filter), remote.scan(row_filter=row_filter)
        wanted, planned = files_of(mine), files_of(theirs)
        if "ratio" not in repr(row_filter):  # NaN may be above all numbers, or not
            assert set(planned) <= set(wanted), (row_filter, set(planned) - set(wanted))
        if exact:
            assert planned == wanted, (row_filter, set(wanted) - set(planned))
        assert rows_of(theirs) == rows_of(mine), row_filter


def test_an_unfiltered_scan(target):
    _, local, remote = make(target, [], nulls=0.2)
    compare(local, remote, [AlwaysTrue()], exact=True)
    assert len(files_of(remote.scan())) == 4


def test_an_empty_table(target):
    _, local, remote = make(target, [], nulls=0, writes=0)
    assert files_of(remote.scan()) == {}
    answer = plan(target, remote, {})
    assert answer == {"status": "completed", "plan-id": "completed", "file-scan-tasks": []}, answer


def run_spec(target, name, nulls=0.0):
    draw, local, remote = make(target, SPECS[name], nulls, writes=3, seed=len(name))
    count = 40 if runner.ALL else 10  # PyIceberg reads the rows of each filter twice
    local.io = remote.io = ReadOnce(remote)
    compare(local, remote, [random_filter(draw) for _ in range(count)], exact=False)


def test_random_filters_without_partitions(target):
    run_spec(target, "none", nulls=0.2)


def test_random_filters_over_identity(target):
    run_spec(target, "identity")
    run_spec(target, "name")


def test_random_filters_over_buckets(target):
    run_spec(target, "bucket")


def test_random_filters_over_truncation(target):
    run_spec(target, "truncate")
    run_spec(target, "bytes")
    run_spec(target, "price")


def test_random_filters_over_days(target):
    run_spec(target, "day")
    run_spec(target, "since")


def test_random_filters_over_months_and_years(target):
    run_spec(target, "month")
    run_spec(target, "year")


def test_floats_are_compared_as_floats(target):
    """Only the server's plan: PyIceberg's own compares a file's bounds with the double 0.1."""
    local, remote = catalogs(target)
    schema = Schema(NestedField(1, "share", FloatType(), required=False))
    name = (target.namespace("plan"), "t")
    table = local.create_table(name, schema=schema)
    shares = (0.1, 0.7)
    for share in shares:
        table.append(pa.Table.from_pylist([{"share": share}] * 3, schema=schema.as_arrow()))
    planned = remote.load_table(name)
    for share in shares:
        for row_filter in (EqualTo("share", share), In("share", {share, 9.5})):
            rows = planned.scan(row_filter=row_filter).to_arrow()["share"].to_pylist()
            assert rows == pa.array([share] * 3, pa.float32()).to_pylist(), (row_filter, rows)


def check_deletes_of_duckdb(target, version):
    """DuckDB deletes, PyIceberg reads: planned by itself and by the server."""
    local, remote = catalogs(target)
    namespace = target.namespace("plan")
    local.create_table((namespace, "t"), schema=SCHEMA.as_arrow(),
                       properties={"format-version": str(version)})
    engine, name = target.duckdb(), f"lake.{namespace}.t"
    for start in (0, 100):
        engine.execute(f"INSERT INTO {name} (id, name) SELECT i, 'n' || i "
                       f"FROM range({start}, {start + 100}) r(i)")
    for divisor in (7, 11):
        engine.execute(f"DELETE FROM {name} WHERE id % {divisor} = 0")
    engine.execute(f"INSERT INTO {name} (id) VALUES (7), (11)")
    engine.close()
    mine, theirs = (catalog.load_table((namespace, "t")) for catalog in (local, remote))
    left = [i for i in range(200) if i % 7 and i % 11] + [7, 11]
    assert sorted(theirs.scan().to_arrow()["id"].to_pylist()) == sorted(left)
    for row_filter in (AlwaysTrue(), LessThan("id", 50), EqualTo("id", 7)):
        scans = [table.scan(row_filter=row_filter) for table in (mine, theirs)]
        assert rows_of(scans[0]) == rows_of(scans[1]), row_filter
        wanted, planned = files_of(scans[0]), files_of(scans[1])
        assert set(planned) <= set(wanted), row_filter
        assert all(set(files) <= set(wanted[path]) for path, files in planned.items()), row_filter
    assert sum(map(len, planned.values())) > 0


def test_position_deletes_of_duckdb(target):
    check_deletes_of_duckdb(target, 2)


def test_deletion_vectors_of_duckdb(target):
    check_deletes_of_duckdb(target, 3)


# --- the protocol itself ---

def path_of(table, tail):
    namespace, name = table.name()[0], table.name()[1]
    return f"/namespaces/{namespace}/tables/{name}/{tail}"


def plan(target, table, body, code=200, tail="plan"):
    answer = target.v1("POST", path_of(table, tail), body)
    assert answer.status == code, answer
    return answer.json


def paths(answer):
    return sorted(task["data-file"]["file-path"] for task in answer["file-scan-tasks"])


def test_both_forms_of_filters(target):
    _, local, remote = make(target, SPECS["bucket"], nulls=0)
    old = {"type": "and",
           "left": {"type": "lt", "term": "id", "value": 5},
           "right": {"type": "not", "child": {"type": "in", "term": "small", "values": [1, 2]}}}
    new = {"type": "and",
           "left": {"type": "gt", "left": 5, "right": {"type": "reference", "name": "id"}},
           "right": {"type": "not-in", "child": {"type": "reference", "id": 2},
                     "values": {"type": "literals", "data-type": "int", "values": [2, 1]}}}
    first, second = (plan(target, remote, {"filter": f}) for f in (old, new))
    assert paths(first) == paths(second) and first == second
    wanted = local.scan(row_filter=And(LessThan("id", 5), NotIn("small", {1, 2})))
    assert set(paths(first)) <= set(files_of(wanted))


def test_terms_with_transforms(target):
    _, _, remote = make(target, SPECS["bucket"], nulls=0)
    everything = plan(target, remote, {})
    buckets = {}
    for task in everything["file-scan-tasks"]:
        buckets.setdefault(task["data-file"]["partition"][0], []).append(
            task["data-file"]["file-path"])
    for bucket, files in buckets.items():
        old = {"type": "eq", "value": bucket,
               "term": {"type": "transform", "transform": "bucket[5]", "term": "id"}}
        new = {"type": "eq", "right": bucket,
               "left": {"type": "apply", "function": "bucket",
                        "arguments": [5, {"type": "reference", "name": "id"}]}}
        for row_filter in (old, new):
            answer = plan(target, remote, {"filter": row_filter})
            assert paths(answer) == sorted(files)
            assert all(task["residual-filter"] is True for task in answer["file-scan-tasks"])


def test_statistics_only_when_asked_for(target):
    _, _, remote = make(target, [], nulls=0, writes=1)
    plain = plan(target, remote, {})["file-scan-tasks"][0]["data-file"]
    assert not {"lower-bounds", "column-sizes", "value-counts"} & set(plain)
    asked = plan(target, remote, {"stats-fields": ["price", "day", "absent"]})
    file = asked["file-scan-tasks"][0]["data-file"]
    assert file["lower-bounds"]["keys"] == [5, 8] and file["value-counts"]["values"] == [25, 25]
    datetime.date.fromisoformat(file["lower-bounds"]["values"][0])
    decimal.Decimal(file["upper-bounds"]["values"][1])


def test_case(target):
    _, _, remote = make(target, [], nulls=0, writes=1)
    row_filter = {"type": "not-null", "term": "NAME"}
    plan(target, remote, {"filter": row_filter}, code=400)
    plan(target, remote, {"filter": row_filter, "case-sensitive": False})


def test_snapshots_and_incremental_scans(target):
    _, local, remote = make(target, [], nulls=0, writes=4)
    ids = [entry.snapshot_id for entry in local.history()]
    by_snapshot = [set(paths(plan(target, remote, {"snapshot-id": i}))) for i in ids]
    assert [len(files) for files in by_snapshot] == [1, 2, 3, 4]
    answer = plan(target, remote, {"start-snapshot-id": ids[0], "end-snapshot-id": ids[2]})
    assert set(paths(answer)) == by_snapshot[2] - by_snapshot[0]
    nothing = plan(target, remote, {"start-snapshot-id": ids[1], "end-snapshot-id": ids[1]})
    assert paths(nothing) == []
    plan(target, remote, {"start-snapshot-id": ids[2], "end-snapshot-id": ids[0]}, code=400)
    plan(target, remote, {"start-snapshot-id": ids[2]}, code=400)
    plan(target, remote, {"snapshot-id": ids[0], "start-snapshot-id": ids[0],
                          "end-snapshot-id": ids[1]}, code=400)
    plan(target, remote, {"snapshot-id": 1}, code=400)


def name_manifests(target, table):
    """Leaves the table as old writers did: its snapshots name their manifests, without a list."""
    with table.io.new_input(table.metadata_location).open() as file:
        metadata = json.loads(file.read())
    for made, snapshot in zip(metadata["snapshots"], table.snapshots(), strict=True):
        del made["manifest-list"]
        made["manifests"] = [file.manifest_path for file in snapshot.manifests(table.io)]
    location = f"{table.location()}/metadata/00099-{uuid.uuid4()}.metadata.json"
    with table.io.new_output(location).create() as file:
        file.write(json.dumps(metadata).encode())
    answer = target.v1("POST", f"/namespaces/{table.name()[0]}/register",
                       {"name": "t", "metadata-location": location, "overwrite": True})
    assert answer.status == 200, answer


@reference_differs("it takes the first partition spec for all manifests that are in no list")
def test_version_1_without_manifest_lists(target):
    _, local, remote = make(target, SPECS["identity"], nulls=0, version=1)
    with local.update_spec() as update:
        update.remove_field("p0_small").add_field("name", IdentityTransform(), "name")
    append(local, random_rows(random.Random(2), 25, 0))
    ids = [entry.snapshot_id for entry in local.history()]
    requests = [{}, {"filter": {"type": "eq", "term": "small", "value": 1}},
                {"filter": {"type": "eq", "term": "name", "value": "ab"}},
                {"filter": {"type": "lt", "term": "id", "value": 0}, "stats-fields": ["id"]},
                {"snapshot-id": ids[1]}, {"start-snapshot-id": ids[0], "end-snapshot-id": ids[-1]}]
    wanted = [plan(target, remote, body) for body in requests]
    assert all(map(paths, wanted)) and paths(wanted[0]) == sorted(files_of(local.scan()))
    name_manifests(target, local)
    assert [plan(target, remote, body) for body in requests] == wanted


def test_wrong_requests(target):
    _, _, remote = make(target, [], nulls=0, writes=1)
    for row_filter in ({"type": "like", "term": "name", "value": "a"}, {"type": "eq"}, 7, [],
                       {"type": "eq", "term": "absent", "value": 1},
                       {"type": "eq", "term": "id", "value": "text"},
                       {"type": "eq", "term": "id", "value": None},
                       {"type": "is-nan", "term": "id"},
                       {"type": "starts-with", "term": "id", "value": "1"},
                       {"type": "and", "left": True}):
        plan(target, remote, {"filter": row_filter}, code=400)
    plan(target, remote, {"plan-task": "none"}, code=404, tail="tasks")
    plan(target, remote, {}, code=400, tail="tasks")
    answer = target.v1("GET", path_of(remote, "plan/completed"))
    assert answer.status == 404, answer
    assert answer.json["error"]["type"] == "NoSuchPlanIdException", answer
    assert target.v1("DELETE", path_of(remote, "plan/completed")).status == 204
    missing = target.v1("POST", path_of(remote, "plan").replace("/t/", "/absent/"), {})
    assert missing.json["error"]["type"] == "NoSuchTableException", missing


def test_numbers_in_filters_keep_their_digits(target):
    """A double cannot tell these amounts apart. A token carries the filter to the next page."""
    local, remote = catalogs(target)
    name = (target.namespace("plan"), "t")
    rows = pa.table({"ratio": [0.5, 1.5, 2.5], "amount": [
        decimal.Decimal(f"1234567890123456.0{each}") for each in range(3)]})
    table = local.create_table(name, rows.schema)
    with table.update_spec() as change:  # then the server knows that all rows of a file match
        change.add_identity("amount")
    for each in range(3):
        table.append(rows.slice(each, 1))
    first = plan(target, table, b'{"min-rows-requested": 1, "filter": '
                 b'{"type": "lt", "term": "amount", "value": 1234567890123456.02}}')
    rest = plan(target, table, {"plan-task": first["plan-tasks"][0]}, tail="tasks")
    assert len(paths(first)) == len(paths(rest)) == 1, (first, rest)
    found = remote.load_table(name).scan(row_filter="ratio > 1.5").to_arrow()
    assert found["ratio"].to_pylist() == [2.5]


def test_rows_enough(target):
    _, local, remote = make(target, [], nulls=0, writes=4)
    answer = plan(target, remote, {"min-rows-requested": 30})
    assert len(paths(answer)) == 2 and len(answer["plan-tasks"]) == 1, answer
    rest = plan(target, remote, {"plan-task": answer["plan-tasks"][0]}, tail="tasks")
    assert len(paths(rest)) == 2 and "plan-tasks" not in rest, rest
    assert sorted(paths(answer) + paths(rest)) == sorted(files_of(local.scan()))
    vague = plan(target, remote, {"min-rows-requested": 30,
                                  "filter": {"type": "lt", "term": "id", "value": 50}})
    assert "plan-tasks" not in vague, "nobody knows how many rows these files give"
    plan(target, remote, {"min-rows-requested": -1}, code=400)


def looks(target, kept, result):
    """How often the node found a thing in memory, or did not."""
    wanted = f'tarn_plan_cache_total{{kept="{kept}",result="{result}"}} '
    answer = exchange(f"127.0.0.1:{target.node.admin_port}", "GET", "/metrics")
    lines = answer.body.decode().splitlines()
    return next((int(float(line.split()[1])) for line in lines if line.startswith(wanted)), 0)


@single_node
def test_answers_from_memory(target):
    _, local, remote = make(target, [], nulls=0, writes=2)
    first = plan(target, remote, {})
    before = looks(target, "answer", "hit")
    assert plan(target, remote, {}) == first and plan(target, remote, {}) == first
    assert looks(target, "answer", "hit") == before + 1, "kept from the second request on"
    append(local, random_rows(random.Random(1), 3, 0))
    found = looks(target, "manifest", "hit")
    assert len(paths(plan(target, remote, {}))) == 3, "a commit makes a new answer"
    assert looks(target, "manifest", "hit") >= found + 2, "and its old manifests are there"


@single_node
def test_the_operator_chooses_who_plans(target):
    name = target.name("wh")
    path = "/management/v1/warehouse"
    for where, body in ((path, {"name": name}), (f"{path}/{name}", {"scan-planning": "server"})):
        answer = exchange(target.address, "POST", where, json.dumps(body),
                          {"Content-Type": "application/json"})
        assert answer.status in (200, 201), answer
        assert answer.json["scan-planning"] == body.get("scan-planning", "client"), answer
    config = target.send("GET", f"/v1/config?warehouse={name}").json
    assert config["defaults"] == {"scan-planning-mode": "server"}, config
    assert engines.pyiceberg_catalog(target.uri, name).supports_server_side_planning()
    own = {"scan-planning-mode": "client"}
    assert not engines.pyiceberg_catalog(target.uri, name, **own).supports_server_side_planning()


@reference_differs("it knows no such property")
def test_a_table_says_who_plans(target):
    _, local, remote = make(target, [], nulls=0, writes=1)
    path = path_of(remote, "").rstrip("/")

    def config():
        return target.v1("GET", path).json["config"]
    assert "scan-planning-mode" not in config()
    for mode in ("server", "client"):
        local.transaction().set_properties({"scan-planning-mode": mode}).commit_transaction()
        assert config()["scan-planning-mode"] == mode
    refused = target.v1("POST", path, {"requirements": [], "updates": [
        {"action": "set-properties", "updates": {"scan-planning-mode": "both"}}]})
    assert_error(refused, 400, "IllegalArgumentException")
    local.transaction().remove_properties("scan-planning-mode").commit_transaction()
    assert "scan-planning-mode" not in config()
