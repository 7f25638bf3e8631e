# SPDX-License-Identifier: Apache-2.0
"""If a key changes its partition, its later message wins, or the pipeline says that it may not."""

import json
import shutil
import tempfile
import time
from pathlib import Path
from typing import Any

from confluent_kafka import TopicPartition
from confluent_kafka.admin import NewPartitions
from harness import expect
from streams import PATIENCE_S, ids, put, reporting_lake, restart
from waiting import until

LONG_AGO_MS = int(time.time() - 3600) * 1000


def test_a_key_in_several_partitions_is_told_and_its_later_message_wins(group: Any) -> None:
    """The new partition is read first, since the old one begins with many other keys."""
    with reporting_lake(group) as here:
        topic = here.topic(2)
        old = [*(put(key, plan="x" * 999) for key in range(10, 3000)),
               *(put(key, plan="old") for key in (1, 2, 3))]
        here.broker.produce(topic, [{**each, "partition": 0, "timestamp": 1000} for each in old])
        here.broker.produce(topic, [{**each, "partition": 1, "timestamp": 2000}
                                    for each in (put(1, plan="new"), put(2))])
        here.pipeline("t", topic, key=["id"])
        seen = here.committed("t", len(old) + 2)
        expect("several partitions" in seen["unfilled"][0]["why"], seen)
        here.manage("POST", "/t/resume", {"from": "filled"})
        here.broker.produce(topic, [{**put(3, plan="newer"), "partition": 1, "timestamp": 3000}])
        expect("unfilled" not in here.committed("t", len(old) + 3), "this move was in order")
        rows = here.tuples("SELECT id, plan FROM lake.db.t WHERE id < 10 ORDER BY id")
        expect(rows == [(1, "new"), (3, "newer")], rows)


def test_the_later_message_of_a_key_also_wins_in_a_new_task(group: Any) -> None:
    """The older messages come after the restart, as those of a backlog do. Their times fall."""
    def at(partition: int, second: int, key: int, **row: Any) -> dict[str, Any]:
        return {"key": json.dumps({"id": key, "shop": "a"}), "partition": partition,
                "value": json.dumps({"id": key, "shop": "a", **row}) if row else None,
                "timestamp": start_ms + second * 1000}
    start_ms = int(time.time() - 3600) * 1000
    newer = [at(1, 100, 3, plan="new"), at(1, 900, 1, plan="new"), at(1, 901, 2)]
    older = [at(0, 800, 1, plan="old"), at(0, 801, 2, plan="old"), at(0, 50, 3, plan="old"),
             at(0, 51, 4, plan="only")]
    with reporting_lake(group) as here:
        topic, orderly, first, second = here.topic(2), here.topic(2), here.topic(), here.topic()
        here.broker.produce(topic, newer)
        here.broker.produce(orderly, newer)
        here.broker.produce(first, [each | {"partition": 0} for each in newer])
        here.pipeline("t", topic, key=["id"])
        here.pipeline("routed", topic, key=["id", "shop"], route_by="shop", table="routed_{route}")
        here.pipeline("merged", None, topics=[first, second], key=["id"])
        here.pipeline("orderly", orderly, key=["id"])
        names = ("t", "routed", "merged", "orderly")
        for name in names:
            here.committed(name, len(newer))
        restart(here, *names)
        here.broker.produce(topic, older)
        here.broker.produce(second, older)
        here.broker.produce(orderly, [at(0, 50 + key, key, plan="only") for key in range(4, 8)])
        for name in names:
            seen = here.committed(name, len(newer) + len(older))
            rows = [(row["id"], row["plan"])
                    for row in here.rows("routed_a" if name == "routed" else name, "id")]
            if name == "orderly":
                expect(len(rows) == 6 and "unfilled" not in seen, f"{rows} {seen}")
            else:
                expect(rows == [(1, "new"), (3, "new"), (4, "only")] and
                       "several partitions" in str(seen.get("unfilled")), f"{name}: {rows} {seen}")


