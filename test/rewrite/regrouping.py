# SPDX-License-Identifier: Apache-2.0
"""Rewrites by tarn's own writer: small row groups that are joined, and pages that are split."""

import os
import pathlib
import random
import sys

import duckdb
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

import random_tables as tables
from support import ROOT, Engine, schema, with_id, write

sys.path += [str(ROOT / "test" / "gpu"), str(ROOT / "test" / "support")]
from pages import Thrift  # noqa: E402

LONG, TEXT = pa.int64(), pa.string()
TWO = schema((1, "n", "long"), (2, "t", "string"))
FIELDS = [with_id(1, "n", LONG), with_id(2, "t", TEXT)]


def writers(answer):
    return {pq.read_metadata(each["path"]).created_by.split()[0] for each in answer["outputs"]}


def read(answer):
    return pa.concat_tables(pq.read_table(each["path"]) for each in answer["outputs"])


def data_pages(path, column):
    """The number of cells, the size before compression, and the stored bytes of each page."""
    data, footer = pathlib.Path(path).read_bytes(), pq.read_metadata(path)
    for group in range(footer.num_row_groups):
        chunk = footer.row_group(group).column(column)
        reader = Thrift(data, chunk.dictionary_page_offset or chunk.data_page_offset)
        end = reader.at + chunk.total_compressed_size
        while reader.at < end:
            header = reader.struct()
            reader.at += header[3]
            if 5 in header:
                yield header[5][1], header[2], data[reader.at - header[3]:reader.at]


def check_statistics(path):
    """The bounds and the counts of nulls must be those that PyArrow writes for the same rows."""
    file = pq.ParquetFile(path)
    for number in range(file.num_row_groups):
        again = pa.BufferOutputStream()
        pq.write_table(file.read_row_group(number), again, store_decimal_as_integer=False)
        ours = file.metadata.row_group(number)
        theirs = pq.read_metadata(pa.BufferReader(again.getvalue())).row_group(0)
        for at in range(ours.num_columns):
            found, wanted = ours.column(at).statistics, theirs.column(at).statistics
            assert ours.column(at).num_values == theirs.column(at).num_values
            nulls = ours.column(at).num_values - wanted.num_values
            assert found.null_count == nulls, (found, wanted)
            if found.has_min_max:
                assert (found.min, found.max) == (wanted.min, wanted.max), (found, wanted)
            elif found.logical_type.type == "UUID" and wanted.has_min_max:
                # Java orders the halves as signed numbers, so it reads these bounds differently.
                assert any((wanted.min[i] ^ wanted.max[i]) & 0x80 for i in (0, 8)), wanted
            else:  # floats have no bounds beside a NaN
                assert not wanted.has_min_max or found.physical_type == "DOUBLE", (found, wanted)


def random_options(chance):
    return {"compression": chance.choice(["zstd", "zstd", "snappy", "gzip", "none"]),
            "data_page_version": chance.choice(["1.0", "1.0", "2.0"]),
            "use_dictionary": chance.random() < .5,
            "dictionary_pagesize_limit": chance.choice([200, 1 << 20]),
            "data_page_size": chance.choice([100, 1 << 20]), "write_batch_size": 7,
            "row_group_size": chance.choice([16, 300])}


def random_table(chance, root, count):
    """Values repeat in some files, so that some chunks get a dictionary."""
    some = [tables.random_value(chance, root, False) for _ in range(chance.choice([2, count + 1]))]
    rows = [tables.seen_as(chance.choice(some), root) for _ in range(count)]
    arrow = pa.schema(list(tables.arrow_type(root)))
    return pa.table([pa.array([row[field.name] for row in rows], field.type) for field in arrow],
                    arrow)


