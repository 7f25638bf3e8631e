# SPDX-License-Identifier: Apache-2.0
"""TLS on the ports for clients, and client certificates."""

import datetime
import json
import re
import shutil
import ssl
import sys
import time

import grpc
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from harness import Skip, Target, assert_error, engines, needs_engine, needs_node, nodes
from secured import CLIENT, MUTUAL, SERVER, TRUST, Site, ask, site_of
from waiting import until

APPENDS = """
import pyarrow
catalog.create_namespace("shop")
table = catalog.create_table("shop.orders", schema=pyarrow.schema([("id", pyarrow.int64())]))
for number in range(6):
    table.append(pyarrow.table({"id": [number]}))
"""
SCAN = """
scan = catalog.load_table("shop.orders").scan()
print(len(list(scan.plan_files())), sorted(scan.to_arrow()["id"].to_pylist()))
"""


def pyiceberg(site: Site, flags: tuple[str, ...], program: str) -> str:
    """Runs a program after the lines of `tarn connect`."""
    return site.run(sys.executable, "-c", site.tarn("connect", "pyiceberg", *flags) + program)


def refusal(site: Site, context: ssl.SSLContext) -> str:
    """The alert that the server sends."""
    try:
        answer = ask(site.connect(context), "/v1/config")
    except ssl.SSLError as error:
        return str(error)
    raise AssertionError(f"the server answered: {answer}")


@needs_engine
def test_pyiceberg_writes_and_the_own_worker_compacts(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*MUTUAL)
        pyiceberg(site, CLIENT, APPENDS)
        site.tarn("table", "compact", "shop.orders", *CLIENT)
        assert "1 [0, 1, 2, 3, 4, 5]" in pyiceberg(site, CLIENT, SCAN)
        assert "shop.orders" in site.tarn("export", "--to-list", "-", *CLIENT)


@needs_node
def test_duckdb_with_the_lines_of_tarn_connect(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*SERVER)
        connection = engines.duckdb_with()
        connection.execute(re.sub("INSTALL.*", "", site.tarn("connect", "duckdb", *TRUST)))
        connection.execute("CREATE SCHEMA lake.shop")
        connection.execute("CREATE TABLE lake.shop.orders AS SELECT 7 AS id")
        assert "1 [7]" in pyiceberg(site, TRUST, SCAN)


@needs_node
def test_etcd_clients(target: Target) -> None:
    if not shutil.which("etcdctl"):
        raise Skip("etcdctl is not installed")
    with site_of(target) as site:
        site.serve(*MUTUAL)
        etcdctl = ("etcdctl", "--endpoints", site.uri, "--cacert", "tls/ca.crt", "--cert",
                   "tls/etl.crt", "--key", "tls/etl.key", "--command-timeout", "60s")
        for key in "abcdefgh":
            site.run(*etcdctl, "put", key, key * 100000)
        values = site.run(*etcdctl, "get", "a", "z", "--print-value-only")
        assert values.split() == [key * 100000 for key in "abcdefgh"]
        assert "https://" in site.run(*etcdctl, "member", "list")
        trust = grpc.ssl_channel_credentials((site.folder / "tls/ca.crt").read_bytes())
        with grpc.secure_channel(f"localhost:{site.api}", trust) as channel:
            call = channel.unary_unary("/etcdserverpb.KV/Range").future(b"\x0a\x01a", timeout=60)
            assert call.code() == grpc.StatusCode.UNAUTHENTICATED, call.code()


@needs_node
def test_only_probes_need_no_certificate(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*MUTUAL)
        api, admin = (site.connect(site.context(None), port) for port in (site.api, site.admin))
        for path in ("/v1/config", "//v1/config", "/management/v1/warehouses", "/livez"):
            assert_error(ask(api, path), 401, "NotAuthorizedException", "client certificate")
        assert_error(ask(api, "/v1/oauth/tokens", "POST"), 401)
        for token in ("", "0" * 64, "tarn-task:1:1"):
            headers = {"authorization": f"Bearer {token}", "tarn-forwarded": "1"}
            assert_error(ask(api, "/v1/config", headers=headers), 401)
            assert_error(ask(admin, "/v1/cluster", headers=headers), 401)
        assert_error(ask(admin, "/v1/snapshot", "POST"), 401)
        for path in ("//v1/cluster", "/%761/cluster", "/livez/../v1/cluster"):
            assert ask(admin, path).status in (401, 404)
        for path in ("/livez", "/metrics"):
            assert ask(admin, path).status == 200
        assert "healthy" in site.tarn("cluster", "health", *CLIENT)
        site.tarn("backup", "--out", "backup", *CLIENT)


