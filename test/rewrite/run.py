# SPDX-License-Identifier: Apache-2.0
"""Data files rewritten by the engine, compared with what PyArrow reads.

usage: run.py [PART-OF-A-NAME…]
"""

import datetime
import decimal
import functools
import json
import os
import pathlib
import random
import struct
import sys
import uuid

import mmh3
import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg import conversions, transforms, types
from pyiceberg.utils.datetime import date_to_days, datetime_to_micros, time_to_micros

import random_tables as tables
import regrouping
from support import ROOT, Engine, by_polars, schema, with_id, write

sys.path.append(str(ROOT / "test" / "support"))
import runner  # noqa: E402

LONG, TEXT = pa.int64(), pa.string()


def test_fields_by_id(engine, folder):
    """Names of the library's own columns, renamed and swapped columns, a default with a quote."""
    one = write(folder / "one.parquet",
                [with_id(1, "file_row_number", LONG), with_id(2, "file_index", LONG)],
                [[1, 2, 3], [7, 8, 9]])
    two = write(folder / "it's [tw]o*?.parquet", [with_id(1, "b", LONG), with_id(2, 'q"x\'', LONG)],
                [[4, 5, 6], [10, 11, 12]])
    table = schema((2, 'q"x\'', "long"), (1, "b", "double"), (3, "n", "string", "it's"))
    rows = engine.rows(table, [{"path": str(one), "deleted": [0]},
                               {"path": str(two), "deleted": [2]}])
    assert [list(row.values()) for row in rows] == [
        [8, 2.0, "it's"], [9, 3.0, "it's"], [10, 4.0, "it's"], [11, 5.0, "it's"]], rows
    assert list(rows[0]) == ['q"x\'', "b", "n"]


def test_nested_fields_by_id(engine, folder):
    """A field that went and came again is another one, though its struct looks the same."""
    def inner(*fields):
        return pa.struct([with_id(number, name, LONG) for number, name in fields])

    def table(one, other):
        made = [{"type": "struct", "fields": [
            {"id": number, "name": name, "type": "long", "required": False, "initial-default": 8}
            for number, name in fields]} for fields in (one, other)]
        return schema((1, "s", made[0]), (2, "l", {
            "type": "list", "element-id": 3, "element-required": False, "element": made[1]}))
    element = with_id(3, "element", inner((6, "a"), (7, "b")))
    path = write(folder / "nested.parquet",
                 [with_id(1, "s", inner((4, "a"), (5, "b"))), with_id(2, "l", pa.list_(element))],
                 [[{"a": 1, "b": 2}], [[{"a": 1, "b": 2}]]])
    for one, other, found in (
            ([(4, "a"), (5, "b")], [(6, "a"), (7, "b")], {"a": 1, "b": 2}),
            ([(4, "a"), (9, "b")], [(6, "a"), (10, "b")], {"a": 1, "b": 8}),
            ([(5, "a"), (4, "b")], [(7, "a"), (6, "b")], {"a": 2, "b": 1})):
        rows = engine.rows(table(one, other), [path])
        assert rows == [{"s": found, "l": [found]}], (one, other, rows)


def test_same_path_again(engine, folder):
    """Nothing is remembered of a file that was replaced a moment ago."""
    for number in range(5):
        path = write(folder / "again", [with_id(1, "a", LONG)], [[number] * 3])
        assert engine.rows(schema((1, "a", "long")), [path]) == [{"a": number}] * 3


def test_a_file_of_the_java_library(engine, folder):
    """Its schema's root says nothing of repetition, as in all files of Spark and Flink."""
    path = ROOT / "test/fixtures/parquet/iceberg-1.parquet"
    rows = engine.rows(schema((1, "number", "long"), (2, "flag", "boolean")), [path])
    assert [row["number"] for row in rows] == pq.read_table(path)["id"].to_pylist(), rows


