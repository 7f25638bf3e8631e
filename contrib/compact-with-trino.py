#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compacts a table with Trino, as a task of `tarn worker --engine trino`.

See docs/guides/engine-workers.md.

Trino takes a token for each session and sends that to the catalog: the task's fence goes along as
one, and Trino's commit counts only as long as the task is this worker's.
"""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import functools
import hashlib
import json
import math
import os
import signal
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from typing import Any, Callable

sys.dont_write_bytecode = True  # a package that is removed must leave no files

import tarn_catalog  # noqa: E402
import tarn_task  # noqa: E402
import tarn_where  # noqa: E402
from tarn_task import AGAIN, CONFLICT, Group, Json, Plan, Stop, secret  # noqa: E402

TRIES = 10
# Trino may turn a list of more than 1,000 values into a range, and takes 1,000,000 characters.
FILES_MAX, PATH_CHARACTERS_MAX = 900, 400000
ANY_SIZE = 2 ** 50
TARGET_SIZE = "write.target-file-size-bytes"
DEFAULT_SIZE = str(512 << 20)  # Trino's own default is twice that, and tarn leaves such files alone
# A partition by a column of another type loses values: Trino 476 makes 0.0 of infinity.
PARTITION_TYPES = ("boolean", "int", "long", "decimal", "date", "time", "string", "uuid", "fixed",
                   "binary")
HINTS = {"TABLE_NOT_FOUND": ". Check the worker's TRINO_CATALOG",
         "CATALOG_NOT_FOUND": ". Check the worker's TRINO_CATALOG",
         "ICEBERG_CATALOG_ERROR": ". With access control the worker needs TRINO_SEND_TOKEN=true"}
SUMMARY = ("total-data-files", "total-files-size", "added-data-files", "added-files-size",
           "deleted-data-files", "removed-files-size")


def literal(value: str) -> str:
    """A string of any form."""
    return "'" + value.replace("'", "''") + "'"


def identifier(value: str) -> str:
    """A name of any form."""
    return '"' + value.replace('"', '""') + '"'


class Trino:
    """A session. https://trino.io/docs/current/develop/client-protocol.html"""

    def __init__(self, wanted: Json) -> None:
        self.catalog = os.environ.get("TRINO_CATALOG") or wanted["warehouse"]
        self.schema, self.name = ".".join(wanted["namespace"]), wanted["table"]
        user, password, token = (secret(f"TRINO_{each}") for each in ("USER", "PASSWORD", "TOKEN"))
        user = user or "tarn"
        self.uri = os.environ.get("TRINO_URI", "http://127.0.0.1:8080").rstrip("/")
        self.headers = {"X-Trino-User": user}
        if password:
            pair = base64.b64encode(f"{user}:{password}".encode()).decode()
            self.headers["Authorization"] = f"Basic {pair}"
        elif token:
            self.headers["Authorization"] = f"Bearer {token}"

    def table(self, part: str = "") -> str:
        """The task's table, or one of its metadata."""
        return ".".join(map(identifier, (self.catalog, self.schema, self.name + part)))

    def renew(self) -> None:
        """Trino keeps a session with the catalog for each user and source. So a new token needs a
        new source."""
        task = os.environ["TARN_TASK"]
        token = tarn_task.token() if tarn_task.is_on(os.environ.get("TRINO_SEND_TOKEN")) else ""
        mark = f"-{hashlib.sha256(token.encode()).hexdigest()[:8]}" if token else ""
        self.headers["X-Trino-Source"] = f"tarn-task-{task}{mark}"
        self.headers["X-Trino-Extra-Credential"] = "token=" + urllib.parse.quote(
            f"{token}~tarn-task:{task}" if token else f"tarn-task:{task}")

    def ask(self, uri: str, method: str = "GET", body: bytes | None = None) -> Any:
        """One page of a statement; asked for again where Trino allows that."""
        request = urllib.request.Request(uri, body, self.headers, method=method)
        tries = 0
        while True:
            try:
                with urllib.request.urlopen(request, timeout=120) as answer:
                    return json.loads(answer.read() or b"{}")
            except urllib.error.HTTPError as error:
                if error.code in (401, 403, 404) and method == "POST":
                    raise Stop(f"Trino refuses: {error}. Check the worker's TRINO_URI, TRINO_USER, "
                               "and TRINO_PASSWORD or TRINO_TOKEN") from error
                if error.code not in (429, 502, 503, 504) or tries == TRIES:
                    raise
            except OSError:
                if method != "GET" or tries == TRIES:
                    raise
            time.sleep(min(0.1 * 2 ** tries, 5))
            tries += 1

    def run(self, statement: str,
            tell: Callable[[int, int], None] | None = None) -> tuple[str, list[Any]]:
        """Its number and its rows. Whatever ends this program ends the statement, too.

        `tell` gets how many splits are done, of how many."""
        self.renew()
        page = self.ask(f"{self.uri}/v1/statement", "POST", statement.encode())
        rows: list[Any] = []
        try:
            while "error" not in page:
                rows += page.get("data", [])
                if "nextUri" not in page:
                    return page["id"], rows
                if tell:
                    tell(page["stats"]["completedSplits"], page["stats"]["totalSplits"])
                page = self.ask(page["nextUri"])
        except BaseException:
            with contextlib.suppress(OSError):
                self.ask(page["nextUri"], "DELETE")
            raise
        error = page["error"]
        hint = HINTS.get(error["errorName"], "")
        if tarn_task.REWRITE_REFUSED in error["message"]:
            raise Stop(error["message"])
        raise Stop(f"{error['errorName']}: {error['message']}{hint}",
                   CONFLICT if error["errorName"] == "ICEBERG_COMMIT_ERROR"
                   else 1 if error["errorType"] == "USER_ERROR" else AGAIN)

    def optimize(self, small: int | None, where: str | None,
                 tell: Callable[[int, int], None]) -> list[Any]:
        """The id and the summary of its snapshot; nothing if there was nothing to do."""
        statement = f"ALTER TABLE {self.table()} EXECUTE optimize"
        statement += f"(file_size_threshold => '{small}B')" if small is not None else ""
        query, _ = self.run(statement + (f" WHERE {where}" if where else ""), tell)
        _, made = self.run(f"SELECT snapshot_id, summary FROM {self.table('$snapshots')} "
                           f"WHERE element_at(summary, 'trino_query_id') = {literal(query)}")
        return made[0] if made else []

    def aim_at(self, size: int, table: Json) -> None:
        """Sets the size of new files. Trino 483 has no setting of the session for that any more."""
        setting = f"{self.catalog}.target_max_file_size"
        if any(row[0] == setting.lower() for row in self.run("SHOW SESSION")[1]):
            self.headers["X-Trino-Session"] = f"{setting}={size}B"
        elif table.get("properties", {}).get(TARGET_SIZE, DEFAULT_SIZE) != str(size):
            raise Stop(f"This version of Trino takes the size of new files only from the table, "
                       f"and the task wants {size} bytes. Set the table's property "
                       f"{TARGET_SIZE}={size}, and retry the task")

    def engine(self) -> str:
        """For the result."""
        return f"trino {self.run('SELECT version()')[1][0][0]}"


