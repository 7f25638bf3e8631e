# SPDX-License-Identifier: Apache-2.0
"""The programs on Java: Hive's Metastore, Presto, Trino and Spark."""

import contextlib
import glob
import json
import os
import pathlib
import socket
import subprocess
import sys

import jvm
import requests
import runner
from node import Process, free_ports

HERE = pathlib.Path(__file__).resolve().parent
ENGINES = HERE.parents[1] / ".cache" / "engines"
QUICK = [*jvm.SHORT_LIVED, "-Djdk.attach.allowAttachSelf=true"]
OPENS = ["--add-opens", "java.base/java.net=ALL-UNNAMED"]


def require(*names):
    if not runner.ALL or not all((ENGINES / name).is_dir() for name in names):
        raise runner.Skip(f"{names[0]} runs with --all, after `./dev setup engines`")


def site(folder, settings):
    pathlib.Path(folder, "log4j2.properties").write_text("rootLogger.level = WARN\n")
    pathlib.Path(folder, "metastore-site.xml").write_text("<configuration>\n" + "".join(
        f"<property><name>{name}</name><value>{value}</value></property>\n"
        for name, value in settings.items()) + "</configuration>\n")


@contextlib.contextmanager
def running(command, folder, is_ready):
    process = Process(command, f"{folder}/server.log")
    process.directory = folder
    process.launch()
    try:
        process.wait_until(is_ready, 300)
        yield process
    finally:
        process.kill()


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def metastore(flags=QUICK):
    """Hive's own, with `hive_port` and `root`."""
    folder, port, home = runner.scratch("tarn-hms-"), free_ports(1)[0], ENGINES / "metastore"
    database = "jdbc:derby:memory:hms;create=true"
    site(folder, {
        "metastore.thrift.bind.host": "127.0.0.1", "metastore.thrift.port": port,
        "metastore.warehouse.dir": f"file://{folder}/lake/w",
        "metastore.warehouse.external.dir": f"file://{folder}/lake/w-external",
        "javax.jdo.option.ConnectionURL": database,
        "metastore.expression.proxy":
            "org.apache.hadoop.hive.metastore.DefaultPartitionExpressionProxy",
        "metastore.task.threads.always":
            "org.apache.hadoop.hive.metastore.events.EventCleanerTask"})
    with running(["java", *flags, *OPENS, "-cp", f".:{home}/lib/*", HERE / "peer/Metastore.java",
                  database, home / "schema.sql"], folder, lambda: listens(port)) as server:
        server.hive_port, server.root = port, f"{folder}/lake"
        yield server


def run_sql(server, statements):
    """In the database of that Metastore."""
    new, more = (pathlib.Path(server.directory, each) for each in ("new.sql", "more.sql"))
    new.write_text(";\n".join(statements))
    new.rename(more)
    server.wait_until(lambda: not more.exists(), 3600)


def client_tests(port, root, tests):
    """Runs Hive's tests, each CLASS or CLASS.METHOD; their number, and why each failed."""
    folder, jars = runner.scratch("tarn-judge-"), f"{ENGINES}/metastore/lib/*"
    site(folder, {"metastore.thrift.uris": f"thrift://127.0.0.1:{port}",
                  "metastore.warehouse.dir": f"file://{root}/w",
                  "metastore.warehouse.external.dir": f"file://{root}/w-external"})
    subprocess.run(["javac", "-proc:none", "-cp", jars, "-d", folder,
                    HERE / "peer/MetaStoreFactoryForTests.java"], check=True)
    said = subprocess.run(
        ["java", *QUICK, *OPENS, f"-Duser.home={folder}", "-cp", f".:{jars}",
         "org.apache.hadoop.hive.metastore.client.MetaStoreFactoryForTests", *tests],
        cwd=folder, check=True, capture_output=True, text=True).stdout
    words = [line.split(" ", 2) for line in said.splitlines()]
    return (sum(int(each[1]) for each in words if each[0] == "ran"),
            {each[1]: each[2] for each in words if each[0] == "failed"})


