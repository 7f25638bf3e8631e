# SPDX-License-Identifier: Apache-2.0
"""What the pages say, and the commands that they show."""

import os
import random
import subprocess
import time
import urllib.parse
from typing import Any

import showcase
from harness import PATIENCE_S, Group, Skip, expect
from node import SANITIZERS
from runner import ALL, LONG
from showcase import MANAGE, Client
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.typedef import Record
from visitor import Visitor, address
from world import PRODUCTION



def run(group: Group, client: Client, command: str) -> str:
    done = subprocess.run(
        ["sh", "-c", command], capture_output=True, text=True, timeout=PATIENCE_S, check=False,
        stdin=subprocess.DEVNULL, cwd=group.folder,
        env={"PATH": os.path.dirname(group.binary) + ":/usr/bin:/bin", "HOME": group.folder,
             **client.variables(), **SANITIZERS})
    # The lake's pipeline is stalled, which becomes a condition after some seconds.
    has_conditions = command.startswith("tarn conditions") and done.stdout and not done.stderr
    expect(done.returncode in ((0, 1) if has_conditions else (0,)),
           f"{command}: exit code {done.returncode}: {done.stderr}")
    return done.stdout


def test_figures_and_commands(group: Group) -> None:
    admin = showcase.guarded(group)
    addresses = showcase.fill(admin)
    visitor = admin.visitor()
    pages = {name: visitor.get(path) for name, path in addresses.items()}
    if PRODUCTION:
        pages["cluster"].shows("writes work, and 1 more voter may fail", "(this node)")
    else:
        pages["cluster"].shows("takes writes", "6 since this node's start")  # 5 appends, the refs
    pages["table"].shows("Growth over 5 snapshots", "Rows: 100 at", "5,500 at", "From 1 to 5.")
    pages["schema"].shows("buyer.tags.element")
    pages["odd-schema"].shows("bucket[4]")
    expect([row[7] for row in pages["history"].rows] == ["5,500", "3,000", "1,400", "500", "100"],
           pages["history"].rows)
    expect(["current" in row[0] for row in pages["history"].rows] == [True] + [False] * 4,
           pages["history"].rows)
    expect({row[0]: row[2] for row in pages["refs"].rows}
           == {"main": "branch", "v1": "tag", showcase.MARKUP: "branch"}, pages["refs"].rows)
    pages["files"].shows("Small files: 5 of 5.", "compact")
    pages["view"].shows("WHERE price > 100")
    pages["task"].shows("parked", "no input", "begins")
    pages["pipeline"].shows("stalled", "49,500", "clicks-1: 48,000. clicks-0: 1,200.")
    pages["pipelines"].shows("clicks: 49,500")
    expect(["orders", "5,500"] in [row[:2] for row in pages["namespace"].rows], "the table's rows")
    expect(len(visitor.get(address("tasks", kind="parked")).rows) == 1, "tasks by their state")

    # The first command of a page prints what the page shows.
    same = {"warehouses": "lake", "namespace": "salaries",
            "odd-namespace": showcase.ODD_TABLE[-12:],
            "odd-schema": "bucket[4]", "refs": "v1", "view": "price > 100", "task": "no input",
            "search": "onerror", "pipeline": "no broker", "audit": "TABLE_COMMIT",
            "history": pages["history"].rows[0][4], "jobs": "nightly", "table-grants": "onerror"}
    for name, page in pages.items():
        if name == "columns":  # Only the console searches for columns.
            continue
        expect(page.commands, f"{name} shows no command")
        printed = [run(group, admin, command) for command in page.commands]
        expect(same.get(name, "") in printed[0], f"{page.commands[0]} prints {printed[0]}")
        page.shows(same.get(name, ""))
    for link in {link for page in pages.values() for link in page.links.values()}:
        visitor.get(link)


def add_snapshots(client: Client, table: str, values: list[tuple[int, int]],
                  note: str = "") -> None:
    """Snapshots with a time and a number of rows, and without files."""
    path = f"/v1/lake/namespaces/big/tables/{table}"
    location = client.send("GET", path)[1]["metadata"]["location"]
    updates: list[dict[str, Any]] = []
    for i, (time_ms, rows) in enumerate(values, 1):
        updates += [{"action": "add-snapshot", "snapshot": {
            "snapshot-id": i, "sequence-number": i, "timestamp-ms": time_ms,
            "manifest-list": f"{location}/metadata/{i}.avro",
            "summary": {"operation": "append", "total-records": str(rows),
                        "total-files-size": str(rows), "note": note}}
            | ({"parent-snapshot-id": i - 1} if i > 1 else {})}]
        if i % 500 == 0 or i == len(values):
            client.post(path, {"requirements": [], "updates": [*updates, {
                "action": "set-snapshot-ref", "ref-name": "main", "type": "branch",
                "snapshot-id": i}]})
            updates = []


def add_files(client: Client, sizes: list[int]) -> None:
    """Real manifests. The console reads no data file, so there are none."""
    table = RestCatalog("tarn", uri=f"http://127.0.0.1:{client.node.api}",
                        warehouse="lake").load_table("big.t000001")
    for begin in range(0, len(sizes), 20000):
        with table.transaction() as change, change.update_snapshot().fast_append() as append:
            for i, size in enumerate(sizes[begin:begin + 20000], begin):
                append.append_data_file(DataFile.from_args(
                    content=DataFileContent.DATA, file_path=f"{table.location()}/data/{i}.parquet",
                    file_format=FileFormat.PARQUET, partition=Record(), record_count=1,
                    file_size_in_bytes=size))