def test_a_message_that_is_left_out_is_told_although_no_row_changes(group: Any) -> None:
    now_ms = int(time.time() * 1000)
    with reporting_lake(group) as here:
        topic = here.topic(2)
        here.broker.produce(topic, [put(1, plan="a") | {"partition": 1, "timestamp": now_ms}])
        here.pipeline("t", topic, key=["id"])
        here.committed("t", 1)
        here.broker.produce(topic, [put(1, plan="b") | {"partition": 0, "timestamp": now_ms - 1}])
        expect("several partitions" in str(here.committed("t", 2).get("unfilled")), "it is told")
        expect(here.rows("t") == [{"id": 1, "plan": "a"}], here.rows("t"))


def late(partition: int, ms: int, keys: range) -> list[dict[str, Any]]:
    return [put(key, ms=ms) | {"partition": partition, "timestamp": LONG_AGO_MS + ms}
            for key in keys]


def many_later_keys() -> list[dict[str, Any]]:
    """A task with 32 MiB has room for 65,536 keys, and forgets the ten oldest ones first."""
    messages = late(1, 0, range(-1, 0)) + late(1, 5000, range(10))
    for key in range(2000, 100_000, 100):
        messages += late(1, 6000 + key, range(key, key + 100))
    return messages


def test_a_backlog_with_more_keys_than_the_memory_takes(group: Any) -> None:
    """An older backlog comes last, as after an open transaction. No partition was added."""
    later, own_keys = many_later_keys(), late(0, 1000, range(10, 2000))
    backlogs = {"moved": late(0, 1000, range(10)) + own_keys, "orderly": own_keys,
                "in_time": late(0, 5001, range(10)) + own_keys}
    with reporting_lake(group, workers=0) as here:
        here.worker("--parallel", "8", "--memory", "256MiB")
        topics = {name: here.topic(2) for name in backlogs}
        for name, topic in topics.items():
            here.broker.produce(topic, later)
            here.pipeline(name, topic, key=["id"])
        restarted = [f"{name}_restarted" for name in ("moved", "orderly")]
        for name in restarted:
            here.pipeline(name, topics[name.removesuffix("_restarted")], key=["id"])
        for name in (*topics, *restarted):
            here.committed(name, len(later))
        restart(here, *restarted)
        for name, topic in topics.items():
            here.broker.produce(topic, backlogs[name])
        for name in (*topics, *restarted):
            backlog = backlogs[name.removesuffix("_restarted")]
            told = str(here.committed(name, len(later + backlog)).get("unfilled", ""))
            expect("backlog was too large" in told if "moved" in name else not told,
                   f"{name}: {told}")


def test_a_backlog_whose_order_cannot_be_checked_is_told(group: Any) -> None:
    """No key moves. One worker has too little scratch space, and the other one loses its files."""
    later, backlog = many_later_keys(), late(0, 1000, range(10, 20))
    with reporting_lake(group, workers=0) as here, tempfile.TemporaryDirectory() as scratch:
        topic = here.topic(2)
        here.broker.produce(topic, later)
        here.worker("--parallel", "2", "--memory", "64MiB", "--scratch-limit", "10MiB")
        names = ("dropped", "unread", "lost")
        for name in names:
            if name == "lost":  # the first worker is full by now
                here.worker("--parallel", "1", "--memory", "32MiB", "--scratch", scratch)
            here.pipeline(name, topic, key=["id"])
            expect("unfilled" not in here.committed(name, len(later)), name)
        restart(here, "unread")
        for folder in Path(scratch).glob("**/order-*"):
            shutil.rmtree(folder)
        here.broker.produce(topic, backlog)
        for name in names:
            told = str(here.committed(name, len(later + backlog)).get("unfilled"))
            expect("too far behind" in told, f"{name}: {told}")
            here.manage("POST", f"/{name}/resume", {"from": "filled"})
        here.broker.produce(topic, [put(1, ms=0) | {"partition": 1}])
        for name in names:
            expect("unfilled" not in here.committed(name, len(later + backlog) + 1), name)


