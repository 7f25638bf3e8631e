# SPDX-License-Identifier: Apache-2.0
"""etcd's flags for TLS, and certificates as users."""

import ssl

from by_flags import Authority, ask, cluster_flag, start, until_serving
from client import same
from cryptography.hazmat.primitives.serialization import Encoding
from harness import Group, Node, expect
from waiting import until

PUT = {"key": "aw==", "value": "dg=="}


def connects(node: Node, tls: ssl.SSLContext) -> bool:
    """Whether the handshake succeeds."""
    try:
        same(ask(f"https://127.0.0.1:{node.api}/version", tls)[0], 200)
    except (ssl.SSLError, ConnectionError):
        return False
    return True


def test_versions_and_cipher_suites(group: Group) -> None:
    authority, listed, newest = Authority(group.folder), group.node("a"), group.node("b")
    start(listed, *authority.flags(listed), "--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA,"
          "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
    start(newest, *authority.flags(newest), "--tls-min-version=TLS1.3")
    for node in (listed, newest):
        expect(connects(until_serving(node), authority.client("c")), "TLS 1.3")
    for suite, is_listed in (("CHACHA20", True), ("AES128+AESGCM", True), ("AES256+AESGCM", False)):
        tls = authority.client("c")
        tls.maximum_version = ssl.TLSVersion.TLSv1_2
        tls.set_ciphers(suite)
        same([connects(listed, tls), connects(newest, tls)], [is_listed, False])


def test_revocation(group: Group) -> None:
    """A new list holds without a restart."""
    authority, node = Authority(group.folder), group.node("n")
    clients = [authority.client(name) for name in "abc"]
    until_serving(start(node, *authority.flags(node),
                        f"--client-crl-file={authority.revoke(Encoding.DER, 'a')}"))
    same([connects(node, tls) for tls in clients], [False, True, True])
    authority.revoke(Encoding.PEM, "a", "b")
    same([connects(node, tls) for tls in clients], [False, False, True])
    other = group.node("other")
    start(other, *authority.flags(other), f"--client-crl-file={authority.ca}").until_ended()
    expect("as a revocation list" in other.said(), other.said)


def test_a_certificate_is_a_user_with_a_password(group: Group) -> None:
    """Only at the nodes with --client-cert-auth. At least one of them forwards."""
    authority, nodes = Authority(group.folder), [group.node(name) for name in "abc"]
    for node in nodes:
        start(node, *authority.flags(node), cluster_flag(nodes),
              f"--client-cert-auth={node.name != 'c'}")
    urls = [f"https://127.0.0.1:{until_serving(node).api}/v3/" for node in nodes]

    def send(url: str, name: str, body: object) -> tuple[int, str]:
        return until(lambda: (got := ask(url, authority.client(name), body))[0] < 500 and got,
                     "a leader")
    for path, body in (("user/add", {"name": "root", "password": "secret"}),
                       ("user/grant", {"user": "root", "role": "root"}), ("enable", {})):
        send(f"{urls[0]}auth/{path}", "root", body)
    same([send(url + "kv/put", "root", PUT)[0] for url in urls], [200, 200, 403])
    same(send(urls[0] + "kv/put", "other", PUT)[0], 403)
    expect("user name is empty" in send(urls[0] + "kv/put", "nameless", PUT)[1], "etcd's text")
