# SPDX-License-Identifier: Apache-2.0
"""Watches and keep-alives. The client writes prepared frames and counts bytes, so that it leaves
the processors to the servers."""

import concurrent.futures
import select
import socket
import struct
import tempfile
import time

import load
import nodes

WINDOW = (1 << 31) - 1
DATA, HEADERS, RESET, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
PATIENCE_S = 120
LAST = bytes(range(192, 256))
EVENT_BYTES_MIN = 54  # key, value, three numbers, and their tags


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    """One frame of HTTP/2."""
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def framed(message: bytes) -> bytes:
    """One message of gRPC."""
    return b"\0" + len(message).to_bytes(4, "big") + message


class Stream:
    """A connection with one stream, as etcd's Go client has for all watchers or all leases."""

    def __init__(self, endpoint: str, path: str) -> None:
        host, port = endpoint.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.frames, self.messages, self.size = b"", b"", 0
        head = b"".join(b"\0" + b"".join(bytes([len(text)]) + text.encode() for text in pair)
                        for pair in ((":method", "POST"), (":scheme", "http"), (":path", path),
                                     (":authority", endpoint), ("te", "trailers"),
                                     ("content-type", "application/grpc")))
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                            + frame(SETTINGS, 0, 0, struct.pack(">HI", 4, WINDOW))
                            + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW - 65535)))
        self.read()  # etcd's multiplexer of ports takes no stream before the settings are exchanged
        self.socket.sendall(frame(HEADERS, 4, 1, head))

    def fileno(self) -> int:
        """For select."""
        return self.socket.fileno()

    def send(self, messages: bytes) -> None:
        """Sends at most 16 KiB. Callers have less in flight than any window allows."""
        self.socket.sendall(frame(DATA, 0, 1, messages))

    def receive(self) -> bytes:
        """What is left of the last read, and the data of the frames that one read completes."""
        received = self.socket.recv(48 << 10)  # larger pieces cost page faults
        data, at, parts = self.frames + received, 0, [self.messages]
        self.size += len(received)
        while at + 9 <= len(data) >= (end := at + 9 + int.from_bytes(data[at:at + 3], "big")):
            kind, flags = data[at + 3], data[at + 4]
            if kind == DATA:
                parts.append(data[at + 9:end])
            elif kind in (SETTINGS, PING) and not flags & 1:
                self.socket.sendall(frame(kind, 1, 0, data[at + 9:end] if kind == PING else b""))
            elif kind in (RESET, GOAWAY) or (kind == HEADERS and flags & 1):
                received = b""
            at = end
        self.frames = data[at:]
        if not received and len(parts) == 1:
            raise nodes.Untrue("the server has ended a stream")
        return b"".join(parts)

    def count(self, mark: bytes) -> int:
        """How often one read completes these bytes."""
        data = self.receive()
        self.messages = data[1 - len(mark):]
        return data.count(mark)

    def read(self) -> list[bytes]:
        """The messages that one read completes."""
        data, at, found = self.receive(), 0, []
        while at + 5 <= len(data) >= (end := at + 5 + int.from_bytes(data[at + 1:at + 5], "big")):
            found.append(data[at + 5:end])
            at = end
        self.messages = data[at:]
        return found


def readable(streams: list[Stream]) -> list[Stream]:
    """Those that have something."""
    found = select.select(streams, [], [], PATIENCE_S)[0]
    if not found:
        raise nodes.Untrue(f"nothing came for {PATIENCE_S} s")
    return found


def watchers(endpoint: str, ranges: list[tuple[bytes, bytes]]) -> Stream:
    """A stream whose watchers are all created."""
    stream = Stream(endpoint, "/etcdserverpb.Watch/Watch")
    for at in range(0, len(ranges), 250):
        part = ranges[at:at + 250]
        stream.send(b"".join(framed(load.field(1, load.field(1, key) + load.field(2, end)))
                             for key, end in part))
        created = 0
        while created < len(part):
            created += len(stream.read())
    return stream