def test_bounds_beside_nans(engine, folder):
    """What the library writes tells where no NaN is: only there do floats have bounds."""
    nan, single = float("nan"), pa.float32()
    inner = pa.struct([with_id(4, "with", pa.float64()), with_id(5, "without", single)])
    fields = [with_id(1, "with", pa.float64()), with_id(2, "without", pa.float64()),
              with_id(3, "s", inner), with_id(6, "last", single), with_id(7, "none", single)]
    rows = 9000
    last = [nan if row == rows - 1 else 1.0 for row in range(rows)]
    path = write(folder / "nans.parquet", fields, [
        [nan, 1.0, None] * (rows // 3), [2.0, -1.0, None] * (rows // 3),
        [{"with": 3.0, "without": 4.0}, {"with": nan, "without": 1.0}, None] * (rows // 3),
        last, [None] * rows])
    table = schema((1, "with", "double"), (2, "without", "double"), (3, "s", {
        "type": "struct", "fields": [
            {"id": 4, "name": "with", "type": "double", "required": False},
            {"id": 5, "name": "without", "type": "float", "required": False}]}),
        (6, "last", "float"), (7, "none", "float"))
    order = {"order-id": 1, "fields": [sort_field(1), sort_field(6)]}
    for options in {}, {"sort-order": order}, {"row-group-bytes": 1 << 14}:
        (output,) = engine.rewrite(table, [path], **options)["outputs"]
        found = engine.ask(describe=output["path"], schema=table)
        assert found == {"1": [3000, False], "2": [0, True], "4": [3000, False], "5": [0, True],
                         "6": [1, False], "7": [0, False]}, (options, found)


def test_lineage(engine, folder):
    """Ids are made from the first one, or kept where a file has them."""
    plain = write(folder / "plain.parquet", [with_id(1, "a", LONG)], [[1, 2]])
    kept = write(folder / "kept.parquet",
                 [with_id(1, "a", LONG), with_id(2147483540, "_row_id", LONG),
                  with_id(2147483539, "_last_updated_sequence_number", LONG)],
                 [[3, 4], [77, None], [2, None]])
    old = write(folder / "old.parquet", [with_id(1, "a", LONG)], [[5]])
    rows = engine.rows(schema((1, "a", "long")), [
        {"path": str(plain), "first-row-id": 100, "sequence-number": 5},
        {"path": str(kept), "first-row-id": 200, "sequence-number": 6},
        {"path": str(old), "sequence-number": 1}], lineage=True)
    assert sorted(tuple(row.values()) for row in rows) == [
        (1, 100, 5), (2, 101, 5), (3, 77, 2), (4, 201, 6), (5, None, 1)], rows


def test_equality_deletes(engine, folder):
    """Only older rows go; nulls are equal; keys were renamed, widened and dropped since."""
    def data(name, key, keys, texts, gone):
        return str(write(folder / name, [with_id(1, key, pa.int32()), with_id(2, "t", TEXT),
                                         with_id(3, "gone", LONG)], [keys, texts, gone]))
    inputs = [
        {"path": data("old", "k", [1, 2, None, 4], ["a", "b", "c", None], [0, 0, 0, 9]),
         "sequence-number": 1, "deleted": [1]},
        {"path": data("new", "key", [1, 2, None, 4], ["a", "b", "c", None], [0, 0, 0, 9]),
         "sequence-number": 5}]
    by_key = write(folder / "by-key", [with_id(1, "k", pa.int32())], [[1, None]])
    again = write(folder / "again", [with_id(1, "k", LONG)], [[1, 77]])
    by_two = write(folder / "by-two", [with_id(2, "t", TEXT), with_id(3, "gone", LONG)],
                   [[None, "b"], [9, 1]])
    rows = engine.rows(schema((1, "key", "long"), (2, "t", "string")), inputs, equalities=[
        {"path": str(by_key), "sequence-number": 3, "field-ids": [1]},
        {"path": str(again), "sequence-number": 5, "field-ids": [1]},
        {"path": str(by_two), "sequence-number": 6, "field-ids": [2, 3]}])
    assert [tuple(row.values()) for row in rows] == [(1, "a"), (2, "b"), (None, "c")], rows


def test_equality_deletes_of_floating_point_keys(engine, folder):
    """As in Iceberg's Java library, the zeros differ, and NaN equals NaN whatever bounds say."""
    nan = float("nan")
    for kind, name in (pa.float32(), "float"), (pa.float64(), "double"):
        field = with_id(1, "k", kind)
        keys = [0.0, -0.0, nan, 1.5, None]
        data = write(folder / f"{name}-data", [field, with_id(2, "n", LONG)], [keys, range(5)])
        for number, (deleted, left) in enumerate((
                ([0.0], [1, 2, 3, 4]), ([-0.0, None], [0, 2, 3]), ([0.0, -0.0], [2, 3, 4]),
                ([-nan, 1000.0], [0, 1, 3, 4]))):
            path = write(folder / f"{name}-{number}", [field], [deleted])
            rows = engine.rows(schema((1, "k", name), (2, "n", "long")),
                               [{"path": str(data), "sequence-number": 1}], equalities=[
                                   {"path": str(path), "sequence-number": 2, "field-ids": [1]}])
            assert [row["n"] for row in rows] == left, (name, deleted, rows)


def test_tiny_files_become_one_row_group(engine, folder):
    paths = [write(folder / f"tiny-{each}", [with_id(1, "a", LONG)], [[each] * 5])
             for each in range(200)]
    inputs = [{"path": str(path), "first-row-id": 5 * each, "sequence-number": 1}
              for each, path in enumerate(paths)]
    (output,) = engine.rewrite(schema((1, "a", "long")), inputs, lineage=True, **{
        "target-size-bytes": sum(path.stat().st_size for path in paths)})["outputs"]
    assert pq.read_metadata(output["path"]).num_row_groups == 1
    assert pq.read_table(output["path"])["_row_id"].to_pylist() == list(range(1000))


def test_position_deletes(engine, folder):
    """Files of position deletes as others write them are read, and the other way round."""
    path, pos = "file_path", "pos"
    ids = [with_id(2147483546, path, TEXT, False), with_id(2147483545, pos, LONG, False)]
    rows = [["s3://b/it's.parquet", 3], ["s3://b/it's.parquet", 2**40], ["s3://b/ö.parquet", 0]]
    for name, fields in ("ids", ids), ("names", [pa.field(path, TEXT), pa.field(pos, LONG)]), \
            ("bytes", [pa.field(path, pa.binary()), pa.field(pos, LONG)]):
        written = write(folder / name, fields, list(zip(*rows)))
        assert engine.ask(**{"read-deletes": str(written)})["deletes"] == rows
    empty = [[None, None], [rows[0][0], None], *rows]
    written = write(folder / "nulls", [pa.field(path, TEXT), pa.field(pos, LONG)],
                    list(zip(*empty)))
    assert engine.ask(**{"read-deletes": str(written)})["deletes"] == rows


def sort_field(number, transform="identity", direction="asc", nulls="nulls-first"):
    return {"source-id": number, "transform": transform, "direction": direction,
            "null-order": nulls}


def sorted_inputs(folder, rows=60000):
    """Three files of numbers, texts and nested days in no order."""
    chance = random.Random(7)
    nested = with_id(3, "s", pa.struct([with_id(4, "day", pa.date32())]))
    fields = [with_id(1, "n", LONG), with_id(2, "t", TEXT), nested]
    return [write(folder / f"{number}.parquet", fields, [
        [chance.choice([None, chance.randrange(10**6)]) for _ in range(rows)],
        [f"{chance.randrange(100):03}-{chance.random()}" for _ in range(rows)],
        [{"day": chance.randrange(20000)} for _ in range(rows)]]) for number in range(3)]


SORTED_TABLE = schema((1, "n", "long"), (2, "t", "string"), (3, "s", {
    "type": "struct", "fields": [{"id": 4, "name": "day", "type": "date", "required": False}]}))


def test_sort(engine, folder):
    """Rows are in order from the first file to the last; none is lost; nulls lie where asked."""
    inputs = sorted_inputs(folder)
    order = {"order-id": 1, "fields": [
        sort_field(4, "month", "desc"), sort_field(2, "truncate[2]"),
        sort_field(1, nulls="nulls-last")]}
    answer = engine.rewrite(SORTED_TABLE, inputs, sort_order=order, target_size_bytes=1 << 19,
                            row_group_bytes=1 << 17)
    assert len(answer["outputs"]) > 3, answer
    read = [pq.read_table(output["path"]) for output in answer["outputs"]]
    assert [one.num_rows for one in read] == [output["rows"] for output in answer["outputs"]]
    assert [os.path.getsize(output["path"]) for output in answer["outputs"]] == [
        output["size"] for output in answer["outputs"]]
    rows = pa.concat_tables(read).to_pylist()

    def key(row):
        day = row["s"]["day"]
        return (-day.year * 12 - day.month, row["t"][:2], row["n"] is None, row["n"] or 0)
    assert all(key(one) <= key(other) for one, other in zip(rows, rows[1:]))
    before = pa.concat_tables([pq.read_table(path) for path in inputs]).to_pylist()
    assert sorted(map(repr, rows)) == sorted(map(repr, before))


def test_sort_by_transforms(engine, folder):
    """Buckets of each type that has them, and multiples of decimals, as PyIceberg has them."""
    moment = datetime.datetime(1969, 12, 31, 23, 59, 59, 999999)
    columns = {
        "int": (pa.int32(), [row * 7 - 900 for row in range(300)]),
        "long": (LONG, [row * 7919 - 10**6 for row in range(300)]),
        "date": (pa.date32(), [datetime.date(1969, 6, 1) + datetime.timedelta(row)
                               for row in range(300)]),
        "time": (pa.time64("us"), [datetime.time(row % 24, row % 60, 0, row)
                                   for row in range(300)]),
        "timestamp": (pa.timestamp("us"), [moment + datetime.timedelta(microseconds=row)
                                           for row in range(300)]),
        "string": (TEXT, [f"ö{row}" * (row % 5) for row in range(300)]),
        "binary": (pa.binary(), [bytes([row % 256]) * (row % 7) for row in range(300)]),
        "uuid": (pa.uuid(), [uuid.UUID(int=row % 256 << 120 | row).bytes for row in range(300)]),
        "decimal(9, 2)": (pa.decimal128(9, 2), [decimal.Decimal(row * 31 - 5000).scaleb(-2)
                                                for row in range(300)]),
        "decimal(38, 10)": (pa.decimal128(38, 10), [
            decimal.Decimal((row - 150) * 10**35).scaleb(-10, decimal.Context(prec=40))
            for row in range(300)])}
    for number, (kind, (arrow, values)) in enumerate(columns.items()):
        path = write(folder / f"by{number}", [with_id(1, "v", arrow), with_id(2, "at", LONG)],
                     [[*values, None], range(301)])
        iceberg = types.NestedField.model_validate(
            {"id": 1, "name": "v", "type": kind, "required": False}).field_type
        wanted = [transforms.BucketTransform(16)]
        wanted += [transforms.TruncateTransform(700)] if "decimal" in kind else []
        for transform in wanted:
            rows = engine.rows(schema((1, "v", kind), (2, "at", "long")), [path],
                               sort_order={"fields": [sort_field(1, str(transform))]})
            apply = transform.transform(iceberg)
            keys = [(apply(for_transform(value)), at) for at, value in enumerate(values)]
            assert [row["at"] for row in rows] == [300] + [at for _, at in sorted(keys)], (
                kind, transform)
    name, message = engine.refused(schema((1, "v", "double")), [write(
        folder / "real", [with_id(1, "v", pa.float64())], [[1.0]])],
        sort_order={"fields": [sort_field(1, "bucket[4]")]})
    assert name == "UNSUPPORTED" and "bucket[4]" in message, message


def for_transform(value):
    """A Python value as PyIceberg's transforms take it."""
    if isinstance(value, datetime.datetime):
        return datetime_to_micros(value)
    if isinstance(value, datetime.time):
        return time_to_micros(value)
    return date_to_days(value) if isinstance(value, datetime.date) else value


def test_sort_by_columns_of_any_name(engine, folder):
    """The table's names are none of the names that statements have for columns."""
    names = ["o2", "O3", "s", "o0"]
    columns = [[3, 1, 2, 0, 4], [0, 4, 1, 2, 3], [1, 1, 0, 0, 0], [5, 6, 9, 8, 7]]
    path = write(folder / "names", [with_id(i + 1, name, LONG) for i, name in enumerate(names)],
                 columns)
    table = schema(*((i + 1, name, "long") for i, name in enumerate(names)))
    for i, name in enumerate(names):
        rows = engine.rows(table, [path], sort_order={"fields": [sort_field(i + 1)]},
                           moves=str(folder / "moves"))
        assert [row[name] for row in rows] == sorted(columns[i]), (name, rows)
    rows = engine.rows(table, [path], sort_order={"fields": [sort_field(3)]})
    assert [row["o0"] for row in rows] == [9, 8, 7, 5, 6], "equal rows have changed places"


def test_curve(engine, folder):
    """A filter on any of the clustered columns meets few row groups; no row is lost."""
    inputs = sorted_inputs(folder)
    answer = engine.rewrite(SORTED_TABLE, inputs, curve_ids=[1, 2], row_group_bytes=1 << 16)
    output = pq.ParquetFile(answer["outputs"][0]["path"])
    assert output.metadata.num_rows == 180000
    groups = [output.read_row_group(number, ["n", "t"]) for number in
              range(output.num_row_groups)]
    for name, low, high in ("n", 300000, 310000), ("t", "040", "041"):
        met = sum(any(value is not None and low <= value < high for value in
                      group.column(name).to_pylist()) for group in groups)
        assert met <= len(groups) / 3, f"{name}: {met} of {len(groups)}"


def test_late_deletes(engine, folder):
    """Rows deleted in the inputs after a sort are found in the outputs."""
    inputs = [{"path": str(path), "deleted": [5, 6]} for path in sorted_inputs(folder, 9000)]
    moves = str(folder / "moves")
    answer = engine.rewrite(SORTED_TABLE, inputs, lineage=True, moves=moves, row_group_bytes=1,
                            sort_order={"fields": [sort_field(1), sort_field(2)]},
                            target_size_bytes=1 << 17)
    late = [[0, 5, 17, 8999], [], [1, 2, 3]]
    gone = engine.ask(carry=moves, deleted=late)["deleted"]
    read = [pq.read_table(output["path"]) for output in answer["outputs"]]
    assert len(read) > 2 and read[0].column_names == [
        "n", "t", "s", "_row_id", "_last_updated_sequence_number"]
    found = pa.concat_tables(read).select(["n", "t", "s"]).take(gone).to_pylist()
    before = [pq.read_table(one["path"]).to_pylist() for one in inputs]
    expected = [rows[row] for rows, gone in zip(before, late) for row in gone if row != 5]
    assert sorted(map(repr, found)) == sorted(map(repr, expected))


def test_refusals(engine, folder):
    """What cannot be written right is named; the engine goes on after every failure."""
    path = write(folder / "plain", [with_id(1, "a", LONG)], [[1, 2, 3]])
    for kind in "fixed[3]", "timestamptz_ns", "variant", "geometry(srid:4326)":
        name, message = engine.refused(schema((1, "a", "long"), (2, "odd one", kind)), [path])
        assert name == "UNSUPPORTED" and "odd one" in message and kind in message, message
    name, message = engine.refused(schema((1, "a", "long"), (2, "A", "long")), [path])
    assert name == "UNSUPPORTED" and "case" in message, message
    for kind in "decimal(39, 0)", "decimal(9)", "decimal(9,2)); SELECT (1", "decimal(1, 2)":
        name, message = engine.refused(schema((1, "a", kind)), [path])
        assert name == "INVALID" and kind in message, message
    name, message = engine.refused(schema((1, "a", "long")), [path], codec="lzo")
    assert name == "UNSUPPORTED" and "lzo" in message, message
    bare = write(folder / "bare", [pa.field("a", LONG)], [[1]])
    name, message = engine.refused(schema((1, "a", "long")), [bare])
    assert name == "UNSUPPORTED" and "name-mapping" in message, message
    half = write(folder / "half", [with_id(1, "s", pa.struct([("x", LONG)]))], [[{"x": 1}]])
    name, message = engine.refused(schema((1, "s", {"type": "struct", "fields": [
        {"id": 2, "name": "x", "type": "long", "required": False}]})), [half])
    assert name == "UNSUPPORTED" and "no field-ids" in message, message
    name, message = engine.refused(schema((1, "a", "long")), [path, path])
    assert name == "INVALID" and "twice" in message, message

    whole = path.read_bytes()
    for number, damaged in enumerate([b"", whole[:-20], whole[:40] + bytes(60) + whole[100:]]):
        broken = folder / f"broken{number}"
        broken.write_bytes(damaged)
        name, message = engine.refused(schema((1, "a", "long")), [path, broken])
        assert name in ("INVALID", "IO") and message, (name, message)
    assert len(engine.rows(schema((1, "a", "long")), [path])) == 3


def test_a_footer_that_miscounts_rows(engine, folder):
    """The library reads all row groups, whatever the footer says of their sum."""
    path = write(folder / "miscounted.parquet", [with_id(1, "a", LONG)], [list(range(1000000))])
    whole, count = path.read_bytes(), b"\x16\x80\x89\x7a\x19\x1c"  # before the row groups
    assert whole.count(count) == 1
    order = {"order-id": 1, "fields": [sort_field(1)]}
    traced = {"sort-order": order, "moves": str(folder / "moves")}
    for wrong in b"\x82\x80\x00", b"\x81\x80\x00":  # 1 and -1
        path.write_bytes(whole.replace(count, count[:1] + wrong + count[4:]))
        for options in {}, traced, {"parted-by": [1]}:
            assert engine.refused(schema((1, "a", "long")), [path], **options)


def test_files_of_others(engine, folder):
    """Files without ids, by the table's mapping; columns that only the partition's path has."""
    nested = pa.struct([pa.field("x", LONG), pa.field("old", TEXT)])
    path = folder / "day=7" / "bare.parquet"
    path.parent.mkdir()
    write(path, [pa.field("A", LONG), pa.field("s", nested)], [[1], [{"x": 2, "old": "o"}]])
    mapping = [{"field-id": 1, "names": ["a", "A"]}, {"field-id": 2, "names": ["s"], "fields": [
        {"field-id": 3, "names": ["x"]}, {"field-id": 4, "names": ["old", "new"]}]}]
    table = schema((5, "day", "int"), (1, "a", "long"), (2, "s", {"type": "struct", "fields": [
        {"id": 4, "name": "new", "type": "string", "required": False},
        {"id": 3, "name": "x", "type": "long", "required": False}]}), (6, "kind", "string"))
    rows = engine.rows(table, [{"path": str(path), "constants": {"5": 7, "6": "it's"}}],
                       name_mapping=mapping)
    assert rows == [{"day": 7, "a": 1, "s": {"new": "o", "x": 2}, "kind": "it's"}], rows


def test_encodings(engine, folder):
    """The codec and the level that were asked for; a dictionary where values repeat."""
    rows = 200000
    fields = [with_id(1, "own", LONG), with_id(2, "few", TEXT), with_id(3, "text", TEXT)]
    path = write(folder / "rows", fields, [
        range(rows), [f"city {row * 7919 % 1000}" for row in range(rows)],
        [f"{row * 2654435761 % 2**32:08x} and more of the same" for row in range(rows)]])
    table = schema((1, "own", "long"), (2, "few", "string"), (3, "text", "string"))
    sizes = {}
    for codec, level in (("zstd", 0), ("zstd", 1), ("zstd", 19), ("zstd", 99), ("GZIP", 9)):
        (output,) = engine.rewrite(table, [path], codec=codec, codec_level=level)["outputs"]
        columns = [pq.read_metadata(output["path"]).row_group(0).column(i) for i in range(3)]
        sizes[codec, level] = output["size"]
        assert [column.compression for column in columns] == [codec.upper()] * 3
        assert ["RLE_DICTIONARY" in column.encodings or "PLAIN_DICTIONARY" in column.encodings
                for column in columns] == [False, True, False], columns
    assert sizes["zstd", 0] == sizes["zstd", 1] == sizes["zstd", 99] > sizes["zstd", 19], sizes


def test_threads_wait_in_peace(_, folder):
    """A thread without work takes no processor time while another one has all of it."""
    rows = 1500000
    path = write(folder / "one-group", [with_id(1, "a", LONG), with_id(2, "t", TEXT)],
                 [range(rows), [f"{row * 2654435761 % 2**40:x}" for row in range(rows)]],
                 row_group_size=rows)
    engines = []
    for threads in 1, 2:
        scratch = folder / f"threads-{threads}"
        scratch.mkdir()
        engines.append(Engine(scratch, threads=threads))
    # Which thread has the work is chance. They take turns, for the machine's speed changes.
    for engine in engines * 5:
        engine.rewrite(schema((1, "a", "long"), (2, "t", "string")), [path])
    spent = [engine.cpu_seconds() for engine in engines]
    for engine in engines:
        engine.close()
    assert spent[1] < 1.5 * spent[0], spent


def sliced_inputs(folder, sizes=(9000, 7000, 0, 5000, 11000, 2000, 9000, 5000)):
    """Files whose rows are numbered from the first one to the last."""
    inputs, first = [], 0
    for number, size in enumerate(sizes):
        rows = range(first, first + size)
        path = write(folder / f"slice-{number}", [with_id(1, "n", LONG), with_id(2, "t", TEXT)],
                     [rows, [f"{row * 2654435761 % 2**40:x}" for row in rows]])
        inputs.append({"path": str(path), "first-row-id": first, "sequence-number": number + 1})
        first += size
    return inputs


def test_slices(engine, folder):
    """Rows keep their order when each thread writes some of the inputs, however they are cut."""
    inputs = sliced_inputs(folder)
    inputs[0]["deleted"], inputs[3]["deleted"] = [0, 7], list(range(5000))
    gone = {0, 7, *range(16000, 21000)}
    expected = [row for row in range(48000) if row not in gone]
    table = schema((1, "n", "long"), (2, "t", "string"))
    for threads, target in (2, 1 << 30), (2, 1 << 17), (3, 1 << 17), (3, 1 << 16):
        (folder / f"{threads}-{target}").mkdir()
        some = Engine(folder / f"{threads}-{target}", threads=threads)
        answer = some.rewrite(table, inputs, lineage=True, target_size_bytes=target,
                              row_group_bytes=1)
        outputs = answer["outputs"]
        read = [pq.read_table(output["path"]) for output in outputs]
        assert (len(outputs) == 1) == (target == 1 << 30), answer
        assert [one.num_rows for one in read] == [output["rows"] for output in outputs]
        assert [os.path.getsize(one["path"]) for one in outputs] == [one["size"] for one in outputs]
        whole = pa.concat_tables(read)
        assert whole["n"].to_pylist() == whole["_row_id"].to_pylist() == expected
        assert whole["t"].to_pylist() == [f"{row * 2654435761 % 2**40:x}" for row in expected]
        assert len(os.listdir(pathlib.Path(outputs[0]["path"]).parent)) == len(outputs)
        some.close()
    for one in inputs:
        one["deleted"] = list(range(12000))
    assert engine.rewrite(table, inputs, row_group_bytes=1)["outputs"] == []


def test_slices_that_fail(engine, folder):
    """When one thread fails or all are stopped, the others end, and the engine goes on."""
    inputs = sliced_inputs(folder, [200000] * 8)
    table = schema((1, "n", "long"), (2, "t", "string"))
    for stop_after_ms in range(20, 60):  # some stops meet a write that is under way
        name, _ = engine.refused(table, inputs, row_group_bytes=1, stop_after_ms=stop_after_ms)
        assert name == "CANCELLED", name
    wrong = write(folder / "wrong", [with_id(1, "n", LONG), with_id(2, "t", pa.binary())],
                  [range(200000), [b"\xff"] * 200000])
    name, message = engine.refused(table, [*inputs, wrong], row_group_bytes=1)
    assert name == "UNSUPPORTED", (name, message)
    assert engine.rewrite(table, inputs, row_group_bytes=1)["rows"] == 1600000


def test_rare_types(engine, folder):
    """Nanoseconds, columns of no type, dates turned into timestamps, timestamps of old Spark."""
    moment = datetime.datetime(1969, 7, 20, 20, 17, 40, 123456)
    fields = [with_id(1, "ns", pa.timestamp("ns")), with_id(2, "day", pa.date32()),
              with_id(3, "old", pa.timestamp("us"))]
    columns = [pa.array([-1, 1234567890123456789, None]).cast(pa.timestamp("ns")),
               [moment.date(), None, None], [moment, None, None]]
    path = write(folder / "rare", fields, columns, use_deprecated_int96_timestamps=True)
    exact = write(folder / "exact", fields[:1], columns[:1])
    types = [(2, "day", "timestamp"), (3, "old", "timestamptz"), (4, "nothing", "unknown")]
    nanoseconds = schema((1, "ns", "timestamp_ns"), *types)
    microseconds = schema((1, "ns", "timestamp"), *types)
    read = [pq.read_table(engine.rewrite(table, [one])["outputs"][0]["path"])
            for table, one in ((microseconds, path), (nanoseconds, exact))]
    name, message = engine.refused(nanoseconds, [path])  # DuckDB reads such numbers to microseconds
    assert name == "UNSUPPORTED" and "nanoseconds" in message, (name, message)
    assert read[0].column_names == ["ns", "day", "old"]
    assert read[1]["ns"].type == pa.timestamp("ns")
    assert read[1]["ns"].cast(LONG).to_pylist() == [-1, 1234567890123456789, None]
    midnight = datetime.datetime.combine(moment.date(), datetime.time())
    assert read[0]["day"].to_pylist() == [midnight, None, None]
    assert read[0]["old"].cast(LONG).to_pylist()[0] == \
        (moment - datetime.datetime(1970, 1, 1)) // datetime.timedelta(microseconds=1)


def test_bytes_of_geometries(engine, folder):
    """Some readers know the column as a geometry and would write it their own way."""
    point = b"\x00" + struct.pack(">Idd", 1, 30.0, 10.0)
    geo = {"version": "1.1.0", "primary_column": "g",
           "columns": {"g": {"encoding": "WKB", "geometry_types": []}}}
    path = folder / "geo"
    pq.write_table(pa.table([[point, b"no geometry"]], pa.schema(
        [with_id(1, "g", pa.binary())], metadata={"geo": json.dumps(geo)})), path)
    rows = engine.rows(schema((1, "g", "binary")), [path])
    assert [row["g"] for row in rows] == [point, b"no geometry"], rows


def test_a_partition_of_nulls(engine, folder):
    """The value of a column that only the manifest has, is null there: not the column's default."""
    path = write(folder / "nulls", [with_id(1, "a", LONG)], [[1]])
    table = schema((1, "a", "long"), (2, "region", "string", "eu"))
    for constants, region in (({}, "eu"), ({"2": None}, None)):
        rows = engine.rows(table, [{"path": str(path), "constants": constants}])
        assert rows == [{"a": 1, "region": region}], rows


def large_input(folder):
    """Rows that need some 300 MB of memory."""
    count = 1_500_000
    chance = random.Random(1)
    numbers = pa.array(chance.choices(range(10**9), k=count), LONG)
    texts = pa.array([f"{number:x}-" * 25 for number in chance.choices(range(10**6), k=count)])
    table = pa.table([numbers, texts], pa.schema([with_id(1, "n", LONG), with_id(2, "t", TEXT)]))
    pq.write_table(table, folder / "large")
    return [folder / "large"]


def test_text_as_bytes(engine, folder):
    """Old writers do not say that their bytes are text; others say it of bytes."""
    texts, codes = ["Zürich", "a\\x41\n", "", None], [b"Z\xc3\xbc", b"\\x41", b"", None]
    path = write(folder / "old", [with_id(1, "t", pa.binary()), with_id(2, "b", TEXT),
                                  with_id(3, "l", pa.list_(with_id(4, "element", pa.binary())))],
                 [[text and text.encode() for text in texts], [code and code.decode()
                                                               for code in codes],
                  [[text and text.encode()] for text in texts]])
    table = schema((1, "t", "string"), (2, "b", "binary"), (3, "l", {
        "type": "list", "element-id": 4, "element-required": False, "element": "string"}))
    rows = engine.rows(table, [path])
    assert [tuple(row.values()) for row in rows] == [
        (text, code, [text]) for text, code in zip(texts, codes)], rows
    wrong = write(folder / "wrong", [with_id(1, "t", pa.binary())], [[b"\xff"]])
    name, message = engine.refused(schema((1, "t", "string")), [wrong])
    assert name == "UNSUPPORTED", (name, message)


def test_budgets(_, folder):
    """A sort larger than its memory spills; one larger than its scratch folder ends."""
    inputs = large_input(folder)
    table, order = schema((1, "n", "long"), (2, "t", "string")), {"fields": [sort_field(2)]}
    small = Engine(folder, memory=320 << 20)
    answer = small.rewrite(table, inputs, sort_order=order)
    peak = small.memory_peak() >> 20
    assert answer["rows"] == 1_500_000 and peak < 400, f"{peak} MiB"
    name, _ = small.refused(table, inputs, sort_order=order, stop_after_ms=300)
    assert name == "CANCELLED", name
    assert small.rewrite(table, inputs)["rows"] == 1_500_000
    small.close()
    assert not list((folder / "spill").glob("*")), "scratch is not empty"

    (folder / "tight").mkdir()
    tight = Engine(folder / "tight", memory=128 << 20, spill=1 << 20)
    name, message = tight.refused(table, inputs, sort_order=order)
    assert name == "NOSPACE" and "scratch" in message, (name, message)
    tight.close()


def write_random_file(chance, path, root, count):
    """Writes random rows under the table's present schema; returns them."""
    rows = [tables.random_value(chance, root, False) for _ in range(count)]
    table = pa.table([pa.array([row[field["id"]] for row in named_values(rows, root)],
                               tables.arrow_type(field["type"])) for field in root["fields"]],
                     pa.schema(list(tables.arrow_type(root))))
    pq.write_table(table, path, row_group_size=16)
    return rows


def named_values(rows, root):
    """Rows by top-level id, with names below."""
    return [{field["id"]: tables.seen_as(row[field["id"]], field["type"])
             for field in root["fields"]} for row in rows]


def random_order(chance, root, moves):
    """Kept, sorted, or along a curve, by top-level columns; sometimes rows' moves are asked for."""
    simple = [field["id"] for field in root["fields"] if isinstance(field["type"], str)]
    chosen = chance.sample(simple, min(len(simple), 2))
    kind = chance.choice(["kept", "sorted", "curve"]) if chosen else "kept"
    asked = {"moves": str(moves)} if chance.random() < .5 else {}
    if kind == "curve":
        return {"curve_ids": chosen, **asked}
    if kind == "sorted":
        return {"sort_order": {"fields": [sort_field(one) for one in chosen]}, **asked}
    return {}


def equal_key(value):
    """What makes values equal for an equality delete: nulls are, and so are NaNs."""
    return repr(value + 0.0 if isinstance(value, float) else value)


def random_equality(chance, path, root, rows):
    """Deletes rows by some of their values: the rows that are left, and what the engine is told.

    `rows` are pairs of a data sequence number and a row as the table has it now.
    """
    simple = [field for field in root["fields"] if isinstance(field["type"], str)]
    keys = chance.sample(simple, min(len(simple), chance.choice([0, 1, 2])))
    if not keys or not rows:
        return rows, {}
    sequence = chance.randrange(1, 7)
    gone = [[row[key["name"]] for key in keys] for _, row in chance.sample(rows, min(len(rows), 3))]
    write(path, [tables.arrow_field(key["name"], key["id"], key["type"]) for key in keys],
          list(zip(*gone)))
    dead = [[equal_key(value) for value in values] for values in gone]
    left = [(number, row) for number, row in rows if number >= sequence or
            [equal_key(row[key["name"]]) for key in keys] not in dead]
    return left, {"equalities": [{"path": str(path), "sequence-number": sequence,
                                  "field-ids": [key["id"] for key in keys]}]}


def check_random_table(engine, folder, seed, program):
    chance = random.Random(seed)
    table = tables.Schema(chance)
    rows, inputs = [], []
    for number in range(chance.randrange(1, 6)):
        path = folder / f"{seed}-{number}.parquet"
        written = write_random_file(chance, path, table.now(), chance.choice([0, 1, 7, 40]))
        deleted = [at for at in range(len(written)) if chance.random() < .2]
        rows += [(number, row) for at, row in enumerate(written) if at not in deleted]
        inputs.append({"path": str(path), "deleted": deleted, "first-row-id": number * 1000,
                       "sequence-number": number})
        for _ in range(chance.randrange(4)):
            table.change()
    now = table.now()
    lineage = chance.random() < .5
    rows = [(number, tables.seen_as(row, now)) for number, row in rows]
    rows, equality = random_equality(chance, folder / f"{seed}-equality", now, rows)
    order = random_order(chance, now, folder / f"{seed}-moves")
    answer = engine.rewrite({"schema-id": 0, **now}, inputs, lineage=lineage, program=program,
                            **equality, **order)
    found, ids = [], []
    for output in answer["outputs"]:
        read = pq.read_table(output["path"])
        if lineage:
            ids += read["_row_id"].to_pylist()
            read = read.drop(["_row_id", "_last_updated_sequence_number"])
        wanted = pa.schema(list(tables.arrow_type(now)))
        assert tables.same_type(pa.struct(list(read.schema)), pa.struct(list(wanted))), \
            f"{read.schema}\n\n{wanted}"
        found += [repr(tables.plain(row)) for row in read.to_pylist()]
    expected = [repr(row) for _, row in rows]
    assert sorted(found) == sorted(expected), "\n".join(
        ["found"] + sorted(set(found) - set(expected))[:3] +
        ["expected"] + sorted(set(expected) - set(found))[:3])
    if lineage:
        assert sorted(row // 1000 for row in ids) == sorted(number for number, _ in rows)
        assert len(set(ids)) == len(ids)
    if lineage and "moves" in order and ids:
        late = [chance.sample(range(40), 8) for _ in inputs]
        gone = engine.ask(carry=order["moves"], deleted=late)["deleted"]
        assert gone == [at for at, row in enumerate(ids) if row % 1000 in late[row // 1000]]


def test_distinct(engine, folder):
    """Sketches hash the bytes that the Iceberg specification gives a value, of live rows alone."""
    huge = decimal.Decimal("-9" + "0" * 25 + ".25")
    moment = datetime.datetime(1969, 7, 20, 20, 17, 40, 123456)
    columns = [
        (types.BooleanType(), pa.bool_(), [True, False, True]),
        (types.IntegerType(), pa.int32(), [1, -2, 3]),
        (types.LongType(), pa.int64(), [1 << 40, -2, 3]),
        (types.FloatType(), pa.float32(), [1.5, -2.0, 0.25]),
        (types.DoubleType(), pa.float64(), [1.5, -2.0, 1e300]),
        (types.DateType(), pa.date32(), [moment.date(), datetime.date(2026, 1, 1), None]),
        (types.TimeType(), pa.time64("us"), [moment.time(), datetime.time(1), None]),
        (types.TimestampType(), pa.timestamp("us"), [moment, None, None]),
        (types.StringType(), pa.string(), ["a", "long enough to lie elsewhere", None]),
        (types.BinaryType(), pa.binary(), [b"a", b"\0\xff", b"long enough to lie elsewhere"]),
        (types.DecimalType(4, 2), pa.decimal128(4, 2), [decimal.Decimal("-1.28"), None, None]),
        (types.DecimalType(9, 2), pa.decimal128(9, 2), [decimal.Decimal("1.28"), None, None]),
        (types.DecimalType(18, 2), pa.decimal128(18, 2), [decimal.Decimal("-99999.99")] * 3),
        (types.DecimalType(38, 2), pa.decimal128(38, 2), [huge, None, None]),
        (types.UUIDType(), pa.uuid(), [uuid.UUID(int=7), uuid.UUID(int=1 << 127), None]),
    ]
    fields = [with_id(i + 1, f"c{i}", kind) for i, (_, kind, _) in enumerate(columns)]
    path = write(folder / "all.parquet", fields, [[*values, values[0]] for _, _, values in columns])
    table = schema(*((i + 1, f"c{i}", str(kind)) for i, (kind, _, _) in enumerate(columns)))

    def hashes(kind, values):
        found = {conversions.to_bytes(kind, value) for value in values if value is not None}
        return sorted(mmh3.hash64(value, 9001, signed=False)[0] >> 1 for value in found)

    def ask(**options):
        answer = engine.ask(schema=table, distinct=len(columns), **options)
        sketches = [bytes.fromhex(sketch) for sketch in answer["sketches"]]
        heads = [8 * (sketch[0] & 0x3f) for sketch in sketches]
        return answer["rows"], [
            list(struct.unpack(f"<{(len(sketch) - head) // 8}Q", sketch[head:]))
            for sketch, head in zip(sketches, heads)]

    rows, sketches = ask(inputs=[{"path": str(path)}])
    assert rows == 4
    for (kind, _, values), found in zip(columns, sketches):
        assert found == hashes(kind, values), kind
    rows, sketches = ask(inputs=[{"path": str(path), "deleted": [1, 2]}])
    assert rows == 2
    for (kind, _, values), found in zip(columns, sketches):
        assert found == hashes(kind, values[:1]), kind


def test_random_tables(engine, folder, program=None):
    """Schemas of any types at any depth, changed between files; every row is compared."""
    first = int(os.environ.get("SEED", "1"))
    for seed in range(first, first + int(os.environ.get("TABLES", "60"))):
        try:
            check_random_table(engine, folder, seed, program)
        except Exception as failure:
            raise AssertionError(f"SEED={seed} TABLES=1") from failure


def test_random_tables_by_polars(engine, folder):
    test_random_tables(engine, folder, by_polars)


def changed(change, **options):
    """A program that changes what Polars has made, and writes that with PyArrow."""
    def program(request):
        path = os.path.join(request["folder"], by_polars(request)["files"][0])
        pq.write_table(change(pq.read_table(path)), path, **options)
        return {"files": [os.path.basename(path)]}
    return program


def test_results_of_programs_are_checked(engine, folder):
    numbers = pa.list_(with_id(4, "element", pa.float64()))
    path = write(folder / "rows", [with_id(1, "n", LONG), with_id(2, "f", pa.float64()),
                                   with_id(3, "l", numbers)],
                 [[3, 1, 2, 9], [-0.0, 1.0, None, 2.0], [[], None, [-0.0], []]])
    table = schema((1, "n", "long"), (2, "f", "double"), (3, "l", {
        "type": "list", "element-id": 4, "element": "double", "element-required": False}))
    inputs = [{"path": str(path), "deleted": [3]}]

    def column(at, values):
        return changed(lambda rows: rows.set_column(at, rows.field(at),
                                                    pa.array(values, rows.field(at).type)))

    for program, said in (
            (changed(lambda rows: rows.slice(1)), "2 rows instead of 3"),
            (changed(lambda rows: rows.take([0, 0, 2])), "other rows"),
            (changed(lambda rows: rows.take([2, 1, 0])), "another order"),
            (changed(lambda rows: rows.drop(["f"])), "3 columns instead of 4"),
            (column(0, [3, 1, 4]), "other rows"), (column(1, [0.0, 1.0, None]), "other rows"),
            (column(2, [None, [], [-0.0]]), "other rows"),
            (column(2, [[], None, [0.0]]), "other rows"),
            (column(3, [0, 1, 3]), "other rows"),
            (lambda _: {"files": ["../input-0.parquet"]}, "no file of its own"),
            (lambda request: {"files": by_polars(request)["files"] * 2}, "twice"),
            (lambda _: {}, "printed no")):
        name, message = engine.refused(table, inputs, program=program)
        assert name == "ILLEGAL_ARGUMENT" and said in message, (said, name, message)
    name, message = engine.refused(table, inputs, sort_order={"fields": [sort_field(1)]},
                                   program=lambda request: by_polars(request | {"order": []}))
    assert "another order" in message, message


def test_files_of_programs_are_mended(engine, folder):
    """False bounds and other types are encoded again. Good files keep their pages."""
    top = 0x1122334455
    path = write(folder / "rows", [with_id(1, "n", LONG)], [[1, top, 7, 8]])

    def with_false_bound(request):
        file = pathlib.Path(request["folder"], changed(lambda rows: rows)(request)["files"][0])
        whole = file.read_bytes()
        footer = len(whole) - 8 - int.from_bytes(whole[-8:-4], "little")
        file.write_bytes(whole[:footer] + whole[footer:].replace(*map(
            struct.Struct("<q").pack, (top, 9))))
        return {"files": [file.name]}

    def in_two(request):
        rows = pq.read_table(os.path.join(request["folder"], by_polars(request)["files"][0]))
        for name, part in ("a", rows.slice(0, 3)), ("b", rows.slice(3)):
            pq.write_table(part, os.path.join(request["folder"], name), row_group_size=2)
        return {"files": ["a", "b"]}

    as_floats = changed(lambda rows: rows.set_column(0, "x", rows["n"].cast(pa.float64())))
    for program, again in ((by_polars, False), (in_two, False), (with_false_bound, True),
                           (as_floats, True)):
        answer = engine.rewrite(schema((1, "n", "long")), [path], program=program)
        (file,) = [pq.ParquetFile(output["path"]) for output in answer["outputs"]]
        assert answer["encoded-again"] == again, program
        assert file.read().to_pydict() == {"n": [1, top, 7, 8]}
        assert file.metadata.row_group(0).column(0).statistics.max == top
        assert file.schema_arrow.field(0).metadata == {b"PARQUET:field_id": b"1"}


def test_programs_keep_the_layout_for_gpus(engine, folder):
    path = write(folder / "rows", [with_id(1, "n", LONG)], [range(50000)])
    for options in {}, {"compression": "gzip"}, {"row_group_size": 999}, {
        "max_rows_per_page": 10**6}:
        answer = engine.rewrite(schema((1, "n", "long")), [path], for_gpu=True,
                                program=changed(lambda rows: rows, **options))
        assert answer["encoded-again"] == bool(options), options


def test_polars_files_are_taken_as_they_are(engine, folder):
    """Of all types but the two that Polars stores in another way."""
    chance = random.Random(1)
    for kind, (arrow, make) in tables.PRIMITIVES.items():
        values = [value for value in (make(chance) for _ in range(9)) if value == value]
        path = write(folder / "rows", [with_id(1, "a", arrow)], [[*values, None]])
        answer = engine.rewrite(schema((1, "a", kind)), [path], program=by_polars)
        assert answer["encoded-again"] == (kind in ("time", "uuid")), kind


def in_a_folder(test, engine):
    test(engine, pathlib.Path(runner.scratch("tarn-rewrite-")))


def main():
    tests = runner.chosen(runner.functions(sys.modules[__name__]) | runner.functions(regrouping),
                          sys.argv[1:])
    engine, report = Engine(runner.scratch("tarn-rewrite-")), runner.Report()
    report.run_all({name: functools.partial(in_a_folder, test, engine)
                    for name, test in tests.items()})
    if status := engine.close():
        report.check("the engine ends well", False, f"status {status}")
    return report.end()


sys.exit(main())
