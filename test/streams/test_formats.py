# SPDX-License-Identifier: Apache-2.0
"""Confluent's serializers and Debezium produce, and PyIceberg reads the tables.

TARN_REGISTRY (the URL of a real schema registry) and TARN_DEBEZIUM replace the mock and the
captured events: see test/fixtures/formats/README.md.
"""

import contextlib
import datetime as dt
import json
import os
import pathlib
import ssl
import uuid
from collections.abc import Iterator
from decimal import Decimal
from typing import Any

import debezium
import pyarrow
from confluent_kafka import Consumer, TopicPartition
from harness import Skip, expect
from schema_registry import Registry, Serializers, error
from streams import PASSWORD, PATIENCE_S, USER, Streams, ids, lake, pem

REAL_REGISTRY = os.environ.get("TARN_REGISTRY", "")
EVENTS = pathlib.Path(__file__).parents[1] / "fixtures" / "formats" / "debezium.jsonl"
NOON = dt.datetime(2026, 3, 1, 12, 30, 5, 123456)
NOON_UTC = NOON.replace(tzinfo=dt.timezone.utc)
ID = uuid.UUID("f79c3e09-677c-4bbd-a479-3f349cb785e7")


@contextlib.contextmanager
def registry_url() -> Iterator[str]:
    with contextlib.closing(Registry()) as registry:
        yield REAL_REGISTRY or registry.url


