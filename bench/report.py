#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Puts the results of `./dev bench NAME --json` into the documentation.

    ./dev bench commit --json > commit.json ... ; bench/report.py commit.json history.json ...

Between the markers of bench/results.md each benchmark has a section: the machine this runs on, the
commit that is checked out, and a table made from the file. The sections of the benchmarks in the
files are replaced, the others stay. Rows of the table in docs/benchmarks.md that HEADLINES names
get their new figure, too. Nothing is typed by hand.
"""

import json
import os
import pathlib
import platform
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
TABLES = ROOT / "bench" / "results.md"
SUMMARY = ROOT / "docs" / "benchmarks.md"
BEGIN, END = "<!-- results: begin.", "<!-- results: end -->"

# The first cell of a row in SUMMARY, and the benchmark, case and metric of its figure.
HEADLINES = {
    "durable commits per second, 64 clients":
        ("commit", "async, 64 clients, distinct tables", "commits_per_second"),
    "commits per second over the Iceberg reference server's, 64 clients":
        ("reference", "tarn publish=sync over reference", "commits_ratio_64"),
    "commit of one client, median (us)":
        ("commit", "async, 1 client, distinct tables", "latency_p50"),
    "commit of one client over a bare durable write of 4 KiB":
        ("commit", "async, 1 client, distinct tables", "commit_p50_over_wal"),
    "commit of one client over that write, with `publish=sync`":
        ("commit", "sync, 1 client, distinct tables", "commit_p50_over_wal"),
    "server's time for a commit, 50,000 snapshots over 10":
        ("history", "50000 over 10 snapshots", "commit_cost_ratio_async"),
    "client's wait over a plain copy of the answer, 10,000 snapshots":
        ("history", "publish=async, 10000 snapshots", "wait_over_copy"),
    "client's wait over that copy, with `publish=sync`":
        ("history", "publish=sync, 10000 snapshots", "wait_over_copy"),
    "commits per second with TLS, tokens, grants and audit over those without, 64 clients":
        ("access", "64 clients", "commits_ratio_secured"),
    "one decision among 100,000 grants, 99th percentile (us)":
        ("access", "100000 grants", "decision_p99_us"),
    "from a revocation's answer to the first refusal on a follower, median (ms)":
        ("revocation", "linearizable, follower 2", "first_refusal_p50"),
    "commits accepted after 200 revocations on three nodes":
        ("revocation", "200 revocations", "commits_accepted_after"),
    "loading a table of 10,000 snapshots (us)":
        ("load", "10000 snapshots, all", "latency_p50"),
    "time of the reference server for that load over tarn's":
        ("reference", "tarn publish=async over reference", "load_ratio_10000"),
    "names of 100,000 tables in one answer (ms)":
        ("list", "list 100000 tables, one answer", "total"),
    "start of a new node until its first answer (ms)":
        ("start", "start with an empty folder", "start_to_first_answer"),
    "start of a node with 100,000 tables until its first answer (ms)":
        ("start", "start with 100000 tables", "start_to_first_answer"),
    "messages of 195 bytes for each CPU second": ("ingest", "tarn", "messages_per_cpu_s"),
    "the same over Connect's": ("ingest", "tarn", "ingest_cpu_ratio_connect"),
    "peak memory of the worker (MiB)": ("ingest", "tarn", "peak_memory"),
    "peak memory of Connect (MiB)": ("ingest", "connect", "peak_memory"),
    "messages from Pulsar for each CPU second":
        ("ingest", "tarn from Pulsar", "messages_per_cpu_s"),
    "the same over those from Kafka": ("ingest", "tarn from Pulsar", "ingest_cpu_ratio_kafka"),
    "peak memory of a worker that reads Pulsar (MiB)":
        ("ingest", "tarn from Pulsar", "peak_memory"),
    "node's CPU time for a checked Delta commit (ms)": ("delta", "1000 files", "commit_cpu_ms"),
    "the same at a million files over a thousand":
        ("delta", "1000000 over 1000 files", "commit_growth"),
    "that ratio for an Iceberg append to such a table":
        ("delta", "1000000 over 1000 files", "iceberg_commit_growth"),
    "from one format's commit to the other's read, 99th percentile (ms)":
        ("delta", "1000000 files", "visible_p99_ms"),
    "deltalake's CPU time for reading a checkpoint of a million files over tarn's":
        ("delta", "1000000 files in a checkpoint", "replay_cpu_ratio_deltalake"),
    "the same for a log without a checkpoint":
        ("delta", "1000000 files in commits", "replay_cpu_ratio_deltalake"),
    "tarn's peak memory for that checkpoint (MiB)":
        ("delta", "1000000 files in a checkpoint", "replay_peak"),
    "Hive's time for get_table over tarn's": ("hive", "Hive over tarn", "get_table_ratio"),
    "the same for the four calls of an Iceberg commit": ("hive", "Hive over tarn", "commit_ratio"),
    "the same for a filter on a million partitions": ("hive", "Hive over tarn", "partitions_ratio"),
    "choice among 16 GPUs, the worst size (ms)": ("gpu", "goals", "choice_ms_max"),
    "share of tasks whose GPUs are linked, in a simulated fleet":
        ("gpu", "goals", "linked_share_tarn"),
    "the same with first-fit": ("gpu", "goals", "linked_share_first_fit"),
    "size of a compaction's files with `write.layout=gpu` over the usual":
        ("gpu", "goals", "layout_size_ratio"),
    "DuckDB's CPU time for a scan of them over the usual": ("gpu", "goals", "layout_scan_ratio"),
    "steps of tasks per second, 64 clients":
        ("scheduler", "64 clients, 1 task a request", "transitions_per_s"),
}


def machine():
    """One line about where the numbers come from."""
    cpu = next((line.split(":", 1)[1].strip()
                for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines()
                if line.startswith("model name")), "unknown processor")
    memory = int(pathlib.Path("/proc/meminfo").read_text().split()[1]) // (1 << 20)
    commit = subprocess.run(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"],
                            capture_output=True, text=True, check=True).stdout.strip()
    return (f"{os.cpu_count()} cores of {cpu}, {memory} GiB, Linux {platform.release()}, "
            f"commit {commit}")


def text_of(value):
    """Digits that mean something."""
    if value == int(value) and abs(value) < 1e15:
        return f"{int(value):,}"
    return f"{value:,.3g}" if abs(value) < 100 else f"{value:,.0f}"


COLUMNS_MAX = 12


def sections(results):
    """For each bench its name and text: cases down, metrics across; the other way if those are
    many."""
    for bench in dict.fromkeys(row["bench"] for row in results):
        rows = [row for row in results if row["bench"] == bench]
        cases = list(dict.fromkeys(row["case"] for row in rows))
        metrics = list(dict.fromkeys((row["metric"], row["unit"]) for row in rows))
        values = {(row["case"], row["metric"]): row["value"] for row in rows}
        lines = [f"### {bench}\n", f"{machine()}.\n"]
        names = [f"{name} ({unit})" for name, unit in metrics]
        cells = [[values.get((case, name)) for name, _ in metrics] for case in cases]
        if len(names) > COLUMNS_MAX:
            cases, names, cells = names, cases, list(zip(*cells))
        lines.append("| | " + " | ".join(names) + " |")
        lines.append("| --- |" + " ---: |" * len(names))
        for case, row in zip(cases, cells):
            told = ("" if c is None else text_of(c) for c in row)
            lines.append(f"| {case} | " + " | ".join(told) + " |")
        yield bench, "\n".join(lines) + "\n"


def with_tables(page, results):
    """The page of all tables with those of the results in their places."""
    head, rest = page.split(BEGIN, 1)
    marker, rest = rest.split("\n", 1)
    old, tail = rest.split(END, 1)
    kept = {part.split("\n", 1)[0]: f"### {part.strip()}\n" for part in old.split("### ")[1:]}
    body = "\n".join((kept | dict(sections(results))).values())
    return f"{head}{BEGIN}{marker}\n\n{body}\n{END}{tail}"


def with_headlines(page, results):
    """The summary with the figures that the results have."""
    values = {(row["bench"], row["case"], row["metric"]): row["value"] for row in results}
    lines = page.split("\n")
    for number, line in enumerate(lines):
        cells = line.split(" | ")
        value = values.get(HEADLINES.get(cells[0].removeprefix("| "), ()))
        if value is not None:
            lines[number] = " | ".join([cells[0], text_of(value), *cells[2:]])
    return "\n".join(lines)


def main():
    """Reads the files and rewrites the pages."""
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    results = [json.loads(line) for name in sys.argv[1:] for line in open(name)
               if line.startswith("{")]
    TABLES.write_text(with_tables(TABLES.read_text(), results))
    SUMMARY.write_text(with_headlines(SUMMARY.read_text(), results))


if __name__ == "__main__":
    main()
