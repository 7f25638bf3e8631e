# SPDX-License-Identifier: Apache-2.0
"""What a pipeline makes of messages: tables, columns, schemas, and the rejected table."""

import datetime
import json
import sys
from typing import Any

import files
import pyarrow
import pyarrow.parquet
import runner
from harness import expect
from pyiceberg.types import StringType
from waiting import until
from streams import ids, lake, numbered

sys.path.append(str(runner.ROOT / "test/openapi"))

import proxy  # noqa: E402

NOON = datetime.datetime(2026, 1, 31, 12, tzinfo=datetime.timezone.utc)


def test_a_table_is_made_with_the_parts_of_messages(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic(2)
        row = {"id": 1, "at": "2026-01-31T12:00:00Z", "price": 2.5, "tags": ["a", "b"],
               "user": {"name": "Åse", "is_new": True}}
        here.broker.produce(topic, [
            {"value": json.dumps(row), "partition": 1, "key": b"\xff1", "timestamp": 1769860800000,
             "headers": [("trace", b"a1"), ("trace", None), ("raw", b"\xff")]},
            {"value": '{"id": 2}', "partition": 0}])
        here.pipeline("t", topic,
                      columns=["topic", "partition", "offset", "timestamp", "key", "headers"])
        state = here.committed("t", 2)
        expect((state["rows"], state["rejected"]) == (2, 0), state)
        first, second = here.rows("t", "id")
        headers = json.loads(first.pop("_kafka_headers"))
        expect(first == {**row, "at": NOON, "_kafka_topic": topic, "_kafka_partition": 1,
                         "_kafka_offset": 0, "_kafka_timestamp": NOON, "_kafka_key": b"\xff1"},
               first)
        expect(headers == [{"key": "trace", "value": "a1"}, {"key": "trace", "value": None},
                           {"key": "raw", "value-base64": "/w=="}], headers)
        expect([second[name] for name in ("user", "_kafka_key", "_kafka_headers")] == [None] * 3,
               second)
        seen = here.tuples('SELECT "user".name, tags[2], price FROM lake.db.t WHERE id = 1')
        expect(seen == [("Åse", "b", 2.5)], seen)


def test_the_schema_grows_in_the_commit_that_needs_it(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.catalog.create_table("db.t", pyarrow.schema([("id", pyarrow.int32())]))
        here.pipeline("t", topic)
        here.broker.produce(topic, numbered(0, 3))
        here.committed("t", 3)
        here.broker.produce(topic, numbered(1 << 40, (1 << 40) + 1, place={"town": "Oslo"}))
        here.committed("t", 4)
        table = here.table("t")
        expect(table.current_snapshot().schema_id == table.schema().schema_id != 0, table.metadata)
        rows = here.rows("t", "id")
        expect(rows[2:] == [{"id": 2, "place": None}, {"id": 1 << 40, "place": {"town": "Oslo"}}],
               rows)


def test_rows_are_checked_against_the_schema_of_their_commit(group: Any) -> None:
    with lake(group, workers=0) as here:
        topic = here.topic()
        table = here.catalog.create_table("db.t", pyarrow.schema([("id", pyarrow.int64()),
                                                                  ("town", pyarrow.string())]))
        here.broker.produce(topic, [*numbered(0, 1, town="Oslo"), *numbered(1, 2)])
        is_changed: list[bool] = []

        class Changer(proxy.Proxy):
            def between(self, asked: Any, ask: Any) -> Any:
                if b"add-snapshot" in asked.request_body and not is_changed:
                    is_changed.append(True)
                    with table.update_schema(allow_incompatible_changes=True) as change:
                        change.update_column("town", required=True)
                return super().between(asked, ask)
        changer = Changer(here.uri)
        here.worker(uri=changer.uri)
        here.pipeline("t", topic)
        here.committed("t", 2)
        changer.stop()
        expect(is_changed and not here.table("t").schema().find_field("town").required,
               "a required column has a null")


def test_tasks_that_find_different_columns_agree(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic(2)
        here.catalog.create_table("db.t", pyarrow.schema([("id", pyarrow.int64())]))
        here.broker.produce(topic, [{"value": json.dumps({"id": n, "ab"[n % 2]: n}),
                                     "partition": n % 2} for n in range(100)])
        here.pipeline("t", topic, tasks=2)
        here.committed("t", 100)
        rows = here.rows("t", "id")
        expect(rows == [{"id": n, "a": None, "b": None, "ab"[n % 2]: n} for n in range(100)], rows)


def test_rejected_messages_are_kept_and_replayed(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.catalog.create_table("db.t", pyarrow.schema([("id", pyarrow.int64())]))
        here.broker.produce(topic, ['{"id": 1}', b'{"id": \xff', '{"id": 3, "note": "new"}',
                                    {"value": None, "key": "gone"}, '{"id": 4.5}', '{"id": 6}'])
        here.pipeline("t", topic, evolve_schema=False)
        state = here.committed("t", 6)
        expect((state["rows"], state["rejected"]) == (2, 3), state)
        expect(ids(here.rows("t")) == [1, 6], "the good ones")
        rejected = here.rows("t_rejected", "_kafka_offset")
        expect([(row["_kafka_offset"], row["_kafka_value"]) for row in rejected] == [
            (1, b'{"id": \xff'), (2, b'{"id": 3, "note": "new"}'), (4, b'{"id": 4.5}')], rejected)
        expect("note" in rejected[1]["reason"] and "4.5" in rejected[2]["reason"], rejected)

        with here.table("t").update_schema() as update:
            update.add_column("note", StringType())
        for _ in range(2):
            here.manage("POST", "/t/replay", {})
            here.until("t", lambda seen: not seen["replay-wanted"], "the replay has ended")
            expect(here.rows("t", "id")[1] == {"id": 3, "note": "new"}, "the mended one")
            expect(ids(here.rows("t")) == [1, 3, 6], "each once")
            left = here.tuples("SELECT _kafka_offset FROM lake.db.t_rejected ORDER BY 1")
            expect(left == [(1,), (4,)], left)


def test_partitioned_and_sorted(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic(3)
        here.broker.produce(topic, [
            json.dumps({"id": n * 37 % 300, "at": f"2026-01-0{1 + n % 3}T10:00:00Z"})
            for n in range(300)])
        here.pipeline("t", topic, partition_by=["day(at)"], sort_by=["id desc"])
        here.committed("t", 300)
        table = here.table("t")
        tasks = list(table.scan(row_filter="at >= '2026-01-03T00:00:00+00:00'").plan_files())
        expect(sum(task.file.record_count for task in tasks) == 100, "one day is read alone")
        for task in table.scan().plan_files():
            found = pyarrow.parquet.read_table(files.opened(task.file.file_path))
            column = found["id"].to_pylist()
            expect(column == sorted(column, reverse=True), column)
        expect(ids(here.rows("t")) == list(range(300)), "each once")


def test_a_large_file_is_committed_before_its_time(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 1))
        here.pipeline("t", topic, freshness_ms=86400000, file_bytes=20000)
        here.committed("t", 1)
        here.broker.produce(topic, [json.dumps({"id": n, "hash": f"{hash(str(n)):x}"})
                                    for n in range(1, 30000)])
        here.until("t", lambda seen: seen["commits"] >= 3, "files are committed for their size")


def test_each_topic_of_a_pattern_has_its_table(group: Any) -> None:
    with lake(group) as here:
        first, other = here.topic(name="shop.a"), here.topic(name="shopping")
        here.broker.produce(first, numbered(0, 2))
        here.broker.produce(other, numbered(0, 9))
        here.pipeline("p", None, topic_pattern=r"shop\..*", table="of_{topic}")
        here.committed("p", 2)
        second = here.topic(name="shop.b")
        here.broker.produce(second, numbered(2, 5))
        here.committed("p", 5)
        names = ["of_" + each.replace(".", "_").replace("-", "_") for each in (first, second)]
        expect([ids(here.rows(name)) for name in names] == [[0, 1], [2, 3, 4]], "rows by topic")
        expect(len(here.catalog.list_tables("db")) == 2, "no other table")


def test_a_field_chooses_among_more_tables_than_one_commit_has(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [json.dumps({"id": n, "kind": f"k{n % 66}"}) for n in range(70)]
                            + ['{"id": 70}'])
        here.pipeline("p", topic, table="{route}", route_by="kind")
        state = here.committed("p", 71)
        expect((state["rows"], state["rejected"]) == (70, 1), state)
        expect([ids(here.rows(name)) for name in ("k0", "k65")] == [[0, 66], [65]], "rows by kind")
        expect("kind" in here.rows("p_rejected")[0]["reason"], "the reason")


def test_a_missing_table_is_waited_for(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, numbered(0, 3))
        here.pipeline("t", topic, create_tables=False)
        here.until_problem("t", "no table t")
        here.catalog.create_table("db.t", pyarrow.schema([("id", pyarrow.int64())]))
        here.committed("t", 3)
        here.until("t", lambda seen: not seen.get("problem"), "the problem is gone")


def test_rows_stay_whole_while_the_table_is_compacted(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.worker(queue="tables")
        here.pipeline("t", topic)
        count = 0

        def is_compacted() -> bool:
            nonlocal count
            here.broker.produce(topic, numbered(count, count + 10))
            count += 10
            here.committed("t", count)
            if count >= 50:
                here.tarn("table", "compact", "db.t")
            return any(each.summary.operation.value == "replace"
                       for each in here.table("t").snapshots())
        until(is_compacted, "a compaction has committed", 120)
        here.broker.produce(topic, numbered(count, count + 10))
        here.committed("t", count + 10)
        expect(ids(here.rows("t")) == list(range(count + 10)), "each once")
