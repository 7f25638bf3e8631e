# SPDX-License-Identifier: Apache-2.0
"""Two clusters, each with an S3 server of its own, which all tests share."""

import atexit
import concurrent.futures
import contextlib
import functools
import itertools

import engines
import minio
import runner
import scanner
from both import Formats, ids
from link import Link
from waiting import until
from world import World, secrets

_numbers = itertools.count()
# What differs between a table and its copy.
OWN = ("table-uuid", "location", "last-updated-ms", "metadata-log", "manifest-list",
       "statistics-path")


def _without_own(value):
    if isinstance(value, dict):
        return {key: _without_own(each) for key, each in value.items() if key not in OWN}
    return [_without_own(each) for each in value] if isinstance(value, list) else value


class Region(Formats):
    def pyiceberg(self):
        """An answer without credentials names no store, and PyIceberg would then ask Amazon."""
        return engines.pyiceberg_catalog(self.uri, self.warehouse, token=self.token, **{
            "s3.endpoint": self.world.store.uri, "s3.region": minio.REGION})

    def holders(self, marker):
        """The objects that have the text, however it is encoded."""
        client, found = self.world.store.client, []
        for key in self.objects():
            with contextlib.suppress(client.exceptions.NoSuchKey):  # deleted since the listing
                data = client.get_object(Bucket=self.bucket, Key=key)["Body"].read()
                found += [key] * scanner.has(data, marker)
        return found

    def rest(self, method, path, body=None):
        return self.call(method, f"/v1/{self.warehouse}/{path}", body)

    def manage(self, method, path, body=None):
        return self.admin.call(method, f"/management/v1/warehouse/{self.warehouse}/{path}", body)

    def at(self, moment):
        return self.changed(warehouse=f"{self.warehouse}@{moment}")

    def rename(self, source, target, kind="tables"):
        self.admin.rest("POST", f"{kind}/rename", {
            key: {"namespace": name.split(".")[:-1], "name": name.split(".")[-1]}
            for key, name in (("source", source), ("destination", target))})

    def together(self, *transactions):
        """Commits transactions of PyIceberg, which has no call for several tables, as one."""
        self.rest("POST", "transactions/commit", {"table-changes": [{
            "identifier": {"namespace": each._table.name()[:-1], "name": each._table.name()[-1]},
            "requirements": [part.model_dump(mode="json") for part in each._requirements],
            "updates": [part.model_dump(mode="json") for part in each._updates]}
            for each in transactions]})

    def ids(self, name, snapshot=None):
        return ids(self.as_iceberg(name, snapshot))

    def contents(self, parent=""):
        """All namespaces, tables and views, without what a copy has of its own."""
        found = {}
        for levels in self.admin.rest("GET", f"namespaces?parent={parent}")["namespaces"]:
            path = f"namespaces/{(name := '%1F'.join(levels))}"
            found[path] = _without_own(self.admin.rest("GET", path))
            for kind in ("tables", "views"):
                for each in self.admin.rest("GET", f"{path}/{kind}")["identifiers"]:
                    found[at] = _without_own(
                        self.admin.rest("GET", at := f"{path}/{kind}/{each['name']}")["metadata"])
            found |= self.contents(name)
        return found

    def objects(self, ending=""):
        """The keys in the warehouse's bucket, with the times of their last writes."""
        pages = self.world.store.client.get_paginator("list_objects_v2").paginate(
            Bucket=self.bucket)
        return {each["Key"]: each["LastModified"] for page in pages
                for each in page.get("Contents", []) if each["Key"].endswith(ending)}

    @property
    def bucket(self):
        return self.root.split("/")[2]

    # --- as a standby ---

    def replica(self, *words, **options):
        return self.admin.tarn("replica", words[0], self.warehouse, *words[1:], **options)

    def shown(self):
        return self.manage("GET", "replica")

    def follow(self, source, *flags, link=None, **options):
        source.admin.tarn("grant", "maintain,audit,alter", "on", "warehouse", source.warehouse,
                          "to", "standby")
        uri = f"https://127.0.0.1:{link.port}" if link else source.world.own_uri
        return self.replica("create", uri, "--source-warehouse", source.warehouse,
                            "--source-token", source.user("standby").token,
                            "--source-ca-cert", f"{secrets()}/ca.crt", *flags, **options)

    def until_problem(self, words):
        try:
            until(lambda: words in self.shown().get("problem", ""), f"the problem {words}")
        except AssertionError as error:
            raise AssertionError(f"{error}; the standby shows {self.shown()}") from None

    def must_equal(self, source):
        self.catch_up()
        mine, theirs = self.contents(), source.contents()
        assert mine.keys() == theirs.keys(), (sorted(mine), sorted(theirs))
        for path in mine:
            assert mine[path] == theirs[path], (path, mine[path], theirs[path])


@functools.cache
def _regions():
    def start(store):
        world = runner.of_suite(
            lambda: World("--maintenance", "off", is_production=True, store=store()))
        atexit.register(world.close)
        return Region(world)
    secrets()
    minio.server()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(start, (minio.server, minio.Server)))


def link_to(region, round_trip_s=0.0):
    return Link(region.world.balancer.tls_port, round_trip_s)


def store_of_source():
    return _regions()[0].world.store


def _end_replicas():
    """Each takes the room of one task in a worker."""
    for region in _regions():
        for each in region.admin.json("replica", "list")["replicas"]:
            region.changed(warehouse=each["warehouse"]).manage("DELETE", "replica?force=true")


def fresh(**storage):
    """A new warehouse with the namespace `ns`, and an empty one in the other cluster."""
    name, (east, west) = f"lake{next(_numbers)}", _regions()
    _end_replicas()
    source, standby = east.new_warehouse(name, **storage), west.new_warehouse(f"{name}-copy")
    source.catalog.create_namespace("ns")
    return source, standby
