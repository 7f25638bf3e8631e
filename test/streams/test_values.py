# SPDX-License-Identifier: Apache-2.0
"""A table gets the value that was meant, or the message is rejected with a reason.

The pipelines of a test run side by side, so that they share a node.
"""

import contextlib
import datetime as dt
import json
import math
import pathlib
import struct
from collections.abc import Iterator
from typing import Any

import google.type.date_pb2
import pyarrow
from confluent_kafka.serialization import DoubleSerializer, IntegerSerializer
from harness import expect
from schema_registry import Serializers
from test_formats import expect_reasons, expect_types, record, registry_url
from streams import Streams, lake

TEN = dt.datetime(2024, 1, 1, 10, tzinfo=dt.timezone.utc)
TEN_S = int(TEN.timestamp())


@contextlib.contextmanager
def roomy_lake(group: Any) -> Iterator[Streams]:
    with lake(group, workers=0) as here:
        here.worker("--parallel", "16")
        yield here


def start(here: Streams, name: str, messages: list[Any], **members: Any) -> str:
    topic = here.topic()
    here.broker.produce(topic, messages, enable_idempotence=False)  # which saves half a second
    here.pipeline(name, topic, **members)
    return topic


def column(here: Streams, table: str, name: str) -> list[Any]:
    return [row[name] for row in here.rows(table, "id")]


def replay_with(here: Streams, name: str, members: dict[str, Any]) -> None:
    here.manage("PUT", f"/{name}", here.manage("GET", f"/{name}")["definition"] | members)
    here.manage("POST", f"/{name}/replay", {})
    here.until(name, lambda seen: not seen["replay-wanted"], "the replay has ended")


def change(number: int, **values: tuple[str, str, Any]) -> dict[str, Any]:
    """Debezium's update of a row. A value comes with its type and its logical type."""
    fields = [{"field": name, "type": kind, "name": f"io.debezium.time.{logical}"}
              for name, (kind, logical, _) in values.items()]
    schema = {"type": "struct", "fields": [
        {"field": "after", "type": "struct", "fields": [{"field": "id", "type": "int32"}, *fields]},
        {"field": "op", "type": "string"}]}
    after = {"id": number, **{name: value for name, (_, _, value) in values.items()}}
    return {"key": json.dumps({"id": number}),
            "value": json.dumps({"schema": schema, "payload": {"op": "u", "after": after}})}