def check_random_files(engine, folder, seed):
    """Returns the writers of the outputs."""
    chance = random.Random(seed)
    root = tables.Schema(chance).now()
    inputs = [folder / f"{seed}-{number}" for number in range(chance.randrange(1, 5))]
    for path in inputs:
        pq.write_table(random_table(chance, root, chance.choice([0, 1, 90, 400])), path,
                       **random_options(chance))
    limits = {"page_bytes": chance.choice([1024, 0]), "page_rows": chance.choice([33, 0]),
              "dictionary_bytes": chance.choice([100, 0])}
    expected = [repr(tables.plain(row)) for path in inputs
                for row in pq.read_table(path).to_pylist()]
    made = set()
    for options in {"may_keep_pages": True}, {"for_gpu": True}:
        answer = engine.rewrite({"schema-id": 0, **root}, inputs, **limits, **options)
        if not expected:
            assert answer["outputs"] == []
            continue
        assert [repr(tables.plain(row)) for row in read(answer).to_pylist()] == expected
        assert tables.same_type(pa.struct(list(read(answer).schema)), tables.arrow_type(root))
        assert "may_keep_pages" in options or writers(answer) == {"tarn"}
        made |= writers(answer)
        if writers(answer) == {"tarn"}:
            assert len(answer["outputs"]) == 1, (options, answer)
            path = answer["outputs"][0]["path"]
            check_statistics(path)
            second = duckdb.read_parquet(path).aggregate("count(*), max(hash(COLUMNS(*)))")
            assert second.fetchone()[0] == len(expected)
    return made


def test_random_files_are_regrouped(engine, folder):
    """Any schema, in the encodings and codecs of PyArrow. Unmarked UUIDs need DuckDB."""
    first, own = int(os.environ.get("SEED", "1")), 0
    seeds = range(first, first + int(os.environ.get("TABLES", "60")))
    for seed in seeds:
        try:
            own += check_random_files(engine, folder, seed) == {"tarn"}
        except Exception as failure:
            raise AssertionError(f"SEED={seed} TABLES=1") from failure
    assert own >= len(seeds) // 3, own


def numbered(folder, files=6, rows=20000, **options):
    return [write(folder / f"in-{first}", FIELDS, [
        range(first, first + rows),
        [None if row % 9 == 0 else f"{row * 2654435761 % 2**40:x}"
         for row in range(first, first + rows)]], **{"compression": "zstd", **options})
        for first in range(0, files * rows, rows)]


def test_pages_keep_their_bytes(engine, folder):
    """At level 5, a page that was compressed again would have other bytes."""
    inputs = numbered(folder, use_dictionary=False, compression_level=5)
    before = pa.concat_tables(map(pq.read_table, inputs))
    stored = [page for path in inputs for page in data_pages(path, 1)]
    answer = engine.rewrite(TWO, inputs, may_keep_pages=True)
    (path,) = [each["path"] for each in answer["outputs"]]
    assert read(answer) == before and pq.read_metadata(path).num_row_groups == 1
    assert list(data_pages(path, 1)) == stored
    check_statistics(path)

    for limits in {"page_rows": 5000}, {"page_bytes": 30000}:
        answer = engine.rewrite(TWO, inputs, may_keep_pages=True, **limits)
        pages = list(data_pages(answer["outputs"][0]["path"], 1))
        assert read(answer) == before and writers(answer) == {"tarn"}
        assert all(cells <= 5000 or size <= 31000 for cells, size, _ in pages), limits


def test_joined_row_groups_and_files_have_their_sizes(engine, folder):
    inputs = numbered(folder, files=24, rows=5000, use_dictionary=False)
    each = os.path.getsize(inputs[0])
    answer = engine.rewrite(TWO, inputs, may_keep_pages=True, row_group_bytes=each * 7 // 2,
                            target_size_bytes=each * 6)
    assert writers(answer) == {"tarn"} and read(answer)["n"].to_pylist() == list(range(120000))
    footers = [pq.read_metadata(output["path"]) for output in answer["outputs"]]
    assert [[footer.row_group(at).num_rows for at in range(footer.num_row_groups)]
            for footer in footers] == [[15000, 15000]] * 4
    assert len(os.listdir(pathlib.Path(answer["outputs"][0]["path"]).parent)) == 4


def test_joined_chunks_get_one_dictionary(engine, folder):
    """More entries than 16 bits can number, after more nulls than a page has cells."""
    rows = pa.array(range(1_000_000), LONG)
    values = pc.subtract(rows, pc.multiply(pc.divide(rows, 70000), 70000))
    numbers = pc.if_else(pc.less(rows, 3000), None, values)
    path = write(folder / "rows", FIELDS, [numbers, pc.cast(rows, TEXT)], row_group_size=90000)
    answer = engine.rewrite(TWO, [path], may_keep_pages=True, page_rows=1000)
    group = pq.read_metadata(answer["outputs"][0]["path"]).row_group(0)
    assert writers(answer) == {"tarn"} and read(answer) == pq.read_table(path)
    assert [set(group.column(at).encodings) - {"RLE"} for at in (0, 1)] == [
        {"PLAIN_DICTIONARY"}, {"PLAIN"}]
    assert duckdb.read_parquet(answer["outputs"][0]["path"]).sum("n").fetchone() == (
        pc.sum(numbers).as_py(),)


