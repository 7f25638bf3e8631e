# SPDX-License-Identifier: Apache-2.0
"""The fields that a pipeline drops reach neither its rejected table, nor a reason, nor a log."""

import json
from decimal import Decimal
from typing import Any

import pyarrow
from harness import expect
from schema_registry import Serializers
from streams import Streams, ids, lake, restart
from test_formats import record, registry_url

CARD = "4111-1111"
ONLY_ID = pyarrow.schema([("id", pyarrow.int64())])


def replay(here: Streams, name: str, **members: Any) -> Any:
    definition = here.manage("GET", f"/{name}")["definition"]
    here.manage("PUT", f"/{name}", definition | members)
    here.manage("POST", f"/{name}/replay")
    return here.until(name, lambda seen: not seen["replay-wanted"], "the replay ends")


def expect_no_card(here: Streams, name: str) -> None:
    for text in (here.rows(f"{name}_rejected"), here.manage("GET", f"/{name}"), here.world.said(),
                 here.workers[0].said()):
        expect(CARD not in str(text), f"{name}: {text}")


def test_rejected_messages_of_each_format_are_cleaned_and_replayed(group: Any) -> None:
    def sent(value: Any, key: Any = CARD) -> dict[str, Any]:
        return {"key": key if isinstance(key, str) else json.dumps(key),
                "value": value if value is None or isinstance(value, str) else json.dumps(value),
                "headers": [("card", CARD.encode())]}
    row = {"id": 1, "n": 1, "card": CARD}
    price = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
    with lake(group, workers=0) as here, registry_url() as url:
        here.worker("--parallel", "8")
        topics = {name: here.topic() for name in ("plain", "csv", "avro", "events")}
        write = Serializers(url).avro(topics["avro"], record("Sale", id="long", n=price,
                                                             card="string"))
        cases: dict[str, Any] = {  # the definition, the messages, and how many of them are lost
            "plain": ({"drop": ["card", "meta", "items.card", "user.card"],
                       "rename": {"meta.n": "n"}}, [
                sent({"id": 1, "CARD": CARD, "meta": {"n": 1, "card": CARD},
                      "items": [{"sku": 1, "card": CARD}]}),
                sent(json.dumps(row)[:-1]), sent({"id": 2, "user": json.dumps(row)}),
                sent(row | {"CARD": CARD})], 3),
            "csv": ({"format": "csv", "csv_columns": list(row)},
                    [sent(f"1,1,{CARD}"), sent(f"2,2,{CARD},more")], 1),
            "avro": ({"format": "avro", "registry": url}, [write(row | {"n": Decimal("1.00")})], 0),
            "events": ({"format": "debezium", "on_reject": "table"}, [
                sent({"op": "u", "before": row, "after": row, "patch": CARD,
                      "source": {"name": "shop", "query": CARD}}, {"id": 1}),
                sent({"op": "c", "after": row | {"id": 2}}, {"id": 2}),
                sent({"op": CARD}, {"id": 3})], 1)}
        for name, (members, messages, _) in cases.items():
            here.catalog.create_table(f"db.{name}", ONLY_ID)
            here.broker.produce(topics[name], messages)
            here.pipeline(name, topics[name], evolve_schema=False, on_doubt="report",
                          **{"drop": ["card"]} | members)
        for name, (_, messages, _) in cases.items():
            expect(here.committed(name, len(messages))["rejected"] == len(messages), name)
            expect_no_card(here, name)
        restart(here, "events")
        here.broker.produce(topics["events"], [sent({"op": "d"}, {"id": 2})])
        expect(here.committed("events", 4)["missing-changes"] == 2, "a later change outdoes one")
        for name, (_, _, lost) in cases.items():
            replay(here, name, **{"evolve-schema": True})
            expect_no_card(here, name)
            rows, left = here.rows(name), here.rows(f"{name}_rejected")
            expect(ids(rows) == [1] and int(rows[0]["n"]) == 1 and CARD not in str(rows), rows)
            expect(len(left) == lost and all(
                each["_kafka_value"] is None and each["reason"].count("Only its position") == 1
                for each in left), left)
        expect(isinstance(here.rows("avro")[0]["n"], Decimal), "a replay knows the schema's types")


def test_a_question_and_older_rejected_messages_lose_a_dropped_value(group: Any) -> None:
    with lake(group) as here:
        topic, keyed = here.topic(), here.topic()
        here.catalog.create_table("db.t", ONLY_ID.append(pyarrow.field("card", pyarrow.int64())))
        here.broker.produce(topic, [json.dumps({"id": "x"}), json.dumps({"card": CARD, "id": "x"})])
        here.broker.produce(keyed, [{"key": "1", "value": '{"id": 1}'},
                                    {"key": CARD, "value": None}])
        here.pipeline("t", topic)
        here.pipeline("keyed", keyed, key=["id"], drop=["card"])
        expect(CARD not in str(here.asked("keyed", "rejected")), "the question quotes the key")
        here.answer("keyed", "reject")
        here.committed("keyed", 2)
        expect(CARD in str(here.committed("t", 2)["reasons"]), "a reason quotes the value")
        expect(CARD in str(here.rows("t_rejected")), "without a rule the message is stored whole")
        replay(here, "t", drop=["card"])
        for name in ("t", "keyed"):
            kept = here.rows(f"{name}_rejected"), here.manage("GET", f"/{name}")
            expect(kept[0] and CARD not in str(kept), kept)
