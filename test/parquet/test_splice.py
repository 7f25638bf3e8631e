#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Files of PyArrow and DuckDB, spliced: both must read the rows that they read in the inputs.

usage: test_splice.py SPLICE-FILES        the program of test/parquet/splice_files.c
"""

import contextlib
import pathlib
import subprocess
import sys

import duckdb
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.dataset as ds
import pyarrow.parquet as pq

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import runner  # noqa: E402

ROWS, FILES = 5000, 4
ROW_ID, UPDATED = "_row_id", "_last_updated_sequence_number"
WITH_IDS = ", FIELD_IDS 'auto'"


class Splicer:
    def __init__(self, program: str, folder: pathlib.Path):
        self.program, self.folder = program, folder

    def splice(self, name: str, *files) -> tuple[str, list[int]]:
        """The output's path, and where each file's rows begin in it."""
        out = str(self.folder / name)
        done = subprocess.run([self.program, out, *map(str, files)], capture_output=True, text=True)
        if done.returncode != 0:
            raise ValueError(done.stderr)
        return out, [int(first) for first in done.stdout.split()]

    def pyarrow_files(self, name: str, **options) -> list[pathlib.Path]:
        paths = [self.folder / f"{name}-{i}.parquet" for i in range(FILES)]
        for i, path in enumerate(paths):
            pq.write_table(table(i * ROWS, ROWS + i), path, row_group_size=1500, **options)
        return paths

    def duckdb_files(self, name: str, options: str = "") -> list[pathlib.Path]:
        paths = [self.folder / f"{name}-{i}.parquet" for i in range(FILES)]
        for i, path in enumerate(paths):
            rows = table(i * ROWS, ROWS + i)  # noqa: F841 (DuckDB finds it by name)
            duckdb.sql(f"COPY rows TO '{path}' (FORMAT parquet, ROW_GROUP_SIZE 2048{options})")
        return paths


def table(first: int, count: int) -> pa.Table:
    ids = range(first, first + count)
    nested = pa.struct([("city", pa.string()), ("codes", pa.list_(pa.int32()))])
    return pa.table({
        "id": pa.array(ids, pa.int64()),
        "key": pa.array([f"key-{i * 7919 % 100003}" for i in ids]),
        "kind": pa.array([None if i % 11 == 0 else "abc"[i % 3] for i in ids]),
        "ratio": pa.array([i / 3 for i in ids]),
        "place": pa.array([place(i) for i in ids], nested),
        "counts": pa.array([[(f"k{k}", k) for k in range(i % 3)] for i in ids],
                           pa.map_(pa.string(), pa.int64())),
    })


def place(i: int) -> dict | None:
    return None if i % 7 == 0 else {"city": f"c{i % 50}", "codes": list(range(i % 4))}


def rows_of(paths) -> pa.Table:
    return pa.concat_tables([pq.read_table(path) for path in paths])


def check_same(out: str, paths) -> None:
    wanted = rows_of(paths)
    assert pq.read_table(out).equals(wanted), "PyArrow reads other rows"
    inputs = ", ".join(f"'{path}'" for path in paths)
    by_duckdb = duckdb.sql(f"FROM read_parquet([{inputs}])").fetchall()
    assert duckdb.sql(f"FROM '{out}'").fetchall() == by_duckdb, "DuckDB reads other rows"
    for low, high in ((0, 10), (ROWS - 5, ROWS + 5), (3 * ROWS + 100, 3 * ROWS + 2000)):
        some = pc.and_(pc.greater_equal(wanted["id"], low), pc.less(wanted["id"], high))
        wanted_ids = wanted.filter(some)["id"].to_pylist()
        condition = (ds.field("id") >= low) & (ds.field("id") < high)
        assert pq.read_table(out, filters=condition)["id"].to_pylist() == wanted_ids
        found = duckdb.sql(f"SELECT id FROM '{out}' WHERE id >= {low} AND id < {high}").fetchall()
        assert [row[0] for row in found] == wanted_ids


def test_pyarrow(splicer: Splicer) -> None:
    paths = splicer.pyarrow_files("plain")
    out, first_rows = splicer.splice("plain.parquet", *paths)
    check_same(out, paths)
    assert first_rows == [0, ROWS, 2 * ROWS + 1, 3 * ROWS + 3], first_rows


def test_page_index_and_new_pages(splicer: Splicer) -> None:
    options = {"write_page_index": True, "data_page_size": 2000, "data_page_version": "2.0"}
    paths = splicer.pyarrow_files("index", compression="zstd", **options)
    out, _ = splicer.splice("index.parquet", *paths)
    check_same(out, paths)
    footer = pq.read_metadata(out)
    for i in range(footer.num_row_groups):
        assert footer.row_group(i).column(0).has_offset_index
        assert footer.row_group(i).column(0).has_column_index


def test_different_codecs(splicer: Splicer) -> None:
    paths = [splicer.pyarrow_files(codec, compression=codec)[i]
             for i, codec in enumerate(("none", "snappy", "zstd", "gzip"))]
    out, _ = splicer.splice("codecs.parquet", *paths)
    check_same(out, paths)


def test_duckdb(splicer: Splicer) -> None:
    paths = splicer.duckdb_files("duckdb")
    out, _ = splicer.splice("duckdb.parquet", *paths)
    check_same(out, paths)


def test_iceberg_java(splicer: Splicer) -> None:
    """What Spark, Flink and Trino write."""
    fixtures = pathlib.Path(__file__).parents[1] / "fixtures" / "parquet"
    paths = [fixtures / "iceberg-1.parquet", fixtures / "iceberg-2.parquet"]
    out, _ = splicer.splice("iceberg.parquet", *paths)
    assert str(pq.read_table(out).to_pylist()) == str(rows_of(paths).to_pylist())  # NaN is not NaN
    read = duckdb.sql(f"SELECT name, tags, counts, place FROM '{out}' WHERE id = 8").fetchall()
    place = {"city": "Köln", "zip": 50675}
    assert read == [("row 8 of a table, longer than its bound", ["t", "u"], {}, place)], read


def test_bloom_filters_that_mislead_spark_are_dropped(splicer: Splicer) -> None:
    """Spark hashes a decimal of 20 digits in 9 bytes, and tarn 0.4 filtered it in 16."""
    def filtered(path) -> list[str]:
        return [name for (name,) in duckdb.sql(
            f"SELECT DISTINCT path_in_schema FROM parquet_metadata('{path}') "
            "WHERE bloom_filter_offset > 0 ORDER BY 1").fetchall()]

    rows = pa.table({"id": range(99), "d20": pa.array(range(99), pa.decimal128(37, 2)),
                     "d38": pa.array(range(99), pa.decimal128(38, 2))})
    paths = [splicer.folder / f"wide-{i}.parquet" for i in range(2)]
    for path in paths:
        pq.write_table(rows, path, store_schema=False,
                       bloom_filter_options={"d20": {"ndv": 99}, "d38": {"ndv": 99}})
        # PyArrow stores 37 digits in 16 bytes. In the footer, the precision follows the scale.
        path.write_bytes(path.read_bytes().replace(bytes([0x15, 2 * 2, 0x15, 2 * 37]),
                                                   bytes([0x15, 2 * 2, 0x15, 2 * 20])))
        assert pq.read_schema(path).field("d20").type.precision == 20
    out, _ = splicer.splice("wide.parquet", *paths)
    check_same(out, paths)
    assert (filtered(paths[0]), filtered(out)) == (["d20", "d38"], ["d38"])


def test_bloom_filters(splicer: Splicer) -> None:
    """DuckDB says which row groups a filter excludes: the same as in the inputs."""

    def excluded(path, value) -> list[bool]:
        probe = f"SELECT bloom_filter_excludes FROM parquet_bloom_probe('{path}', 'key', '{value}')"
        return [row[0] for row in duckdb.sql(probe).fetchall()]

    paths = splicer.pyarrow_files("bloom", bloom_filter_options={"key": {"ndv": 1500, "fpp": 0.01}})
    out, _ = splicer.splice("bloom.parquet", *paths)
    for number in (0, 1234, ROWS + 77, 4 * ROWS - 1):
        value = f"key-{number * 7919 % 100003}"
        wanted = [answer for path in paths for answer in excluded(path, value)]
        assert excluded(out, value) == wanted
        assert wanted.count(False) < len(wanted) / 2, "the filters exclude nothing"
        found = duckdb.sql(f"SELECT id FROM '{out}' WHERE key = '{value}'").fetchall()
        assert (number,) in found


def test_lineage(splicer: Splicer) -> None:
    """Ids and sequence numbers as the specification has them for rows of files without the columns;
    kept when the output is an input again."""
    paths = splicer.duckdb_files("lineage", WITH_IDS)
    named = [f"{path},{i * 100000},{i + 3}" for i, path in enumerate(paths)]
    out, first_rows = splicer.splice("lineage.parquet", *named)
    assert pq.read_table(out).drop([ROW_ID, UPDATED]).equals(rows_of(paths))
    wanted = [(i * 100000 + row, i + 3) for i in range(FILES) for row in range(ROWS + i)]
    check_lineage(out, wanted)
    more = splicer.duckdb_files("more", WITH_IDS)[0]
    again, _ = splicer.splice("again.parquet", f"{more},900000,9", f"{out},5000000,10")
    check_lineage(again, [(900000 + row, 9) for row in range(ROWS)] + wanted)
    upgraded, _ = splicer.splice("upgraded.parquet", f"{more},-1,1", f"{out},5000000,10")
    check_lineage(upgraded, [(None, 1)] * ROWS + wanted)  # ids come with the commit
    condition = f"{ROW_ID} = {200000 + 17}"
    place = duckdb.sql(f"SELECT file_row_number FROM read_parquet('{out}', file_row_number = true)"
                       f" WHERE {condition}").fetchall()
    assert place == [(first_rows[2] + 17,)]


def check_lineage(path: str, wanted: list[tuple[int, int]]) -> None:
    read = pq.read_table(path, columns=[ROW_ID, UPDATED])
    assert list(zip(read[ROW_ID].to_pylist(), read[UPDATED].to_pylist())) == wanted
    assert duckdb.sql(f"SELECT {ROW_ID}, {UPDATED} FROM '{path}'").fetchall() == wanted


def test_a_file_left_out(splicer: Splicer) -> None:
    paths = splicer.duckdb_files("out")
    out, first_rows = splicer.splice("out.parquet", paths[0], f"-{paths[1]}", paths[2])
    assert first_rows == [0, -1, ROWS]
    assert pq.read_table(out).equals(rows_of([paths[0], paths[2]]))


def check_refused(splicer: Splicer, why: str, *files) -> None:
    try:
        splicer.splice("never.parquet", *files)
    except ValueError as error:
        assert why in str(error), error
    else:
        raise AssertionError(f"{files} were spliced")


def test_strangers_are_refused(splicer: Splicer) -> None:
    one, other = splicer.duckdb_files("one")[0], splicer.pyarrow_files("other")[0]
    check_refused(splicer, "different columns", one, other)


def test_no_lineage_without_field_ids(splicer: Splicer) -> None:
    """The ids of the lineage columns would hide the others, which are known by their names."""
    one, other = splicer.duckdb_files("bare")[:2]
    check_refused(splicer, "without field-ids", f"{one},0,1", f"{other},{ROWS},2")


def main() -> int:
    report = runner.Report()
    report.run_all(runner.functions(sys.modules[__name__]), lambda: contextlib.nullcontext(
        Splicer(sys.argv[1], pathlib.Path(runner.scratch("tarn-splice-")))))
    return report.end()


if __name__ == "__main__":
    sys.exit(main())
