# SPDX-License-Identifier: Apache-2.0
"""The effect of a request decides its privilege, whatever the request calls itself."""

import copy
import datetime
import decimal
import pathlib
from typing import Any, Callable

import harness
import pyarrow as pa
from harness import SCHEMA, uuid7
from lab import MANAGE, ORDERS, SHOP, Json, Lab, append_to, commit, on, properties, view_body
from pyiceberg.avro.file import AvroFile, AvroOutputFile
from pyiceberg.manifest import MANIFEST_LIST_FILE_SCHEMAS, ManifestFile
from pyiceberg.types import DecimalType
from test_engines import ROWS, run_task
from test_pitfalls import IN_SHOP, undrop_on
from waiting import until

TABLES = SHOP + "/tables"
DAYS = pa.table({"id": [1, 2], "city": ["Ulm", None], "day": [datetime.date.today()] * 2})


def catalog_of(lab: Lab, client: Any) -> Any:
    return harness.engines.pyiceberg_catalog(lab.node.uri, "lake", token=client.token)


def test_force(lab: Lab) -> None:
    admin = lab.shop()
    eve = admin.user("eve", "drop", IN_SHOP)
    admin.namespace("shop.inner")
    admin.table("shop.other")
    admin.ok("POST", SHOP + "/views", view_body("v"))
    requests = (("DELETE", ORDERS + "?force=true&purgeRequested=true"),
                ("POST", TABLES + "/other/unregister?force=true"),
                ("DELETE", SHOP + "/views/v?force=true"), ("DELETE", SHOP + "%1Finner?force=true"))
    for name in ("/tables/orders", "/tables/other", "/views/v", "%1Finner"):
        admin.ok("POST", f"{MANAGE}/warehouse/lake/namespaces/shop{name}/protection",
                 {"protected": True})
    for request in requests:
        eve.lacks("alter", *request)
    admin.grant("eve", "alter", IN_SHOP)
    undrop_on(admin)
    for request in requests[::2]:
        eve.lacks("own", *request)
    admin.grant("eve", "own", on("warehouse"))
    eve.ok(*requests[0])
    assert admin.audit()[-1]["detail"] == \
        "deletes the files, ends a protection, skips the time for an undrop"
    for request in requests[1:]:
        eve.ok(*request)


def test_properties_that_remove_data(lab: Lab) -> None:
    admin = lab.shop()
    eve, keeper = admin.user("eve", "append alter", IN_SHOP), admin.user("k", "alter maintain")
    eve.ok("POST", ORDERS, properties({"gc.enabled": "false"}))
    for name, value in (("data-expire.field", "id"), ("gc.enabled", "true"),
                        ("history.expire.max-ref-age-ms", "1"),
                        ("history.expire.max-snapshot-age-ms", "1"), ("storage-tier.field", "id")):
        eve.lacks("write", "POST", ORDERS, properties({name: value}))
        keeper.gets(403 if name.startswith("data") or "ref" in name else 200, "POST", ORDERS,
                    properties({name: value}))
        admin.ok("POST", ORDERS, properties({name: value}))
        eve.ok("POST", ORDERS, properties({name: value, "comment": name}))
        eve.gets(200 if name == "gc.enabled" else 403, "POST", ORDERS,
                 commit({"action": "remove-properties", "removals": [name]}))
    assert ("remove-rows", "changes which rows expire") in [
        (record.get("effect"), record.get("detail")) for record in admin.audit()]

    def with_columns(*names: str) -> Json:
        fields = [{"id": number + 1, "name": name, "type": "long", "required": False}
                  for number, name in enumerate(names)]
        return commit({"action": "add-schema", "schema": {"type": "struct", "fields": fields}},
                      {"action": "set-current-schema", "schema-id": -1})

    assert SCHEMA["fields"][0]["name"] == "id"
    eve.ok("POST", ORDERS, with_columns("id", "born"))
    eve.lacks("write", "POST", ORDERS, with_columns("old", "id"))
    other = admin.ok("POST", ORDERS, with_columns("old", "id"))["metadata"]["current-schema-id"]
    eve.lacks("write", "POST", ORDERS,
              commit({"action": "set-current-schema", "schema-id": other - 1}))


