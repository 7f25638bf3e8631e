# SPDX-License-Identifier: Apache-2.0
"""An S3 server on loopback that is as far away as a cloud's, and counts requests and rounds.

A *round* is one request of the longest chain in which each request had to wait for the one before.
Times cannot tell that on a busy machine, where requests that were meant to go together arrive one
by one. So while it counts, the store holds back all answers until nobody has anything more to ask:
no request has come for a moment, and every thread of this process and its descendants sleeps. Then
it answers all at once, and that is one round. A client with infinitely fast processors and a store
with a constant latency would go through the same rounds.

One thread serves all connections, so a test reads and changes the objects directly.
"""

import asyncio
import collections
import contextlib
import dataclasses
import http
import itertools
import os
import socket
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Self, cast

import s3_model
from s3_model import KEY, REGION, SECRET, Answer, Refusal, Request

LATENCY_S = 0.03
TURNS_TO_READ = 5  # of the event loop, until it has accepted a connection and read its request
QUIET_S = 0.005  # between two looks at whether a round is complete
ROUND_S_MAX = 2.0  # ends a round beside a process that never sleeps


@dataclasses.dataclass
class Count:
    """`asked` has the kind and the location of each request, such as ("GET", "s3://b/a")."""
    asked: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    rounds: int = 0
    widest: int = 0  # the most requests of one round

    @property
    def requests(self) -> int:
        return len(self.asked)

    def kinds(self) -> collections.Counter[str]:
        return collections.Counter(kind for kind, _ in self.asked)

    def __str__(self) -> str:
        kinds = ", ".join(f"{number} {kind}" for kind, number in self.kinds().most_common())
        return f"{self.requests} requests in {self.rounds} rounds ({kinds})"


def _read(path: str) -> bytes:
    file = os.open(path, os.O_RDONLY)
    try:
        return os.read(file, 65536)
    finally:
        os.close(file)


def is_working(process: int, but_thread: int) -> bool:
    """Whether a thread of the process or of a descendant runs, or waits for a processor or disk."""
    with contextlib.suppress(OSError):  # it has ended
        for thread in os.listdir(f"/proc/{process}/task"):
            with contextlib.suppress(OSError):
                folder = f"/proc/{process}/task/{thread}"
                state = _read(f"{folder}/stat").rpartition(b") ")[2][:1]
                if state in (b"R", b"D") and int(thread) != but_thread:
                    return True
                if any(is_working(int(each), 0) for each in _read(f"{folder}/children").split()):
                    return True
    return False


def unchunked(data: bytes | bytearray, trailers: dict[str, str]) -> tuple[bytes, int] | None:
    """The content of the chunks, and their end; None while they are incomplete.
    HTTP's chunks and those of `aws-chunked` have the same form."""
    pieces, at = [], 0
    while (end := data.find(b"\r\n", at)) >= 0:
        if size := int(data[at:end].partition(b";")[0], 16):
            pieces.append((end + 2, end + 2 + size))
            at = end + size + 4
        elif (last := data.find(b"\r\n\r\n", end)) >= 0:
            trailers |= headers_of(data[end:last].decode("latin-1").split("\r\n")[1:])
            return b"".join(data[first:stop] for first, stop in pieces), last + 4
        else:
            break
    return None


def headers_of(lines: list[str]) -> dict[str, str]:
    return {name.lower(): value.strip() for name, _, value in (
        line.partition(":") for line in lines)}


