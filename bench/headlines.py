# SPDX-License-Identifier: Apache-2.0
"""Where each figure in the table of docs/reference/benchmarks.md comes from."""

import re

# The metrics that compare tarn with another program, or with itself under other settings.
PEER_RATIOS = re.compile(r"_ratio_(?!async|sync)|^(watch|keepalive|get_table|commit|partitions|"
                         r"layout_scan)_ratio$|^cpu_traced")

# The first cell of a row, and the benchmark, case and metric of its figure.
HEADLINES: dict[str, tuple[str, str, str]] = {
    "durable commits per second, 64 clients":
        ("commit", "async, 64 clients, distinct tables", "commits_per_second"),
    "commits per second over the Iceberg reference server's, 64 clients":
        ("reference", "tarn publish=sync over reference", "commits_ratio_64"),
    "commit of one client, median (us)":
        ("commit", "async, 1 client, distinct tables", "latency_p50"),
    "commit of one client over a bare durable write of 4 KiB":
        ("commit", "async, 1 client, distinct tables", "commit_p50_over_wal"),
    "commit of one client over a bare durable write, with `publish=sync`":
        ("commit", "sync, 1 client, distinct tables", "commit_p50_over_wal"),
    "server's time for a commit, 50,000 snapshots over 10":
        ("history", "50000 over 10 snapshots", "commit_cost_ratio_async"),
    "client's wait over a plain copy of the answer, 10,000 snapshots":
        ("history", "publish=async, 10000 snapshots", "wait_over_copy"),
    "client's wait over a plain copy of the answer, with `publish=sync`":
        ("history", "publish=sync, 10000 snapshots", "wait_over_copy"),
    "resident memory in 12 minutes of commits, the node's own (MiB)":
        ("soak", "3000 commits a second", "own_peak"),
    "peak resident memory including mapped files (MiB)":
        ("soak", "3000 commits a second", "resident_peak"),
    "loading a table of 10,000 snapshots (us)": ("load", "10000 snapshots, all", "latency_p50"),
    "the reference server's time to load that table over tarn's":
        ("reference", "tarn publish=async over reference", "load_ratio_10000"),
    "names of 100,000 tables in one answer (ms)":
        ("list", "list 100000 tables, one answer", "total"),
    "start of a new node until its first answer (ms)":
        ("start", "start with an empty folder", "start_to_first_answer"),
    "start of a node with 100,000 tables until its first answer (ms)":
        ("start", "start with 100000 tables", "start_to_first_answer"),
    "commits per second with TLS, tokens, grants and audit over those without, 64 clients":
        ("access", "64 clients", "commits_ratio_secured"),
    "one decision among 100,000 grants, 99th percentile (us)":
        ("access", "100000 grants", "decision_p99_us"),
    "from a revocation's answer to the first refusal on a follower, median (ms)":
        ("revocation", "linearizable, follower 2", "first_refusal_p50"),
    "commits accepted after 200 revocations on three nodes":
        ("revocation", "200 revocations", "commits_accepted_after"),
    "writes per second over etcd's, 1,000 in flight":
        ("etcd", "tarn / etcd 3.7.3", "writes_ratio_1000"),
    "writes per second over etcd's, on one connection":
        ("etcd", "tarn / etcd 3.7.3", "writes_ratio_one_connection"),
    "one client's write, median over etcd's": ("etcd", "tarn / etcd 3.7.3", "p50_ratio_1"),
    "linearizable reads per second over etcd's, 1,000 in flight":
        ("etcd", "tarn / etcd 3.7.3", "reads_ratio_1000"),
    "linearizable reads per second over etcd's, on one connection":
        ("etcd", "tarn / etcd 3.7.3", "reads_ratio_one_connection"),
    "events per second to 1,000 watchers over etcd's": ("etcd", "tarn / etcd 3.7.3", "watch_ratio"),
    "keep-alives per second over etcd's": ("etcd", "tarn / etcd 3.7.3", "keepalive_ratio"),
    "memory of a node with 1,000,000 keys over etcd's":
        ("etcd", "tarn / etcd 3.7.3", "memory_ratio_million"),
    "writes again after `kill -9` of the leader, median (ms)":
        ("failover", "tarn", "kill_median_ms"),
    "the worst of 100 kills (ms)": ("failover", "tarn", "kill_max_ms"),
    "writes again after a pause of the leader, median (ms)":
        ("failover", "tarn", "pause_median_ms"),
    "one client's write over the time that disk and network need":
        ("limit", "tarn", "latency_over_model"),
    "messages of 195 bytes for each CPU second": ("ingest", "tarn", "messages_per_cpu_s"),
    "messages for each CPU second over Connect's": ("ingest", "tarn", "ingest_cpu_ratio_connect"),
    "peak memory of the worker (MiB)": ("ingest", "tarn", "peak_memory"),
    "peak memory of Connect (MiB)": ("ingest", "connect", "peak_memory"),
    "rows that four `kill -9` lost, of over 2 million": ("ingest", "tarn", "rows_lost"),
    "rows that Connect lost": ("ingest", "connect", "rows_lost"),
    "next commit after those kills, the worst (s)":
        ("ingest", "tarn", "next_commit_after_kill_max"),
    "Connect's next commit after those kills, the worst (s)":
        ("ingest", "connect", "next_commit_after_kill_max"),
    "age of a row when it is visible, 99th percentile, 2 s promised (s)":
        ("ingest", "promised_2s", "freshness_p99"),
    "age of a row when it is visible, 99th percentile, 60 s promised (s)":
        ("ingest", "promised_60s", "freshness_p99"),
    "upserts for each CPU second, format version 3": ("ingest", "upserts-v3", "upsert_rows_s_core"),
    "upserts for each CPU second, format version 2": ("ingest", "upserts-v2", "upsert_rows_s_core"),
    "CPU time to build the index of the keys (s)": ("ingest", "upserts-v3", "rebuild_cpu_seconds"),
    "peak memory of that worker (MiB)": ("ingest", "upserts-v3", "worker_peak_mib"),
    "messages from Pulsar for each CPU second":
        ("ingest", "tarn from Pulsar", "messages_per_cpu_s"),
    "messages for each CPU second, Pulsar over Kafka":
        ("ingest", "tarn from Pulsar", "ingest_cpu_ratio_kafka"),
    "peak memory of a worker that reads Pulsar (MiB)":
        ("ingest", "tarn from Pulsar", "peak_memory"),
    "node's CPU time for a checked Delta commit (ms)": ("delta", "1000 files", "commit_cpu_ms"),
    "CPU time for a Delta commit, a million files over a thousand":
        ("delta", "1000000 over 1000 files", "commit_growth"),
    "CPU time for an Iceberg append, a million files over a thousand":
        ("delta", "1000000 over 1000 files", "iceberg_commit_growth"),
    "from one format's commit to the other's read, 99th percentile (ms)":
        ("delta", "1000000 files", "visible_p99_ms"),
    "deltalake's CPU time for reading a checkpoint of a million files over tarn's":
        ("delta", "1000000 files in a checkpoint", "replay_cpu_ratio_deltalake"),
    "deltalake's CPU time for reading a log without a checkpoint over tarn's":
        ("delta", "1000000 files in commits", "replay_cpu_ratio_deltalake"),
    "tarn's peak memory for that checkpoint (MiB)":
        ("delta", "1000000 files in a checkpoint", "replay_peak"),
    "Hive's time for get_table over tarn's": ("hive", "Hive over tarn", "get_table_ratio"),
    "Hive's time for the four calls of an Iceberg commit over tarn's":
        ("hive", "Hive over tarn", "commit_ratio"),
    "Hive's time for a filter on a million partitions over tarn's":
        ("hive", "Hive over tarn", "partitions_ratio"),
    "CPU time of `tarn table load` over DuckDB's conversion to Parquet":
        ("csv", "tarn over DuckDB", "cpu_ratio_duckdb"),
    "CPU time of a commit, with tracing over without":
        ("tracing", "commit, publish=sync", "cpu_traced_over_off"),
    "CPU time of a load, with tracing over without": ("tracing", "load", "cpu_traced_over_off"),
    "steps of tasks per second, 64 clients":
        ("scheduler", "64 clients, 1 task a request", "transitions_per_s"),
    "Spark's time for a compaction over tarn's, row groups copied":
        ("compact", "narrow", "splice_wall_ratio_spark"),
    "Spark's CPU time for a compaction over tarn's, row groups copied":
        ("compact", "narrow", "splice_cpu_ratio_spark"),
    "Spark's CPU time for a sorting compaction over tarn's":
        ("compact", "narrow", "sort_cpu_ratio_spark"),
    "PyIceberg's time for a rewrite over tarn's, small row groups joined":
        ("compact", "narrow", "rewrite_wall_ratio_pyiceberg"),
    "PyIceberg's time for a rewrite over tarn's, every page compressed again":
        ("compact", "narrow", "decode_wall_ratio_pyiceberg"),
    "compaction of five small files, from the task to its end (ms)":
        ("compact", "small", "small_table_ms"),
    "files per second checked for orphans":
        ("gc", "orphans among 1000000 files", "files_per_second"),
    "PyIceberg's CPU time for planning a scan over tarn's": ("plan", "all", "cpu_ratio_pyiceberg"),
    "own memory of the node or the worker, the worst operation (MiB)":
        ("scale", "goals", "peak_mib"),
    "CPU time at 10 million files over 1 million, the worst operation that reads all":
        ("scale", "goals", "growth_10x"),
    "share of the manifests' bytes read to compact one changed partition":
        ("scale", "goals", "care_read_share"),
    "share of the manifests' bytes read to expire snapshots of appends":
        ("scale", "goals", "expiry_read_share"),
    "share of the manifests' bytes read to expire the snapshots before a compaction":
        ("scale", "goals", "expiry_read_share_compaction"),
    "speed of a compaction with two workers of one core each over one":
        ("scale", "goals", "workers_speedup_2"),
    "Java's CPU time for a plan of all files over tarn's":
        ("scale", "goals", "plan_cpu_ratio_java"),
    "Java's CPU time to expire snapshots of appends over tarn's":
        ("scale", "goals", "expiry_cpu_ratio_java"),
    "Java's CPU time to expire the snapshots before a compaction over tarn's":
        ("scale", "goals", "expiry_cpu_ratio_java_compaction"),
    "time of a commit, among a million tables over among 1,000":
        ("scale", "goals", "million_tables_commit_ratio"),
    "state for each snapshot of a table that has 1,000 (bytes)":
        ("scale", "goals", "state_bytes_per_snapshot"),
    "99th percentile of commits beside work on a million Delta files, over an idle node's":
        ("scale", "goals", "busy_leader_p99_ratio"),
    "99th percentile of the delay of an active table, among 10,000 followed tables (s)":
        ("scale", "goals", "follow_p99_s"),
    "the longest delay of a table's first commit there, before it is active (s)":
        ("scale", "10000 followed tables", "first_commit_max_s"),
    "instructions of a commit with history over those without":
        ("points", "goals", "commit_overhead"),
    "state that history adds for each commit (bytes)":
        ("points", "goals", "bytes_per_commit"),
    "time of a load at a point over a load of the present":
        ("points", "goals", "load_ratio"),
    "time to create a point, with a million tables over with 1,000":
        ("points", "goals", "create_growth"),
    "longest wait of another commit during a restore of 10,000 tables (s)":
        ("points", "goals", "restore_pause_s"),
    "throughput of a first copy over rclone's, the worse of small and large files":
        ("replica", "goals", "copy_ratio_rclone"),
    "Spark's CPU time to rewrite the metadata of a million files over tarn's":
        ("replica", "goals", "rewrite_cpu_ratio_spark"),
    "own memory of the node or the worker during that rewrite (MiB)":
        ("replica", "goals", "peak_mib"),
    "share of the manifests read to copy one more commit":
        ("replica", "goals", "follow_read_share"),
    "lag of a standby at ten commits a second, 99th percentile (s)":
        ("replica", "goals", "lag_p99_s"),
    "bytes read to meter a commit to a million files, over those for the whole table":
        ("scale", "goals", "meter_read_share"),
    "choice among 16 GPUs, the worst size (ms)": ("gpu", "goals", "choice_ms_max"),
    "share of tasks whose GPUs are linked, in a simulated fleet":
        ("gpu", "goals", "linked_share_tarn"),
    "share of tasks whose GPUs are linked with first-fit scheduling":
        ("gpu", "goals", "linked_share_first_fit"),
    "size of a compaction's files with `write.layout=gpu` over the usual":
        ("gpu", "goals", "layout_size_ratio"),
    "DuckDB's CPU time for a scan of them over the usual": ("gpu", "goals", "layout_scan_ratio"),
}