def test_rows_or_columns_that_change_go_to_the_library(engine, folder):
    paths = numbered(folder, files=2, rows=5000)
    bare = write(folder / "bare", [pa.field("n", LONG), pa.field("t", TEXT)], [[1], ["a"]])
    mapping = [{"field-id": 1, "names": ["n"]}, {"field-id": 2, "names": ["t"]}]
    millis = write(folder / "millis", [with_id(1, "n", pa.timestamp("ms", "UTC"))], [[1]])
    brotli = write(folder / "brotli", FIELDS, [[1], ["a"]], compression="brotli")
    keys = write(folder / "keys", FIELDS[:1], [[7]])
    for rows, table, inputs, options in (
            (9999, TWO, [{"path": str(paths[0]), "deleted": [4]}, paths[1]], {}),
            (9999, TWO, paths,
             {"equalities": [{"path": str(keys), "sequence-number": 1, "field-ids": [1]}]}),
            (10000, TWO, paths, {"lineage": True}), (10000, TWO, paths, {"codec": "gzip"}),
            (10000, TWO, paths, {"row_group_bytes": 1}), (10001, TWO, [*paths, brotli], {}),
            (10000, schema((1, "n", "long")), paths, {}),
            (10000, schema((1, "m", "long"), (2, "t", "string")), paths, {}),
            (1, TWO, [bare], {"name_mapping": mapping}),
            (1, schema((1, "n", "timestamptz")), [millis], {})):
        answer = engine.rewrite(table, inputs, may_keep_pages=True, **options)
        assert writers(answer) == {"DuckDB"} and read(answer).num_rows == rows, (table, options)
        assert len(os.listdir(pathlib.Path(answer["outputs"][0]["path"]).parent)) == 1


def test_damaged_pages_are_not_kept(engine, folder):
    (path,) = numbered(folder, files=1, use_dictionary=False)
    whole, (_, _, page) = path.read_bytes(), next(data_pages(path, 1))
    path.write_bytes(whole.replace(page, page[:20] + bytes(len(page) - 20)))
    assert engine.refused(TWO, [path], may_keep_pages=True)[0] == "INVALID"

    text = pa.array([b"\xff" * 9] * 9).view(TEXT)
    pq.write_table(pa.table([pa.array(range(9)), text], pa.schema(FIELDS)), path)
    assert engine.refused(TWO, [path], may_keep_pages=True)[0] == "UNSUPPORTED"


def test_joining_is_stopped_and_keeps_its_memory(_, folder):
    inputs = [write(folder / f"in-{number}", FIELDS, [
        range(8000), pa.array([random.Random(number).randbytes(2000).hex() + str(row % 700)
                               for row in range(8000)])], compression="zstd", use_dictionary=False)
        for number in range(20)]
    small = Engine(folder, memory=320 << 20)
    assert small.refused(TWO, inputs, may_keep_pages=True, stop_after_ms=150)[0] == "CANCELLED"
    answer = small.rewrite(TWO, inputs, may_keep_pages=True)
    peak = small.memory_peak() >> 20
    small.close()
    assert writers(answer) == {"tarn"} and answer["rows"] == 160000 and peak < 320, peak


def test_pages_for_gpus_are_full(engine, folder):
    """They end by their number of values, also in a list."""
    element = with_id(3, "element", pa.float32())
    path = write(folder / "rows", [FIELDS[0], with_id(2, "l", pa.list_(element))],
                 [range(50000), [[0.5] * (768 if row < 500 else 1) for row in range(50000)]])
    table = schema((1, "n", "long"), (2, "l", {
        "type": "list", "element-id": 3, "element": "float", "element-required": False}))
    order = {"fields": [{"source-id": 1, "transform": "identity", "direction": "desc",
                         "null-order": "nulls-first"}]}
    moves = str(folder / "moves")
    answer = engine.rewrite(table, [path], for_gpu=True, sort_order=order, moves=moves)
    (made,) = [each["path"] for each in answer["outputs"]]
    assert read(answer).to_pylist() == pq.read_table(path).to_pylist()[::-1]
    assert [cells for cells, _, _ in data_pages(made, 0)] == [20000, 20000, 10000]
    assert all(5000 < cells <= 20000 for cells, _, _ in list(data_pages(made, 1))[:-1])
    assert engine.ask(carry=moves, deleted=[[1]])["deleted"] == [49998]
