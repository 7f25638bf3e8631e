# SPDX-License-Identifier: Apache-2.0
"""Debezium with its default settings on real databases: random changes of rows and of tables, while
workers, the node and Kafka Connect are killed. Each table then equals its source, or the pipeline
says where it does not. SEED chooses other changes."""

import json
import os
import random
from typing import Any

import debezium
from confluent_kafka import Consumer, TopicPartition
from harness import Skip, expect
from waiting import until
from streams import PATIENCE_S, Streams, reporting_lake

SEED = int(os.environ.get("SEED", "1"))
MANUAL = os.path.join(os.path.dirname(__file__), "..", "..", "docs/reference/cdc.md")
KEYS, ROUNDS = 40, 6
# Besides changes of rows, each table gets these, one a round. `calm` must end equal.
ALTERS = {"calm": ["add", "add", "drop", "widen"], "moved": ["add"],
          "filled": ["default", "rename"], "retyped": ["retype"], "rekeyed": ["key"]}


class Table:
    def __init__(self, name: str, chance: random.Random, is_postgres: bool) -> None:
        self.name, self.chance, self.is_postgres = name, chance, is_postgres
        self.columns = {"n": "int", "note": "text", "price": "decimal(9, 2)", "big": "text",
                        "extra": "int"}
        self.keys: set[int] = set()
        self.alters = ALTERS[name] + [""] * (ROUNDS - len(ALTERS[name]))
        chance.shuffle(self.alters)

    def create(self) -> str:
        columns = ", ".join(f"{name} {kind}" for name, kind in self.columns.items())
        return (f"CREATE TABLE {self.name} (id int PRIMARY KEY, tenant int NOT NULL, {columns});"
                + self.changes(KEYS))

    def value(self, column: str) -> str:
        kind, chance = self.columns[column], self.chance
        if chance.random() < 0.15 and column != "given":  # Connect would send its default
            return "NULL"
        if column == "big":  # PostgreSQL keeps it outside of its row
            return f"'{chance.randbytes(3000).hex()}'"
        if kind == "text":
            return f"'Åse {chance.randrange(1000)}'"
        return str({"int": chance.randrange(-999, 999), "bigint": chance.randrange(1 << 40)}.get(
            kind, chance.randrange(10 ** 6) / 100))

    def change(self) -> str:
        key, other, luck = *self.chance.sample(range(KEYS), 2), self.chance.random()
        if key not in self.keys:
            self.keys.add(key)
            return (f"INSERT INTO {self.name} (id, tenant, {', '.join(self.columns)}) "
                    f"VALUES ({key}, 1, {', '.join(map(self.value, self.columns))});")
        if luck < 0.2:
            self.keys.remove(key)
            return f"DELETE FROM {self.name} WHERE id = {key};"
        if luck < 0.5 and self.name == "moved" and other not in self.keys:
            self.keys ^= {key, other}
            return f"UPDATE {self.name} SET id = {other} WHERE id = {key};"
        column = self.chance.choice(list(self.columns))
        return f"UPDATE {self.name} SET {column} = {self.value(column)} WHERE id = {key};"

    def changes(self, count: int) -> str:
        return "\n".join(self.change() for _ in range(count))

    def retype(self, column: str, kind: str) -> str:
        self.columns[column] = kind
        return f"ALTER {column} TYPE {kind}" if self.is_postgres else f"MODIFY {column} {kind}"

    def alter(self) -> str:
        what, new = self.alters.pop(), f"c{len(self.alters)}"
        if what == "add":
            self.columns[new] = "text"
            words = f"ADD {new} text"
        elif what == "default":
            self.columns["given"] = "int"
            words = "ADD given int DEFAULT 7"
        elif what == "drop":
            del self.columns["extra"]
            words = "DROP extra"
        elif what == "rename":
            self.columns["remark"] = self.columns.pop("note")
            words = "RENAME COLUMN note TO remark"
        elif what in ("widen", "retype"):
            words = self.retype("n", "bigint" if what == "widen" else "text")
        elif what == "key":
            old = "CONSTRAINT rekeyed_pkey" if self.is_postgres else "PRIMARY KEY"
            words = f"DROP {old}, ADD PRIMARY KEY (id, tenant)"
        else:
            return ""
        return f"ALTER TABLE {self.name} {words};"

    def differences(self, rows: list[dict[str, Any]],
                    source: debezium.Database) -> dict[int, set[str]]:
        """The columns that differ, for each key."""
        names = ["id", "tenant", *self.columns]
        cast = "text" if self.is_postgres else "char"
        cells = ", ".join(f"coalesce(CAST({name} AS {cast}), 'None')" for name in names)
        lines = source.sql(f"SELECT concat_ws('|', {cells}) FROM {self.name}").splitlines()
        owed = {int(line.split("|")[0]): line.split("|") for line in lines}
        read = {row["id"]: [str(row.get(name)) for name in names] for row in rows}
        expect(owed and len(read) == len(rows), f"{self.name} has a key twice")
        expect("__debezium" not in str(rows), f"{self.name} has a placeholder")
        found = {key: {name for at, name in enumerate(names)
                       if key not in owed or key not in read or owed[key][at] != read[key][at]}
                 for key in owed.keys() | read.keys()}
        return {key: columns for key, columns in found.items() if columns}


