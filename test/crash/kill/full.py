# SPDX-License-Identifier: Apache-2.0
"""Full disks: of the node, and of a warehouse. Refusing is fine, lying and dying are not."""

import contextlib
import json
import os
import time

from checks import file_path, get
from client import SCHEMA, join, run_clients
from disk import Disk
from rounds import Episode
from wire import require

MEGABYTE = 1 << 20
SETTLE_S = 60
WIDE = 4            # tables of a transaction
FILE_WAIT_S = 10    # an answer waits so long for its files
LATE_ANSWER_S = 18  # and leaves before this, on a slow machine too


def fill(disk, free_megabytes):
    """Leaves so much; returns the path of the file that takes the space."""
    path = os.path.join(disk.path, "ballast")
    with open(path, "ab") as file:
        for _ in range(10):
            size = disk.free_bytes() - max(1, free_megabytes) * MEGABYTE
            if size <= 0:
                break
            # The node may take space between the look and this.
            with contextlib.suppress(OSError):
                os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
                break
    if free_megabytes == 0:
        with contextlib.suppress(OSError), open(path, "ab", buffering=0) as file:
            while file.write(b"x" * 4096):
                pass
    return path


def wait_ready(server, ready, before_each_look=lambda: None):
    """/readyz has this answer in the end; returns its text."""
    until = time.monotonic() + SETTLE_S
    while True:
        before_each_look()
        answer = server.admin("/readyz")
        if (answer.status == 200) == ready:
            return answer.body.decode()
        require(time.monotonic() < until, f"/readyz should be {'ok' if ready else 'failing'}",
                answer)
        time.sleep(0.05)


def one_write(server, warehouse, name):
    """A create namespace without a key."""
    wire = server.wire()
    answer = wire.send("POST", warehouse.path("/namespaces"),
                       b'{"namespace":["%s"]}' % name.encode())
    wire.close()
    require(answer is not None, "no answer to a write")
    return answer


def expect_refusal(disk, server, warehouse):
    """Writes are refused. The log may first give back what it had taken for its next segment."""
    until = time.monotonic() + SETTLE_S
    while True:
        fill(disk, 24)
        wire = server.wire()
        answer = wire.send("DELETE", warehouse.path("/namespaces/nobodys"))
        wire.close()
        if answer is not None and answer.surely_not_done and b"disk" in answer.body:
            return
        require(time.monotonic() < until, "a write on a full disk", answer)
        time.sleep(0.1)


def work(episode, seconds):
    """Clients work for a while and stop between two requests, or with one that was refused."""
    threads, stop = run_clients(episode.clients, episode.server)
    time.sleep(seconds)
    stop.set()
    join(threads, episode.clients)
    episode.server.expect_alive()


def node_disk(binary, folder, seed):
    """The node's disk fills up: writes are refused, reads go on, freeing it is enough."""
    disk = Disk(folder, 320)
    episode = Episode(binary, folder, seed, data=disk.path,
                      arguments=["--limits.disk-reserve", "32MiB"])
    server, warehouse = episode.server, episode.warehouses[1]
    try:
        episode.open()
        work(episode, 0.5)
        ballast = fill(disk, 24)
        # The log removes a half-written segment when space runs out, which can free the reserve.
        require("[FAIL] disk" in wait_ready(server, False, lambda: fill(disk, 24)),
                "/readyz does not name the disk")
        require(server.admin("/livez").status == 200, "a full disk is no reason for a restart")
        expect_refusal(disk, server, warehouse)
        episode.picture()
        work(episode, 0.3)
        episode.kill()
        server.start()  # reading must be possible after a restart, too
        episode.picture()
        expect_refusal(disk, server, warehouse)
        os.remove(ballast)
        wait_ready(server, True)  # without any write that would look at the disk
        work(episode, 0.3)
        episode.settle()
        episode.compare(all_files=True)
        episode.close()
    finally:
        server.kill()
        disk.remove()
    return episode.summary()


