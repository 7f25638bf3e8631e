# SPDX-License-Identifier: Apache-2.0
"""The broker's schemas, keys, and rejected messages."""

import datetime
import decimal
import json

from harness import expect
from pulsar import schema
from pulsar_streams import lake

ORDER = {"id": 1, "weight": 2.0, "note": None, "code": b"\x01\x02\xff", "parts": [1, 7],
         "at": datetime.datetime(2026, 1, 31, 12, 0, 0, 123000, datetime.UTC),
         "price": decimal.Decimal("12.30")}


def test_the_types_of_java(group):
    with lake(group) as here:
        here.from_java()
        here.pipeline("t", None, table="{topic}", topics=[
            "avro", "json", "letter", "text", "number", "protobuf", "protobuf-nested",
            "protobuf-native"])
        here.took("t", 8)
        expect(here.rows("letter") == [{"letter": "A"}], "its schema says int")
        expect(here.rows("avro") == [ORDER], here.rows("avro"))
        row, = here.rows("json")
        expect(row == {**ORDER, "code": "AQL/", "at": 1769860800.123}, row)
        expect(str(here.table("json").schema().find_type("id")) == "int", "the schema gives types")
        expect(here.rows("text") == [{"id": 1}], "JSON as a text")
        expect(here.rows("protobuf") == [{"name": "flat", "root": ""}], here.rows("protobuf"))
        row, = here.rows("protobuf_native")
        expect((row["name"], row["methods"][0]["name"], row["mixins"][0]["name"], row["syntax"])
               == ("shop", "buy", "flat", "SYNTAX_PROTO3"), row)
        reasons = {row["_kafka_topic"]: row["reason"] for row in here.rows("t_rejected")}
        expect(len(reasons) == 2 and "INT32" in reasons["number"]
               and "PROTOBUF_NATIVE" in reasons["protobuf-nested"], reasons)


def test_pairs_replace_and_delete_rows(group):
    with lake(group) as here:
        here.from_java()
        here.pipeline("separated", "separated", key=["id"])
        # Its messages have no key of their own, so the pipeline asks at the first tombstone.
        here.pipeline("inline", "inline", key=["id"], on_doubt="report")
        for name in ("separated", "inline"):
            expect(here.took(name, 4)["rejected"] == 0, name)
            expect(here.rows(name) == [{**ORDER, "note": "new"}], here.rows(name))


def test_an_empty_message_deletes_its_key(group):
    with lake(group) as here:
        topic = here.topic(2)

        def keyed(key, **fields):
            content = json.dumps({"id": key, **fields}).encode() if fields else b""
            return content, {"partition_key": str(key)}
        here.broker.produce(topic, [keyed(key, n=0) for key in range(4)])
        here.pipeline("t", topic, key=["id"])
        here.pipeline("raw", topic, format="bytes")
        here.took("t", 4)
        here.broker.produce(topic, [keyed(1, n=1), keyed(2)])
        here.took("t", 6)
        expect([(row["id"], row["n"]) for row in here.rows("t", "id")] == [(0, 0), (1, 1), (3, 0)],
               here.rows("t"))
        here.took("raw", 6)
        expect({"value": b""} in here.rows("raw"), "without a key it is a row")


def test_zero_bytes_in_keys_and_properties(group):
    with lake(group) as here:
        topic, long = here.topic(), "d\0" + "x" * 40
        properties = {f"n{n}\0": f"a\0{n}" for n in range(20)}
        here.broker.produce(topic, [
            *((json.dumps({"id": key}).encode(), {"partition_key": key, "properties": properties})
              for key in ("d", "d\0x", long)), (b"", {"partition_key": long})])
        here.pipeline("t", topic, key=["id"], key_format="string", columns=["headers"])
        here.took("t", 4)
        rows = here.rows("t", "id")
        expect([row["id"] for row in rows] == ["d", "d\0x"], rows)
        headers = {one["key"]: one["value"] for one in json.loads(rows[0]["_kafka_headers"])[:-1]}
        expect(headers == properties, headers)


def version(*fields):
    return schema.AvroSchema(None, {"type": "record", "name": "Row", "fields": [
        {"name": "id", "type": "long"}, *fields]})


def test_schemas_made_anew_are_a_question(group):
    """The new schema has the version of the old one, and its fields in another order."""
    a, b = ({"name": name, "type": "long"} for name in "ab")
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [{"id": 0, "a": 1, "b": 2}], schema=version(a, b))
        for name in ("runs", "waits"):
            here.pipeline(name, topic)
            here.took(name, 1)
        here.manage("POST", "/waits/pause", {})
        here.broker.delete_schemas(topic)
        here.broker.produce(topic, [{"id": 1, "a": 1, "b": 2}], schema=version(b, a))
        here.resume("waits")
        for name in ("runs", "waits"):
            expect("schemas" in here.question(name, "topic-changed")["text"], "it says why")
            here.resume(name, "same")
            here.took(name, 2)
            expect(here.rows(name, "id")[1] == {"id": 1, "a": 1, "b": 2}, here.rows(name))


