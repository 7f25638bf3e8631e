# SPDX-License-Identifier: Apache-2.0
"""Where each figure in docs/reference/benchmarks.md comes from, and how it is worded."""

import enum
import re

# The metrics that compare tarn with another program, or with itself under other settings.
PEER_RATIOS = re.compile(r"_ratio_(?!async|sync)|^(watch|keepalive|get_table|commit|partitions|"
                         r"layout_scan)_ratio$|^cpu_traced")


class Form(enum.Enum):
    """What a metric's value is, which decides the words around it."""
    PLAIN = enum.auto()   # a number whose unit is in the row's label
    SPEED = enum.auto()   # a ratio that is above 1 if the row's subject is faster
    TIME = enum.auto()    # a ratio that is above 1 if the row's subject is slower
    AMOUNT = enum.auto()  # a ratio of bytes or instructions
    SHARE = enum.auto()   # a part of a whole


PLAIN, SPEED, TIME, AMOUNT, SHARE = Form

# The first cell of a row, and the benchmark, case, metric and form of its figure.
HEADLINES: dict[str, tuple[str, str, str, Form]] = {
    "Durable commits per second, 64 clients":
        ("commit", "async, 64 clients, distinct tables", "commits_per_second", PLAIN),
    "Commits of 64 clients, compared with Iceberg's reference server":
        ("reference", "tarn publish=sync over reference", "commits_ratio_64", SPEED),
    "One client's commit, median (µs)":
        ("commit", "async, 1 client, distinct tables", "latency_p50", PLAIN),
    "One client's commit, compared with a bare durable write of 4 KiB":
        ("commit", "async, 1 client, distinct tables", "commit_p50_over_wal", TIME),
    "One client's commit with `publish=sync`, compared with that write":
        ("commit", "sync, 1 client, distinct tables", "commit_p50_over_wal", TIME),
    "The server's part of a commit at 50,000 snapshots, compared with 10 snapshots":
        ("history", "50000 over 10 snapshots", "commit_cost_ratio_async", TIME),
    "A commit at 10,000 snapshots, compared with only copying its answer":
        ("history", "publish=async, 10000 snapshots", "wait_over_copy", TIME),
    "That commit with `publish=sync`, compared with only copying its answer":
        ("history", "publish=sync, 10000 snapshots", "wait_over_copy", TIME),
    "A node's own memory during 12 minutes of commits (MiB)":
        ("soak", "3000 commits a second", "own_peak", PLAIN),
    "Its peak resident memory, including mapped files (MiB)":
        ("soak", "3000 commits a second", "resident_peak", PLAIN),
    "Loading a table of 10,000 snapshots (µs)":
        ("load", "10000 snapshots, all", "latency_p50", PLAIN),
    "Loading that table, compared with Iceberg's reference server":
        ("reference", "tarn publish=async over reference", "load_ratio_10000", SPEED),
    "Listing 100,000 tables in one answer (ms)":
        ("list", "list 100000 tables, one answer", "total", PLAIN),
    "From the start of a new node to its first answer (ms)":
        ("start", "start with an empty folder", "start_to_first_answer", PLAIN),
    "From the start of a node with 100,000 tables to its first answer (ms)":
        ("start", "start with 100000 tables", "start_to_first_answer", PLAIN),
    "Commits of 64 clients with TLS, tokens, grants and audit, compared with none of them":
        ("access", "64 clients", "commits_ratio_secured", SPEED),
    "One decision among 100,000 grants, 99th percentile (µs)":
        ("access", "100000 grants", "decision_p99_us", PLAIN),
    "From a revocation to the first refusal on a follower, median (ms)":
        ("revocation", "linearizable, follower 2", "first_refusal_p50", PLAIN),
    "Commits that three nodes accepted after 200 revocations":
        ("revocation", "200 revocations", "commits_accepted_after", PLAIN),
    "Writes, 1,000 in flight": ("etcd", "tarn / etcd 3.7.3", "writes_ratio_1000", SPEED),
    "Writes on one connection": ("etcd", "tarn / etcd 3.7.3", "writes_ratio_one_connection", SPEED),
    "One client's write, median": ("etcd", "tarn / etcd 3.7.3", "p50_ratio_1", TIME),
    "Linearizable reads, 1,000 in flight": ("etcd", "tarn / etcd 3.7.3", "reads_ratio_1000", SPEED),
    "Linearizable reads on one connection":
        ("etcd", "tarn / etcd 3.7.3", "reads_ratio_one_connection", SPEED),
    "Events to 1,000 watchers": ("etcd", "tarn / etcd 3.7.3", "watch_ratio", SPEED),
    "Keep-alives of leases": ("etcd", "tarn / etcd 3.7.3", "keepalive_ratio", SPEED),
    "A node's memory with 1,000,000 keys":
        ("etcd", "tarn / etcd 3.7.3", "memory_ratio_million", AMOUNT),
    "From `kill -9` of the leader to the next write, median (ms)":
        ("failover", "tarn", "kill_median_ms", PLAIN),
    "The worst of 100 kills (ms)": ("failover", "tarn", "kill_max_ms", PLAIN),
    "From a pause of the leader to the next write, median (ms)":
        ("failover", "tarn", "pause_median_ms", PLAIN),
    "One client's write, compared with the time that disk and network need":
        ("limit", "tarn", "latency_over_model", TIME),
    "Messages of 195 bytes per CPU second": ("ingest", "tarn", "messages_per_cpu_s", PLAIN),
    "Ingest by CPU time, compared with Iceberg's Kafka Connect sink":
        ("ingest", "tarn", "ingest_cpu_ratio_connect", SPEED),
    "Peak memory of tarn's worker (MiB)": ("ingest", "tarn", "peak_memory", PLAIN),
    "Peak memory of Connect (MiB)": ("ingest", "connect", "peak_memory", PLAIN),
    "Rows that tarn lost in four `kill -9`, of over 2 million":
        ("ingest", "tarn", "rows_lost", PLAIN),
    "Rows that Connect lost": ("ingest", "connect", "rows_lost", PLAIN),
    "From a kill to tarn's next commit, the worst (s)":
        ("ingest", "tarn", "next_commit_after_kill_max", PLAIN),
    "From a kill to Connect's next commit, the worst (s)":
        ("ingest", "connect", "next_commit_after_kill_max", PLAIN),
    "Until a row is visible with a freshness of 2 s, 99th percentile (s)":
        ("ingest", "promised_2s", "freshness_p99", PLAIN),
    "Until a row is visible with a freshness of 60 s, 99th percentile (s)":
        ("ingest", "promised_60s", "freshness_p99", PLAIN),
    "Upserts per CPU second, format version 3":
        ("ingest", "upserts-v3", "upsert_rows_s_core", PLAIN),
    "Upserts per CPU second, format version 2":
        ("ingest", "upserts-v2", "upsert_rows_s_core", PLAIN),
    "CPU time to build the index of the keys (s)":
        ("ingest", "upserts-v3", "rebuild_cpu_seconds", PLAIN),
    "Peak memory of the worker that upserts (MiB)":
        ("ingest", "upserts-v3", "worker_peak_mib", PLAIN),
    "Messages from Pulsar per CPU second":
        ("ingest", "tarn from Pulsar", "messages_per_cpu_s", PLAIN),
    "Ingest from Pulsar by CPU time, compared with Kafka":
        ("ingest", "tarn from Pulsar", "ingest_cpu_ratio_kafka", SPEED),
    "Peak memory of a worker that reads Pulsar (MiB)":
        ("ingest", "tarn from Pulsar", "peak_memory", PLAIN),
    "The node's CPU time for a checked Delta commit (ms)":
        ("delta", "1000 files", "commit_cpu_ms", PLAIN),
    "A Delta commit to a million files by CPU time, compared with 1,000 files":
        ("delta", "1000000 over 1000 files", "commit_growth", TIME),
    "An Iceberg append to a million files by CPU time, compared with 1,000 files":
        ("delta", "1000000 over 1000 files", "iceberg_commit_growth", TIME),
    "From a commit in one format to a read in the other, 99th percentile (ms)":
        ("delta", "1000000 files", "visible_p99_ms", PLAIN),
    "Reading a checkpoint of a million files by CPU time, compared with deltalake":
        ("delta", "1000000 files in a checkpoint", "replay_cpu_ratio_deltalake", SPEED),
    "Reading a log without a checkpoint by CPU time, compared with deltalake":
        ("delta", "1000000 files in commits", "replay_cpu_ratio_deltalake", SPEED),
    "tarn's peak memory for that checkpoint (MiB)":
        ("delta", "1000000 files in a checkpoint", "replay_peak", PLAIN),
    "The call `get_table`": ("hive", "Hive over tarn", "get_table_ratio", SPEED),
    "The four calls of an Iceberg commit": ("hive", "Hive over tarn", "commit_ratio", SPEED),
    "A filter on a million partitions": ("hive", "Hive over tarn", "partitions_ratio", SPEED),
    "`tarn table load` by CPU time, compared with DuckDB's conversion to Parquet":
        ("csv", "tarn over DuckDB", "cpu_ratio_duckdb", TIME),
    "A commit by CPU time, compared with no tracing":
        ("tracing", "commit, publish=sync", "cpu_traced_over_off", TIME),
    "Loading a table by CPU time, compared with no tracing":
        ("tracing", "load", "cpu_traced_over_off", TIME),
    "Tasks submitted, claimed or completed per second, 64 clients":
        ("scheduler", "64 clients, 1 task a request", "transitions_per_s", PLAIN),
    "A compaction that copies row groups, compared with Spark":
        ("compact", "narrow", "splice_wall_ratio_spark", SPEED),
    "That compaction by CPU time, compared with Spark":
        ("compact", "narrow", "splice_cpu_ratio_spark", SPEED),
    "A compaction that sorts, by CPU time, compared with Spark":
        ("compact", "narrow", "sort_cpu_ratio_spark", SPEED),
    "A compaction that joins small row groups, compared with PyIceberg":
        ("compact", "narrow", "rewrite_wall_ratio_pyiceberg", SPEED),
    "A compaction that compresses every page again, compared with PyIceberg":
        ("compact", "narrow", "decode_wall_ratio_pyiceberg", SPEED),
    "A compaction of five small files, from submitting the task to its end (ms)":
        ("compact", "small", "small_table_ms", PLAIN),
    "Files checked for orphans per second":
        ("gc", "orphans among 1000000 files", "files_per_second", PLAIN),
    "Planning a scan by CPU time, compared with PyIceberg":
        ("plan", "all", "cpu_ratio_pyiceberg", SPEED),
    "Own memory of the node or the worker in the worst operation (MiB)":
        ("scale", "goals", "peak_mib", PLAIN),
    "The worst operation that reads all manifests, by CPU time, compared with 1 million files":
        ("scale", "goals", "growth_10x", TIME),
    "Manifest bytes read to compact one changed partition":
        ("scale", "goals", "care_read_share", SHARE),
    "Manifest bytes read to expire the snapshots of appends":
        ("scale", "goals", "expiry_read_share", SHARE),
    "Manifest bytes read to expire the snapshots that a compaction replaced":
        ("scale", "goals", "expiry_read_share_compaction", SHARE),
    "A compaction by two workers of one core each, compared with one worker":
        ("scale", "goals", "workers_speedup_2", SPEED),
    "Planning all files by CPU time, compared with Iceberg's Java library 1.11":
        ("scale", "goals", "plan_cpu_ratio_java", SPEED),
    "Expiring the snapshots of appends by CPU time, compared with that library":
        ("scale", "goals", "expiry_cpu_ratio_java", SPEED),
    "Expiring the snapshots that a compaction replaced, by CPU time, compared with that library":
        ("scale", "goals", "expiry_cpu_ratio_java_compaction", SPEED),
    "A commit among a million tables, compared with 1,000 tables":
        ("scale", "goals", "million_tables_commit_ratio", TIME),
    "State per snapshot in a table that has 1,000 (bytes)":
        ("scale", "goals", "state_bytes_per_snapshot", PLAIN),
    "A commit during work on a million Delta files, 99th percentile, compared with an idle node":
        ("scale", "goals", "busy_leader_p99_ratio", TIME),
    "Delay of an active table among 10,000 followed tables, 99th percentile (s)":
        ("scale", "goals", "follow_p99_s", PLAIN),
    "The longest delay of a followed table that was not active before (s)":
        ("scale", "10000 followed tables", "first_commit_max_s", PLAIN),
    "Requests per round, the worst operation with over 1,000 requests":
        ("cloud", "goals", "requests_per_round_min", PLAIN),
    "Rounds of an append": ("cloud", "goals", "append_rounds", PLAIN),
    "Rounds of an append whose files are checked first":
        ("cloud", "goals", "checked_rounds", PLAIN),
    "Rounds of an append to a table with a Delta log": ("cloud", "goals", "delta_rounds", PLAIN),
    "Checked commits per second, 64 clients on 64 tables":
        ("cloud", "goals", "checked_commits_per_s", PLAIN),
    "Rounds of a partition's drop beside 100 commits a second":
        ("cloud", "goals", "drop_rounds_busy", PLAIN),
    "Expiring 2,000 manifests, compared with Spark":
        ("cloud", "goals", "expire_ratio_spark", SPEED),
    "Searching that table for orphans, compared with Spark":
        ("cloud", "goals", "orphans_ratio_spark", SPEED),
    "Fewer bytes with learned keys, TPC-H's lineitem": ("layout", "goals", "gain_tpch", PLAIN),
    "Fewer bytes with learned keys, a flat star schema": ("layout", "goals", "gain_flat", PLAIN),
    "Fewer bytes with learned keys, events": ("layout", "goals", "gain_events", PLAIN),
    "Bytes read with learned keys, over those with the best keys":
        ("layout", "goals", "learned_over_best", PLAIN),
    "Fewer bytes that DuckDB fetches for a lookup by the key":
        ("layout", "goals", "gain_lookup", PLAIN),
    "Error of the predicted saving, as a share of it":
        ("layout", "goals", "prediction_error", PLAIN),
    "Rewrites of each byte while a table grows to 1,024 files":
        ("layout", "goals", "rewrites_per_byte", PLAIN),
    "Files that one key meets in that table": ("layout", "goals", "files_per_key", PLAIN),
    "Keeping that table clustered by CPU time, compared with Spark":
        ("layout", "goals", "upkeep_ratio_spark", SPEED),
    "Bytes rewritten without a gain": ("layout", "goals", "needless_bytes", PLAIN),
    "DuckDB's lookups during a stream of inserts, compared with DuckLake":
        ("ducklake", "goals", "lookup_ratio", SPEED),
    "Those inserts, compared with DuckLake": ("ducklake", "goals", "insert_ratio", SPEED),
    "The client's share of such an insert": ("ducklake", "goals", "insert_client_share", PLAIN),
    "Erasing one key from 1,000 files by CPU time, compared with Spark":
        ("erase", "goals", "cpu_ratio_spark", SPEED),
    "Share of the table that this erasure rewrites": ("erase", "goals", "rewritten_share", PLAIN),
    "Peak memory during that erasure (MiB)": ("erase", "goals", "peak_mib", PLAIN),
    "A commit's work in instructions, compared with no history":
        ("points", "goals", "commit_overhead", AMOUNT),
    "State that history adds per commit (bytes)": ("points", "goals", "bytes_per_commit", PLAIN),
    "Loading a table at a point, compared with the present":
        ("points", "goals", "load_ratio", TIME),
    "Creating a point over a million tables, compared with 1,000 tables":
        ("points", "goals", "create_growth", TIME),
    "The longest wait of another commit during a restore of 10,000 tables (s)":
        ("points", "goals", "restore_pause_s", PLAIN),
    "A first copy compared with rclone, the worse of small and large files":
        ("standby", "goals", "copy_ratio_rclone", SPEED),
    "Rewriting the metadata of a million files by CPU time, compared with Spark":
        ("standby", "goals", "rewrite_cpu_ratio_spark", SPEED),
    "Own memory of the node or the worker during that rewrite (MiB)":
        ("standby", "goals", "peak_mib", PLAIN),
    "Manifests read to copy one more commit": ("standby", "goals", "follow_read_share", SHARE),
    "Lag of a standby at ten commits a second, 99th percentile (s)":
        ("standby", "goals", "lag_p99_s", PLAIN),
    "Bytes read to measure one commit to a million files, of those for the whole table":
        ("scale", "goals", "meter_read_share", SHARE),
    "Choosing among 16 GPUs, the worst size (ms)": ("gpu", "goals", "choice_ms_max", PLAIN),
    "Tasks whose GPUs are linked, in a simulated fleet":
        ("gpu", "goals", "linked_share_tarn", SHARE),
    "Tasks whose GPUs are linked if the scheduler takes the first fit":
        ("gpu", "goals", "linked_share_first_fit", SHARE),
    "Disk space of a table with `write.layout=gpu`, compared with the usual layout":
        ("gpu", "goals", "layout_size_ratio", AMOUNT),
    "DuckDB's scan of that table by CPU time, compared with the usual layout":
        ("gpu", "goals", "layout_scan_ratio", TIME),
}