def until_commit(here: Streams, before: int) -> None:
    seen = here.until("db", lambda seen: seen["commits"] > before or seen["state"] == "blocked",
                      "it commits")
    if seen["state"] == "blocked":
        expect(seen["question"]["kind"] == "key-changed", seen["question"])
        here.manage("POST", "/db/resume", {"from": "same"})


def until_read(here: Streams, source: debezium.Database, prefix: str) -> Any:
    """Follows each change of a key. The last change of the database is a row of `done`."""
    source.sql("INSERT INTO done VALUES (1)")
    consumer = Consumer({"bootstrap.servers": here.broker.address, "group.id": "ends"})

    def end(name: str) -> int:
        return int(consumer.get_watermark_offsets(
            TopicPartition(f"{prefix}.public.{name}", 0), PATIENCE_S)[1])

    def is_read() -> bool:
        seen = here.manage("GET", "/db")
        if seen["state"] == "blocked":
            expect(seen["question"]["kind"] == "key-changed" and
                   seen["question"]["topic"].endswith("rekeyed"), seen["question"])
            here.manage("POST", "/db/resume", {"from": "same"})
        return end("done") > 0 and (sum(each["next"] for each in seen["partitions"]) ==
                                    sum(map(end, [*ALTERS, "done"])))
    try:
        until(is_read, "all events are committed", 2 * PATIENCE_S)
    except AssertionError as late:
        raise AssertionError(f"{late}: {here.manage('GET', '/db')}") from None
    finally:
        consumer.close()
    return here.manage("GET", "/db")


def check(here: Streams, source: debezium.Database, table: Table, state: Any, prefix: str) -> None:
    name, stored = table.name, f"{prefix}_public_{table.name}"
    rejected = here.rows("db_rejected") if state["rejected"] else []
    expect(len(rejected) == state["missing-changes"], state)
    lacking = {json.loads(row["_kafka_key"])["payload"]["id"] for row in rejected
               if row["_kafka_topic"].endswith(name)}
    unfilled = {column for each in state.get("unfilled", []) if each["table"] == stored
                for column in each["columns"].split(", ")}
    differences = table.differences(here.rows(stored), source)
    silent = {key: columns for key, columns in differences.items()
              if key not in lacking and columns - unfilled}
    expect(not silent, f"seed {SEED}: {name} differs without a word in {silent}: {state}")
    if name in ("calm", "rekeyed") or (name == "moved" and not table.is_postgres):
        expect(not differences and not lacking and (name != "rekeyed" or not unfilled),
               f"seed {SEED}: {name} {differences} {lacking} {unfilled}")
    if name == "filled":
        # The delete of the key 0 has the default of `given`, as if that were its replica identity.
        expect({"given", "remark"} <= unfilled <= {"given", "remark", "note", "*", "id"}, unfilled)


