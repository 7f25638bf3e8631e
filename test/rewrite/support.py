# SPDX-License-Identifier: Apache-2.0
"""The engine as a Python object, and Parquet files with field-ids."""

import functools
import json
import os
import pathlib
import runpy
import select
import subprocess

import pyarrow as pa
import pyarrow.parquet as pq

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("TARN", ROOT / "build/tarn")).parent
DRIVE = BUILD / "test/rewrite/engine-drive"
PATIENCE_S = 300


class Refused(Exception):
    """What the engine answered instead of files."""

    def __init__(self, answer):
        super().__init__(answer["message"])
        self.name = answer["error"]


class Engine:
    """A running engine-drive; see test/rewrite/engine_drive.c."""

    def __init__(self, scratch, threads=2, memory=1 << 30, spill=8 << 30):
        environment = {"TARN_DUCKDB": str(ROOT / "build/lib/libduckdb.so"), **os.environ}
        self.folder = pathlib.Path(scratch)
        self.count = 0
        self.process = subprocess.Popen(
            [DRIVE, self.folder / "spill", str(threads), str(memory), str(spill)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)

    def exchange(self, line):
        self.process.stdin.write(json.dumps(line) + "\n")
        self.process.stdin.flush()
        if not select.select([self.process.stdout], [], [], PATIENCE_S)[0]:
            self.process.kill()
            raise AssertionError(f"the engine has not answered in {PATIENCE_S} s")
        return json.loads(self.process.stdout.readline())

    def ask(self, program=None, **request):
        """The answer to a request as it is. `program` gets a rewriter's input, and answers."""
        answer = self.exchange(request | ({"program": True} if program else {}))
        if "inputs" in answer:
            result = None
            try:
                result = program(answer)
            finally:
                answer = self.exchange(result)
        if "error" in answer:
            raise Refused(answer)
        return answer

    def rewrite(self, schema, inputs, **options):
        """Rewrites into a new folder; returns the answer."""
        self.count += 1
        folder = self.folder / f"out{self.count}"
        folder.mkdir()
        inputs = [one if isinstance(one, dict) else {"path": str(one)} for one in inputs]
        request = {name.replace("_", "-"): value for name, value in options.items()}
        return self.ask(schema=schema, inputs=inputs, folder=str(folder), **request)

    def rows(self, schema, inputs, **options):
        """Rewrites, and returns the rows that PyArrow finds, file after file."""
        answer = self.rewrite(schema, inputs, **options)
        return [row for output in answer["outputs"]
                for row in pq.read_table(output["path"]).to_pylist()]

    def refused(self, schema, inputs, **options):
        """The name of the error that a rewrite must end with, and its message."""
        try:
            answer = self.rewrite(schema, inputs, **options)
        except Refused as refused:
            return refused.name, str(refused)
        raise AssertionError(f"it was not refused: {answer}")

    def memory_peak(self):
        """Bytes that the process has had at most."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) * 1024

    def cpu_seconds(self):
        """Processor time of all its threads so far."""
        status = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text()
        fields = status.rsplit(")", 1)[1].split()
        return sum(map(int, fields[11:13])) / os.sysconf("SC_CLK_TCK")

    def close(self):
        self.process.stdin.close()
        self.process.stdout.close()
        return self.process.wait()


def with_id(number, name, kind, nullable=True):
    """A PyArrow field with an Iceberg id."""
    return pa.field(name, kind, nullable, {"PARQUET:field_id": str(number)})


def schema(*fields):
    """An Iceberg schema from (id, name, type) or (id, name, type, initial default)."""
    return {"type": "struct", "schema-id": 0, "fields": [
        {"id": field[0], "name": field[1], "required": False, "type": field[2],
         **({"initial-default": field[3]} if len(field) > 3 else {})} for field in fields]}


def write(path, fields, columns, **options):
    """Writes columns under these fields."""
    arrays = [pa.array(column, field.type) for field, column in zip(fields, columns)]
    pq.write_table(pa.table(arrays, pa.schema(fields)), path, **options)
    return path


@functools.cache
def polars_program():
    return runpy.run_path(str(ROOT / "contrib/rewrite-with-polars.py"))


def by_polars(request):
    """The program of contrib, without the start of a process."""
    polars_program()["plan_of"](request).collect(engine="streaming")
    return {"files": [polars_program()["OUTPUT"]]}
