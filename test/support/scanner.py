# SPDX-License-Identifier: Apache-2.0
"""Decodes stored files without tarn's help, and says which of them have a value."""

import gzip
import io

import fastavro
import pyarrow as pa
import pyarrow.parquet as pq


def _decoded(content: bytes) -> bytes:
    if content.startswith(b"\x1f\x8b"):
        return gzip.decompress(content)
    if content.startswith(b"Obj\x01"):
        return repr(list(fastavro.reader(io.BytesIO(content)))).encode()
    if content.startswith(b"PAR1") and content.endswith(b"PAR1"):
        table: pa.Table = pq.ParquetFile(io.BytesIO(content)).read()
        return repr(table.to_pylist()).encode()
    return b""


def has(content: bytes, value: str) -> bool:
    """The raw bytes count too, because they have the footers of Parquet files and all JSON."""
    return value.encode() in content or value.encode() in _decoded(content)
