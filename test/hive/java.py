# SPDX-License-Identifier: Apache-2.0
"""The programs on Java: Hive's Metastore, Presto, Trino, Spark and Flink."""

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


def class_path(*patterns):
    """The files below ENGINES that match, in the order of the patterns."""
    return ":".join(each for pattern in patterns
                    for each in sorted(glob.glob(f"{ENGINES}/{pattern}")))


def as_xml(settings):
    return "<configuration>\n" + "".join(
        f"<property><name>{name}</name><value>{value}</value></property>\n"
        for name, value in settings.items()) + "</configuration>\n"


def site(folder, settings):
    pathlib.Path(folder, "log4j2.properties").write_text("rootLogger.level = WARN\n")
    pathlib.Path(folder, "metastore-site.xml").write_text(as_xml(settings))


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
def metastore(flags=QUICK, settings=None):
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
            "org.apache.hadoop.hive.metastore.events.EventCleanerTask",
        **(settings or {})})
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


def client_tests(port, root, tests, external="w-external"):
    """Runs Hive's tests, each CLASS or CLASS.METHOD; their number, and why each failed. `external`
    is the server's folder for external tables."""
    folder, jars = runner.scratch("tarn-judge-"), f"{ENGINES}/metastore/lib/*"
    site(folder, {"metastore.thrift.uris": f"thrift://127.0.0.1:{port}",
                  "metastore.warehouse.dir": f"file://{root}/w",
                  "metastore.warehouse.external.dir": f"file://{root}/{external}"})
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
    # Both take queries some seconds before their node offers the catalogs. Presto's `datasources`
    # prevents that. Trino offers all catalogs at once, so a scan of any table shows the moment.
    probe = "system.runtime.nodes" if is_presto else "tpch.tiny.region WHERE name = 'ASIA'"
    catalogs = catalogs | ({} if is_presto else {"tpch": "connector.name=tpch\n"})
    for catalog, text in catalogs.items():
        (folder / f"etc/catalog/{catalog}.properties").write_text(text)
        plugin = text.split("connector.name=")[1].split()[0].replace("_", "-")
        (folder / "plugin" / plugin).symlink_to(home / f"opt/{name}-server/plugin" / plugin)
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
            return listens(port) and sql(f"SELECT count(*) FROM {probe}") == [[1]]
        return False

    with running([home / "lib/jvm/bin/java" if is_presto else "java", "-Xmx1500m", *QUICK,
                  "-XX:+UseG1GC", "-Dconfig=config", "-Dnode.environment=test", "-Dnode.id=one",
                  "-Dnode.bind-ip=127.0.0.1", "-Dnode.internal-address=127.0.0.1",
                  "-cp", f"{home}/opt/{name}-server/lib/*",
                  "com.facebook.presto.server.PrestoServer" if is_presto
                  else "io.trino.server.TrinoServer"], folder, is_ready):
        yield sql


@contextlib.contextmanager
def shell(command, folder, environment):
    """A program that answers each line with a line `= JSON`. Yields the function that gives the
    rows of a statement, or the text of its error."""
    with open(f"{folder}/log", "wb") as log, subprocess.Popen(
            command, cwd=folder, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=log, env=os.environ | environment) as process:
        def ask(statement):
            print(json.dumps(statement), file=process.stdin, flush=True)
            answer = next((line for line in process.stdout if line[:2] == "= "), None)
            assert answer, f"{statement}: the program has ended; see {folder}/log"
            return json.loads(answer[2:])
        yield ask


def spark_shell(hive_site, root, name, jars, settings):
    """A shell() of the Spark in the folder `name`. `root` is the URL of its warehouse."""
    folder, home = runner.scratch("tarn-spark-"), f"{ENGINES}/{name}/python"
    pathlib.Path(folder, "hive-site.xml").write_text(hive_site)
    settings = {
        "spark.sql.catalogImplementation": "hive", "spark.sql.warehouse.dir": root,
        "spark.driver.extraClassPath": class_path(*jars),
        "spark.driver.extraJavaOptions": " ".join([*QUICK, "-XX:+UseSerialGC"]),
        "spark.driver.memory": "1500m", "spark.driver.host": "127.0.0.1",
        "spark.ui.enabled": "false",
        "spark.local.dir": folder, "spark.hadoop.hive.exec.scratchdir": folder,
        "spark.sql.shuffle.partitions": "1", "spark.sql.session.timeZone": "UTC", **settings}
    return shell([sys.executable, HERE / "spark_shell.py", json.dumps(settings)], folder, {
        "PYTHONPATH": home, "SPARK_HOME": f"{home}/pyspark", "SPARK_CONF_DIR": folder,
        "SPARK_LOCAL_IP": "127.0.0.1"})


@contextlib.contextmanager
def spark(lake, name, jars, settings):
    """A process of Spark with what `tarn connect hive` prints; the function of query_engine()."""
    with spark_shell(lake.tarn("connect", "hive"), f"file://{lake.root}", name, jars,
                     settings) as ask:
        def sql(text):
            answer = ask(text)
            assert isinstance(answer, list), f"{text}: {answer}"
            return sorted(answer)
        yield sql


def flink_shell(hive_site, hadoop):
    """A shell() of Flink in batch mode. Its working folder has hive-site.xml, and core-site.xml
    with the settings `hadoop`."""
    folder = runner.scratch("tarn-flink-")
    pathlib.Path(folder, "hive-site.xml").write_text(hive_site)
    pathlib.Path(folder, "core-site.xml").write_text(as_xml({"hadoop.tmp.dir": folder, **hadoop}))
    opened = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in (
        "java.lang", "java.net", "java.io", "java.nio", "java.time", "java.util",
        "java.util.concurrent", "java.util.concurrent.atomic")]
    jars = class_path("flink_hive/lib/*", "flink_hive/*.jar", "spark_s3a/*",
                      "spark/jars/iceberg-aws-bundle*", "spark/python/pyspark/jars/httpc*",
                      "spark/python/pyspark/jars/commons-codec*")
    return shell(["java", "-Xmx1500m", *jvm.QUICK, *opened, f"-Djava.io.tmpdir={folder}", "-cp",
                  f".:{jars}", HERE / "peer/FlinkShell.java"], folder, {"HADOOP_CONF_DIR": folder})
