# SPDX-License-Identifier: Apache-2.0
"""HAProxy in front of the nodes of the production setup. It gives each request to the next node."""

import functools
import pathlib
import socket

import runner
from node import Process, free_ports

PROGRAM = runner.ROOT / "build/haproxy/usr/sbin/haproxy"
SETTINGS = """
global
    nbthread 1
    httpclient.ssl.verify none  # its own client is not used, and would load all authorities
    maxconn 2000
    tune.bufsize 131072
defaults
    mode http
    balance roundrobin
    retries 5
    option redispatch 1
    timeout connect 10s
    timeout client 1h
    timeout server 1h
frontend plain
    bind 127.0.0.1:{plain}
    http-request set-header Authorization "Bearer {token}" if !{{ req.hdr(authorization) -m found }}
    default_backend nodes
frontend tls
    bind 127.0.0.1:{tls} ssl crt {pki}/balancer.pem alpn h2,http/1.1
    default_backend nodes
backend nodes
    http-reuse always
{nodes}
"""
HIVE = """
listen hive
    mode tcp
    bind 127.0.0.1:{port}
{nodes}
"""


class Balancer(Process):
    """It always speaks TLS to the nodes, and skips a node that refuses the connection.

    `tls_port` passes requests on as they are. `plain_port` adds the token to a request that has
    none, as the sidecar of a service mesh does, so a client needs the same settings in both setups.
    """

    def __init__(self, folder: str, pki: str, token: str, ports: list[int],
                 hive_ports: list[int]) -> None:
        if not PROGRAM.exists():
            raise runner.Failure("there is no HAProxy; ./dev setup production installs it")
        self.plain_port, self.tls_port, self.hive_port = free_ports(3)

        def servers(wanted: list[int]) -> str:
            return "\n".join(f"    server n{at} 127.0.0.1:{port} ssl verify required ca-file "
                             f"{pki}/ca.crt" for at, port in enumerate(wanted, 1))
        pathlib.Path(folder, "haproxy.cfg").write_text(
            SETTINGS.format(plain=self.plain_port, tls=self.tls_port, pki=pki, token=token,
                            nodes=servers(ports))
            + (HIVE.format(port=self.hive_port, nodes=servers(hive_ports)) if hive_ports else ""))
        super().__init__([PROGRAM, "-db", "-f", f"{folder}/haproxy.cfg"], f"{folder}/haproxy.log")
        self.environment = {"OPENSSL_CONF": f"{pki}/openssl.cnf"}
        self.launch()
        for port in (self.plain_port, self.tls_port, *[self.hive_port] * bool(hive_ports)):
            self.wait_until(functools.partial(_listens, port))


def _listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