def test_an_append_cannot_move_the_clock_of_expiry(lab: Lab) -> None:
    admin = lab.shop()
    catalog_of(lab, admin).create_table("shop.days", DAYS.schema, properties={
        "data-expire.enabled": "true", "data-expire.field": "day", "data-expire.level": "file",
        "data-expire.retention-time": "90d", "maintenance.enabled": "false"})
    table = catalog_of(lab, admin.user("eve", "append", IN_SHOP)).load_table("shop.days")
    table.append(DAYS, snapshot_properties={"expire-rows.base-ms": str(2**42)})
    run_task(admin, "expire-rows", "tables", table="days")
    assert table.refresh().scan().to_arrow().num_rows == 2


def write_list(table: Any, body: Json, manifests: list[ManifestFile]) -> None:
    """Gives the snapshot of a commit these manifests, as they are."""
    output = table.io.new_output(body["updates"][0]["snapshot"]["manifest-list"])
    schema = MANIFEST_LIST_FILE_SCHEMAS[2]
    with AvroOutputFile(output, schema, "manifest_file", schema, {"format-version": "2"}) as file:
        file.write_block(manifests)


def changed(manifest: ManifestFile, **fields: Any) -> ManifestFile:
    made = copy.deepcopy(manifest)
    names = [field.name for field in MANIFEST_LIST_FILE_SCHEMAS[2].fields]
    for name, value in fields.items():
        made[names.index(name)] = value
    return made


def rewritten(table: Any, manifest: ManifestFile, change: Callable[[Any], None]) -> ManifestFile:
    """A copy of the manifest whose first entry is changed."""
    with AvroFile(table.io.new_input(manifest.manifest_path)) as file:
        entries, schema = list(file), file.schema
    change(entries[0])
    path = f"{table.location()}/metadata/{uuid7()}.avro"
    with AvroOutputFile(table.io.new_output(path), schema, "manifest_entry") as output:
        output.write_block(entries)
    return changed(manifest, manifest_path=path,
                   manifest_length=pathlib.Path(path.removeprefix("file://")).stat().st_size)


def test_an_append_keeps_all_files(lab: Lab) -> None:
    admin = lab.shop()
    table = catalog_of(lab, admin).create_table("shop.days", DAYS.schema,
                                                properties={"maintenance.enabled": "false"})
    table.update_spec().add_identity("city").commit()
    table.append(DAYS)
    table.append(DAYS)
    eve, path = admin.user("eve", "append", IN_SHOP), TABLES + "/days"
    one, two = table.current_snapshot().manifests(table.io)
    elsewhere = copy.deepcopy(two.partitions)
    elsewhere[0][2] = elsewhere[0][3] = b"Bonn"

    def entry(position: int, value: Any) -> ManifestFile:
        return rewritten(table, two, lambda each: each.__setitem__(position, value))

    def file(position: int, value: Any) -> ManifestFile:
        return rewritten(table, two, lambda each: each[4].__setitem__(position, value))

    wrong = {"drops or changes 4": [], "drops or changes 2": [one],
             "drops or changes 1": [one, file(4, 0)],
             "drops or changes 1 ": [one, file(10, {1: (7).to_bytes(8, "little")})],
             "drops or changes 2 ": [one, changed(two, sequence_number=0, min_sequence_number=0)],
             "deletes the file": [one, two, entry(0, 2)],
             "adds the delete file": [one, two, file(0, 2)],
             "hides the file": [one, changed(two, added_files_count=0)],
             "hides the file ": [one, changed(two, partitions=elsewhere)],
             "files or rows of": [one, changed(two, added_rows_count=1)],
             "another length": [one, changed(two, manifest_length=10)]}
    for why, manifests in wrong.items():
        body = append_to(admin.metadata(path))
        write_list(table, body, manifests)
        eve.lacks(why, "POST", path, body)
        eve.lacks(why, "POST", "/v1/lake/transactions/commit", {"table-changes": [
            {"identifier": {"namespace": ["shop"], "name": "days"}, **body}]})
    assert admin.audit()[-1]["outcome"] == "denied"
    eve.lacks("not a plain append", "POST", path, append_to(admin.metadata(path)))

    body, key = append_to(admin.metadata(path)), {"Idempotency-Key": uuid7()}
    write_list(table, body, [rewritten(table, one, lambda _: None), two])
    eve.ok("POST", path, body, key)
    assert table.refresh().scan().to_arrow().num_rows == 4
    pathlib.Path(table.current_snapshot().manifest_list.removeprefix("file://")).unlink()
    eve.ok("POST", path, body, key)
    eve.ok("POST", path, body)


