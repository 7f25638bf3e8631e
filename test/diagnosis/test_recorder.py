# SPDX-License-Identifier: Apache-2.0
"""What the recorder keeps when its process or its file is harmed."""

import os
import resource
import signal
import subprocess

import debug
from harness import Group, expect, make_namespace, make_table
from waiting import until


def names(group: Group, source: str) -> list[str]:
    """Of the starts and ends that a node has recorded."""
    return [each.get("how", "start") for each in debug.events(group, source)
            if each["event"].startswith("process.")]


def test_a_kill_is_told_and_a_stop_is_not(group: Group) -> None:
    node = debug.single(group, "--log-level", "error")
    until(lambda: debug.run(group, "debug", "analyze", node.data).returncode != 7, "a sample")
    expect("crash" not in [each["fault"] for each in debug.findings(group, node.data)], "it runs")
    node.stop()
    expect("crash" not in [each["fault"] for each in debug.findings(group, node.data)], "stopped")
    node.start()
    until(lambda: names(group, node.data).count("start") == 2, "the second start is on disk")
    node.kill()
    expect(names(group, node.data) == ["start", "stopping", "stopped", "start"], "the order")
    expect(any(each["sev"] == "INFO" and "msg" in each for each in debug.events(group, node.data)),
           "events below the level of the log are recorded")
    expect(debug.finding(group, "crash", node.data)["summary"] == "n1 was killed", "the summary")
    node.start()
    node.until_ready()
    expect("started again" in debug.finding(group, "earlier-crash", debug.url(node))["summary"], "")


def test_fatal_signals(group: Group) -> None:
    node = debug.single(group)
    for number in (signal.SIGABRT, signal.SIGILL):
        resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
        node.signal(number)
        expect(node.until_ended() == -number, "the signal still ends the process")
        crash = debug.finding(group, "crash", node.data)
        expect(crash["subject"] == number.name and "addr2line" in crash["evidence"][0], crash)
        node.start()
        node.until_ready()
    earlier = debug.finding(group, "earlier-crash", debug.url(node))
    expect("2 recorded runs ended without a stop" in earlier["evidence"], earlier)


def test_a_failed_start_says_why(group: Group) -> None:
    node = debug.single(group)
    node.stop()
    node.extra = ["--secrets-key-file", os.path.join(group.folder, "absent.key")]
    node.start()
    expect(node.until_ended() == 1, "it fails")
    expect("absent.key" in debug.finding(group, "crash", node.data)["evidence"][0], "the reason")


def test_a_failed_start_leaves_no_file_and_a_second_process_no_record(group: Group) -> None:
    node = debug.single(group)
    empty = os.path.join(group.folder, "empty")
    os.mkdir(empty)
    for data, more in ((node.data, ()), (empty, ("--tls.cert", "absent"))):
        done = debug.run(group, "serve", "--data", data, "--listen", "127.0.0.1:0",
                         "--admin", "127.0.0.1:0", *more)
        expect(done.returncode != 0, done.stderr)
    expect(names(group, node.data) == ["start"] and not os.listdir(empty), "nothing was written")


def test_a_damaged_file(group: Group) -> None:
    node = debug.single(group)
    node.stop()
    with open(os.path.join(node.data, "recorder"), "r+b") as file:
        file.write(os.urandom(4096 + 100))
    expect(names(group, node.data) == ["stopping", "stopped"], "only the first record is lost")
    node.start()
    until(lambda: names(group, node.data)[-1:] == ["start"], "it records again")


def test_a_node_runs_without_the_file(group: Group) -> None:
    (node,) = group.listed(1)
    os.makedirs(os.path.join(node.data, "recorder"))
    node.start()
    node.until_ready()
    make_namespace(node)
    make_table(node, "t")
    until(lambda: node.events("recorder.file.failed"), "it says so")
    seen = [each["event"] for each in debug.events(group, debug.url(node))]
    expect(seen.count("recorder.file.failed") == 1 and "process.start" in seen, seen)
    expect(node.stop() == 0, "it stops as usual")


def test_the_file_has_its_space_and_its_owner(group: Group) -> None:
    node = debug.single(group)
    facts = os.stat(os.path.join(node.data, "recorder"))
    expect(facts.st_size == (8 << 20) + 4096 and facts.st_mode & 0o077 == 0, facts)
    kind = subprocess.check_output(["stat", "-f", "-c", "%T", node.data], text=True)
    expect(facts.st_blocks * 512 >= facts.st_size or "zfs" in kind, facts)
