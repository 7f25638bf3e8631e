# SPDX-License-Identifier: Apache-2.0
"""`tarn pipeline create --dry-run` shows what the pipeline then makes, and changes nothing."""

import json
import subprocess
from typing import Any

from harness import expect
from streams import Streams, lake, numbered


def dry_run(here: Streams, topic: str, table: str, *flags: str) -> str:
    done = subprocess.run([here.world.binary, "pipeline", "create", "p", "--dry-run", "--uri",
                           here.uri, "--brokers", here.broker.address, "--topic", topic, "--table",
                           f"db.{table}", *flags], capture_output=True, text=True, timeout=120,
                          check=True)
    return done.stdout + done.stderr


def preview(here: Streams, topic: str, table: str, *flags: str) -> Any:
    return json.loads(dry_run(here, topic, table, "-o", "json", *flags))["preview"]


def test_it_shows_what_the_pipeline_makes(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [
            *({"value": json.dumps({"id": n, "at": f"2026-01-{20 - n}T12:00:00+01:00",
                                    "tags": [n]})} for n in range(3)),
            {"value": "{"}, {"value": '{"id": "x"}'}, *numbered(3, 1200)])
        seen = preview(here, topic, "t", "--partition-by", "day(at)")
        table, = seen["tables"]
        expect((seen["messages"], table["rows"], seen["rejected"]) == (1000, 998, 2), str(seen))
        expect([each["offset"] for each in seen["first-rejected"]] == [3, 4], str(seen))
        expect([row["id"] for row in table["first-rows"]] == list(range(10)), str(table))
        expect(table["first-rows"][1] == {"id": 1, "at": "2026-01-19 11:00:00+00", "tags": [1]},
               f"values are shown as they are stored: {table}")
        said = dry_run(here, topic, "t", "--partition-by", "day(at)")
        expect(all(words in said for words in ("create the table t", "timestamptz", "reject 2")),
               said)
        expect(here.catalog.list_tables("db") == [] and not here.manage("GET", "")["pipelines"],
               "nothing has changed")

        here.pipeline("t", topic, partition_by=["day(at)"])
        here.committed("t", 1202)
        made = json.loads(here.table("t").schema().model_dump_json())
        expect(made["fields"] == table["schema"]["fields"], f"{made} is not {table['schema']}")

        other = here.topic()
        here.broker.produce(other, numbered(0, 2, more=True))
        table, = preview(here, other, "t")["tables"]
        expect(table["change"] == "evolved" and table["first-rows"][0]["more"] is True, str(table))
        expect("does not exist" in preview(here, "none", "t")["problem"], "a missing topic is told")
        expect(preview(here, here.topic(), "t")["tables"] == [], "an empty topic makes no table")
