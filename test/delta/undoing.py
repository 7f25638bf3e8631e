# SPDX-License-Identifier: Apache-2.0
"""The promise that no engine's maintenance gets past `tarn restore`."""

import contextlib
import time

import files
from checksum import lines


@contextlib.contextmanager
def undone(lake, *names):
    """Whatever the block does to these tables, no file goes, and a restore brings each row back.

    The restore names a time. A point would make tarn refuse the engine's requests."""
    def rows():
        return {name: lines(lake.sql(f"FROM lake.ns.{name}")) for name in names}

    def stored():
        return {path for folder in folders for path in files.below(folder)}

    folders = list(map(lake.folder, names))
    wanted, before = rows(), stored()
    assert all(wanted.values()), wanted
    moment = time.time_ns() // 10**6
    lake.call("GET", f"/v1/config?warehouse={lake.warehouse}@{moment}")  # waits for the log's time
    yield
    assert not (lost := before - stored()), lost
    lake.admin.tarn("restore", "--to", moment, "--yes")
    assert rows() == wanted


def stray(lake, name):
    """An orphan that is old enough for any engine's search."""
    return files.write(f"{lake.folder(name)}/data/stray.parquet", "of a failed job", modified_s=1)