def record(name: str, /, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name,
            "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def expect_types(here: Streams, table: str, **wanted: str) -> None:
    schema = here.table(table).schema()
    found = {name: str(schema.find_type(name)) for name in wanted}
    expect(found == wanted, found)


def expect_reasons(here: Streams, table: str, *words: str) -> None:
    found = [row["reason"] for row in here.rows(f"{table}_rejected", "_kafka_offset")]
    expect(len(found) == len(words) and all(w in text for w, text in zip(words, found)), found)


def test_avro_with_a_schema_that_changes(group: Any) -> None:
    with lake(group) as here, registry_url() as url:
        topic, serializers = here.topic(), Serializers(url)
        city = serializers.register(f"{topic}/city", json.dumps(record("geo.City", name="string")),
                                    "AVRO", "geo.City")
        fields = {
            "price": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
            "at": {"type": "long", "logicalType": "timestamp-micros"},
            "nanos": {"type": "long", "logicalType": "local-timestamp-nanos"},
            "day": {"type": "int", "logicalType": "date"},
            "time": {"type": "long", "logicalType": "time-micros"},
            "uuid": {"type": "string", "logicalType": "uuid"},
            "two": {"type": "fixed", "name": "Two", "size": 2}, "raw": "bytes", "low": "float",
            "tags": {"type": "map", "values": {"type": "array", "items": "int"}},
            "either": ["null", "int", "string"], "city": "geo.City", "next": ["null", "Sale"]}
        sale = {"price": Decimal("-12.50"), "at": NOON_UTC, "nanos": 1_000_002_003,
                "day": NOON.date(), "time": NOON.time(), "uuid": ID, "two": b"\0\xff", "raw": b"\1",
                "low": float("-inf"), "tags": {"a": [1]}, "either": "x", "city": {"name": "Oslo"},
                "next": None}
        first = serializers.avro(topic, record("Sale", id="int", old="string", **fields), [city])
        second = serializers.avro(
            topic, record("Sale", id="long", **fields, new=["null", fields["day"]]), [city])
        here.broker.produce(topic, [first({"id": 1, "old": "2026-03-01", **sale})])
        here.pipeline("t", topic, format="avro", registry=url)
        here.committed("t", 1)
        expect_types(here, "t", id="int", old="string", price="decimal(9, 2)", at="timestamptz",
                     uuid="uuid", two="fixed[2]", low="float", next="string")
        here.broker.produce(topic, [second({"id": 1 << 40, "new": None, **sale}),
                                    b"\0\0\1\0\0", b"plain"])
        here.committed("t", 4)
        expect_types(here, "t", id="long", new="date")
        read = {**sale, "nanos": dt.datetime(1970, 1, 1, 0, 0, 1, 2), "tags": [("a", [1])],
                "either": {"int": None, "string": "x"}, "new": None}
        rows = here.rows("t", "id")
        expect(rows == [{"id": 1, "old": "2026-03-01", **read},
                        {"id": 1 << 40, "old": None, **read}], rows)
        expect_reasons(here, "t", "does not have /schemas/ids/65536", "zero byte")


def test_protobuf_with_a_key_and_a_schema_that_changes(group: Any) -> None:
    def files(more: str) -> dict[str, str]:
        return {"geo/city.proto": """syntax = "proto3";
            package geo; message City { string name = 1; }""",
                "sale.proto": """syntax = "proto3";
            import "geo/city.proto"; import "google/protobuf/timestamp.proto";
            import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto";
            message Key { int64 id = 1; }
            message Sale {
              int64 id = 1; uint64 big = 2; map<int32, geo.City> cities = 3;
              repeated bool flags = 4; google.protobuf.Timestamp at = 5;
              google.protobuf.Duration took = 6; google.protobuf.Struct extra = 7; %s }""" % more}
    with lake(group) as here, registry_url() as url:
        topic, serializers = here.topic(), Serializers(url)
        first = serializers.protobuf(topic, files(""), "Sale")
        second = serializers.protobuf(topic, files("optional double new = 8;"), "Sale")
        key = serializers.protobuf(topic, files(""), "Key", key=True)
        here.broker.produce(topic, [first({"id": n}) for n in range(3)])
        here.pipeline("t", topic, format="protobuf", registry=url, key=["id"], on_doubt="report")
        here.committed("t", 3)
        here.broker.produce(topic, [
            second({"id": 1, "big": 2**64 - 1, "cities": {-1: {"name": "Oslo"}}, "flags": [True],
                    "at": NOON.isoformat() + "Z", "took": "1.5s", "extra": {"a": [1]}, "new": 0}),
            {"key": key({"id": 2}), "value": None}])
        here.committed("t", 5)
        rows = here.rows("t", "id")
        expect(rows == [
            {"id": 0, "big": 0, "cities": [], "flags": [], "at": None, "took": None, "extra": None,
             "new": None},
            {"id": 1, "big": 2**64 - 1, "cities": [(-1, {"name": "Oslo"})], "flags": [True],
             "at": NOON_UTC, "took": Decimal("1.5"), "extra": '{"a":[1]}', "new": 0.0}], rows)


def expect_problem(here: Streams, words: str) -> None:
    state = here.until("t", lambda seen: words in seen.get("problem", ""), words)
    expect(state["rejected"] == 0, state)


def test_a_registry_that_fails_rejects_nothing(group: Any) -> None:
    with lake(group) as here:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(f"{here.broker.folder}/pki/store.pem")
        with contextlib.closing(Registry(f"{USER}:{PASSWORD}", tls)) as registry:
            registry.schemas.append({"schema": json.dumps(record("R", id="int"))})
            topic = here.topic()
            here.broker.produce(topic, [b"\0\0\0\0\1\2", *[b"\0\0\0\0\2"] * 200, b"\0\0\0\0\1\4"])
            registry.login = "another"
            here.pipeline("t", topic, format="avro", registry=registry.url + "/",
                          registry_user=USER, secrets={"registry-password": PASSWORD},
                          ca_certificate=pem(here.broker, "ca.crt"))
            for words, failure in (("registry-password", error(50001, "Error in the store")),
                                   ("status 500", (302, "")), ("status 302", error(404, "No")),
                                   ("status 404", None)):
                expect_problem(here, words)
                with registry.lock:
                    registry.login, registry.failure = f"{USER}:{PASSWORD}", failure
            state = here.committed("t", 202)
            expect(ids(here.rows("t")) == [1, 2] and state["rejected"] == 200, state)
            expect(registry.asked.count("/schemas/ids/2") < 100, "an unknown id is remembered")
            expect("/moved" not in registry.asked, "no redirect is followed")


def test_csv_into_typed_columns_and_raw_bytes(group: Any) -> None:
    with lake(group) as here:
        topic = here.topic()
        columns = {"id": pyarrow.int64(), "yes": pyarrow.bool_(), "size": pyarrow.float64(),
                   "price": pyarrow.decimal128(9, 2), "day": pyarrow.date32(),
                   "note": pyarrow.string()}
        here.catalog.create_table("db.t", pyarrow.schema(columns))
        lines = [b'1,true,2.5,9.90,2026-03-01,"a,""b"""\r\n', b'2,,,,,""', b"3,4", b"x,,,,,"]
        here.broker.produce(topic, lines)
        here.pipeline("t", topic, format="csv", csv_columns=list(columns))
        here.pipeline("raw", topic, format="bytes")
        here.committed("t", 4)
        rows = [list(row.values()) for row in here.rows("t", "id")]
        expect(rows == [[1, True, 2.5, Decimal("9.90"), NOON.date(), 'a,"b"'],
                        [2, None, None, None, None, ""]], rows)
        expect_reasons(here, "t", "2 of its 6", "id")
        here.committed("raw", 4)
        expect([row["value"] for row in here.rows("raw", "value")] == sorted(lines), "raw bytes")


SNAPSHOT = f"""
CREATE TABLE sales (id int PRIMARY KEY, price numeric(9, 2), ratio numeric, day date, hour time,
                    at timestamp, zoned timestamptz, uuid uuid, doc jsonb, tags int[], big text);
ALTER TABLE sales ALTER big SET STORAGE EXTERNAL;
INSERT INTO sales VALUES (1, -12.5, 0.125, '{NOON}', '{NOON}', '{NOON}', '{NOON_UTC}', '{ID}',
                          '{{"a": 1}}', '{{1,2}}', 'short');
"""
CHANGES = """
INSERT INTO sales (id, big) VALUES (2, repeat('x', 2100));
UPDATE sales SET price = 1 WHERE id = 2; -- PostgreSQL does not send `big`
ALTER TABLE sales REPLICA IDENTITY FULL, ADD new smallint;
UPDATE sales SET new = 7 WHERE id = 2;
ALTER TABLE sales REPLICA IDENTITY DEFAULT;
UPDATE sales SET id = 3 WHERE id = 1; -- a delete, a tombstone and an insert
"""
EVENT_COUNT = 7


def expect_sales(here: Streams, table: str, has_types: bool) -> None:
    expect(here.committed(table, EVENT_COUNT)["rejected"] == 0, "no event is rejected")
    second, third = here.rows(table, "id")
    expect((second["id"], second["new"], second["big"]) == (2, 7, "x" * 2100), second)
    wanted = {"id": 3, "doc": '{"a": 1}', "tags": [1, 2], "zoned": NOON_UTC, "new": None}
    if has_types:
        wanted |= {"price": Decimal("-12.50"), "ratio": "0.125", "day": NOON.date(),
                   "hour": NOON.time(), "at": NOON, "uuid": ID}
    expect({name: third[name] for name in wanted} == wanted, third)
    expect(here.table(table).schema().identifier_field_names() == {"id"}, "the key")


def test_captured_change_events(group: Any) -> None:
    events = [json.loads(line) for line in EVENTS.read_text().splitlines()]
    with lake(group) as here:
        for table in ("typed", "plain"):
            topic = here.topic()
            here.broker.produce(topic, [
                {part: json.dumps(sent if table == "typed" else sent["payload"]) if sent else None
                 for part, sent in event.items()} for event in events])
            here.pipeline(table, topic, format="debezium", on_doubt="report")
        expect_sales(here, "typed", True)
        expect_sales(here, "plain", False)


def capture(here: Streams, topic: str) -> None:
    consumer = Consumer({"bootstrap.servers": here.broker.address, "group.id": "capture"})
    consumer.assign([TopicPartition(topic, 0, 0)])
    events = [{"key": json.loads(each.key()), "value": json.loads(each.value() or "null")}
              for each in consumer.consume(EVENT_COUNT, PATIENCE_S)]
    consumer.close()
    EVENTS.write_text("".join(json.dumps(event, separators=(",", ":")) + "\n" for event in events))


def test_debezium_on_postgresql(group: Any) -> None:
    if not debezium.JARS:
        raise Skip("TARN_DEBEZIUM is not set")
    converter = "org.apache.kafka.connect.json.JsonConverter"
    converters = {"typed": {"": converter}, "plain": {"": converter, ".schemas.enable": "false"}}
    if "/apis/ccompat/" in REAL_REGISTRY:  # Apicurio, whose converter can write Confluent's header
        converters["avro"] = {
            "": "io.apicurio.registry.utils.converter.AvroConverter",
            ".apicurio.registry.url": REAL_REGISTRY.split("/apis/")[0] + "/apis/registry/v2",
            ".apicurio.registry.auto-register": "true", ".apicurio.registry.as-confluent": "true",
            ".apicurio.registry.use-id": "contentId", ".apicurio.registry.headers.enabled": "false"}
    with lake(group) as here, debezium.source() as source:
        source.sql(SNAPSHOT)
        for table in converters:
            here.broker.create_topic(f"{table}.public.sales")
        source.connect(here.broker, {
            table: {"skipped.operations": "none",
                    **{f"{part}.converter{name}": value for name, value in converter.items()
                       for part in ("key", "value")}} for table, converter in converters.items()})
        source.sql(CHANGES)
        if os.environ.get("TARN_CAPTURE"):
            capture(here, "typed.public.sales")
        for table in converters:
            here.pipeline(table, f"{table}.public.sales", format="debezium", on_doubt="report",
                          **({"registry": REAL_REGISTRY} if table == "avro" else {}))
            expect_sales(here, table, table != "plain")
        source.sql("TRUNCATE sales")
        for table in converters:
            here.committed(table, EVENT_COUNT + 1)
            expect(here.rows(table) == [], "the table is empty")