@contextlib.contextmanager
def query_engine(name, catalogs):
    """Presto or Trino; the function that gives the sorted rows of a statement."""
    if not os.environ.get("TARN_OWN_NETWORK"):
        raise runner.Skip(f"{name} needs a network namespace")
    folder, port = pathlib.Path(runner.scratch(f"tarn-{name}-")), free_ports(1)[0]
    is_presto, uri = name == "presto", f"http://127.0.0.1:{port}"
    home = ENGINES / ("presto" if is_presto else "trino_hive") / "env"
    (folder / "etc/catalog").mkdir(parents=True)
    (folder / "plugin").mkdir()
    for catalog, text in catalogs.items():
        (folder / f"etc/catalog/{catalog}.properties").write_text(text)
        plugin = text.split("connector.name=")[1].split()[0].replace("_", "-")
        (folder / "plugin" / plugin).symlink_to(home / f"opt/{name}-server/plugin" / plugin)
    # Without `datasources`, Presto takes queries some seconds before its node offers the catalogs.
    (folder / "config").write_text(
        f"http-server.http.port={port}\ndiscovery.uri={uri}\ntask.concurrency=1\n" +
        ("coordinator=true\nnode-scheduler.include-coordinator=true\n"
         f"datasources={','.join(catalogs)}\n"
         "discovery-server.enabled=true\nquery.max-memory-per-node=300MB\n"
         "query.max-total-memory-per-node=400MB\n" * is_presto))

    def sql(text):
        page, found = requests.post(f"{uri}/v1/statement", text.encode(), timeout=120,
                                    headers={f"X-{name.title()}-User": "etl"}).json(), []
        while "nextUri" in page:
            page = requests.get(page["nextUri"], timeout=120).json()
            found += page.get("data", [])
        assert "error" not in page, f"{text}: {page['error']['message']}"
        return sorted(found)

    def is_ready():
        with contextlib.suppress(requests.RequestException, AssertionError):
            return listens(port) and sql("SELECT count(*) FROM system.runtime.nodes") == [[1]]
        return False

    with running([home / "lib/jvm/bin/java" if is_presto else "java", "-Xmx1500m", *QUICK,
                  "-XX:+UseG1GC", "-Dconfig=config", "-Dnode.environment=test", "-Dnode.id=one",
                  "-Dnode.bind-ip=127.0.0.1", "-Dnode.internal-address=127.0.0.1",
                  "-cp", f"{home}/opt/{name}-server/lib/*",
                  "com.facebook.presto.server.PrestoServer" if is_presto
                  else "io.trino.server.TrinoServer"], folder, is_ready):
        yield sql


@contextlib.contextmanager
def spark(lake, name, jars, settings):
    """A process of Spark with what `tarn connect hive` prints; the function as above."""
    folder = runner.scratch("tarn-spark-")
    pathlib.Path(folder, "hive-site.xml").write_text(lake.tarn("connect", "hive"))
    settings = {
        "spark.sql.catalogImplementation": "hive", "spark.sql.warehouse.dir": f"file://{lake.root}",
        "spark.driver.extraClassPath": ":".join(
            each for pattern in jars for each in glob.glob(f"{ENGINES}/{pattern}")),
        "spark.driver.extraJavaOptions": " ".join([*QUICK, "-XX:+UseSerialGC"]),
        "spark.driver.memory": "1500m", "spark.driver.host": "127.0.0.1",
        "spark.ui.enabled": "false",
        "spark.local.dir": folder, "spark.hadoop.hive.exec.scratchdir": folder,
        "spark.sql.shuffle.partitions": "1", "spark.sql.session.timeZone": "UTC", **settings}
    home = f"{ENGINES}/{name}/python"
    with open(f"{folder}/log", "wb") as log, subprocess.Popen(
            [sys.executable, HERE / "spark_shell.py", json.dumps(settings)], cwd=folder, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env={
                **os.environ, "PYTHONPATH": home, "SPARK_HOME": f"{home}/pyspark",
                "SPARK_CONF_DIR": folder, "SPARK_LOCAL_IP": "127.0.0.1"}) as process:
        def sql(text):
            print(json.dumps(text), file=process.stdin, flush=True)
            answer = json.loads(next(line for line in process.stdout if line[:2] == "= ")[2:])
            assert isinstance(answer, list), f"{text}: {answer}"
            return sorted(answer)
        yield sql