def changes_rows(trino: Trino, table: Json, is_planned: bool) -> str:
    """Why Trino would change rows of this table; empty if no reason is known."""
    columns = {field["id"]: field["type"] for schema in table["schemas"]
               for field in schema["fields"]}
    types = dict(columns)
    structs = [each for each in columns.values() if isinstance(each, dict)]
    while structs:
        for field in structs.pop().get("fields", []):
            types[field["id"]] = field["type"]
            structs += [field["type"]] if isinstance(field["type"], dict) else []
    for field in (each for spec in table["partition-specs"] for each in spec["fields"]):
        kind = str(types.get(field["source-id"], "int"))
        if field["transform"] != "void" and not kind.startswith(PARTITION_TYPES):
            return f"it is partitioned by a column of the type {kind}"
    if is_planned and table.get("properties", {}).get("write.format.default", "").lower() == "orc" \
            and any(str(each).count("timestamp") for each in columns.values()):
        return "its Parquet files would become ORC files, which change some times before 1970"
    keys = {each for schema in table["schemas"] for each in schema.get("identifier-field-ids", [])}
    if types.keys() != columns.keys():  # a summary may miscount equality deletes
        keys |= {key for key, in trino.run(
            f"SELECT DISTINCT id FROM {trino.table('$files')}, UNNEST(equality_ids) AS u(id)")[1]}
    return "it has keys or equality deletes inside of a struct" if keys - columns.keys() else ""


def check_table(trino: Trino, wanted: Json, is_planned: bool) -> Json:
    """Refuses a table that Trino mistakes for another one, or would damage. Else its metadata."""
    other = "Leave the table to tarn's workers or to Spark"
    if (name := f"{trino.schema}.{trino.name}") != name.lower() or "$" in trino.name or any(
            "." in level for level in wanted["namespace"]):
        raise Stop(f"Trino cannot name the table {name}: it reads names in lower case, and takes "
                   f"a dot or a dollar sign for a separator. {other}")
    table = tarn_catalog.metadata(wanted)
    current = int(table.get("current-snapshot-id") or -1)
    if current != -1 and not trino.run(
            f"SELECT 1 FROM {trino.table('$snapshots')} WHERE snapshot_id = {current}")[1]:
        raise Stop(f"Trino's {trino.table()} lacks the current snapshot of the task's table. "
                   "Check that TRINO_CATALOG is for this warehouse", AGAIN)
    if why := changes_rows(trino, table, is_planned):
        raise Stop(f"Trino would change rows of this table, because {why}. {other}")
    if table["format-version"] > 2:
        raise Stop(f"tarn gives Trino only tables of format version 1 and 2. {other}")
    return table