@needs_node
def test_versions_ciphers_and_protocols(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*MUTUAL)
        site.make_certificates("other")
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            good, bad = site.context(), site.context("other/etl")
            for context in (good, bad):
                context.minimum_version = context.maximum_version = version
            named = {"host": "catalog.example.org"}
            assert ask(site.connect(good), "/v1/config", headers=named).status == 200
            assert "unknown ca" in refusal(site, bad)
            for offered in (["http/1.1"], ["http/1.1", "h2"]):
                good.set_alpn_protocols(offered)
                assert site.connect(good).sock.selected_alpn_protocol() == offered[-1]
        weak = site.context()
        weak.maximum_version = ssl.TLSVersion.TLSv1_2
        weak.set_ciphers("ALL:!AESGCM:!CHACHA20:@SECLEVEL=0")
        assert "handshake failure" in refusal(site, weak)
        weak.minimum_version = weak.maximum_version = ssl.TLSVersion.TLSv1_1
        assert "protocol version" in refusal(site, weak)
        assert until(lambda: site.log().count("tls.refused")) == 1


@needs_node
def test_a_certificate_expires_on_an_open_connection(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*MUTUAL)
        file = site.folder / "tls/etl.crt"
        old = x509.load_pem_x509_certificate(file.read_bytes())
        key = serialization.load_pem_private_key((site.folder / "tls/ca.key").read_bytes(), None)
        end = int(time.time()) + 6
        brief = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), 1) \
            .not_valid_before(old.not_valid_before_utc) \
            .not_valid_after(datetime.datetime.fromtimestamp(end, datetime.timezone.utc))
        file.write_bytes(brief.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
        connection = site.connect(site.context())
        until(lambda: ask(connection, "/v1/config").status != 200)
        assert time.time() >= end
        assert_error(ask(connection, "/v1/config"), 401, text="expired")
        assert "certificate expired" in refusal(site, site.context())


@needs_node
def test_files_are_replaced_without_a_restart(target: Target) -> None:
    with site_of(target) as site:
        context = site.context()
        clients = site.folder / "clients.crt"
        clients.write_text((site.folder / "tls/ca.crt").read_text())
        site.serve(*SERVER, "--tls.client-ca", "clients.crt")
        kept = site.connect(context, site.admin)
        first = kept.sock.getpeercert()
        (site.folder / "tls/n1.crt").write_text("half written")
        assert site.connect(context).sock.getpeercert() == first
        until(lambda: "tls.reload.failed" in site.log())
        site.tarn("cert", "node", "--out", "tls", "--name", "n1", "--host", "localhost",
                  "--days", "2", "--force")
        end = ssl.cert_time_to_seconds(site.connect(context).sock.getpeercert()["notAfter"])
        assert end < time.time() + 3 * 86400
        metrics = ask(kept, "/metrics").body.decode()
        assert f'tarn_tls_certificate_expiry_timestamp_seconds{{role="api"}} {end}' in metrics
        site.make_certificates("other")
        (site.folder / "other/ca.crt").rename(clients)
        assert ask(site.connect(site.context("other/etl")), "/v1/config").status == 200
        assert "unknown ca" in refusal(site, context)


@needs_node
def test_a_worker_and_its_programs(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*MUTUAL, "--worker", "off")
        program = site.folder / "program"
        program.write_text(f"#!/bin/sh\ncat >task\nexec '{site.binary}' ns create by_program\n")
        program.chmod(0o755)
        port = nodes.free_ports(1)[0]
        site.start("worker", *CLIENT, "--run", f"mine={program}", "--scratch", "scratch",
                   "--metrics", f"127.0.0.1:{port}", *SERVER)
        site.tarn("job", "create", "once", "mine", "--queue", "tables", *CLIENT)
        site.tarn("job", "run", "once", *CLIENT)
        until(lambda: "by_program" in site.tarn("ns", "ls", *CLIENT))
        assert json.loads((site.folder / "task").read_text())["input"] == {}  # the job has none
        assert b"process_" in ask(site.connect(site.context(None), port), "/metrics").body


@needs_node
def test_each_node_of_a_cluster_checks_and_forwards(target: Target) -> None:
    with site_of(target) as site:
        peers = {name: f"127.0.0.1:{nodes.free_ports(1)[0]}" for name in "abc"}
        uris = {}
        for name, address in peers.items():
            site.tarn("cert", "node", "--out", "tls", "--name", name)
            site.serve(*MUTUAL, "--node-name", name, "--peer-listen", address,
                       "--peers", ",".join(map("=".join, peers.items())),
                       "--peer-cert", f"tls/{name}.crt", "--peer-key", f"tls/{name}.key",
                       "--peer-ca", "tls/ca.crt", "--warehouse", f"lake={site.folder}/lake",
                       name=name)
            uris[name] = site.uri
        for name, uri in uris.items():
            site.tarn("ns", "create", "refused", "--uri", uri, *TRUST, code=5)
            create = ("ns", "create", name, "--uri", uri, *CLIENT)
            # An election may refuse a request or lose its answer.
            until(lambda create=create: "already exists" in site.tarn(*create, code=None))


@needs_node
def test_mistakes_of_a_client_are_explained(target: Target) -> None:
    with site_of(target) as site:
        site.serve(*MUTUAL)
        site.make_certificates("other")
        for flags, code, remedy in (
                ((), 6, "--ca-cert or TARN_CA_CERT"),
                (TRUST, 5, "--client-cert and --client-key"),
                (("--ca-cert", "missing"), 6, "check the files"),
                ((*TRUST, "--client-cert", "tls/etl.crt"), 6, "--client-key"),
                ((*TRUST, "--client-cert", "other/etl.crt", "--client-key", "other/etl.key"), 6,
                 "refuses this client's certificate"),
                ((*CLIENT, "--uri", f"https://127.0.0.1:{site.api}"), 6, "use a host that"),
                (("--uri", f"http://localhost:{site.api}"), 1, "with https://"),
                (("--uri", f"https://127.0.0.1:{target.node.port}"), 6, "with http://")):
            said = site.tarn("ns", "ls", *flags, code=code)
            assert remedy in said, said


@needs_node
def test_settings_are_checked(target: Target) -> None:
    with site_of(target) as site:
        # A name passes for a host beyond the loopback, and fails later: nothing listens there.
        beyond = ("--listen", "elsewhere.invalid:0")
        for flags, text in (
                ((*SERVER, *beyond), "--auth or --tls.client-ca; or add --insecure"),
                ((*MUTUAL, *beyond), "not an IPv4 or IPv6 address"),
                (("--tls.client-ca", "tls/ca.crt", *beyond), "needs both"),
                ((*SERVER, "--tls.key", "tls/etl.key"), "another certificate's"),
                ((*SERVER, "--tls.cert", "missing"), "No such file"),
                ((*SERVER, "--tls.cert", "tls/n1.key"), "PEM format"),
                ((*SERVER, "--tls.client-ca", "tls/n1.key"), "as a CA")):
            said = site.tarn("serve", "--data", "n1", "--listen", "127.0.0.1:0",
                             "--admin", "127.0.0.1:0", *flags, code=1)
            assert text in said, said
        (site.folder / "tarn.yaml").write_text("tls:\n  cert: tls/n1.crt\n  key: tls/n1.key\n")
        site.serve("--config", "tarn.yaml")
        said = site.tarn("doctor", "--config", "tarn.yaml", "--data", "n1", "--listen",
                         "127.0.0.1:0", "--admin", f"127.0.0.1:{site.admin}", code=None)
        assert "n1.crt is valid for 39" in said and "a node is running there" in said, said
        for name in ("ca", "../etl"):
            said = site.tarn("cert", "client", "--out", "tls", "--name", name, "--force", code=None)
            assert "as a name" in said, said
        assert json.loads(site.tarn("cert", "show", "tls/etl.crt", "--json"))[0]["kind"] == "client"
