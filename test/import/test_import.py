# SPDX-License-Identifier: Apache-2.0
"""tarn import and tarn export between real catalogs; PyIceberg reads what came over."""

import gzip
import os
import shutil
import uuid

from pyarrow import parquet
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.schema import Schema
from pyiceberg.types import LongType, NestedField
from pyiceberg.view.metadata import SQLViewRepresentation, ViewVersion

from harness import SCHEMA, ids, outcomes, rows
from waiting import until


def fill(catalog):
    """Two namespaces, one in the other, three tables with rows and a view."""
    catalog.create_namespace("sales", {"owner": "ann", "quarter": "4"})
    catalog.create_namespace(("sales", "eu"))
    catalog.create_namespace("empty")
    for number, name in enumerate([("sales", "orders"), ("sales", "eu", "orders"),
                                   ("sales", "returns")]):
        table = catalog.create_table(name, SCHEMA)
        table.append(rows(number * 10 + 1, number * 10 + 2))
    catalog.create_view(
        ("sales", "recent"), Schema(NestedField(1, "id", LongType(), required=True)),
        ViewVersion(version_id=1, timestamp_ms=1, schema_id=0, summary={"engine": "test"},
                    default_namespace=["sales"],
                    representations=[SQLViewRepresentation(
                        type="sql", sql="SELECT id FROM orders", dialect="spark")]))


