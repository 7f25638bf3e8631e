#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""DuckDB's lookups during a stream of small inserts, with tarn and with DuckLake on PostgreSQL.

bench/README.md has the method. Standard output is one JSON object for each line.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import functools
import multiprocessing
import os
import pathlib
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / each) for each in ("bench", "test/support")]

import engines  # noqa: E402
from lake import Lake  # noqa: E402
from node import free_ports  # noqa: E402
from rounds import ROUNDS, Lines, in_turns  # noqa: E402
from waiting import until  # noqa: E402
from world import World  # noqa: E402

LINES = Lines("ducklake")
ROWS, INSERTS_A_SECOND, LOOKUPS_A_SECOND = 1000, 10, 5


@dataclasses.dataclass
class Times:
    """The mean of each, in seconds."""
    lookup: float
    insert: float
    insert_cpu: float  # of the client
    failed_inserts: int


def connect(side: str, address: str, folder: str) -> Any:
    if side == "tarn":
        return engines.duckdb_connection(address, "lake")
    connection = engines.duckdb_with(("ducklake", "postgres_scanner"))
    connection.execute(f"ATTACH 'ducklake:postgres:{address}' AS lake (DATA_PATH '{folder}/')")
    return connection


def paced(start: float, seconds: float, rate: int) -> Iterator[int]:
    for number in range(int(seconds * rate)):
        time.sleep(max(start + number / rate - time.time(), 0))
        yield number


def insert(where: tuple[str, str, str], start: float, seconds: float) -> tuple[float, float, int]:
    connection, waits, cpu_s, failed = connect(*where), [], 0.0, 0
    for number in paced(start, seconds, INSERTS_A_SECOND):
        began, cpu_before = time.perf_counter(), time.process_time()
        try:
            connection.execute(
                "INSERT INTO lake.ns.t SELECT i, (hash(i) % 100000)::BIGINT, md5(i::VARCHAR) "
                f"FROM range({(number + 1) * ROWS}, {(number + 2) * ROWS}) r(i)")
        except Exception as why:
            print(why, file=sys.stderr)
            failed += 1
        waits.append(time.perf_counter() - began)
        cpu_s += time.process_time() - cpu_before
    return statistics.mean(waits), cpu_s / len(waits), failed


def look_up(where: tuple[str, str, str], start: float, seconds: float) -> float:
    """Each asks for the id of a row that was due at least two seconds before."""
    connection, dice, waits = connect(*where), random.Random(1), []
    for number in paced(start + 0.05, seconds, LOOKUPS_A_SECOND):
        inserts = max(number // LOOKUPS_A_SECOND - 2, 0) * INSERTS_A_SECOND
        wanted, began = dice.randrange((inserts + 1) * ROWS), time.perf_counter()
        found = connection.execute(f"SELECT * FROM lake.ns.t WHERE id = {wanted}").fetchall()
        waits.append(time.perf_counter() - began)
        assert len(found) == 1, (wanted, found)
    return statistics.mean(waits)


def stream(where: tuple[str, str, str], seconds: float) -> Times:
    """The writer and the reader are two processes."""
    with connect(*where) as connection:
        connection.execute("CREATE SCHEMA lake.ns")
        connection.execute("CREATE TABLE lake.ns.t (id BIGINT, amount BIGINT, text VARCHAR)")
        connection.execute(f"INSERT INTO lake.ns.t SELECT i, 0, '' FROM range({ROWS}) r(i)")
    with concurrent.futures.ProcessPoolExecutor(2, multiprocessing.get_context("spawn")) as pool:
        start = time.time() + 4
        writer = pool.submit(insert, where, start, seconds)
        reader = pool.submit(look_up, where, start, seconds)
        return Times(reader.result(), *writer.result())


def with_tarn(seconds: float) -> Times:
    with Lake(World(is_production=False)) as lake:
        return stream(("tarn", lake.uri, ""), seconds)


@contextlib.contextmanager
def postgresql(folder: pathlib.Path) -> Iterator[str]:
    """It refuses to run as root. Then it runs as nobody, from a copy that this user can read."""
    user = "nobody" if os.geteuid() == 0 else None
    programs = shutil.copytree(ROOT / "build/postgresql", folder / "programs", True) / "bin"
    (port,), data = free_ports(1), folder / "postgresql"
    data.mkdir()
    if user:
        folder.chmod(0o755)
        shutil.chown(data, user)
    run = functools.partial(subprocess.run, user=user, cwd=folder, capture_output=True)
    run([programs / "initdb", "-D", data, "-U", "bench", "-A", "trust"], check=True)
    with subprocess.Popen([programs / "postgres", "-D", data, "-h", "127.0.0.1", "-p", str(port),
                           "-k", data], user=user, cwd=folder, stderr=subprocess.DEVNULL) as server:
        try:
            until(lambda: run([programs / "pg_isready", "-h", "127.0.0.1", "-p",
                               str(port)]).returncode == 0, "PostgreSQL answers")
            yield f"host=127.0.0.1 port={port} user=bench dbname=postgres"
        finally:
            server.terminate()


def with_ducklake(seconds: float) -> Times:
    with tempfile.TemporaryDirectory() as folder, postgresql(pathlib.Path(folder)) as address:
        return stream(("ducklake", address, f"{folder}/files"), seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=30, help="of each stream")
    parser.add_argument("--repeat", type=int, default=ROUNDS)
    parser.add_argument("--json", action="store_true", help="the output is always JSON")
    options = parser.parse_args()
    found = in_turns(options.repeat, functools.partial(with_tarn, options.seconds),
                     functools.partial(with_ducklake, options.seconds))
    for side, rounds in zip(("tarn", "ducklake"), zip(*found)):
        for name in "lookup", "insert", "insert_cpu":
            LINES.median(side, name, [getattr(each, name) * 1000 for each in rounds], "ms")
    LINES.median("goals", "lookup_ratio", [theirs.lookup / ours.lookup for ours, theirs in found])
    LINES.median("goals", "insert_ratio", [theirs.insert / ours.insert for ours, theirs in found])
    LINES.median("goals", "insert_client_share",
                 [ours.insert_cpu / ours.insert for ours, _ in found])
    LINES.value("goals", "failed_inserts", sum(ours.failed_inserts for ours, _ in found), "inserts")


if __name__ == "__main__":
    main()
