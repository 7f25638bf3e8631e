# SPDX-License-Identifier: Apache-2.0
"""A table ruined by hundreds of tiny commits, as streams write them, heals by itself.

That is what happens to every table; here it is forbidden until the ruin has been measured.
"""

import time

import engines

APPENDS, HEALED_WITHIN_S = 500, 180


def _cost(table, connection, name):
    """Files of the table, their bytes, and the seconds that one question takes."""
    files = [task.file for task in table.scan().plan_files()]
    begin = time.monotonic()
    answer = connection.execute(f"SELECT count(*), sum(amount) FROM {name}").fetchone()
    return len(files), sum(file.file_size_in_bytes for file in files), \
        time.monotonic() - begin, answer


def _wait_for_compaction(step, catalog, name, before):
    deadline = time.monotonic() + HEALED_WITHIN_S
    while True:
        table = catalog.load_table(name)
        files = int(table.current_snapshot().summary["total-data-files"])
        if files < before // 10:
            return table
        step.check(f"it is healed within {HEALED_WITHIN_S} s", time.monotonic() < deadline,
                   f"{files} files are left")
        time.sleep(0.1)


def heal(report, catalog, uri, warehouse, namespace):
    """Two steps: the ruin, and what becomes of it."""
    name = f"lake.{namespace}.clicks"
    with report.step(f"Ruin a table: {APPENDS} commits of one row each") as step:
        with engines.duckdb_connection(uri, warehouse) as connection:
            connection.execute(f"CREATE TABLE {name} (id BIGINT, amount BIGINT) "
                               "WITH ('maintenance.enabled'='false')")
            for i in range(APPENDS):
                step.progress(i, APPENDS, "commits")
                connection.execute(f"INSERT INTO {name} VALUES ({i}, {i * 7})")
        table = catalog.load_table((namespace, "clicks"))
        with engines.duckdb_connection(uri, warehouse) as connection:
            files, size, seconds, answer = _cost(table, connection, name)
        step.check("every row is there", answer == (APPENDS, sum(range(APPENDS)) * 7), answer)
        step.note(f"{files} files, {size / 1024:.0f} KiB; a sum over them takes {seconds:.2f} s")
    with report.step("Turn maintenance on, and wait for the compaction") as step:
        with table.transaction() as change:
            change.set_properties({"maintenance.enabled": "true"})
        table = _wait_for_compaction(step, catalog, (namespace, "clicks"), files)
        with engines.duckdb_connection(uri, warehouse) as connection:
            left, small, faster, same = _cost(table, connection, name)
        step.check("the same rows", same == answer, same)
        step.note(f"{files} files became {left}, {size / 1024:.0f} KiB became "
                  f"{small / 1024:.0f} KiB; the sum takes {faster:.2f} s instead of {seconds:.2f}")