def test_a_task_learns_the_order_of_keys_when_a_second_partition_comes(group: Any) -> None:
    with reporting_lake(group) as here:
        topic = here.topic()
        here.pipeline("t", topic, key=["id"])
        here.broker.produce(topic, late(0, 5000, range(1)))
        here.committed("t", 1)
        admin = here.broker.admin()
        admin.create_partitions([NewPartitions(topic, 2)])[topic].result(PATIENCE_S)
        here.until("t", lambda seen: len(seen["partitions"]) == 2, "it finds the second one")
        here.broker.produce(topic, late(1, 4000, range(1)))
        expect("several partitions" in str(here.committed("t", 2).get("unfilled")), "it is told")
        expect(here.rows("t") == [{"id": 0, "ms": 5000}], here.rows("t"))


def test_a_later_message_that_kafka_has_deleted_is_told(group: Any) -> None:
    """Kafka has deleted all committed messages of a partition, or only the first one."""
    cases = {"all": (2, 4000), "first": (1, 4000), "in_time": (1, 7000)}
    with reporting_lake(group) as here:
        admin = here.broker.admin()
        for name, (deleted, ms) in cases.items():
            topic = here.topic(2)
            here.broker.produce(topic, late(1, 5000, range(1)) + late(1, 6000, range(1, 2)))
            here.pipeline(name, topic, key=["id"])
            here.committed(name, 2)
            here.manage("POST", f"/{name}/pause")
            for done in admin.delete_records([TopicPartition(topic, 1, deleted)]).values():
                done.result(PATIENCE_S)
            here.broker.produce(topic, late(0, ms, range(1)))
            here.manage("POST", f"/{name}/resume")
            told = str(here.committed(name, 3).get("unfilled", ""))
            expect(not told if name == "in_time" else "had deleted" in told, f"{name}: {told}")


def test_a_later_message_that_has_reached_no_table_is_not_forgotten(group: Any) -> None:
    """It is a delete that comes before the table is made, or a change that is rejected."""
    def at(partition: int, ms: int, key: int, value: Any = "row") -> dict[str, Any]:
        row = json.dumps({"id": key, "shop": "a"})
        return {"key": row, "value": row if value == "row" else value, "partition": partition,
                "timestamp": LONG_AGO_MS + ms}
    routed = {"key": ["id", "shop"], "route_by": "shop", "table": "routed_{route}"}
    delete, rejected = [at(1, 5000, 1, None)], [at(1, 4000, 3), at(1, 5000, 1, "junk")]
    cases = {"deleted": delete, "routed": delete, "rejected": rejected, "restarted": rejected,
             "orderly": [at(1, 5000, 7, None)]}
    with reporting_lake(group, workers=0) as here:
        here.worker("--parallel", str(2 * len(cases)))
        topics = {name: here.topic(2) for name in cases}
        for name, later in cases.items():
            here.broker.produce(topics[name], later)
            here.pipeline(name, topics[name], **routed if name == "routed" else {"key": ["id"]})
        for name, later in cases.items():
            here.committed(name, len(later))
        restart(here, "restarted")
        for name in cases:
            here.broker.produce(topics[name], [at(0, 1000, 1), at(0, 1000, 2)])
        told = {name: "several partitions" in str(here.committed(name, len(later) + 2))
                for name, later in cases.items()}
        expect(told == {name: name != "orderly" for name in cases}, told)
        for table, keys in {"deleted": [2], "routed_a": [2], "orderly": [1, 2]}.items():
            expect(ids(here.rows(table)) == keys, f"{table}: {here.rows(table)}")


def test_a_later_message_in_a_deleted_topic_is_told(group: Any) -> None:
    with reporting_lake(group) as here:
        first, second = here.topic(name="twins"), here.topic(name="twins")
        here.broker.produce(first, late(0, 5000, range(1)))
        here.pipeline("t", None, topics=[first, second], key=["id"])
        here.committed("t", 1)
        here.manage("POST", "/t/pause")
        admin = here.broker.admin()
        admin.delete_topics([first])[first].result(PATIENCE_S)
        until(lambda: first not in admin.list_topics().topics, "the topic is gone")
        here.broker.produce(second, late(0, 4000, range(1)))
        here.manage("POST", "/t/resume")
        expect("had deleted" in str(here.committed("t", 2).get("unfilled")), "it is told")