class Connection(asyncio.Protocol):
    """HTTP/1.1 with keep-alive. S3's clients send no request before they have the last answer."""

    transport: asyncio.Transport

    def __init__(self, arrive: Callable[["Connection", Request], None],
                 everyone: set["Connection"]) -> None:
        self.arrive, self.everyone, self.data = arrive, everyone, bytearray()
        self.head: tuple[str, str, dict[str, str]] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.everyone.add(self)

    def connection_lost(self, _: Exception | None) -> None:
        self.everyone.discard(self)

    def data_received(self, data: bytes) -> None:
        self.data += data
        if self.head is None:
            if (end := self.data.find(b"\r\n\r\n")) < 0:
                return
            first, *lines = self.data[:end].decode("latin-1").split("\r\n")
            method, target, _ = first.split(" ")
            self.head = method, target, headers_of(lines)
            del self.data[:end + 4]
            if self.head[2].get("expect", "").lower() == "100-continue":
                self.transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        method, target, headers = self.head
        if (body := self._take_body(headers)) is not None:
            self.head = None
            path, _, query = target.partition("?")
            bucket, _, key = (path := urllib.parse.unquote(path))[1:].partition("/")
            self.arrive(self, Request(method, path, bucket, key, dict(
                urllib.parse.parse_qsl(query, True)) if query else {}, headers, body))

    def _take_body(self, headers: dict[str, str]) -> bytes | None:
        size = int(headers.get("content-length", 0))
        if "transfer-encoding" in headers:
            whole = unchunked(self.data, headers)
        else:
            whole = (bytes(self.data[:size]), size) if len(self.data) >= size else None
        if whole is None:
            return None
        del self.data[:whole[1]]
        if headers.get("x-amz-content-sha256", "").startswith("STREAMING-"):
            whole = unchunked(whole[0], headers)
            assert whole, "the body ends before its last chunk"
        return whole[0]

    def send(self, request: Request, answer: Answer) -> None:
        head = (f"HTTP/1.1 {answer.status} {http.HTTPStatus(answer.status).phrase}\r\n"
                f"Date: {s3_model.http_time(int(time.time()))}\r\n")
        if answer.status not in (204, 304):
            head += f"Content-Length: {len(answer.body)}\r\n"
        head += "".join(f"{name}: {value}\r\n" for name, value in answer.headers.items())
        if not self.transport.is_closing():
            self.transport.write(f"{head}\r\n".encode("latin-1")
                                 + (b"" if request.method == "HEAD" else answer.body))


