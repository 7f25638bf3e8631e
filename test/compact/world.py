# SPDX-License-Identifier: Apache-2.0
"""A node, workers that can be killed and paused, and two engines that read the same tables."""

import json
import os
import sys
import time
import urllib.request
import uuid

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path[:0] = [os.path.join(ROOT, "demo"), os.path.join(ROOT, "test", "support")]

import engines  # noqa: E402
import node as nodes  # noqa: E402

WAREHOUSE = "lake"
WORKERS_LOST_MAX = 3  # then a task is parked


class Parked(Exception):
    """Nothing will be done for a task before somebody says so."""

    def __init__(self, task):
        why = "; ".join(f"{each['worker']}: {each['error']}" for each in task.get("failures", []))
        super().__init__(f"task {task['id']} is {task['state']}. {why}")
        self.is_worker_lost = task.get("lost", 0) >= WORKERS_LOST_MAX


class World:
    """One node with the namespace `ns`, and as many workers as wanted."""

    def __init__(self, binary, folder, *flags):
        self.binary, self.folder = binary, folder
        self.node = nodes.Node(binary, os.path.join(folder, "data"),
                               arguments=["--worker", "off", *flags])
        self.node.start()
        self.workers = []
        self.catalog = self.pyiceberg()
        self.catalog.create_namespace("ns")

    def pyiceberg(self):
        """A PyIceberg catalog of one's own."""
        return engines.pyiceberg_catalog(self.node.uri, WAREHOUSE)

    def duckdb(self):
        """A DuckDB of one's own, without anything in its caches."""
        return engines.duckdb_connection(self.node.uri, WAREHOUSE)

    def sql(self, text):
        """One statement by a fresh DuckDB; an Arrow table."""
        with self.duckdb() as connection:
            return connection.execute(text).to_arrow_table()

    def insert(self, table, rows):
        """An Arrow table appended by DuckDB."""
        with self.duckdb() as connection:
            connection.register("given_rows", rows)
            connection.execute(f"INSERT INTO lake.ns.{table} SELECT * FROM given_rows")

    def sort_by(self, table, column):
        """Gives a table a sort order."""
        field = self.catalog.load_table(("ns", table)).schema().find_field(column).field_id
        self.call("POST", f"/v1/namespaces/ns/tables/{table}", {"requirements": [], "updates": [
            {"action": "add-sort-order", "sort-order": {"order-id": 1, "fields": [
                {"source-id": field, "transform": "identity", "direction": "asc",
                 "null-order": "nulls-first"}]}},
            {"action": "set-default-sort-order", "sort-order-id": -1}]})

    def upgrade(self, table, version=3):
        """Brings a table to another format version."""
        self.call("POST", f"/v1/namespaces/ns/tables/{table}", {"requirements": [], "updates": [
            {"action": "upgrade-format-version", "format-version": version}]})

    def set_main(self, table, snapshot):
        """Makes any snapshot of a table the current one."""
        self.call("POST", f"/v1/namespaces/ns/tables/{table}", {"requirements": [], "updates": [
            {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
             "snapshot-id": snapshot}]})

    def copy_table(self, table, name, members):
        """Registers a table's metadata for another table, with some members changed."""
        path = table.metadata_location.removeprefix("file://")
        with open(path, encoding="utf-8") as file:
            metadata = json.load(file)
        path = os.path.join(os.path.dirname(path), f"{name}.metadata.json")
        with open(path, "w", encoding="utf-8") as file:
            json.dump({**metadata, "table-uuid": str(uuid.uuid4()),
                       "location": f"{table.location()}-{name}", **members}, file)
        self.call("POST", "/v1/namespaces/ns/register",
                  {"name": name, "metadata-location": f"file://{path}"})

    # --- workers ---

    def start_worker(self, uri=None, *flags):
        """A worker process with one task at a time; `uri`: of what stands before the node."""
        name = f"w{len(self.workers)}"
        worker = nodes.Process([self.binary, "worker", "--uri", uri or self.node.uri, "--name",
                                name, "--scratch", os.path.join(self.folder, "scratch"), *flags],
                               os.path.join(self.folder, "workers.log"), name)
        worker.launch()
        self.workers.append(worker)
        return worker

    def close(self):
        """Ends everything."""
        nodes.stop_all(self.workers)
        nodes.stop_all([self.node])

    # --- tasks ---

    def call(self, method, path, body=None):
        """A request with JSON in both directions."""
        request = urllib.request.Request(
            self.node.uri + path, method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.loads(answer.read() or "null")

    def submit(self, table, kind="compact", queue="tables", **options):
        """A task about a table; its id."""
        task = self.call("POST", "/management/v1/tasks", {
            "kind": kind, "queue": queue, "band": "interactive",
            "input": {"warehouse": WAREHOUSE, "namespace": ["ns"], "table": table, **options}})
        return task["id"]

    def wait(self, task, timeout_s=180):
        """The task once it has ended well; its result."""
        deadline = time.monotonic() + timeout_s
        while True:
            found = self.call("GET", f"/management/v1/tasks/{task}")
            if found["state"] == "done":
                return found["result"]
            if found["state"] in ("parked", "cancelled"):
                raise Parked(found)
            assert time.monotonic() < deadline, f"after {timeout_s} s: {found}"
            time.sleep(0.02)

    def insist(self, task, attempts=20):
        """Like `wait`, for tasks whose workers are killed: after three of them one is parked, and
        it takes somebody to say that the task is not to blame. One that has failed is to blame."""
        for _ in range(attempts):
            try:
                return self.wait(task)
            except Parked as parked:
                if not parked.is_worker_lost:
                    raise
                print(f"  {parked}", flush=True)
            self.call("POST", f"/management/v1/tasks/{task}/retry")
        return self.wait(task)

    def compact(self, table, **options):
        """Compacts a table, or does other work on it, and waits for the result."""
        return self.wait(self.submit(table, **options))