def follow(group: Any, kind: type[debezium.Database], prefix: str) -> None:
    chance = random.Random(SEED)
    tables = [Table(name, chance, kind is debezium.PostgreSQL) for name in ALTERS]
    kills = ["worker", "worker", "worker", "node", "connect", ""]
    chance.shuffle(kills)
    with reporting_lake(group) as here, debezium.source(kind) as source:
        source.sql("CREATE TABLE done (id int PRIMARY KEY);" +
                   "".join(table.create() for table in tables))
        for topic in (prefix, *(f"{prefix}.public.{name}" for name in (*ALTERS, "done"))):
            here.broker.create_topic(topic)
        source.connect(here.broker, {prefix: {}})
        here.pipeline("db", None, topic_pattern=rf"{prefix}\.public\..*", table="{topic}",
                      format="debezium")
        for kill in kills:
            before = here.manage("GET", "/db")["commits"]
            source.sql("".join(table.changes(30) + table.alter() + table.changes(10)
                               for table in tables))
            until_commit(here, before)
            source.sql("".join(table.changes(10) for table in tables))
            if kill == "worker":
                here.workers[0].kill()
                here.workers[0].launch()
            elif kill == "node":
                here.world.kill()
                here.world.start()
            elif kill == "connect":
                source.kill_connect()
        state = until_read(here, source, prefix)
        for table in tables:
            check(here, source, table, state, prefix)


def test_postgresql(group: Any) -> None:
    if not debezium.JARS:
        raise Skip("TARN_DEBEZIUM is not set")
    follow(group, debezium.PostgreSQL, "pg")


def test_postgresql_keys_that_do_not_name_their_row(group: Any) -> None:
    if not debezium.JARS:
        raise Skip("TARN_DEBEZIUM is not set")
    cases = {  # the key's kind, the replica identity, a change, its messages, the reason
        "shifted": ("DEFERRABLE", "FULL", "UPDATE {} SET id = id + 1", 9, "DEFERRABLE"),
        "doubled": ("INITIALLY DEFERRED", "FULL", "BEGIN; INSERT INTO {0} VALUES (2, 9);"
                    "DELETE FROM {0} WHERE code = 20; COMMIT", 3, "DEFERRABLE"),
        "indexed": ("", "USING INDEX indexed_code_key", "DELETE FROM {} WHERE id = 2", 2,
                    "REPLICA IDENTITY"),
        "lowered": ("", "FULL", "UPDATE {} SET id = id - 1", 9, None),
        "plain": ("", "DEFAULT", "UPDATE {0} SET id = id - 1; DELETE FROM {0}", 15, None)}
    with reporting_lake(group) as here, debezium.source() as source:
        here.broker.create_topic("keys")
        for name, (kind, identity, *_) in cases.items():
            here.broker.create_topic(f"keys.public.{name}")
            source.sql(f"CREATE TABLE {name} (id int PRIMARY KEY {kind}, code int NOT NULL UNIQUE);"
                       f"ALTER TABLE {name} REPLICA IDENTITY {identity};"
                       f"INSERT INTO {name} VALUES (1, 10), (2, 20), (3, 30)")
        source.connect(here.broker, {"keys": {}})
        here.pipeline("db", None, topic_pattern=r"keys\.public\..*", table="{topic}",
                      format="debezium")
        messages = 3 * len(cases)
        for name, (_, _, change, count, why) in cases.items():
            here.committed("db", messages)
            source.sql(change.format(name))
            messages += count
            told = [each["why"] for each in here.committed("db", messages).get("unfilled", [])
                    if each["table"].endswith(name)]
            rows = [f"{row['id']}|{row['code']}" for row in here.rows(f"keys_public_{name}", "id")]
            is_equal = rows == source.sql(f"SELECT * FROM {name} ORDER BY id").split()
            expect(why in str(told) if why else is_equal and not told, f"{name}: {told} {rows}")


