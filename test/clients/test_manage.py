# SPDX-License-Identifier: Apache-2.0
"""The management API: warehouses and their secrets, undrop, protection, purges that are killed."""

import base64
import gzip
import json
import os
import socket
import threading
import time
import urllib.parse
import urllib.request

from harness import (SCHEMA, OwnNode, Target, assert_error, exchange, needs_node,
                     set_properties)
from node import contents_below
from waiting import until

SECRET = "canary+secret/0815=="


def manage(target, method, path, body=None):
    """A request to the management API, which is not below the catalog's root."""
    data = None if body is None else json.dumps(body).encode()
    return exchange(target.address, method, "/management/v1" + path, data,
                    {"Content-Type": "application/json"})


def warehouse(target, **more):
    """Makes a warehouse on disk; returns its name and what the server says of it."""
    name = target.name("wh")
    answer = manage(target, "POST", "/warehouse", {"name": name, **more})
    assert answer.status == 201, answer
    return name, answer.json


def table(target, name, namespace, table_name):
    target.send("POST", f"/v1/{name}/namespaces", {"namespace": [namespace]})
    answer = target.send("POST", f"/v1/{name}/namespaces/{namespace}/tables",
                         {"name": table_name, "schema": SCHEMA})
    assert answer.status == 200, answer
    return answer.json


def drop(target, name, namespace, table_name, query=""):
    return target.send("DELETE", f"/v1/{name}/namespaces/{namespace}/tables/{table_name}{query}")