def make_schemas_anew(here, name, topic, row, made):
    """The row comes with the topic's only schema, and the pipeline is told to go on."""
    here.manage("POST", f"/{name}/pause", {})
    here.broker.delete_schemas(topic)
    here.broker.produce(topic, [row], schema=made)
    here.resume(name)
    here.question(name, "topic-changed")
    here.resume(name, "same")


def replay_with_new_columns(here, name, definition):
    here.manage("PUT", f"/{name}", {**definition, "evolve-schema": True})
    here.manage("POST", f"/{name}/replay", {})
    here.until(name, lambda seen: not seen["replay-wanted"], "the replay is over")


def test_a_replay_takes_no_other_schema_of_that_version(group):
    """Each topic gets its schemas anew: the same, or with the fields in another order."""
    a, b = ({"name": name, "type": "long"} for name in "ab")
    first, second = ({"id": number, "a": 1, "b": 2} for number in (1, 2))
    with lake(group) as here:
        for name, again, members in (("same", version(a, b), {}), ("other", version(b, a), {}),
                                     ("keyed", version(b, a),
                                      {"key": ["id"], "on_reject": "table"})):
            topic = here.topic()
            here.broker.produce(topic, [{"id": 0}], schema=version())
            here.pipeline(name, topic, evolve_schema=False, **members)
            definition = here.took(name, 1)["definition"]
            for row, made in (first, version(a, b)), (second, again):
                make_schemas_anew(here, name, topic, row, made)
                expect(here.took(name, row["id"] + 1)["rejected"] == row["id"],
                       "the table lacks a and b")
            replay_with_new_columns(here, name, definition)
        expect(here.rows("same", "id")[1:] == [first, second], here.rows("same"))
        for name in "other", "keyed":
            expect(here.rows(name, "id")[1:] == [second], here.rows(name))
            (left,) = here.rows(f"{name}_rejected")
            expect("recreated" in left["reason"], left)
            # Rejected tables of 0.4.0 hold this number for this schema, so it must not change.
            expect(json.loads(left["_kafka_headers"])[-1]
                   == {"key": "pulsar.schema-hash", "value": "9391238425258369162"}, left)


def test_a_replay_leaves_a_message_whose_schema_is_gone(group):
    note = {"name": "note", "type": ["null", "string"], "default": None}
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [{"id": 0}], schema=version())
        here.pipeline("t", topic, evolve_schema=False)
        definition = here.took("t", 1)["definition"]
        here.broker.produce(topic, [{"id": 1, "note": "a"}], schema=version(note))
        expect(here.took("t", 2)["rejected"] == 1, "the table lacks the column")
        make_schemas_anew(here, "t", topic, {"id": 2}, version())
        here.took("t", 3)
        replay_with_new_columns(here, "t", definition)
        expect(here.rows("t", "id") == [{"id": 0}, {"id": 2}], here.rows("t"))
        (left,) = here.rows("t_rejected")
        expect("no schema of version 1" in left["reason"], left)


def test_versions_and_a_replay(group):
    """A rejected message keeps the version of its schema."""
    with lake(group) as here:
        topic = here.topic(2)
        here.broker.produce(topic, [{"id": 0}], schema=version())
        here.pipeline("t", topic, format="avro", evolve_schema=False)
        definition = here.took("t", 1)["definition"]
        here.broker.produce(
            topic, [({"id": 1, "note": "a"}, {"properties": {"pulsar.schema-version": "0"}})],
            schema=version({"name": "note", "type": ["null", "string"], "default": None}))
        expect(here.took("t", 2)["rejected"] == 1, "the table lacks the column")
        replay_with_new_columns(here, "t", definition)
        expect(here.rows("t", "id") == [{"id": 0, "note": None}, {"id": 1, "note": "a"}],
               here.rows("t"))


def test_a_rejected_message_keeps_its_id_and_no_dropped_field(group):
    texts = ({"name": name, "type": "string", "default": ""} for name in ("note", "card"))
    with lake(group) as here:
        topic = here.topic()
        here.broker.produce(topic, [{"id": 0}], schema=version())
        here.pipeline("t", topic, evolve_schema=False, drop=["card"])
        definition = here.took("t", 1)["definition"]
        here.broker.produce(
            topic, [({"id": 1, "note": "a", "card": "4111-1111"},
                     {"properties": {"card": "4111-1111"}, "partition_key": "4111-1111"})],
            schema=version(*texts))
        here.took("t", 2)
        left = str(here.rows("t_rejected"))
        expect("pulsar.message-id" in left and "4111-1111" not in left, left)
        replay_with_new_columns(here, "t", definition)
        expect(here.rows("t", "id")[1] == {"id": 1, "note": "a"}, here.rows("t"))
