# SPDX-License-Identifier: Apache-2.0
"""A node with the Metastore's API and the database `ns`, and the structs of that API."""

import atexit
import contextlib
import functools
import os

import pyarrow.parquet as pq
import runner
from hive_metastore import ThriftHiveMetastore
from hive_metastore import ttypes as t
from lake import Lake
from node import TARN, Node, free_ports, stop_all
from pyiceberg.catalog.hive import HiveCatalog
from thrift.protocol import TBinaryProtocol
from thrift.transport import THttpClient, TSocket, TTransport

PARQUET = "org.apache.hadoop.hive.ql.io.parquet."


def client_on(transport):
    transport = TTransport.TBufferedTransport(transport, 1 << 16)
    transport.open()
    return ThriftHiveMetastore.Client(TBinaryProtocol.TBinaryProtocolAccelerated(transport))


def client(port):
    return client_on(TSocket.TSocket("127.0.0.1", port))


def over_http(uri, token=None, path=""):
    transport = THttpClient.THttpClient(f"{uri}/metastore{path}")
    transport.setCustomHeaders({"Authorization": f"Bearer {token}"} if token else {})
    return ThriftHiveMetastore.Client(TBinaryProtocol.TBinaryProtocol(transport))


def catalog(port):
    return HiveCatalog("hive", uri=f"thrift://127.0.0.1:{port}")


def columns(text):
    return [t.FieldSchema(*each.split(" ", 1)) for each in text.split(", ") if each]


def storage(text="id bigint, name string", location=None):
    return t.StorageDescriptor(
        columns(text), location, PARQUET + "MapredParquetInputFormat",
        PARQUET + "MapredParquetOutputFormat", False, -1,
        t.SerDeInfo(None, PARQUET + "serde.ParquetHiveSerDe", {}))


def table(name, keys="", location=None, database="ns", text="id bigint, name string", **parameters):
    return t.Table(name, database, "etl", sd=storage(text, location), partitionKeys=columns(keys),
                   parameters=parameters,
                   tableType="EXTERNAL_TABLE" if "EXTERNAL" in parameters else "MANAGED_TABLE")


def partition(name, *values, location=None, database="ns"):
    return t.Partition(list(values), database, name, sd=storage(location=location), parameters={})


def get(hive, name, database="ns"):
    return hive.get_table_req(t.GetTableRequest(database, name)).table


def lock(hive, name):
    return hive.lock(t.LockRequest([t.LockComponent(t.LockType.EXCLUSIVE, t.LockLevel.TABLE, "ns",
                                                    name)], user="etl", hostname="here"))


def path(location):
    return "/" + location.removeprefix("file:").lstrip("/")


def put(location, rows, name="part-0.parquet", **options):
    os.makedirs(os.path.dirname(f"{path(location)}/{name}"), exist_ok=True)
    pq.write_table(rows, f"{path(location)}/{name}", **options)
    return f"{path(location)}/{name}"


def launch(*flags, root=None):
    folder, port = runner.scratch("tarn-hive-"), free_ports(1)[0]
    root = root or f"{folder}/lake"
    os.makedirs(root, exist_ok=True)
    node = Node(TARN, f"{folder}/data", arguments=[
        "--hive", f"127.0.0.1:{port}", "--warehouse", f"lake={root}", "--maintenance", "off",
        *flags])
    node.start()
    lake = Lake(node.uri)
    lake.node, lake.root, lake.port = node, root, port
    return lake


class Started(contextlib.AbstractContextManager):
    """No generator: contextlib cannot pass Thrift's exceptions through one."""

    def __init__(self, lake):
        self.lake = lake

    def __enter__(self):
        return self.lake

    def __exit__(self, *_):
        self.lake.node.stop()


def started(*flags, root=None):
    return Started(launch(*flags, root=root))


@functools.cache
def _shared():
    lake = launch()
    atexit.register(stop_all, [lake.node])
    lake.catalog.create_namespace("ns")
    return lake


def shared():
    """The node of all tests that need none of their own, and a client of it."""
    lake = runner.of_suite(_shared)
    return lake, client(lake.port)