def sizes(wanted: Json) -> tuple[int | None, int | None]:
    """Below how many bytes a file is small, how large new ones become; None: as Trino has it."""
    target, small = wanted.get("target-file-size-bytes"), wanted.get("min-file-size-bytes")
    if tarn_task.is_on(wanted.get("rewrite-all")):
        small = ANY_SIZE
    elif small is None and target is not None:
        small = int(target) * 3 // 4
    return None if small is None else int(small), None if target is None else int(target)


def changes(snapshot: int | None, summary: Json) -> Json:
    """What a snapshot has changed: its summary has the totals after it, and the difference."""
    files, size, added, added_size, removed, removed_size = (
        int(summary.get(each, 0)) for each in SUMMARY)
    before = files - added + removed
    return {"snapshot-id": snapshot, "data-files": before,
            "rewritten-data-files": removed, "added-data-files": added,
            "rewritten-bytes": removed_size,
            "before": {"data-files": before, "bytes": size - added_size + removed_size},
            "after": {"data-files": files, "bytes": size}}


def compact_table(wanted: Json) -> Json:
    """Trino chooses the files."""
    small, target = sizes(wanted)
    trino = Trino(wanted)
    table = check_table(trino, wanted, False)
    if target is not None:
        trino.aim_at(target, table)
    made = trino.optimize(small, wanted.get("where"), lambda done, total: tarn_task.progress(
        "rewriting", done, total, "splits"))
    if not made:
        _, (made,) = trino.run("SELECT NULL, map(ARRAY['total-data-files', 'total-files-size'], "
                               "ARRAY[count(*), coalesce(sum(file_size_in_bytes), 0)]) "
                               f"FROM {trino.table('$files')} WHERE content = 0")
    return {"engine": trino.engine(), **changes(*made)}


def slices(group: Group) -> list[Group]:
    """A group in pieces of about one size, each of which fits into a statement."""
    files = list(group.files.items())
    most = max(1, min(FILES_MAX, PATH_CHARACTERS_MAX // max(map(len, group.files))))
    step = math.ceil(len(files) / math.ceil(len(files) / most))
    return [dataclasses.replace(group, files=dict(files[at:at + step]))
            for at in range(0, len(files), step)]


def compact_plan(wanted: Json, plan: Plan) -> Json:
    """Each statement names its files, and makes a commit."""
    trino = Trino(wanted)
    trino.aim_at(plan.target_bytes, check_table(trino, wanted, True))

    def fits(groups: list[Group]) -> bool:
        paths = [path for group in groups for path in group.files]
        return (len(paths) <= FILES_MAX and sum(map(len, paths)) <= PATH_CHARACTERS_MAX
                and sum(group.size for group in groups) <= plan.batch_bytes)

    def tell(size: int, done: int, total: int) -> None:
        plan.tell(size * done / max(total, 1))

    pieces = [piece for group in plan.groups for piece in slices(group)]
    for batch in tarn_task.batches(pieces, fits):
        size = sum(group.size for group in batch)
        paths = ", ".join(literal(path) for group in batch for path in group.files)
        plan.begin(size)
        made = trino.optimize(ANY_SIZE, f'"$path" IN ({paths})', functools.partial(tell, size))
        plan.done += size
        if not made:
            plan.result["lost-groups"] += len(batch)
            continue
        done = changes(*made)
        if done["rewritten-bytes"] > size:
            raise Stop(f"Trino has rewritten {done['rewritten-bytes']} bytes, and was given {size}")
        plan.count(done["rewritten-data-files"], done["rewritten-bytes"], done["added-data-files"],
                   int(made[1].get("added-files-size", 0)), 1)
        plan.result.update({key: done[key] for key in ("snapshot-id", "after")})
    plan.tell()
    return plan.outcome(trino.engine())


def check(wanted: Json, is_planned: bool) -> None:
    """Refuses what Trino would do in another way than asked."""
    if wanted.get("strategy", "binpack") != "binpack" or wanted.get("sort-order"):
        raise Stop("Trino sorts by the table's own order (sorted_by) alone")
    if is_planned and wanted.get("output-spec-id") is not None:
        raise Stop("Trino writes into the table's current spec, and takes no output-spec-id")
    if not is_planned and wanted.get("where") is not None:
        tarn_where.check(wanted["where"])


def compact(wanted: Json, plan: Plan | None) -> Json:
    """The result of the task."""
    try:
        return compact_table(wanted) if plan is None else compact_plan(wanted, plan)
    except OSError as why:
        raise Stop(f"Trino does not answer: {why}. Check the worker's TRINO_URI", AGAIN) from why


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(AGAIN))
    sys.exit(tarn_task.main("trino", check, compact))
