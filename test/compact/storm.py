# SPDX-License-Identifier: Apache-2.0
"""Writers that append and delete without pause while the table is compacted again and again.

Each writer owns some keys and knows what they must be. A commit that was refused is tried again,
so at the end every row is there exactly once, with its last value, or gone.
"""

import random
import signal
import threading
import time

import duckdb
import pyarrow as pa
from pyiceberg.exceptions import CommitFailedException

SCHEMA = pa.schema([("id", pa.int64()), ("value", pa.int64())])


COMMITS = 5  # of each writer at least, however slow the machine is
LIMIT_S = 300  # for them


class Weather:
    """A storm lasts some seconds, and until each of its writers has made some commits."""

    def __init__(self, seconds):
        self.until, self.writers = time.monotonic() + seconds, []

    def is_stormy(self):
        """Whether everybody goes on."""
        late_s = time.monotonic() - self.until
        return late_s < 0 or (late_s < LIMIT_S and any(
            writer.done < COMMITS and writer.error is None for writer in self.writers))


class Writer(threading.Thread):
    """One client; `rows` is what its keys must be."""

    def __init__(self, lake, table, number, weather, version):
        super().__init__(name=f"writer-{number}", daemon=True)
        self.lake, self.table, self.number, self.weather = lake, table, number, weather
        self.dice, self.version = random.Random(number), version
        self.rows, self.next_key = {}, number * 10 ** 9
        self.done, self.refused, self.error = 0, 0, None

    def run(self):
        try:
            with self.lake.duckdb() as engine:
                self._work(engine, self.lake.pyiceberg())
        except Exception as error:  # told by who waits for this thread
            self.error = error

    def _work(self, engine, catalog):
        while self.weather.is_stormy():
            if self.rows and self.dice.random() < 0.4:
                self._replace(engine)
            else:
                self._append(catalog, engine)
            self.done += 1

    def _fresh(self, count):
        keys = range(self.next_key, self.next_key + count)
        self.next_key += count
        return {key: self.dice.randrange(10 ** 6) for key in keys}

    def _append(self, catalog, engine):
        rows = self._fresh(self.dice.randint(1, 50))
        data = pa.table({"id": list(rows), "value": list(rows.values())}, schema=SCHEMA)
        if self.version > 2:  # PyIceberg does not write it
            engine.register("given_rows", data)
            self._commit(engine, [f"INSERT INTO lake.ns.{self.table} SELECT * FROM given_rows"])
        while self.version == 2:
            try:
                catalog.load_table(("ns", self.table)).append(data)
                break
            except CommitFailedException:
                self.refused += 1
        self.rows.update(rows)

    def _replace(self, engine):
        """Some rows go and others get a new value, in one commit."""
        keys = self.dice.sample(sorted(self.rows), min(len(self.rows), self.dice.randint(1, 9)))
        changed = {key: self.dice.randrange(10 ** 6) for key in keys[:len(keys) // 2]}
        name = f"lake.ns.{self.table}"
        statements = [f"DELETE FROM {name} WHERE id IN ({','.join(map(str, keys))})"]
        if changed:
            values = ",".join(f"({key},{value})" for key, value in changed.items())
            statements.append(f"INSERT INTO {name} VALUES {values}")
        self._commit(engine, statements)
        for key in keys:
            del self.rows[key]
        self.rows.update(changed)

    def _commit(self, engine, statements):
        """All or nothing, again until it worked."""
        while True:
            try:
                engine.execute("BEGIN")
                for statement in statements:
                    engine.execute(statement)
                engine.execute("COMMIT")
                break
            except duckdb.Error as error:
                if "409" not in str(error) and "onflict" not in str(error):
                    raise
                self.refused += 1
                try:
                    engine.execute("ROLLBACK")
                except duckdb.Error:
                    pass  # the failed commit has ended it


class Nemesis(threading.Thread):
    """Kills workers with signal 9, and pauses others for longer than their lease; but not the
    last one."""

    def __init__(self, lake, weather, seed):
        super().__init__(name="nemesis", daemon=True)
        self.lake, self.weather, self.dice = lake, weather, random.Random(seed)
        self.kills = self.pauses = 0

    def run(self):
        while self.weather.is_stormy():
            worker = self.lake.world.worker()
            time.sleep(self.dice.uniform(1, 3))
            if self.dice.random() < 0.5:
                worker.kill()
                self.kills += 1
            else:  # it wakes up beside its successors; the end of the test ends it
                worker.pause()
                threading.Timer(self.dice.uniform(1, 15), worker.signal,
                                [signal.SIGCONT]).start()
                self.pauses += 1
        self.lake.world.worker()  # for what is still to be done
