# SPDX-License-Identifier: Apache-2.0
"""The Bloom filters of loaded and compacted files. A wrong filter would hide rows."""

import datetime
import io
import random
from decimal import Decimal

import files
import pyarrow as pa
import pyarrow.parquet as pq
from both import shared
from loading import load, saved

COUNT = 3000


def filters(content, group):
    """The bytes of each column's filter in a row group."""
    group = pq.read_metadata(io.BytesIO(content)).row_group(group)
    return {each.path_in_schema: content[each.bloom_filter_offset:][:each.bloom_filter_length]
            for each in map(group.column, range(group.num_columns)) if each.bloom_filter_offset}


def checked_sizes(path, **shares):
    """PyArrow must write the same filters for the same rows."""
    content = files.read(path)
    file = pq.ParquetFile(io.BytesIO(content))
    for group in range(file.num_row_groups):
        ours, theirs = filters(content, group), io.BytesIO()
        pq.write_table(file.read_row_group(group), theirs, bloom_filter_options={
            name: {"ndv": 10 * COUNT, "fpp": shares.get(name, 0.01)} for name in ours})
        assert ours == filters(theirs.getvalue(), 0)
    return {name: len(each) // 32 * 32 for name, each in filters(content, 0).items()}


def test_filters_are_those_that_pyarrow_writes():
    lake, chance = shared(), random.Random(1)
    numbers = chance.sample(range(-2**31, 2**31), COUNT)
    table = pa.table({
        "long": [each * 3 for each in numbers], "int": pa.array(numbers, pa.int32()),
        "text": ["", None, *map(str, numbers[2:])], "real": [each / 7 for each in numbers],
        "day": [datetime.date.fromordinal(700_000 + each) for each in range(COUNT)],
        "money": pa.array(map(Decimal, numbers), pa.decimal128(38, 2)),
        "place": [{"city": str(each)} for each in numbers], "few": [1, 2] * (COUNT // 2),
        "flag": [True] * COUNT, "plain": numbers})
    names = ["long", "int", "text", "real", "day", "money", "place.city", "few"]
    wishes = [f"-pwrite.parquet.bloom-filter-enabled.column.{name}=true"
              for name in (*names, "flag", "missing")]
    load(table, *wishes, into="keys")
    assert checked_sizes(*lake.data_files("keys")) == dict.fromkeys(names, 4096) | {"few": 32}
    load(table.slice(0, 5), into="keys")
    # At 0.0001, PyArrow takes 8 KiB, where Parquet's specification asks for 26.4 bits a value.
    lake.set("keys", {"write.parquet.bloom-filter-fpp.column.int": "0.001"})
    lake.tarn("table", "compact", "ns.keys", "-p", "rewrite-all=true", "-p", "strategy=sort",
              "-p", "sort-order=zorder(plain, int)")
    sizes = checked_sizes(*lake.data_files("keys"), int=0.001)
    assert set(sizes) == set(names) and sizes["int"] > sizes["long"]


def test_every_row_is_found_in_many_row_groups():
    lake, keys = shared(), random.Random(2).sample(range(0, 2**60, 2), 300_000)
    lake.tarn("table", "load", "ns.groups", saved(pa.table({"id": keys})),
              "-pwrite.parquet.bloom-filter-enabled.column.id=true")
    path = saved(files.read(lake.data_files("groups")[0]))
    assert pq.read_metadata(path).num_row_groups > 1

    def groups_with(key):
        return lake.sql(f"FROM parquet_bloom_probe('{path}', 'id', {key}) "
                        "WHERE NOT bloom_filter_excludes").num_rows
    assert all(groups_with(key) for key in keys[::10_000])
    assert sum(groups_with(key + 1) for key in keys[:20]) < 6
