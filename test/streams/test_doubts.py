# SPDX-License-Identifier: Apache-2.0
"""A pipeline says when a new definition or a deleted topic may make its tables differ."""

import json
from typing import Any

from harness import expect
from streams import PATIENCE_S, Streams, ids, lake, put, reporting_lake, tarn
from waiting import until


def doubts(here: Streams, name: str, **members: Any) -> str:
    """Replaces these members of the definition, and answers what the pipeline then says."""
    definition = here.manage("GET", f"/{name}")["definition"]
    definition |= {key.replace("_", "-"): value for key, value in members.items()}
    seen = here.manage("PUT", f"/{name}", definition)
    here.manage("POST", f"/{name}/resume", {"from": "filled"})
    return str(seen.get("unfilled", ""))


def test_another_topic_is_told_by_the_command(group: Any) -> None:
    with lake(group) as here:
        def replace() -> str:
            return tarn(here, "create", "t", "--replace", "--brokers", here.broker.address, "--key",
                        "id", "--topic", new, "--table", "db.t", "--freshness", "1s")
        old, new = here.topic(), here.topic()
        here.broker.produce(new, [put(1, plan="older")])
        here.broker.produce(old, [put(1, plan="later")])
        here.pipeline("t", old, key=["id"])
        here.committed("t", 1)
        said = replace()
        expect("may differ" in said and f"no longer reads {old}" in said, said)
        expect(here.asked("t", "differs")["messages"] == 1, "it reads nothing before the answer")
        tarn(here, "resume", "t", "--from", "same")
        expect("unfilled" in here.committed("t", 2), "a commit does not end the report")
        expect(here.rows("t") == [{"id": 1, "plan": "older"}], here.rows("t"))
        expect("may differ" not in tarn(here, "resume", "t", "--from", "filled"), "it is answered")
        expect("may differ" not in replace(), "the same definition is no news")
        here.broker.produce(new, [put(2, plan="next")])
        here.committed("t", 3)
        expect("task.failed" not in here.workers[0].said(), here.workers[0].said())


def test_other_tables_are_told_and_other_names_are_not(group: Any) -> None:
    with reporting_lake(group) as here:
        first, second = here.topic(), here.topic()
        for topic in (first, second):
            here.broker.produce(topic, [put(1, shop="a", land="b")])
        here.broker.produce(first, [{"key": json.dumps({"id": 1}), "value": "junk"}])
        own_table = second.replace("-", "_")
        here.pipeline("each", None, topics=[first, second], key=["id"], table="x_{topic}")
        here.pipeline("one", second, key=["id"], table=own_table)
        here.pipeline("routed", second, key=["id", "shop", "land"], route_by="shop",
                      table="routed_{route}")
        for name, offsets in {"each": 3, "one": 1, "routed": 1}.items():
            here.committed(name, offsets)
            here.manage("POST", f"/{name}/pause")
        told = doubts(here, "one", table="{topic}")
        here.catalog.rename_table(f"db.{own_table}", "db.renamed")
        told += doubts(here, "one", table="renamed")
        expect(not told, f"the table is the same: {told}")
        for name, members, words in (
                ("each", {"rejected_table": "other"}, "former rejected table each_rejected"),
                ("each", {"rejected_table": "each_rejected"}, "a replay may undo"),
                ("each", {"topics": None, "topic_pattern": first}, "a new topic-pattern"),
                ("each", {"table": f"x_{own_table}"}, "got another table"),
                ("routed", {"route_by": "land"}, "another route-by")):
            told = doubts(here, name, **members)
            expect(words in told, f"{members}: {told}")


def test_a_topic_of_a_pattern_that_is_deleted_is_told_with_or_without_a_lag(group: Any) -> None:
    def delete(topic: str) -> Any:
        admin.delete_topics([topic])[topic].result(PATIENCE_S)
        until(lambda: topic not in admin.list_topics().topics, "the topic is gone")
        here.manage("POST", "/t/resume")
        return here.until("t", lambda seen: any(
            each["topic"] == topic and each.get("dormant") for each in seen["partitions"]),
            "its partition is dormant")
    with reporting_lake(group) as here:
        admin, (kept, read, unread) = here.broker.admin(), (here.topic() for _ in range(3))
        for topic in (kept, read, unread):
            here.broker.produce(topic, [put(1, plan="a")])
        here.pipeline("t", None, topic_pattern=f"{kept}|{read}|{unread}", key=["id"],
                      table="{topic}")
        here.committed("t", 3)
        told = str(delete(read).get("unfilled"))
        expect(f"no longer list {read}" in told, f"a last message may have come: {told}")
        here.manage("POST", "/t/resume", {"from": "filled"})
        here.manage("POST", "/t/pause")
        here.broker.produce(unread, [put(1)])
        told = str(delete(unread).get("unfilled"))
        expect(f"no longer list {unread}" in told and read not in told, told)
        here.broker.produce(here.broker.create_topic(unread, 1), [put(2, plan="a")])
        here.until("t", lambda seen: seen.get("question", {}).get("kind") == "topic-changed",
                   "a topic that comes back is noticed")
        here.manage("POST", "/t/resume", {"from": "earliest"})
        here.until("t", lambda seen: seen["messages"] == 4, "the new topic is read")
        expect(ids(here.rows(unread.replace("-", "_"))) == [1, 2], "it has the rows of both")


def test_a_new_pattern_does_not_hide_a_deleted_topic(group: Any) -> None:
    with lake(group) as here:
        admin, (kept, deleted) = here.broker.admin(), (here.topic() for _ in range(2))
        for topic in (kept, deleted):
            here.broker.produce(topic, [put(1, plan="a")])
        here.pipeline("t", None, topic_pattern=f"{kept}|{deleted}")
        here.committed("t", 2)
        here.manage("POST", "/t/pause")
        here.broker.produce(deleted, [put(2, plan="unread")])
        admin.delete_topics([deleted])[deleted].result(PATIENCE_S)
        told = doubts(here, "t", topic_pattern=f"{kept}|{deleted}|another")
        expect("a topic that was deleted" in told, told)
