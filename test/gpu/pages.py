# SPDX-License-Identifier: Apache-2.0
"""Judges a file's layout by walking all its page headers, with none of tarn's code."""

from typing import Any

import files
import pyarrow.parquet as pq


class Thrift:
    """Reads the compact protocol, as far as page headers use it."""

    def __init__(self, data: bytes, at: int) -> None:
        self.data, self.at = data, at

    def byte(self) -> int:
        self.at += 1
        return self.data[self.at - 1]

    def number(self) -> int:
        byte = self.byte()
        return byte if byte < 128 else byte - 128 + (self.number() << 7)

    def struct(self) -> dict[int, Any]:
        fields: dict[int, Any] = {}
        field = 0
        while head := self.byte():
            field, kind = field + (head >> 4), head & 15
            if kind == 12:
                fields[field] = self.struct()
            elif kind > 2:
                value = self.number()
                self.at += value if kind == 8 else 0
                fields[field] = value >> 1
        return fields


def broken_rules(path: str) -> list[str]:
    data, footer = files.read(path), pq.read_metadata(files.opened(path))
    groups = [footer.row_group(at) for at in range(footer.num_row_groups)]
    chunks = [group.column(at) for group in groups for at in range(group.num_columns)]
    pages = []
    for chunk in chunks:
        reader = Thrift(data, chunk.dictionary_page_offset or chunk.data_page_offset)
        end = reader.at + chunk.total_compressed_size
        while reader.at < end:
            header = reader.struct()
            reader.at += header[3]
            pages += [header[at][1] for at in (5, 8) if at in header]
    assert sum(pages) == sum(chunk.num_values for chunk in chunks)
    return [name for name, is_broken in (
        ("pages", sum(pages) > 20_000 * len(pages)),
        ("row-groups", any(group.num_rows < 1_000_000 for group in groups[:-1])),
        ("codec", any(chunk.compression in ("GZIP", "BROTLI") for chunk in chunks))) if is_broken]
