# SPDX-License-Identifier: Apache-2.0
"""A receiver of OTLP over HTTP that accepts only what the specification allows."""

import dataclasses
import gzip
import http.server
import ssl
import threading
import time
from collections.abc import Callable
from typing import Any

from google.protobuf.unknown_fields import UnknownFieldSet
from harness import expect
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as service
from waiting import until

INTERNAL, SERVER, CLIENT, CONSUMER = 1, 2, 3, 5
CALLERS: dict[str, str] = {}  # by trace: the span id in the traceparent that a test has sent


@dataclasses.dataclass
class Span:
    name: str
    trace: str
    id: str
    parent: str
    kind: int
    began: int
    ended: int
    failed: bool
    has_remote_parent: bool
    state: str
    attributes: dict[str, Any]
    resource: dict[str, Any]
    links: list[tuple[str, str]]

    @property
    def process(self) -> str:
        return str(self.resource["service.instance.id"])


@dataclasses.dataclass
class Answer:
    """What the collector does with one request."""
    code: int = 200
    headers: dict[str, str] = dataclasses.field(default_factory=dict)
    rejected: int = 0
    hangs: bool = False
    closes: bool = False


@dataclasses.dataclass
class Request:
    at: float
    path: str
    headers: dict[str, str]
    body: bytes  # without its compression
    spans: list[Span]


def check_known(message: Any) -> None:
    expect(len(UnknownFieldSet(message)) == 0, f"unknown fields in {type(message).__name__}")
    for field, value in message.ListFields():
        if field.message_type is not None:
            for each in [value] if hasattr(value, "ListFields") else value:
                check_known(each)


def pairs(attributes: Any) -> dict[str, Any]:
    found = {each.key: getattr(each.value, each.value.WhichOneof("value")) for each in attributes}
    expect(len(found) == len(attributes) and "" not in found, f"keys repeat: {attributes}")
    return found


def read_span(span: Any, resource: dict[str, Any]) -> Span:
    for each in [span, *span.links]:
        expect(len(each.trace_id) == 16 and any(each.trace_id), f"a wrong trace id: {span}")
        expect(len(each.span_id) == 8 and any(each.span_id), f"a wrong span id: {span}")
    expect(len(span.parent_span_id) in (0, 8) and span.name and 1 <= span.kind <= 5, span)
    expect(time.time_ns() - 3600e9 < span.start_time_unix_nano <= span.end_time_unix_nano
           <= time.time_ns() + 1e9, f"wrong times: {span}")
    return Span(span.name, span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex(),
                span.kind, span.start_time_unix_nano, span.end_time_unix_nano,
                span.status.code == 2, bool(span.flags & 0x200), span.trace_state,
                pairs(span.attributes), resource,
                [(each.trace_id.hex(), each.span_id.hex()) for each in span.links])


def decode(body: bytes) -> list[Span]:
    request = service.ExportTraceServiceRequest.FromString(body)
    check_known(request)
    spans = []
    for of_resource in request.resource_spans:
        resource = pairs(of_resource.resource.attributes)
        expect(resource.get("service.name"), f"no service.name: {resource}")
        for of_scope in of_resource.scope_spans:
            expect(of_scope.scope.name, "a scope without a name")
            spans += [read_span(each, resource) for each in of_scope.spans]
    expect(spans, "a request without spans")
    return spans


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Collector"

    def do_POST(self) -> None:  # noqa: N802
        headers = {key.lower(): value for key, value in self.headers.items()}
        body = self.rfile.read(int(headers["content-length"]))
        if len(body) < int(headers["content-length"]):
            return  # the sender was killed
        try:
            expect(headers["content-type"] == "application/x-protobuf", headers)
            expect(headers.get("content-encoding", "gzip") == "gzip", headers)
            body = gzip.decompress(body) if "content-encoding" in headers else body
            answer = self.server.take(Request(time.monotonic(), self.path, headers, body,
                                              decode(body)))
        except Exception as problem:  # the test reports it
            self.server.problems.append(repr(problem))
            answer = Answer(400)
        if answer.hangs:
            self.server.closing.wait()
        if answer.hangs or answer.closes:
            self.close_connection = True
            return
        response = service.ExportTraceServiceResponse()
        if answer.rejected:
            response.partial_success.rejected_spans = answer.rejected
            response.partial_success.error_message = "too old"
        text = response.SerializeToString()
        self.send_response(answer.code)
        for name, value in {"content-type": "application/x-protobuf",
                            "content-length": str(len(text)), **answer.headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_: Any) -> None:
        pass


class Collector(http.server.ThreadingHTTPServer):
    """`script` has the next answers; after them each request gets `usual`."""

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.script: list[Answer] = []
        self.usual = Answer()
        self.requests: list[Request] = []
        self.spans: list[Span] = []  # those that it has accepted
        self.problems: list[str] = []
        self.closing, self.lock = threading.Event(), threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def __exit__(self, *_: Any) -> None:
        self.closing.set()
        self.shutdown()
        self.server_close()
        expect(not self.problems, self.problems)
        ids = [each.id for each in self.spans]
        expect(len(set(ids)) == len(ids), "two spans have one id")

    def handle_error(self, *_: Any) -> None:
        """Senders are killed at the end of a test."""

    def take(self, request: Request) -> Answer:
        with self.lock:
            answer = self.script.pop(0) if self.script else self.usual
            self.requests.append(request)
            if answer == Answer():
                self.spans += request.spans
        return answer

    def of(self, trace: str) -> list[Span]:
        return [each for each in self.spans if each.trace == trace]

    def find(self, what: str, wanted: Callable[[Span], Any], count: int = 1) -> list[Span]:
        """Waits for at least so many spans."""
        def look() -> list[Span] | None:
            expect(not self.problems, self.problems)
            found = [each for each in self.spans if wanted(each)]
            return found if len(found) >= count else None
        try:
            return list(until(look, what))
        except AssertionError as late:
            seen = [(each.name, each.process, each.trace[:6]) for each in self.spans[-60:]]
            raise AssertionError(f"{late}; the last spans: {seen}") from None

    def root(self, trace: str) -> Span:
        """The span of the request that has begun a trace. Later requests of that trace, such as a
        worker's, may be exported first."""
        return min(self.find(f"a request in {trace}",
                             lambda each: each.trace == trace and each.kind == SERVER
                             and each.parent == CALLERS.get(trace, each.parent)),
                   key=lambda each: each.began)

    def children(self, parent: Span, name: str, count: int) -> list[Span]:
        """Those whose name begins so; there must be exactly `count`."""
        found = self.find(f"{name} below {parent.name}", lambda each: each.parent == parent.id
                          and each.trace == parent.trace and each.name.startswith(name), count)
        expect(len(found) == count, found)
        return found

    def child(self, parent: Span, name: str) -> Span:
        return self.children(parent, name, 1)[0]