def test_times_and_json_as_people_send_them(group: Any) -> None:
    units = {"s": TEN_S + 0.25, "ms": TEN_S * 10**3 + 250, "us": TEN_S * 10**6 + 250_000,
             "ns": TEN_S * 10**9 + 250_000_000}
    forms = [b'\xef\xbb\xbf{"id": 0, "at": "2024-01-01 10:00:00 UTC", "ok": "t", "x": 1}',
             '{"id": 1, "at": "2024-01-01 12:00:00 +02:00", "ok": 1, "x": 2}'.encode("utf-16"),
             json.dumps({"id": 2, "at": TEN_S * 1000.0, "ok": "0", "x": math.inf}),
             json.dumps({"id": 3, "at": "2024-01-01T10:00:00,000Z", "ok": "f", "x": math.nan}),
             json.dumps({"id": 4, "at": "2024-01-01 10:00:00 CST", "ok": True, "x": 0})]
    with roomy_lake(group) as here:
        for unit, number in units.items():
            start(here, unit, [json.dumps({"id": n, "a": 0, "at": number}) for n in range(3)],
                  partition_by=["day(at)"], **({} if unit == "s" else {"time_unit": unit}))
        here.catalog.create_table("db.forms", pyarrow.schema({
            "id": pyarrow.int64(), "at": pyarrow.timestamp("us", "UTC"), "ok": pyarrow.bool_(),
            "x": pyarrow.float64()}))
        start(here, "forms", forms)
        start(here, "ends", [
            change(n, zoned=("string", "ZonedTimestamp", word), day=("int32", "Date", day),
                   at=("int64", "MicroTimestamp", at), time=("int64", "MicroTime", time))
            for n, word, day, at, time in (
                (0, "-infinity", -2147472691, -9223372036832400000, 0),
                (1, "infinity", -2147472692, 9223372036825200000, 86400 * 10**6))],
              format="debezium")
        start(here, "names", [json.dumps({"id": n, "seen": {f"user{n}": n}}) for n in range(1100)])
        here.catalog.create_table("db.late", pyarrow.schema({
            "id": pyarrow.int64(), "seen": pyarrow.struct({"user0": pyarrow.int64()})}))
        start(here, "late", [json.dumps({"id": n, "seen": {f"user{n}": n}}) for n in range(1100)])

        here.committed("s", 3)
        expect_reasons(here, "s", *['"time-unit"'] * 3)
        replay_with(here, "s", {"time-unit": "s"})
        for unit in units:
            here.committed(unit, 3)
            found = column(here, unit, "at")
            expect(found == [TEN.replace(microsecond=250_000)] * 3, (unit, found))

        here.committed("forms", 5)
        found = [(row["at"], row["ok"], str(row["x"])) for row in here.rows("forms", "id")]
        expect(found == [(TEN, True, "1.0"), (TEN, True, "2.0"), (TEN, False, "inf"),
                         (TEN, False, "nan")], found)
        expect_reasons(here, "forms", "CST")

        here.committed("ends", 2)
        found = here.rows("ends", "id")
        expect(found == [{"id": n, "zoned": end.replace(tzinfo=dt.timezone.utc), "day": end.date(),
                          "at": end, "time": end.time()}
                         for n, end in enumerate((dt.datetime.min, dt.datetime.max))], found)

        here.committed("names", 1100)
        expect(column(here, "names", "seen") == [[(f"user{n}", n)] for n in range(1100)], "a map")
        here.committed("late", 1100)
        seen = column(here, "late", "seen")
        expect(len(seen[0]) == 101 and [each[f"user{n}"] for n, each in enumerate(seen[:100])]
               == list(range(100)), "100 fields")
        expect([each["_other"] for each in seen[100:]]
               == [[(f"user{n}", str(n))] for n in range(100, 1100)], "the rest is in a map")


def test_keys_in_binary_forms_and_keys_that_differ(group: Any) -> None:
    # 825373492 has the bytes of the text "1234".
    forms: dict[str, Any] = {
        "int": (IntegerSerializer(), [1234, 825373492]),
        "long": (struct.Struct(">q").pack, [7, -(1 << 40)]),
        "double": (DoubleSerializer(), [0.5, 0.1])}
    with roomy_lake(group) as here:
        here.defaults = {"on-doubt": "report"}  # to see which messages are rejected
        # Iceberg allows no double as an identifier field, so a pipeline does not make this table.
        here.catalog.create_table("db.double", pyarrow.schema({"id": pyarrow.float64()}))
        for form, (write, keys) in forms.items():
            start(here, form, [*({"key": write(n), "value": json.dumps({"id": n})} for n in keys),
                               {"key": write(keys[1]), "value": None}],
                  key=["id"], **({} if form == "long" else {"key_format": form}))
        start(here, "mixed", ['{"id": 1}', '{"id": 2}', '{"id": "1"}'], key=["id"])
        here.catalog.create_table("db.declared", pyarrow.schema({"id": pyarrow.int64()}))
        start(here, "declared", ['{"id": "1"}', '{"id": 1}', '{"id": "1e0"}'], key=["id"])
        times = ["2024-01-01T10:00:00+00:00", "2024-01-01T10:00:00Z"]
        start(here, "times", [json.dumps({"id": each}) for each in times], key=["id"])

        here.committed("long", 3)
        expect_reasons(here, "long", 'set "key-format" to long')
        replay_with(here, "long", {"key-format": "long"})
        for form, (_, keys) in forms.items():
            here.committed(form, 3)
            expect(column(here, form, "id") == keys[:1], (form, here.rows(form)))
        here.committed("mixed", 3)
        expect_reasons(here, "mixed", "tarn.strict-keys")
        here.committed("declared", 3)
        expect(column(here, "declared", "id") == [1], "the table says what its key is")
        expect_reasons(here, "declared", "another key")
        here.committed("times", 2)
        expect(column(here, "times", "id") == times, "texts stay apart")