class CloudStore:
    """Started. It answers at once, unless it counts or has a `latency_s`, which may be changed.

    before      gets each request when its answer is due, in the store's thread. It may change
                objects, or raise Refusal(503, "SlowDown")
    requests    the number of all requests so far
    sent_bytes  the size of all bodies that it has sent so far
    waiting     the number of those that have no answer yet
    """

    def __init__(self, latency_s: float = 0) -> None:
        self.latency_s, self.requests, self.waiting, self.sent_bytes = latency_s, 0, 0, 0
        self.before: Callable[[Request], object] = lambda _: None
        self._buckets: dict[str, s3_model.Bucket] = {}
        self._lock, self._numbers = threading.RLock(), itertools.count(1)
        self._count: Count | None = None
        self._held: list[tuple[Connection, Request]] = []
        self._connections: set[Connection] = set()
        self._loop = asyncio.new_event_loop()
        listener = socket.create_server(("127.0.0.1", 0))
        self.uri = f"http://127.0.0.1:{listener.getsockname()[1]}"
        self._server = self._loop.run_until_complete(self._loop.create_server(
            self._connect, sock=listener, backlog=1024))
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def close(self) -> None:
        def stop() -> None:
            self._server.close()
            for each in list(self._connections):
                each.transport.abort()
            self._loop.call_soon(self._loop.stop)
        self._loop.call_soon_threadsafe(stop)
        self._thread.join()
        self._loop.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # --- for clients ---

    def new_bucket(self) -> str:
        """Its location."""
        name = f"bucket-{next(self._numbers)}"
        self._buckets[name] = s3_model.Bucket(self._buckets)
        return f"s3://{name}"

    def environment(self) -> dict[str, str]:
        """With these, no client asks a cloud's metadata address for keys."""
        return {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION,
                "AWS_ENDPOINT_URL": self.uri, "AWS_ALLOW_HTTP": "true",
                "AWS_EC2_METADATA_DISABLED": "true"}

    def iceberg_properties(self) -> dict[str, str]:
        return {"s3.endpoint": self.uri, "s3.access-key-id": KEY, "s3.secret-access-key": SECRET,
                "s3.region": REGION, "client.region": REGION, "s3.path-style-access": "true"}

    # --- the objects, without a request ---

    @contextlib.contextmanager
    def _at(self, location: str) -> Iterator[tuple[s3_model.Bucket, str]]:
        bucket, _, key = location.partition("://")[2].partition("/")
        with self._lock:
            yield self._buckets[bucket], key

    def write(self, location: str, content: bytes) -> str:
        with self._at(location) as (bucket, key):
            bucket.store(key, s3_model.new_object(content))
        return location

    def read(self, location: str) -> bytes:
        with self._at(location) as (bucket, key):
            return bucket.objects[key].content

    def exists(self, location: str) -> bool:
        with self._at(location) as (bucket, key):
            return key in bucket.objects

    def remove(self, location: str) -> None:
        with self._at(location) as (bucket, key):
            bucket.found(key)
            bucket.discard(key)

    def below(self, folder: str) -> list[str]:
        """The locations of the files at any depth, without the markers of folders."""
        start = folder.rstrip("/") + "/"
        with self._at(start) as (bucket, prefix):
            return [start + key[len(prefix):] for key, _ in bucket.names(prefix)
                    if not key.endswith("/")]

    def age(self, folder: str, seconds: int = 30 * 86400) -> None:
        """Makes the files below a folder older."""
        with self._at(folder.rstrip("/") + "/") as (bucket, prefix):
            for key, _ in bucket.names(prefix):
                bucket.objects[key].modified_s -= seconds

    # --- counting ---

    def until_quiet(self, seconds: float = 0.05) -> None:
        """Returns when no request has come for that long, and no descendant is at work."""
        seen = -1
        while seen != self.requests or self.waiting or is_working(
                os.getpid(), threading.get_native_id()):
            seen = self.requests
            time.sleep(seconds)

    @contextlib.contextmanager
    def counted(self) -> Iterator[Count]:
        """Counts the requests that are answered during the block, whoever sends them."""
        self._count = count = Count()
        try:
            yield count
        finally:
            with self._lock:
                self._count = None

    def count(self, work: Callable[[], object]) -> Count:
        with self.counted() as count:
            work()
        return count

    # --- the store's thread ---

    def _connect(self) -> Connection:
        return Connection(self._arrive, self._connections)

    def _arrive(self, connection: Connection, request: Request) -> None:
        self.requests += 1
        self.waiting += 1
        if self._count is not None:
            self._held.append((connection, request))
            if len(self._held) == 1:
                self._loop.call_later(max(self.latency_s, QUIET_S), self._look, 1, time.monotonic())
        elif self.latency_s:
            self._loop.call_later(self.latency_s, self._answer, connection, request)
        else:
            self._answer(connection, request)

    def _look_after(self, turns: int, seen: int, began_s: float, was_idle: bool) -> None:
        if turns > 0:
            self._loop.call_soon(self._look_after, turns - 1, seen, began_s, was_idle)
        else:
            self._look(seen, began_s, was_idle)

    def _look(self, seen: int, began_s: float, was_idle: bool = False) -> None:
        """A thread may wake another that was looked at already, so a round ends after two idle
        looks. Between them, the loop reads what has been sent meanwhile."""
        is_idle = seen == len(self._held) and not is_working(os.getpid(), threading.get_native_id())
        if not (is_idle and was_idle) and time.monotonic() < began_s + ROUND_S_MAX:
            self._loop.call_later(0.001 if is_idle else QUIET_S, self._look_after, TURNS_TO_READ,
                                  len(self._held), began_s, is_idle)
            return
        held, self._held = self._held, []
        with self._lock:
            if count := self._count:
                count.asked += [(request.kind, request.location) for _, request in held]
                count.rounds, count.widest = count.rounds + 1, max(count.widest, len(held))
        for connection, request in held:
            self._answer(connection, request)

    def _answer(self, connection: Connection, request: Request) -> None:
        try:
            self.before(request)
            with self._lock:
                answer = s3_model.answer(self._buckets, request)
        except Refusal as refusal:
            answer = refusal.answer
        finally:
            self.waiting -= 1
        self.sent_bytes += 0 if request.method == "HEAD" else len(answer.body)
        connection.send(request, answer)
