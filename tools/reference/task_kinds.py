# SPDX-License-Identifier: Apache-2.0
"""task-kinds.md: the rows of src/state/jobs/kinds.def."""

from collections.abc import Iterator

from markdown import filled, table
from source import Source

# The types of src/state/jobs/input.c, and the rights of src/state/jobs/kinds.h.
TYPES = {"text": "string", "name": "string", "levels": "array of strings", "flag": "boolean",
         "names": "array of strings, or one string with commas", "number": "integer",
         "time": "time", "real": "number", "object": "object",
         "filter": "string, or an expression of Iceberg's REST protocol"}
RIGHTS = {"MAINTAIN": "`maintain`", "ADOPT": "`alter` and `write`",
          "COPY": "`maintain` and `read`, and `create` in the target's namespace "
                  "(or `write` and `alter` on a copy that exists)",
          "MOVE": "`maintain`, `read` and `drop`, and `create` in the target's namespace",
          "REMOVE_ROWS": "`maintain` and `write` (a dry run needs only `maintain`)"}
QUEUES = {
    "WORKER_KIND": ("Tasks that workers run", "These tasks wait in the queue `tables`."),
    "LEADER_KIND": ("Tasks that the leader runs",
                    "These tasks wait in the queue `catalog`, and need no worker."),
    "OFFLOAD_KIND": (
        "Work that the leader hands to workers",
        "Only tarn creates these tasks, when the leader meets a "
        "[large table](../operations/large-tables.md). They wait in the queue `tables`. With "
        "access control, a worker needs `work` on the server and `maintain` on the warehouse to "
        "run them. If all workers stay busy for the time given below, the leader does the work "
        "itself. All of these kinds have the following fields.")}


def lines(source: Source) -> Iterator[str]:
    rows = source.rows("src/state/jobs/kinds.def")

    def fields(owner: str) -> Iterator[str]:
        own = [row.columns for row in rows
               if row.macro == "INPUT_FIELD" and owner in row.columns[0].split("|")]
        if own:
            yield from table(["Field", "Type", "Default", "Meaning"], (
                [f"`{name}`", TYPES[type_], filled(source, default), filled(source, about)]
                for _, name, type_, default, about in own))

    yield from ("", "## Fields of all kinds", *fields("OF_ALL"))
    for macro, (title, introduction) in QUEUES.items():
        yield from ("", f"## {title}", "", introduction)
        if macro == "OFFLOAD_KIND":
            yield from fields("OF_OFFLOADED")
        for id_, name, _, *rest, about in (row.columns for row in rows if row.macro == macro):
            yield from ("", f"### {name}", "", filled(source, about), "")
            if macro == "OFFLOAD_KIND":
                yield f"Time that it waits for a busy worker: {rest[1]} seconds."
            else:
                yield f"Privileges: {RIGHTS[rest[0]]}."
            yield from fields(f"OF({id_})")