def files_with(folder, text):
    """Files below a folder that hold the text, plain or in base64 at any offset."""
    needles = [text.encode()]
    needles += [base64.b64encode(b"x" * i + text.encode())[i * 4 // 3 + 2:-4] for i in range(3)]
    return [path for path, data in contents_below(folder).items()
            if any(needle in data for needle in needles)]


# --- warehouses ---

@needs_node
def test_a_warehouse_compresses_metadata_files(target):
    """Where a table's properties name a codec, they decide."""
    name, made = warehouse(target, **{"metadata-compression": "gzip"})
    assert made["metadata-compression"] == "gzip", made
    packed = table(target, name, "a", "t")["metadata-location"]
    assert packed.endswith(".gz.metadata.json"), packed
    with gzip.open(urllib.parse.urlparse(packed).path) as file:
        assert json.load(file)["format-version"] == 2
    answer = target.send("POST", f"/v1/{name}/namespaces/a/tables", {
        "name": "plain", "schema": SCHEMA,
        "properties": {"write.metadata.compression-codec": "none"}})
    assert not answer.json["metadata-location"].endswith(".gz.metadata.json"), answer
    answer = target.send("POST", f"/v1/{name}/namespaces/a/tables/plain", {
        "requirements": [], "updates": [{"action": "set-properties", "updates": {"a": "1"}}]})
    assert not answer.json["metadata-location"].endswith(".gz.metadata.json"), answer
    changed = manage(target, "POST", f"/warehouse/{made['id']}", {"metadata-compression": "none"})
    assert changed.json["metadata-compression"] == "none", changed
    assert_error(manage(target, "POST", f"/warehouse/{made['id']}",
                        {"metadata-compression": "lzma"}), 400, "IllegalArgumentException")
    assert not table(target, name, "b", "t")["metadata-location"].endswith(".gz.metadata.json")


@needs_node
def test_warehouse_life(target):
    name, made = warehouse(target)
    assert made["delete-profile"] == {"type": "hard"} and not made["has-secret"], made
    assert manage(target, "GET", f"/warehouse/{made['id']}").json == made
    names = [w["name"] for w in manage(target, "GET", "/warehouse").json["warehouses"]]
    assert name in names, names
    assert_error(manage(target, "POST", "/warehouse", {"name": name}), 409,
                 "AlreadyExistsException")
    table(target, name, "a", "t")
    assert_error(manage(target, "DELETE", f"/warehouse/{name}"), 409,
                 "WarehouseNotEmptyException")
    assert drop(target, name, "a", "t", "?purgeRequested=true").status == 204
    assert target.send("DELETE", f"/v1/{name}/namespaces/a").status == 204
    assert_error(manage(target, "DELETE", f"/warehouse/{name}"), 409, "ProtectedObjectException")
    assert manage(target, "DELETE", f"/warehouse/{name}?below-window=true").status == 204
    assert_error(manage(target, "GET", f"/warehouse/{name}"), 404, "NoSuchWarehouseException")


@needs_node
def test_locations_on_disk_stay_below_the_root(target):
    for location in ("file:///etc", "file:/tmp/x", f"file://{target.node.data}",
                     f"file://{target.node.data}/wal", f"file://{target.node.data}/warehouse"):
        assert_error(manage(target, "POST", "/warehouse",
                            {"name": target.name("wh"), "location": location}), 400,
                     "IllegalArgumentException")


@needs_node
def test_validate_tries_the_storage(target):
    name, _ = warehouse(target)
    answer = manage(target, "POST", f"/warehouse/{name}/validate").json
    outcomes = {check["name"]: check["status"] for check in answer["checks"]}
    assert answer["valid"] and outcomes["conditional-write"] == "pass", answer


@needs_node
def test_secrets_are_nowhere(target):
    """Not in an answer, the log, a snapshot, the state or what the node prints."""
    name = target.name("wh")
    body = {"name": name, "location": f"s3://{name.replace('_', '-')}/x",
            "storage": {"region": "eu", "access-key-id": "AK", "secret-access-key": SECRET,
                        "endpoint": "http://127.0.0.1:9", "path-style": True,
                        "allow-private-endpoint": True}}
    answers = [manage(target, "POST", "/warehouse", body)]
    assert answers[0].status == 201 and answers[0].json["has-secret"], answers[0]
    answers.append(manage(target, "POST", f"/warehouse/{name}",
                          {"storage": {"secret-access-key": SECRET + "2"}}))
    assert answers[-1].json["storage-version"] == 1, answers[-1]
    answers.append(manage(target, "POST", f"/warehouse/{name}/validate"))
    assert not answers[-1].json["valid"], answers[-1]
    answers.append(manage(target, "POST", "/warehouse",
                          {**body, "name": "x", "storage": {"secret-access-key": [SECRET]}}))
    answers.append(exchange(target.address, "POST", "/management/v1/warehouse",
                            b'{"secret-access-key":"' + SECRET.encode() + b'",}',
                            {"Content-Type": "application/json"}))
    assert answers[-1].status == 400, answers[-1]
    answers.append(manage(target, "GET", "/warehouse"))
    for answer in answers:
        assert SECRET.encode() not in answer.body, answer
    urllib.request.urlopen(urllib.request.Request(target.node.admin_uri + "/v1/snapshot",
                                                  method="POST"), timeout=60).read()
    target.restart()
    shown = manage(target, "GET", f"/warehouse/{name}").json
    assert shown["has-secret"] and shown["storage"]["access-key-id"] == "AK", shown
    assert files_with(os.path.dirname(target.node.data), SECRET) == []
    key = os.path.join(target.node.data, "secrets.key")
    assert os.stat(key).st_mode & 0o777 == 0o600
    assert manage(target, "DELETE", f"/warehouse/{name}").status == 204


@needs_node
def test_a_store_that_hangs_holds_up_nobody_else(_):
    """It takes connections and says nothing. Its warehouse signs requests all the same, which needs
    no store, and other warehouses read files."""
    own = OwnNode()
    with socket.create_server(("127.0.0.1", 0), backlog=100) as silent:
        endpoint = f"http://127.0.0.1:{silent.getsockname()[1]}"
        target = Target(own.uri, "lake", node=own.node)
        name, _ = warehouse(target, location="s3://silent/x", publish="async", storage={
            "region": "eu", "access-key-id": "AK", "secret-access-key": SECRET,
            "endpoint": endpoint, "path-style": True, "allow-private-endpoint": True,
            "remote-signing": True})
        inside = table(target, name, "a", "t")["metadata"]["location"].replace("s3:/", endpoint)
        file = {"name": "u", "metadata-location": "s3://silent/x/a.metadata.json"}
        stuck = [threading.Thread(target=lambda: target.send(
            "POST", f"/v1/{name}/namespaces/a/register", file)) for _ in range(12)]
        for thread in stuck:
            thread.start()
        time.sleep(1)
        begin = time.monotonic()
        sign = {"method": "GET", "region": "eu", "headers": {}, "uri": inside + "/x"}
        answer = target.send("POST", f"/v1/{name}/namespaces/a/tables/t/sign", sign)
        assert answer.status == 200, answer
        file = table(target, "lake", "b", "t")["metadata-location"]
        assert drop(target, "lake", "b", "t").status == 204
        answer = target.send("POST", "/v1/lake/namespaces/b/register",
                             {"name": "u", "metadata-location": file})
        assert answer.status == 200, answer
        took_s = time.monotonic() - begin
        assert all(thread.is_alive() for thread in stuck), "nothing hung"
        assert took_s < 5, f"it took {took_s:.1f} s"
    for thread in stuck:
        thread.join()
    own.stop()


# --- undrop ---

@needs_node
def test_undrop_over_a_restart(target):
    name, _ = warehouse(target, **{"delete-profile": {"type": "soft",
                                                      "expiration-seconds": 3600}})
    made = table(target, name, "a", "t")
    assert drop(target, name, "a", "t", "?purgeRequested=true").status == 204
    again = table(target, name, "a", "t")
    assert again["metadata"]["table-uuid"] != made["metadata"]["table-uuid"]
    target.restart(kill=True)
    listed = manage(target, "GET", f"/warehouse/{name}/deleted-tabulars").json["tabulars"]
    assert [(t["name"], t["namespace"], t["type"]) for t in listed] == [("t", ["a"], "table")]
    one = {"type": "table", "id": listed[0]["id"]}
    path = f"/warehouse/{name}/deleted-tabulars/undrop"
    assert_error(manage(target, "POST", path, {"targets": [one]}), 409, "AlreadyExistsException")
    answer = manage(target, "POST", path,
                    {"targets": [{**one, "namespace": ["a"], "name": "old"}]})
    assert answer.status == 200, answer
    back = target.send("GET", f"/v1/{name}/namespaces/a/tables/old").json
    assert back["metadata"] == made["metadata"]
    assert os.path.exists(urllib.parse.urlsplit(made["metadata-location"]).path)


@needs_node
def test_the_time_of_a_dropped_table_ends(target):
    name, _ = warehouse(target, **{"delete-profile": {"type": "soft", "expiration-seconds": 1},
                                   "history-seconds": 2})
    made = table(target, name, "a", "t")
    file = urllib.parse.urlsplit(made["metadata-location"]).path
    assert drop(target, name, "a", "t", "?purgeRequested=true").status == 204
    listing = f"/warehouse/{name}/deleted-tabulars"
    until(lambda: manage(target, "GET", listing).json["tabulars"] == [])
    until(lambda: not os.path.exists(file))
    until(lambda: manage(target, "GET", f"/warehouse/{name}/purges").json == {"purges": []})


# --- purge ---

@needs_node
def test_a_killed_purge_goes_on(_target):
    """A slow purge, killed several times: its progress is seen, and exactly its files go."""
    own = OwnNode(arguments=("--purge-rate", "40"))
    try:
        target = Target(own.uri, node=own.node)
        name, _ = warehouse(target)
        folder = os.path.dirname(os.path.dirname(urllib.parse.urlsplit(
            table(target, name, "a", "t")["metadata-location"]).path))
        table(target, name, "a", "other")
        for number in range(90):
            answer = target.send("POST", f"/v1/{name}/namespaces/a/tables/t",
                                 {"requirements": [], "updates": [set_properties(n=str(number))]})
            assert answer.status == 200, answer
        metadata = os.path.join(folder, "metadata")
        stranger = os.path.join(metadata, "not-ours.txt")
        with open(stranger, "w", encoding="ascii") as file:
            file.write("stays")
        assert len(os.listdir(metadata)) > 80
        assert drop(target, name, "a", "t", "?purgeRequested=true&below-window=true").status == 204
        purges = f"/warehouse/{name}/purges"
        assert manage(target, "GET", purges).json["purges"][0]["purge"]
        for left in (70, 30):
            until(lambda left=left: len(os.listdir(metadata)) < left)
            target.restart(kill=True)
        until(lambda: manage(target, "GET", purges).json == {"purges": []})
        assert os.listdir(metadata) == ["not-ours.txt"]
        assert target.send("GET", f"/v1/{name}/namespaces/a/tables/other").status == 200
    finally:
        own.stop()


# --- protection ---

@needs_node
def test_protection_holds(target):
    name, _ = warehouse(target)
    table(target, name, "a", "t")
    path = f"/warehouse/{name}/namespaces/a/tables/t/protection"
    assert manage(target, "POST", path, {"protected": True}).json == {"protected": True}
    assert_error(drop(target, name, "a", "t"), 409, "ProtectedObjectException")
    commit = target.send("POST", f"/v1/{name}/namespaces/a/tables/t",
                         {"requirements": [], "updates": [set_properties(a="b")]})
    assert commit.status == 200, commit
    target.restart(kill=True)
    assert manage(target, "GET", path).json == {"protected": True}
    assert_error(drop(target, name, "a", "t", "?purgeRequested=true"), 409,
                 "ProtectedObjectException")
    assert drop(target, name, "a", "t", "?force=true").status == 204


# --- tools made for Apache Polaris ---

@needs_node
def test_the_calls_of_the_polaris_benchmark(target):
    """What its simulations send and check, with the dataset's names."""
    def call(method, path, body=None, headers=None):
        data = body if isinstance(body, bytes) or body is None else json.dumps(body).encode()
        return exchange(target.address, method, path, data,
                        {"Content-Type": "application/json", **(headers or {})})
    token = call("POST", "/api/catalog/v1/oauth/tokens",
                 b"grant_type=client_credentials&client_id=root&client_secret=s3cr3t"
                 b"&scope=PRINCIPAL_ROLE%3AALL",
                 {"Content-Type": "application/x-www-form-urlencoded"})
    assert token.status == 200 and token.json["access_token"], token
    assert call("POST", "/api/catalog/v1/oauth/tokens", b"grant_type=password").status == 400
    name = target.name("C")
    base = f"file://{target.node.data}/warehouse/{name}"
    catalog = {"type": "INTERNAL", "name": name, "properties": {"default-base-location": base},
               "storageConfigInfo": {"storageType": "FILE"}}
    made = call("POST", "/api/management/v1/catalogs", {"catalog": catalog})
    assert made.status == 201, made
    shown = call("GET", f"/api/management/v1/catalogs/{name}").json
    assert shown["type"] == "INTERNAL" and shown["name"] == name, shown
    assert shown["properties"]["default-base-location"] == base, shown
    assert shown["storageConfigInfo"]["allowedLocations"][0] == base, shown
    assert shown in call("GET", "/api/management/v1/catalogs").json["catalogs"]
    root = f"/api/catalog/v1/{name}/namespaces"
    for levels in (["NS_0"], ["NS_0", "NS_1"]):
        assert call("POST", root, {"namespace": levels, "properties": {"a": "0"}}).status == 200
    inner = root + "/NS_0%1FNS_1"
    assert call("GET", inner).json["properties"] == {"a": "0", "location": f"{base}/NS_0/NS_1/"}
    made = call("POST", inner + "/tables", {"name": "T_0", "stage-create": False, "schema": SCHEMA,
                                            "properties": {"a": "0"}})
    assert made.json["metadata"]["location"] == f"{base}/NS_0/NS_1/T_0", made
    view = {"name": "V_0", "schema": SCHEMA, "properties": {}, "view-version": {
        "version-id": 1, "timestamp-ms": int(time.time() * 1000), "schema-id": 0,
        "summary": {"engine-name": "spark"}, "default-namespace": ["NS_0%1FNS_1"],
        "representations": [{"type": "sql", "sql": "SELECT * FROM T_0", "dialect": "spark"}]}}
    made = call("POST", inner + "/views", view)
    assert made.json["metadata"]["location"] == f"{base}/NS_0/NS_1/V_0", made
    update = {"updates": [{"action": "set-properties", "updates": {"NewAttribute_0": "x"}}]}
    for path in ("/tables/T_0", "/views/V_0"):
        assert call("POST", inner + path, update).status == 200
        assert call("GET", inner + path).json["metadata"]["properties"]["NewAttribute_0"] == "x"
        assert call("HEAD", inner + path).status == 204