def node_disk_to_the_last_byte(binary, folder, seed):
    """Without a reserve and with nothing left: the server may stop, but loses nothing."""
    disk = Disk(folder, 320)
    episode = Episode(binary, folder, seed, data=disk.path,
                      arguments=["--limits.disk-reserve", "1B"])
    server = episode.server
    try:
        episode.open()
        for _ in range(3):
            episode.load(0.2, lambda: None)
            ballast = fill(disk, 0)
            for client in episode.clients:
                client.disturbed = True
            threads, stop = run_clients(episode.clients, server)
            time.sleep(1.5)
            stop.set()
            os.remove(ballast)
            join(threads, episode.clients)
            for client in episode.clients:
                client.disturbed = False
            server.kill()
            server.start()
            episode.settle()
            episode.compare(all_files=True)
        episode.close()
    finally:
        server.kill()
        disk.remove()
    return episode.summary()


def wide_tables(server, warehouse):
    """Tables of nobody's model; returns the body of a transaction over all of them."""
    wire = server.wire()
    changes = []
    answer = wire.send("POST", warehouse.path("/namespaces"), b'{"namespace":["wide"]}')
    require(answer is not None and answer.status == 200, "no namespace", answer)
    for number in range(WIDE):
        body = {"name": f"w{number}", "schema": SCHEMA}
        answer = wire.send("POST", warehouse.path("/namespaces/wide/tables"),
                           json.dumps(body).encode())
        require(answer is not None and answer.status == 200, "no table", answer)
        changes.append({"identifier": {"namespace": ["wide"], "name": f"w{number}"},
                        "requirements": [],
                        "updates": [{"action": "set-properties", "updates": {"wide": "1"}}]})
    wire.close()
    return json.dumps({"table-changes": changes}).encode()


def commit_wide(server, warehouse, body):
    """All files of a transaction are late together, not one after another."""
    wire = server.wire()
    begin = time.monotonic()
    answer = wire.send("POST", warehouse.path("/transactions/commit"), body)
    took = time.monotonic() - begin
    require(answer is not None and answer.status == 204, "a transaction without its files", answer)
    for number in range(WIDE if took < FILE_WAIT_S - 1 else 0):  # some space was left after all
        location = get(wire, warehouse.path(f"/namespaces/wide/tables/w{number}"))[
            "metadata-location"]
        require(os.path.exists(file_path(location)),
                f"publish=sync answered after {took:.3f} s without the file {location}")
    wire.close()
    require(took < LATE_ANSWER_S,
            f"a transaction over {WIDE} tables was answered after {took:.1f} s")


def drop_wide(server, warehouse):
    """The model knows nothing of these tables."""
    wire = server.wire()
    for number in range(WIDE):
        wire.send("DELETE", warehouse.path(f"/namespaces/wide/tables/w{number}"))
    wire.send("DELETE", warehouse.path("/namespaces/wide"))
    wire.send("DELETE", warehouse.path("/namespaces/late"))
    wire.close()


def warehouse_disk(binary, folder, seed):
    """A warehouse's disk is full: its answers come late, the other's do not; then it catches up."""
    disk = Disk(folder, 48)
    episode = Episode(binary, folder, seed, data=folder, clients=4)
    server = episode.server
    root = os.path.join(disk.path, "lake")
    lake, later = episode.warehouses
    lake.root = root
    server.extra[1] = f"lake={root}"
    try:
        episode.open()
        work(episode, 0.3)
        transaction = wide_tables(server, lake)
        ballast = fill(disk, 0)
        answer = one_write(server, lake, "late")  # has no file
        require(answer.status == 200, "a namespace needs no file", answer)
        threads, stop = run_clients(episode.clients, server)
        time.sleep(1)
        slow = [c for c in episode.clients if c.warehouse is lake]
        quick = [c for c in episode.clients if c.warehouse is later]
        wanted = sum(c.answered for c in quick) + 20
        until = time.monotonic() + FILE_WAIT_S - 1
        while sum(c.answered for c in quick) < wanted:
            require(time.monotonic() < until, "the other warehouse waits, too")
            time.sleep(0.05)
        stop.set()
        begin = time.monotonic()
        join(threads, episode.clients)
        require(time.monotonic() - begin < LATE_ANSWER_S,
                "answers took longer than the wait for a file")
        fill(disk, 0)  # what was dropped meanwhile has left some space
        commit_wide(server, lake, transaction)
        server.expect_alive()
        require(server.metric("tarn_publish_pending") > 0, "nothing is pending on a full disk")
        episode.kill()
        server.start()
        for client in slow:
            client.warehouse.files.visible.clear()
        os.remove(ballast)
        drop_wide(server, lake)
        episode.settle()
        episode.compare(all_files=True)
        episode.close()
    finally:
        server.kill()
        disk.remove()
    return episode.summary()