def test_from_another_catalog_with_rows_and_properties(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    report = world.tarn("import", "--from-rest", source.uri, uri=target.uri)
    assert report["registered"] == 4 and report["failed"] == 0, report
    assert report["namespaces-created"] == 3, report
    copy = world.catalog(target.uri)
    assert ids(copy.load_table(("sales", "orders"))) == [1, 2]
    assert ids(copy.load_table(("sales", "eu", "orders"))) == [11, 12]
    assert ids(copy.load_table(("sales", "returns"))) == [21, 22]
    assert copy.load_namespace_properties("sales")["owner"] == "ann"
    assert copy.view_exists(("sales", "recent"))
    assert ("empty",) in copy.list_namespaces()
    first = world.catalog(source.uri).load_table(("sales", "orders"))
    assert copy.load_table(("sales", "orders")).metadata.table_uuid == first.metadata.table_uuid


def test_again_changes_nothing_and_tells_what_differs(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    words = ("import", "--from-rest", source.uri)
    world.tarn(*words, uri=target.uri)
    report = world.tarn(*words, uri=target.uri)
    assert report["same"] == 4 and report["registered"] == 0, report
    assert report["namespaces-created"] == 0, report
    # One table goes on here, another one there.
    world.catalog(target.uri).load_table(("sales", "orders")).append(rows(3))
    world.catalog(source.uri).load_table(("sales", "returns")).append(rows(23))
    report = world.tarn(*words, uri=target.uri, code=7)
    assert outcomes(report)["sales.orders"] == "ahead", report
    assert outcomes(report)["sales.returns"] == "different", report
    assert ids(world.catalog(target.uri).load_table(("sales", "returns"))) == [21, 22]
    report = world.tarn(*words, "--overwrite", uri=target.uri)
    assert outcomes(report)["sales.returns"] == "replaced", report
    assert outcomes(report)["sales.orders"] == "ahead", "a table that is ahead was put back"
    assert ids(world.catalog(target.uri).load_table(("sales", "returns"))) == [21, 22, 23]
    assert ids(world.catalog(target.uri).load_table(("sales", "orders"))) == [1, 2, 3]


def test_dry_run_changes_nothing(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    report = world.tarn("import", "--from-rest", source.uri, "--dry-run", uri=target.uri)
    assert report["dry-run"] and report["registered"] == 4, report
    assert report["namespaces-created"] == 3, report
    assert all(each["metadata-location"] for each in report["objects"])
    assert world.catalog(target.uri).list_namespaces() == []


def test_names_are_chosen_and_mapped(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    report = world.tarn("import", "--from-rest", source.uri, "--prefix", "old.a", "--only",
                        "*orders", "--exclude", "sales.eu.*", uri=target.uri)
    assert outcomes(report) == {"old.a.sales.orders": "registered"}, report
    assert report["left-out"] == 3, report
    copy = world.catalog(target.uri)
    assert ids(copy.load_table(("old", "a", "sales", "orders"))) == [1, 2]
    assert copy.list_namespaces() == [("old",)]
    assert copy.load_namespace_properties(("old", "a", "sales"))["quarter"] == "4"


def test_resume_goes_on_where_it_stopped(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    done = os.path.join(world.folder, "done")
    words = ("import", "--from-rest", source.uri, "--resume", done)
    report = world.tarn(*words, "--only", "sales.orders", uri=target.uri)
    assert report["registered"] == 1
    report = world.tarn(*words, uri=target.uri)
    assert report["resumed"] == 1 and report["registered"] == 3, report
    report = world.tarn(*words, uri=target.uri)
    assert report["resumed"] == 4, report


def test_many_tables_in_parallel(world):
    source, target = world.node("a"), world.node("b")
    catalog = world.catalog(source.uri)
    catalog.create_namespace("many")
    table = catalog.create_table(("many", "first"), SCHEMA)
    listing = os.path.join(world.folder, "list")
    with open(listing, "w", encoding="utf-8") as text:
        text.write("# name, metadata file\n\n")
        for number in range(300):
            folder = os.path.join(world.lake, f"t{number}")
            os.makedirs(os.path.join(folder, "metadata"))
            document = table.metadata.model_copy(
                update={"location": "file://" + folder, "table_uuid": uuid.uuid4()})
            path = os.path.join(folder, "metadata", f"00000-{uuid.uuid4()}.metadata.json")
            with open(path, "w", encoding="utf-8") as file:
                file.write(document.model_dump_json(by_alias=True, exclude_none=True))
            text.write(f"many.t{number}\tfile://{path}\n")
    report = world.tarn("import", "--from-list", listing, "--parallel", "16", uri=target.uri)
    assert report["registered"] == 300, {**report, "objects": report["objects"][:3]}
    assert len(world.catalog(target.uri).list_tables("many")) == 300


def test_folder_of_a_catalog_without_a_server(world):
    target = world.node("b")
    catalog = SqlCatalog("sql", uri=f"sqlite:///{world.folder}/sql.db",
                         warehouse="file://" + world.lake)
    catalog.create_namespace("sales")
    for name in ("orders", "returns"):
        table = catalog.create_table(("sales", name), SCHEMA)
        table.append(rows(1))
        table.append(rows(2))
    report = world.tarn("import", "--from-folder", world.lake, uri=target.uri)
    assert outcomes(report) == {"sales.orders": "registered", "sales.returns": "registered"}, report
    copy = world.catalog(target.uri)
    assert ids(copy.load_table(("sales", "orders"))) == [1, 2]
    # A later version of the tree is found, too.
    catalog.load_table(("sales", "orders")).append(rows(3))
    report = world.tarn("import", "--from-folder", "file://" + world.lake, "--overwrite",
                        uri=target.uri)
    assert outcomes(report) == {"sales.orders": "replaced", "sales.returns": "same"}, report
    assert ids(copy.load_table(("sales", "orders"))) == [1, 2, 3]


def test_folder_of_hadoop_tables_and_of_two_writers(world):
    target = world.node("b")
    catalog = SqlCatalog("sql", uri=f"sqlite:///{world.folder}/sql.db",
                         warehouse="file://" + world.lake)
    catalog.create_namespace("sales")
    for name in ("hadoop", "torn"):
        table = catalog.create_table(("sales", name), SCHEMA)
        table.append(rows(1))
        folder = os.path.join(table.location().removeprefix("file://"), "metadata")
        files = sorted(each for each in os.listdir(folder) if each.endswith(".metadata.json"))
        if name == "torn":
            shutil.copy(os.path.join(folder, files[-1]),
                        os.path.join(folder, files[-1][:6] + f"{uuid.uuid4()}.metadata.json"))
            continue
        for version, file in enumerate(files, 9):  # 10 is after 9, though "10" sorts before "9"
            os.rename(os.path.join(folder, file), os.path.join(folder, f"v{version}.metadata.json"))
        with open(os.path.join(folder, "version-hint.text"), "w", encoding="utf-8") as hint:
            hint.write("9")
    report = world.tarn("import", "--from-folder", world.lake, uri=target.uri, code=7)
    assert outcomes(report) == {"sales.hadoop": "registered", "sales.torn": "failed"}, report
    assert "two newest versions" in report["objects"][1]["reason"], report
    assert ids(world.catalog(target.uri).load_table(("sales", "hadoop"))) == [1]


def test_folders_whose_locations_have_no_scheme(world):
    target = world.node("b", "--maintenance", "off")
    for name, form in (("plain", ""), ("short", "file:")):
        old = SqlCatalog(name, uri=f"sqlite:///{world.folder}/{name}.db",
                         warehouse=form + world.lake)
        old.create_namespace(name)
        table = old.create_table((name, "orders"), SCHEMA)
        table.append(rows(1))
        table.append(rows(2))
    report = world.tarn("import", "--from-folder", world.lake, uri=target.uri)
    assert report["registered"] == 2, report
    world.tarn("warehouse", "take-over", "lake", "--yes", uri=target.uri)
    catalog = world.catalog(target.uri)
    for name, form in (("plain", ""), ("short", "file:")):
        table = catalog.load_table((name, "orders"))
        # Java's client looks for a path without a scheme in the cluster's default file system.
        assert table.location().startswith("file:/"), table.location()
        beside = f"{world.lake}/{name}/beside"
        with table.transaction() as change:
            change.set_properties({"write.data.path": form + beside})
        table.append(rows(3))
        assert os.listdir(beside)
        parquet.write_table(rows(4), f"{beside}/4.parquet")
        table.add_files([f"{form}{beside}/4.parquet"])
        assert ids(catalog.load_table((name, "orders"))) == [1, 2, 3, 4]
        report = world.tarn("table", "verify", f"{name}.orders", uri=target.uri)
        assert report["problems"] == 0, report
        catalog.purge_table((name, "orders"))
        until(lambda path=beside: not os.listdir(path))


def test_folder_of_a_hadoop_table_that_a_catalog_went_on_with(world):
    source, target = world.node("a"), world.node("b")
    catalog = world.catalog(source.uri)
    catalog.create_namespace("sales")
    table = catalog.create_table(("sales", "orders"), SCHEMA, f"file://{world.lake}/sales/orders")
    table.append(rows(1))
    file = table.metadata_location.removeprefix("file://")
    folder = os.path.dirname(file)
    catalog.drop_table(("sales", "orders"))
    with open(file, "rb") as plain, gzip.open(folder + "/v3.gz.metadata.json", "wb") as packed:
        shutil.copyfileobj(plain, packed)
    for other in os.listdir(folder):
        if other.startswith("0") and other.endswith(".metadata.json"):
            os.remove(os.path.join(folder, other))
    table = catalog.register_table(("sales", "orders"), f"file://{folder}/v3.gz.metadata.json")
    table.append(rows(2))
    assert "/00004-" in table.metadata_location, table.metadata_location
    table.append(rows(3))
    report = world.tarn("import", "--from-folder", world.lake, uri=target.uri)
    assert outcomes(report) == {"sales.orders": "registered"}, report
    assert ids(world.catalog(target.uri).load_table(("sales", "orders"))) == [1, 2, 3]


def test_export_to_a_list_and_back(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    listing = os.path.join(world.folder, "list")
    world.tarn("export", "--to-list", listing, uri=source.uri)
    with open(listing, encoding="utf-8") as text:
        assert len(text.readlines()) == 4
    report = world.tarn("import", "--from-list", listing, uri=target.uri)
    assert report["registered"] == 4, report
    assert ids(world.catalog(target.uri).load_table(("sales", "orders"))) == [1, 2]
    assert world.catalog(target.uri).view_exists(("sales", "recent"))


def test_what_cannot_be_imported_is_told(world):
    source, target = world.node("a"), world.node("b")
    fill(world.catalog(source.uri))
    elsewhere = os.path.join(world.folder, "elsewhere")
    listing = os.path.join(world.folder, "list")
    with open(listing, "w", encoding="utf-8") as text:
        text.write(f"sales.x file://{elsewhere}/metadata/00000-a.metadata.json\n")
    report = world.tarn("import", "--from-list", listing, uri=target.uri, code=1)
    assert report["failed"] == 1, report
    assert "HTTP 400" in report["objects"][0]["reason"], report
    with open(listing, "w", encoding="utf-8") as text:
        text.write("one_word\n")
    assert "list:1:" in world.tarn("import", "--from-list", listing, uri=target.uri, code=1)
    world.tarn("import", uri=target.uri, code=2)
    world.tarn("import", "--from-rest", "http://127.0.0.1:1", uri=target.uri, code=6)
    # A table and a view of one name.
    world.catalog(target.uri).create_table(("sales", "recent"), SCHEMA)
    report = world.tarn("import", "--from-rest", source.uri, "--only", "sales.recent",
                        uri=target.uri, code=1)
    assert outcomes(report)["sales.recent"] == "failed", report
    assert ids(world.catalog(target.uri).load_table(("sales", "recent"))) == []


def test_reference_server_both_ways(world):
    reference, target = world.reference(), world.node("b")
    catalog = world.catalog(reference)
    catalog.create_namespace("ref")
    table = catalog.create_table(("ref", "orders"), SCHEMA)
    table.append(rows(1, 2))
    report = world.tarn("import", "--from-rest", reference, uri=target.uri)
    assert outcomes(report) == {"ref.orders": "registered"}, report
    copy = world.catalog(target.uri)
    assert ids(copy.load_table(("ref", "orders"))) == [1, 2]
    copy.create_namespace("back")
    copy.create_table(("back", "orders"), SCHEMA).append(rows(7))
    report = world.tarn("export", "--to-rest", reference, "--only", "back.*", uri=target.uri)
    assert outcomes(report) == {"back.orders": "registered"}, report
    assert ids(catalog.load_table(("back", "orders"))) == [7]
    report = world.tarn("export", "--to-rest", reference, "--only", "back.*", uri=target.uri)
    assert outcomes(report) == {"back.orders": "same"}, report
