#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the production setup is as strict as test/README.md says.

The suites of features would still pass if it were not, and then they would show much less.
"""

import functools
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "support"))

import boto3  # noqa: E402
import files  # noqa: E402
import minio  # noqa: E402
import pyarrow as pa  # noqa: E402
import runner  # noqa: E402
from lake import Lake, refused  # noqa: E402
from waiting import until  # noqa: E402
from world import USER, World  # noqa: E402


def test_requests_reach_every_node(lake):
    def heads(node):
        return sum(float(line.split()[-1]) for line in lake.world.look(node, "/metrics").split("\n")
                   if line.startswith("http_server_request_duration_seconds_count")
                   and '"HEAD"' in line)
    for _ in range(30):
        lake.call("HEAD", "/v1/lake/namespaces/ns")
    assert len(lake.world.nodes) == 3
    until(lambda: all(map(heads, lake.world.nodes)), "each node has counted a request", 10)


def test_the_user_is_no_administrator(lake):
    for client in (lake, lake.changed(token="")):
        assert client.send("POST", "/management/v1/access/tokens",
                           {"user": f"not-{USER}"}).status_code == 403


def read_with(keys, location):
    store = boto3.client(
        "s3", endpoint_url=minio.server().uri, region_name=minio.REGION,
        aws_access_key_id=keys["s3.access-key-id"],
        aws_secret_access_key=keys["s3.secret-access-key"],
        aws_session_token=keys.get("s3.session-token"))
    bucket, key = location.removeprefix("s3://").split("/", 1)
    return store.get_object(Bucket=bucket, Key=key)["Body"].read()


def test_the_keys_of_a_table_open_no_other(lake):
    own, other = (lake.catalog.create_table(f"ns.{name}", pa.schema({"id": pa.int64()}))
                  for name in ("own", "other"))
    assert b"table-uuid" in read_with(own.io.properties, own.metadata_location)
    with refused("AccessDenied"):
        read_with(own.io.properties, other.metadata_location)


def stage(lake, name, **members):
    return lake.send(
        "POST", "/v1/lake/namespaces/ns/tables",
        {"name": name, "stage-create": True, "schema": {"type": "struct", "fields": []}, **members},
        {"X-Iceberg-Access-Delegation": "vended-credentials"}).json()


def test_a_table_at_the_path_of_a_file_does_not_open_it(lake):
    file = files.write(f"{lake.root}/ns/export.csv", "secret")
    with refused("AccessDenied"):
        read_with(stage(lake, "t", location=file)["config"], file)


def test_the_keys_of_a_staged_table_are_renewed_only_for_its_creator(lake):
    creator, rival, reader = (lake.user(name) for name in ("creator", "rival", "reader"))
    for name, privilege in ("creator", "create"), ("rival", "create"), ("reader", "read"):
        lake.admin.tarn("grant", privilege, "on", "namespace", "ns", "to", name)
    staged = stage(creator, "slow")
    file = files.write(staged["metadata"]["location"] + "/data/first", "rows")
    address = "/" + staged["config"]["client.refresh-credentials-endpoint"]
    lake.world.kill_leader()
    with refused("is taken"):
        rival.call("GET", address)
    for place in staged["metadata"]["location"], staged["metadata"]["location"] + "/data":
        why = stage(rival, "rivals", location=place)["error"]["message"]
        assert "is taken" in why, why
    for _ in lake.world.nodes:
        (keys,) = creator.call("GET", address)["storage-credentials"]
        assert read_with(keys["config"], file) == b"rows"
        assert "/" + keys["config"]["client.refresh-credentials-endpoint"] == address
    assert not lake.catalog.table_exists("ns.slow")
    with refused("create"):
        reader.call("GET", address)
    other = lake.catalog.create_table("ns.closed", pa.schema({"id": pa.int64()})).location()
    for place, why in (other, "is taken"), (f"{other}/data", "is taken"), (lake.root, "locate"):
        with refused(why):
            creator.call("GET", f"{address.split('=')[0]}={place}")


def main():
    options = runner.parser(__doc__).parse_args()
    with Lake(World("--worker", "off", is_production=True)) as lake:
        lake.catalog.create_namespace("ns")
        return runner.main({name: functools.partial(test, lake) for name, test
                            in runner.functions(sys.modules[__name__]).items()}, options)


if __name__ == "__main__":
    sys.exit(main())
