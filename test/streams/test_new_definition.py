# SPDX-License-Identifier: Apache-2.0
"""`tarn pipeline create --replace` says at once which tables may differ from their source."""

from typing import Any

from harness import expect
from streams import Streams, lake, put, tarn


def doubted(here: Streams, name: str, **members: Any) -> dict[str, str]:
    """Replaces these members of the definition, and returns the reason for each named table."""
    definition = here.manage("GET", f"/{name}")["definition"] | members
    seen = here.manage("PUT", f"/{name}", definition)
    return {each["table"]: each["why"] for each in seen.get("unfilled", [])}


def test_another_topic_or_table_is_told_by_the_command(group: Any) -> None:
    with lake(group) as here:
        def replace(topic: str, table: str) -> str:
            return tarn(here, "create", "t", "--replace", "--brokers", here.broker.address, "--key",
                        "id", "--topic", topic, "--table", table, "--freshness", "1s")
        old, new = here.topic(), here.topic()
        here.broker.produce(new, [put(1, plan="older")])
        here.broker.produce(old, [put(1, plan="later")])
        here.pipeline("t", old, key=["id"])
        here.committed("t", 1)
        said = replace(new, "db.t")
        expect("t: *: the pipeline's topics were changed" in said, said)
        expect("unfilled" in here.committed("t", 2), "a commit does not end the report")
        expect(here.rows("t") == [{"id": 1, "plan": "older"}], here.rows("t"))
        expect("may differ" not in tarn(here, "resume", "t", "--from", "filled"), "it is answered")
        expect("may differ" not in replace(new, "db.t"), "the same definition is no news")
        said = replace(new, "db.u")
        expect("warning: the pipeline keeps its offsets" in said, said)
        here.broker.produce(new, [put(2, plan="next")])
        expect("warning" not in here.committed("t", 3), "the first commit ends the warning")
        expect("task.failed" not in here.workers[0].said(), here.workers[0].said())


def test_only_the_tables_that_get_other_messages_are_named(group: Any) -> None:
    """Topics whose names differ only in `-` and `.` give their tables the same name."""
    with lake(group) as here:
        moved, kept, dropped = here.topic(), here.topic(), here.topic()
        heir = here.broker.create_topic(moved.replace("-", "."), 1)
        for topic in (moved, kept, dropped):
            here.broker.produce(topic, [put(1, shop="a", land="b")])
        here.pipeline("each", None, topics=[moved, kept, dropped], key=["id"], table="{topic}")
        here.pipeline("routed", kept, key=["id", "shop", "land"], route_by="shop",
                      table="routed_{route}")
        here.committed("each", 3)
        here.committed("routed", 1)
        expect(doubted(here, "each", topics=[moved, kept]) == {}, "no other topic has that table")
        told = doubted(here, "each", topics=[heir, kept])
        expect(list(told) == [moved.replace("-", "_")], told)
        told = doubted(here, "routed", **{"route-by": "land"})
        expect("another route-by" in told.get("routed_a", ""), told)
