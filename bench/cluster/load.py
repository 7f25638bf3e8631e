# SPDX-License-Identifier: Apache-2.0
"""h2load with a prepared gRPC message: one load generator for etcd and for tarn alike."""

import os
import re
import subprocess
import tempfile

import nodes

# In flight: connections and streams of each.
SHAPES = {1: (1, 1), 64: (4, 16), 1000: (10, 100), "1000_one_connection": (1, 1000)}
KEY, VALUE = b"00000000", b"x" * 256
PATHS = {"put": "etcdserverpb.KV/Put", "get": "etcdserverpb.KV/Range",
         "get-local": "etcdserverpb.KV/Range"}


def field(number, data):
    """A length-delimited protobuf field."""
    size = bytes([len(data)]) if len(data) < 128 else bytes([len(data) & 127 | 128, len(data) >> 7])
    return bytes([number << 3 | 2]) + size + data


def message(operation):
    """One gRPC message, framed."""
    body = field(1, KEY)
    if operation == "put":
        body += field(2, VALUE)
    elif operation == "get-local":
        body += bytes([7 << 3, 1])  # serializable
    return b"\0" + len(body).to_bytes(4, "big") + body


def percentile(ordered, share):
    """The exact rank of a sorted list."""
    return ordered[min(len(ordered) - 1, int(len(ordered) * share))]


WARMUP_S = 1


def drive(endpoint, operation, depth, seconds):
    """{per_s, p50_us, p99_us, count} of a closed loop with `depth` calls under way.

    h2load looks at HTTP's status only, which is 200 for a call that gRPC says failed. So writes are
    counted once more by the revision: each that took effect made one.
    """
    clients, streams = SHAPES[depth]
    with tempfile.TemporaryDirectory(dir=nodes.BUILD) as folder:
        body, log = f"{folder}/body", f"{folder}/log"
        with open(body, "wb") as out:
            out.write(message(operation))
        before = nodes.probe("status", endpoint)[0]["revision"]
        done = subprocess.run(
            ["h2load", "-t", "1", "-c", str(clients), "-m", str(streams), "-D", str(seconds),
             "--warm-up-time", str(WARMUP_S), "--log-file", log, "-d", body,
             "-H", "content-type: application/grpc", "-H", "te: trailers",
             f"http://{endpoint}/{PATHS[operation]}"],
            capture_output=True, text=True, timeout=seconds + WARMUP_S + 60, check=True)
        after = nodes.probe("status", endpoint)[0]["revision"]
        with open(log, encoding="ascii") as lines:
            rows = [line.split() for line in lines]
    times = sorted(int(row[2]) for row in rows if row[1] == "200")
    failed = int(re.search(r"(\d+) failed", done.stdout)[1])
    if not times or failed > clients * streams:
        raise nodes.Untrue(f"h2load: {failed} failed of {len(rows)}:\n{done.stdout}")
    if operation == "put" and after - before < len(times):
        raise nodes.Untrue(f"{len(times)} writes were answered, {after - before} took effect")
    if operation != "put":
        payload = int(re.search(r"\((\d+)\) data", done.stdout)[1])
        if payload < len(times) * len(VALUE):
            raise nodes.Untrue(f"{len(times)} reads brought only {payload} bytes")
    return {"per_s": len(times) / seconds, "p50_us": percentile(times, 0.5),
            "p99_us": percentile(times, 0.99), "count": len(times)}


def official(endpoints, connections, clients, total):
    """etcd's own benchmark tool with distinct keys, or None where it was not built."""
    tool = nodes.BUILD / "benchmark"
    if not os.access(tool, os.X_OK):
        return None
    done = subprocess.run(
        [tool, f"--endpoints={','.join(endpoints)}", "--target-leader",
         f"--conns={connections}", f"--clients={clients}", "put", "--key-size=8",
         "--sequential-keys", f"--total={total}", "--val-size=256"],
        capture_output=True, text=True, timeout=120, check=False)
    rate = re.search(r"Requests/sec:\s+([\d.]+)", done.stdout)
    half = re.search(r"50% in ([\d.]+) secs", done.stdout)
    return {"per_s": float(rate[1]), "p50_us": float(half[1]) * 1e6} if rate and half else None
