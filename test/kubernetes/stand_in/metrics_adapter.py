# SPDX-License-Identifier: Apache-2.0
"""The API external.metrics.k8s.io, in place of Prometheus and its adapter."""

import http.client
import http.server
import json
import pathlib
import re
import ssl
import time
import urllib.parse
from collections.abc import Callable

from stand_in.api import CORE, NAMESPACE, NODE_IP, Api, Object, unverified

GROUP, VERSION, PORT = "external.metrics.k8s.io", "v1beta1", 7443


def samples(address: str, metric: str) -> list[tuple[dict[str, str], str]]:
    """Labels and value of each series that a node has of a metric."""
    connection = http.client.HTTPSConnection(address, 8182, timeout=30, context=unverified())
    connection.request("GET", "/metrics", headers={"Connection": "close"})
    text = connection.getresponse().read().decode()
    return [(dict(re.findall(r'(\w+)="([^"]*)"', labels)), value)
            for labels, value in re.findall(rf"^{re.escape(metric)}{{(.*)}} (\S+)$", text, re.M)]


def serve_external_metrics(api: Api, folder: pathlib.Path, nodes: Callable[[], list[str]],
                           target_labels: dict[str, str]) -> None:
    """Each question scrapes the nodes. Prometheus would add `target_labels` to their series."""
    def answer(path: str) -> Object:
        url = urllib.parse.urlsplit(path)
        if "/namespaces/" not in url.path:
            return {"kind": "APIResourceList", "apiVersion": "v1", "resources": [],
                    "groupVersion": f"{GROUP}/{VERSION}"}
        metric = url.path.rsplit("/", 1)[1]
        selector = urllib.parse.parse_qs(url.query)["labelSelector"][0]
        wanted = dict(each.split("=") for each in selector.split(","))
        return {"kind": "ExternalMetricValueList", "apiVersion": f"{GROUP}/{VERSION}", "items": [
            {"metricName": metric, "metricLabels": labels, "value": value,
             "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
            for node in nodes() for labels, value in samples(node, metric)
            if wanted.items() <= (labels | target_labels).items()]}

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response_only(200 if self.path.startswith(f"/apis/{GROUP}/") else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(answer(self.path)).encode())

    def serve() -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "api.crt", folder / "api.key")
        with http.server.ThreadingHTTPServer((NODE_IP, PORT), Handler) as server:
            server.socket, server.timeout = context.wrap_socket(server.socket, True), 1
            while not api.has_ended.is_set():
                server.handle_request()

    api.thread(serve)
    api.need("POST", f"{CORE}/services", {
        "metadata": {"name": "adapter"},
        "spec": {"type": "ExternalName", "externalName": NODE_IP}})
    api.need("POST", "/apis/apiregistration.k8s.io/v1/apiservices", {
        "metadata": {"name": f"{VERSION}.{GROUP}"},
        "spec": {"group": GROUP, "version": VERSION, "groupPriorityMinimum": 100,
                 "versionPriority": 100, "insecureSkipTLSVerify": True,
                 "service": {"name": "adapter", "namespace": NAMESPACE, "port": PORT}}})