def write_changes(endpoint: str, puts: int) -> None:
    """`puts` values of 32 bytes, and then the value LAST."""
    nodes.probe("load", "--depth", 64, "--limit", puts, "--value-size", 32, "--ms", 120000,
                "--timeout-ms", 60000, endpoint, timeout=130)
    stream = Stream(endpoint, "/etcdserverpb.KV/Put")
    stream.socket.sendall(frame(DATA, 1, 1, framed(load.field(1, b"0") + load.field(2, LAST))))
    while not stream.read():
        continue
    stream.socket.close()


def events_per_second(cluster: nodes.Cluster, puts: int) -> float:
    """1,000 watchers of one range, on 12 connections to all nodes, get `puts` changes each.

    To count each event would take a whole core. So the time ends when all have the last one."""
    counts = [1000 // 12 + (i < 1000 % 12) for i in range(12)]
    streams = [watchers(cluster.nodes[i % len(cluster.nodes)].endpoint, [(b"0", b"1")] * count)
               for i, count in enumerate(counts)]
    leader = cluster.leader().endpoint
    before = nodes.probe("status", leader)[0]["revision"]
    begin, ended = time.monotonic(), 0
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        writing = thread.submit(write_changes, leader, puts)
        while ended < 1000:
            ended += sum(stream.count(LAST) for stream in readable(streams))
        seconds = time.monotonic() - begin
        writing.result()
    changes = nodes.probe("status", leader)[0]["revision"] - before
    size = sum(stream.size for stream in streams)
    if changes < puts or size < 1000 * puts * EVENT_BYTES_MIN:
        raise nodes.Untrue(f"{size} bytes of events came for {changes} of {puts} changes")
    for stream in streams:
        stream.socket.close()
    return 1000 * puts / seconds


def watcher_bytes(cluster: nodes.Cluster, count: int) -> float:
    """What a node's memory grows by for each of `count` watchers of distinct keys."""
    node = cluster.leader()
    before = node.rss_bytes()
    streams = [watchers(node.endpoint, [(b"watched/%d/%d" % (i, k), b"")
                                        for k in range(count // 10)]) for i in range(10)]
    grown = node.rss_bytes() - before
    for stream in streams:
        stream.socket.close()
    return float(grown / count)


def keepalives_per_second(cluster: nodes.Cluster, count: int, seconds: int) -> float:
    """`count` leases are renewed in turn, with 1,000 requests in flight on 10 connections.

    The first round is not measured."""
    leader = cluster.leader().endpoint
    with tempfile.NamedTemporaryFile(dir=nodes.BUILD) as body:
        body.write(framed(b"\x08\x90\x1c"))  # an hour
        body.flush()
        nodes.run("h2load", "-c", "10", "-m", "100", "-n", str(count), "-d", body.name,
                  "-H", "content-type: application/grpc", "-H", "te: trailers",
                  f"http://{leader}/etcdserverpb.Lease/LeaseGrant")
    requests = [framed(each) for each in leases_of(leader)]
    if len(requests) < count:
        raise nodes.Untrue(f"{len(requests)} of {count} leases were granted")
    streams = [Stream(leader, "/etcdserverpb.Lease/LeaseKeepAlive") for _ in range(10)]
    sent = 0

    def renew(stream: Stream, many: int) -> None:
        nonlocal sent
        at = sent % (count - 100)
        stream.send(b"".join(requests[at:at + many]))
        sent += many

    def turn() -> None:
        for stream in readable(streams):
            if renewed := stream.count(b"\x18\x90\x1c"):  # an answer with the whole time
                renew(stream, renewed)

    for stream in streams:
        renew(stream, 100)
    while sent < count + 1000:
        turn()
    begin, before = time.monotonic(), sent
    while time.monotonic() - begin < seconds:
        turn()
    rate = (sent - before) / (time.monotonic() - begin)
    for stream in streams:
        stream.socket.close()
    return rate


def leases_of(endpoint: str) -> list[bytes]:
    """Each lease as a message with its id."""
    stream = Stream(endpoint, "/etcdserverpb.Lease/LeaseLeases")
    stream.socket.sendall(frame(DATA, 1, 1, framed(b"")))
    while not (answers := stream.read()):
        continue
    stream.socket.close()
    at, found = 0, []
    while at < len(answers[0]):  # every field is short
        found.append(answers[0][at + 2:at + 2 + answers[0][at + 1]])
        at += 2 + len(found[-1])
    return found[1:]