def test_large_lists_have_pages(group: Group) -> None:
    tables, snapshots, files = (2000, 10000, 60000) if LONG else (110, 1000, 10200)
    client = Client(showcase.single(group))
    visitor = client.visitor()
    names = [f"t{i:06}" for i in range(tables)]
    client.post("/v1/lake/namespaces", {"namespace": ["big"]})
    for name in names:
        client.post("/v1/lake/namespaces/big/tables", {"name": name, "schema": showcase.SCHEMA})
    now = int(time.time() * 1000)
    add_snapshots(client, names[0], [(now + i, i + 1) for i in range(snapshots)])
    add_files(client, [5000 + i if i % 2 else 300 << 20 for i in range(files)])
    client.post(MANAGE + "/tasks", {"tasks": [{"kind": "load"}] * 120})
    first = {"warehouse": "lake", "name": "big.t000000"}
    counted = min(files, 50000)
    for path, texts in {
        address("namespace", warehouse="lake", name="big"): ["More tables"],
        address("table", **first): [f"Growth over {snapshots:,} snapshots"],
        address("table/history", after=str(snapshots - 10), **first): [f"of {snapshots:,}"],
        address("table/files", warehouse="lake", name="big.t000001"):
            ["the first"] if LONG else [f"{counted // 2:,} of {counted:,}.", "/data/1.parquet",
                                        f"1G: {counted // 2:,}."],
        address("search", q=names[-1]): [f"big.{names[-1]}"],
    }.items():
        begin = time.monotonic()
        page = visitor.get(path)
        if LONG:
            print(f"{time.monotonic() - begin:.3f} s, {len(page.source)} bytes: {path}")
        expect(len(page.shows(*texts).source) < 100000, f"{path} has {len(page.source)} bytes")
    found = visitor.all_rows(address("search", q="T0000??"), "More matches")
    expect([row[0] for row in found] == [f"big.{name}" for name in names[:100]], "all matches")
    expect(len({row[0] for row in visitor.all_rows(address("tasks"), "Later tasks")}) == 120,
           "all tasks")
    if not LONG:
        listed = visitor.all_rows(address("namespace", warehouse="lake", name="big"), "More tables")
        expect([row[0] for row in listed] == names, "all tables, each once")
    admin = showcase.administrator(client.node)
    for i in range(60):
        admin.user(f"u{i}", ("read", {"type": "server"}))
    last = admin.send("GET", MANAGE + "/audit")[1]["last"]
    records = admin.visitor().all_rows(address("audit"), "Older records")
    expect([int(row[0]) for row in records] == list(range(last, 0, -1)), "all records")
    grants = admin.visitor().all_rows(address("grants"), "Next")
    expect(len({row[1] for row in grants}) == 61, "all grants")


def test_a_history_too_long_to_load(group: Group) -> None:
    if not ALL:
        raise Skip("needs TARN_ALL=1")
    client = Client(showcase.single(group))
    client.post("/v1/lake/namespaces", {"namespace": ["big"]})
    client.post("/v1/lake/namespaces/big/tables", {"name": "t", "schema": showcase.SCHEMA})
    now = int(time.time() * 1000)
    add_snapshots(client, "t", [(now + i, i) for i in range(4500)], "x" * 8000)
    page = client.visitor().get(address("table/history", warehouse="lake", name="big.t"))
    expect(len(page.shows("too long for the console").rows) == 1, page.rows)


def test_bad_addresses_and_figures(group: Group) -> None:
    client = Client(showcase.single(group))
    visitor = Visitor(client.node.admin)
    client.post("/v1/lake/namespaces", {"namespace": ["big"]})
    client.post("/v1/lake/namespaces/big/tables", {"name": "t", "schema": showcase.SCHEMA})
    now = int(time.time() * 1000)
    add_snapshots(client, "t", [(now, -2**63), (now, 2**63 - 1), (now - 5, 10**30), (now, 0)])
    visitor.get(address("table", warehouse="lake", name="big.t")).shows("8.0 EiB")
    visitor.get(address("table/files", warehouse="lake", name="big.t")).shows("cannot be shown")
    expect(visitor.get("/", 303).headers["location"] == "/console/", "/ leads to the console")
    visitor.get("/console/nothing", 404)
    visitor.get("/console/table?warehouse=lake", 400).shows("lacks the parameter name")
    visitor.get("/console/search?q=%zz", 400)
    visitor.get(address("grants"), 401).shows("Log in")
    for method in ("POST", "PUT", "DELETE"):
        expect(visitor.send(method, "/console/cluster").status == 405, f"{method} is refused")
    values = ["", "lake", "big", "big.t", ".", "..", '"', "a/b", "../../info", "?", "%", "-1", "1",
              str(2**63), str(2**64), "a." * 40 + "a", "x" * 1500, "*" * 300, "tables", "\u202e"]
    chance = random.Random(1)
    for page in ("warehouses warehouse namespace table table/schema table/history table/refs "
                 "table/files view search jobs job tasks task pipelines pipeline login").split():
        for _ in range(400 if LONG else 12):
            query = {key: chance.choice(values) for key in ("name", "kind", "q", "after", "next")}
            query["warehouse"] = chance.choice(["lake", chance.choice(values)])
            path = f"/console/{page}?{urllib.parse.urlencode(query)}"
            status = visitor.send("GET", path).status
            expect(status in (200, 400, 404), f"{path}: {status}")