def test_postgresql_rows_without_their_events(group: Any) -> None:
    """With ExtractNewRecordState both changes lose rows, and no message shows it. Older releases
    of Debezium send no headers, as the connector `bare` does."""
    if not debezium.JARS:
        raise Skip("TARN_DEBEZIUM is not set")
    flat = {"transforms": "flat",
            "transforms.flat.type": "io.debezium.transforms.ExtractNewRecordState"}
    connectors = {"flat": flat, "bare": flat | {"extended.headers.enabled": "false"}}
    cases = {  # the key's kind, the replica identity, and a change
        "doubled": ("INITIALLY DEFERRED", "FULL", "BEGIN; INSERT INTO doubled VALUES (2, 9);"
                    "DELETE FROM doubled WHERE code = 20; COMMIT"),
        "indexed": ("", "USING INDEX indexed_code_key", "DELETE FROM indexed WHERE id = 2")}
    with reporting_lake(group) as here, debezium.source() as source:
        for name, (kind, identity, _) in cases.items():
            source.sql(f"CREATE TABLE {name} (id int PRIMARY KEY {kind}, code int NOT NULL UNIQUE);"
                       f"ALTER TABLE {name} REPLICA IDENTITY {identity};"
                       f"INSERT INTO {name} VALUES (1, 10), (2, 20)")
        for prefix in connectors:
            for topic in (prefix, *(f"{prefix}.public.{name}" for name in cases)):
                here.broker.create_topic(topic)
        source.connect(here.broker, connectors)
        here.pipeline("db", None, topic_pattern=r"(flat|bare)\.public\..*", table="{topic}",
                      key=["id"])
        tables = {f"{prefix}_public_{name}": name for prefix in connectors for name in cases}
        told = {each["table"] for each in here.committed("db", 8).get("unfilled", [])
                if "ExtractNewRecordState" in each["why"]}
        expect(told == set(tables), f"it tells before any row is lost: {told}")
        for _, _, change in cases.values():
            source.sql(change)
        expect(len(here.committed("db", 14)["unfilled"]) == len(tables), "it still tells")
        for table, name in tables.items():
            rows = [f"{row['id']}|{row['code']}" for row in here.rows(table, "id")]
            expect(rows != source.sql(f"SELECT * FROM {name} ORDER BY id").split(),
                   f"the warning is needed for {table}")


def test_the_manuals_query_lists_the_unsafe_tables_of_postgresql(_: Any) -> None:
    if not debezium.JARS:
        raise Skip("TARN_DEBEZIUM is not set")
    tables = {  # the constraints, and the replica identity
        "safe_plain": ("PRIMARY KEY (id)", "DEFAULT"), "safe_full": ("PRIMARY KEY (id)", "FULL"),
        "safe_wider": ("PRIMARY KEY (id), CONSTRAINT {} UNIQUE (n, id)", "USING INDEX {}"),
        "safe_covering": ("PRIMARY KEY (id) INCLUDE (n), CONSTRAINT {} UNIQUE (id)",
                          "USING INDEX {}"),
        "deferred": ("PRIMARY KEY (id) DEFERRABLE", "FULL"),
        "other": ("PRIMARY KEY (id), CONSTRAINT {} UNIQUE (n)", "USING INDEX {}"),
        "included": ("PRIMARY KEY (id), CONSTRAINT {} UNIQUE (n) INCLUDE (id)", "USING INDEX {}"),
        "dropped": ("PRIMARY KEY (id), CONSTRAINT {} UNIQUE (n, id)", "USING INDEX {}"),
        "without": ("PRIMARY KEY (id)", "NOTHING"), "keyless": ("UNIQUE (id)", "FULL")}
    with debezium.source() as source, open(MANUAL, encoding="utf-8") as manual:
        for name, (constraints, identity) in tables.items():
            source.sql(f"CREATE TABLE {name} (id int NOT NULL, n int NOT NULL, big text, "
                       f"{constraints}); ALTER TABLE {name} REPLICA IDENTITY {identity}"
                       .replace("{}", f"{name}_index"))
        source.sql("ALTER TABLE dropped DROP CONSTRAINT dropped_index")
        listed = source.sql(manual.read().split("```text")[1].split("```")[0]).split()
        expect(set(listed) == {name for name in tables if not name.startswith("safe")}, listed)


def test_mariadb(group: Any) -> None:
    if not debezium.JARS or not debezium.MARIADB:
        raise Skip("TARN_DEBEZIUM or TARN_MARIADB is not set")
    follow(group, debezium.MariaDB, "maria")