def known_types() -> dict[str, str]:
    """A message with a field of each file of google/type, and these files."""
    folder = pathlib.Path(google.type.date_pb2.__file__).parent
    files = {f"google/type/{path.name}": path.read_text() for path in folder.glob("*.proto")}
    names = ("CalendarPeriod Color Date DateTime DayOfWeek Decimal Expr Fraction Interval LatLng "
             "LocalizedText Money Month PhoneNumber PostalAddress Quaternion TimeOfDay").split()
    imports = "".join(f'import "{name}";' for name in files)
    fields = "".join(f"google.type.{name} {name.lower()} = {n};" for n, name in enumerate(names, 2))
    return files | {"all.proto":
                    f'syntax = "proto3"; {imports} message All {{ int32 id = 1; {fields} }}'}


def test_schemas_give_types_and_their_changes_keep_values(group: Any) -> None:
    with roomy_lake(group) as here, registry_url() as url:
        serializers = Serializers(url)
        write = serializers.json("typed", {"title": "T", "type": "object", "properties": {
            "id": {"type": "integer"}, "price": {"type": "number"}, "code": {"type": "string"},
            "day": {"type": "string", "format": "date"}}})
        typed = start(here, "typed", [write({"id": 0, "price": 10, "code": TEN.isoformat()})],
                      registry=url)
        old = serializers.avro("old", record("R", id="int", text="string", raw="bytes", n="int"))
        new = serializers.avro(
            "new", record("R", id="int", text="bytes", raw="string", n=["int", "string"]))
        changed = start(here, "changed", [old({"id": 0, "text": "a", "raw": b"b", "n": 1})],
                        format="avro", registry=url)
        bare = [b"\0", b"\4ab", b"hello"]
        start(here, "bare", list(map(serializers.avro("bare", {"type": "bytes"}), bare)),
              format="avro", registry=url)
        known = serializers.protobuf("known", known_types(), "All")
        start(here, "known", [
            known({"id": 0, "dayofweek": "FRIDAY", "decimal": {"value": "1.50"},
                   "fraction": {"numerator": 1, "denominator": 3}, "date": {}}),
            known({"id": 1, "date": {"month": 2, "day": 29}})], format="protobuf", registry=url)

        here.committed("typed", 1)
        here.broker.produce(typed, [write({"id": 1, "price": 10.5, "code": "x"})])
        here.committed("changed", 1)
        here.broker.produce(changed, [new({"id": 1, "text": b"hi", "raw": "abcd", "n": 2}),
                                      new({"id": 2, "text": b"\xff", "raw": "", "n": 3})])
        here.committed("typed", 2)
        expect_types(here, "typed", price="double", code="string", day="date")
        expect(column(here, "typed", "price") == [10, 10.5], here.rows("typed"))
        here.committed("changed", 3)
        found = here.rows("changed", "id")[1:]
        expect(found == [{"id": 1, "text": "hi", "raw": b"abcd", "n": 2}], found)
        expect_reasons(here, "changed", "bytes")
        here.committed("bare", 3)
        expect([row["value"] for row in here.rows("bare", "value")] == bare, here.rows("bare"))
        here.committed("known", 2)
        [row] = here.rows("known")
        expect((len(row), row["dayofweek"], row["decimal"], row["fraction"], row["date"])
               == (18, "FRIDAY", {"value": "1.50"}, {"numerator": 1, "denominator": 3}, None), row)
        expect_reasons(here, "known", "without its day or its year")