def test_an_append_cannot_use_up_the_numbers_of_a_table(lab: Lab) -> None:
    admin = lab.shop()
    eve, path = admin.user("eve", "append", IN_SHOP), TABLES + "/three"
    admin.table("shop.three", properties={"format-version": "3"})

    def with_numbers(**numbers: int) -> Json:
        metadata = admin.metadata(path)
        body = append_to(metadata)
        body["updates"][0]["snapshot"] |= {
            "first-row-id": metadata["next-row-id"], "added-rows": 1,
            **{name.replace("_", "-"): value for name, value in numbers.items()}}
        return body

    eve.ok("POST", path, with_numbers())
    for why, numbers in (("sequence-number", {"sequence_number": 2**63 - 1}),
                         ("row ids", {"added_rows": 2**62}), ("row ids", {"first_row_id": 2**50}),
                         ("timestamp-ms", {"timestamp_ms": 1}), ("schema-id", {"schema_id": 99})):
        eve.lacks(why, "POST", path, with_numbers(**numbers))
    eve.ok("POST", path, with_numbers(added_rows=10**12))
    admin.ok("POST", path, with_numbers(sequence_number=2**40))


def test_an_append_may_merge_a_widened_decimal(lab: Lab) -> None:
    admin = lab.shop()
    prices = [decimal.Decimal(text) for text in ("1.50", "-1.28", "0.00", "1.28")]
    narrow, wide = (pa.table({"price": pa.array(prices, pa.decimal128(digits, 2))})
                    for digits in (5, 12))
    table = catalog_of(lab, admin).create_table("shop.prices", narrow.schema, properties={
        "commit.manifest-merge.enabled": "true", "commit.manifest.min-count-to-merge": "2",
        "maintenance.enabled": "false"})
    table.update_spec().add_identity("price").commit()
    table.append(narrow)
    table.update_schema().update_column("price", DecimalType(12, 2)).commit()
    table = catalog_of(lab, admin.user("eve", "append", IN_SHOP)).load_table("shop.prices")
    table.append(wide)
    assert len(table.current_snapshot().manifests(table.io)) == 1
    assert len(table.scan().plan_files()) == 8


def test_an_append_may_merge_manifests(lab: Lab) -> None:
    admin = lab.shop()
    table = catalog_of(lab, admin).create_table("shop.days", DAYS.schema, properties={
        "commit.manifest-merge.enabled": "true", "commit.manifest.min-count-to-merge": "2",
        "maintenance.enabled": "false"})
    table.update_spec().add_identity("city").add_identity("day").commit()
    table.append(DAYS)
    table.delete("id = 2")
    table = catalog_of(lab, admin.user("eve", "append", IN_SHOP)).load_table("shop.days")
    for _ in range(3):
        table.append(DAYS)
    assert len(table.current_snapshot().manifests(table.io)) == 1
    assert table.scan().to_arrow().num_rows == 7


def test_an_encrypted_table(lab: Lab) -> None:
    admin = lab.shop()
    table = catalog_of(lab, admin).create_table("shop.cards", ROWS.schema)
    table.append(ROWS)
    plain, path = table.metadata_location, TABLES + "/cards"
    admin.ok("POST", path, properties({"encryption.key-id": "master"}))
    admin.ok("POST", path, properties({"encryption.key-id": "master", "k": "v"}))
    admin.gets(400, "POST", path, properties({"encryption.key-id": "other"}))
    admin.gets(400, "POST", path,
               commit({"action": "remove-properties", "removals": ["encryption.key-id"]}))
    admin.gets(400, "POST", SHOP + "/register",
               {"name": "cards", "metadata-location": plain, "overwrite": True})
    home = pathlib.Path(table.location().removeprefix("file://"))
    before = {file for file in home.rglob("*") if ".json" not in file.name}
    for kind in ("compact", "rewrite-manifests", "compute-statistics"):
        task = admin.ok("POST", MANAGE + "/tasks", {
            "kind": kind, "queue": "tables", "attempts-max": 1, "input": {
                "warehouse": "lake", "namespace": ["shop"], "table": "cards"}})
        until(lambda task=task: "is encrypted" in str(
            admin.ok("GET", f"{MANAGE}/tasks/{task['id']}")))
    assert before == {file for file in home.rglob("*") if ".json" not in file.name}
