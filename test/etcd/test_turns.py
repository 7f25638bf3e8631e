# SPDX-License-Identifier: Apache-2.0
"""The order of answers on one connection, seen in HTTP/2's frames."""

import socket
import struct

from client import Client, lone_node, same
from harness import PATIENCE_S, Group

DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
END_STREAM, END_HEADERS, INITIAL_WINDOW_SIZE = 1, 4, 4
FIELDS = {b":method": b"POST", b":scheme": b"http", b":authority": b"localhost",
          b":path": b"/etcdserverpb.KV/Range", b"content-type": b"application/grpc"}


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def range_of(stream: int, key: bytes) -> bytes:
    fields = b"".join(bytes([0, len(n)]) + n + bytes([len(v)]) + v for n, v in FIELDS.items())
    message = struct.pack(">BIBB", 0, len(key) + 2, 0x0A, len(key)) + key
    return frame(HEADERS, END_HEADERS, stream, fields) + frame(DATA, END_STREAM, stream, message)


def test_a_small_answer_passes_a_large_one(group: Group) -> None:
    """The window of the connection stays closed until both answers wait."""
    node = lone_node(group)
    Client(node.api).put(b"large", bytes(1 << 20))
    with socket.create_connection(("127.0.0.1", node.api), PATIENCE_S) as connection:
        file = connection.makefile("rb")

        def next_headers() -> int:
            """The stream of the next head or trailers."""
            while True:
                size, kind, _, stream = struct.unpack(">3sBBI", file.read(9))
                file.read(int.from_bytes(size))
                if kind == HEADERS:
                    return int(stream)
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                           + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, 1 << 30))
                           + frame(SETTINGS, 1, 0, b"") + range_of(1, b"large"))
        same(next_headers(), 1)
        connection.sendall(range_of(3, b"small"))
        same(next_headers(), 3)
        connection.sendall(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30)))
        same([next_headers(), next_headers()], [3, 1])
