# SPDX-License-Identifier: Apache-2.0
"""The variables of the exporter, and collectors that behave badly."""

import email.utils
import socket
import ssl
import time
from typing import Any

import harness
from collector import Answer, Collector
from harness import expect
from traced import ONLY_ASKED, ask, items, metrics, single, until_items
from waiting import until


def test_variables_shape_the_request(group: Any) -> None:
    with Collector() as collector:
        node = single(group, None, {
            **ONLY_ASKED, "EXPORTER_OTLP_ENDPOINT": f"{collector.url}/base/",
            "EXPORTER_OTLP_HEADERS": "lost=1", "EXPORTER_OTLP_COMPRESSION": "gzip",
            "EXPORTER_OTLP_TRACES_HEADERS": "authorization=Basic%20YQ==, x-tenant = a%2Cb",
            "SERVICE_NAME": "catalog", "RESOURCE_ATTRIBUTES": "service.name=lost,zone=K%C3%B6ln",
            "BSP_SCHEDULE_DELAY": "3600000", "BSP_MAX_EXPORT_BATCH_SIZE": "3",
            "BSP_MAX_QUEUE_SIZE": "many", "ATTRIBUTE_VALUE_LENGTH_LIMIT": "6"})
        for _ in range(7):
            ask(node)
        until_items(node, 6, 0)
        expect(node.stop() == 0, node.said())
        expect([len(each.spans) for each in collector.requests] == [3, 3, 1], collector.requests)
        request, span = collector.requests[0], collector.spans[0]
        expect(request.path == "/base/v1/traces" and "lost" not in request.headers, request)
        sent = [request.headers[name] for name in ("authorization", "x-tenant", "content-encoding")]
        expect(sent == ["Basic YQ==", "a,b", "gzip"], sent)
        expect((span.resource["service.name"], span.resource["zone"]) == ("catalog", "Köln"), span)
        expect(span.attributes["url.path"] == "/v1/la", span)
        expect(len(node.events("tracing.variable.ignored")) == 1
               and "OTEL_BSP_MAX_QUEUE_SIZE" in node.said(), node.said())


def test_off_means_off(group: Any) -> None:
    with Collector() as collector:
        for variables in ({"SDK_DISABLED": "TRUE"}, {"TRACES_EXPORTER": "none"},
                          {"EXPORTER_OTLP_PROTOCOL": "grpc"}):
            node = single(group, collector, variables)
            ask(node)
            expect('signal="trace"' not in metrics(node) and node.stop() == 0, variables)
        expect("OTEL_EXPORTER_OTLP_PROTOCOL" in node.said(), node.said())
        expect(not collector.requests, collector.requests)
    expect('signal="trace"' not in metrics(single(group, None, {})), "on without an endpoint")


def test_certificates_on_both_sides(group: Any) -> None:
    pki = f"{group.folder}/pki"
    for words in (["ca"], ["node", "--name", "otel", "--host", "127.0.0.1"],
                  ["client", "--name", "tarn"]):
        group.tarn("cert", *words, "--out", pki)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=f"{pki}/ca.crt")
    tls.load_cert_chain(f"{pki}/otel.crt", f"{pki}/otel.key")
    tls.verify_mode = ssl.CERT_REQUIRED
    with Collector(tls) as collector:
        own = {**ONLY_ASKED, "EXPORTER_OTLP_TRACES_ENDPOINT": f"{collector.url}/own",
               "EXPORTER_OTLP_CLIENT_CERTIFICATE": f"{pki}/tarn.crt",
               "EXPORTER_OTLP_CLIENT_KEY": f"{pki}/tarn.key"}
        doubting = single(group, collector, {**own, "BSP_EXPORT_TIMEOUT": "200"})
        ask(doubting)
        until_items(doubting, 0, 1)
        node = single(group, collector, {**own, "EXPORTER_OTLP_CERTIFICATE": f"{pki}/ca.crt"})
        collector.root(ask(node))
        expect([each.path for each in collector.requests] == ["/own"], collector.requests)


def test_a_batch_is_repeated_when_that_may_help(group: Any) -> None:
    with Collector() as collector:
        node = single(group, collector, {**ONLY_ASKED, "EXPORTER_OTLP_TIMEOUT": "3000"})
        answers = [Answer(429), Answer(502), Answer(504), Answer(closes=True), Answer(hangs=True)]
        for number, answer in enumerate(answers, 1):
            collector.script = [answer]
            collector.root(ask(node))
            first, second = collector.requests[-2:]
            expect(first.body == second.body, answer)
            until_items(node, number, 0)


def test_retry_after_is_obeyed(group: Any) -> None:
    with Collector() as collector:
        node = single(group, collector, ONLY_ASKED)
        collector.script = [Answer(503, {"retry-after": "2"})]
        collector.root(ask(node))
        expect(collector.requests[1].at - collector.requests[0].at >= 2, collector.requests)
        until = int(time.time()) + 3
        date = email.utils.formatdate(until, usegmt=True)
        collector.script = [Answer(429, {"retry-after": date})]
        collector.root(ask(node))
        expect(time.time() >= until, "it came before the date")
        # A pause that is longer than a batch may take also holds for the next batch.
        collector.script = [Answer(503, {"retry-after": "600"})]
        for dropped in (1, 2):
            ask(node)
            until_items(node, 2, dropped)
        expect(len(collector.requests) == 5, collector.requests)


def test_a_refusal_is_final(group: Any) -> None:
    with Collector() as collector:
        node = single(group, collector, {**ONLY_ASKED, "BSP_MAX_EXPORT_BATCH_SIZE": "3",
                                         "BSP_SCHEDULE_DELAY": "3600000"})
        collector.script = [Answer(400), Answer(500), Answer(rejected=2), Answer(rejected=99)]
        for ok, dropped in ((0, 3), (0, 6), (1, 8), (1, 11), (4, 11)):
            for _ in range(3):
                ask(node)
            until_items(node, ok, dropped)
        expect(len(collector.requests) == 5, collector.requests)
        warnings = until(lambda: node.events("tracing.export.failed"), "a warning")
        expect("HTTP status 400" in str(warnings[0]), warnings)


def test_a_collector_that_hangs_holds_up_nothing(group: Any) -> None:
    with Collector() as collector:
        collector.usual = Answer(hangs=True)
        node = single(group, collector, {**ONLY_ASKED, "BSP_MAX_QUEUE_SIZE": "10",
                                         "EXPORTER_OTLP_TIMEOUT": "0", "BSP_EXPORT_TIMEOUT": "0"})
        ask(node)
        until(lambda: collector.requests, "the collector has a request")
        for _ in range(50):
            ask(node)
        until_items(node, 0, 40)
        # The request has no time limit, so only the shutdown can end it.
        node.process.terminate()
        expect(node.until_ended() == 0, node.said())


def test_a_collector_that_is_gone(group: Any) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))  # it never listens, and no other program gets the port
        node = single(group, None, {
            **ONLY_ASKED, "BSP_EXPORT_TIMEOUT": "300",
            "EXPORTER_OTLP_ENDPOINT": f"http://ada:sesame@127.0.0.1:{closed.getsockname()[1]}"})
        ask(node)
        until_items(node, 0, 1)
        harness.make_namespace(node)
        ask(node)
        expect(items(node, "ok") == 0 and node.stop() == 0, node.said())
        expect(node.events("tracing.export.failed") and "sesame" not in node.said(), node.said())
