# SPDX-License-Identifier: Apache-2.0
"""The dashboards: rows of panels. generate.py lays them out and writes Grafana's JSON.

In a query, `{…}` becomes the selector of the chosen cluster and nodes, and `[…]` Grafana's interval
for rates. Other matchers follow the dots, as in `{…,area="used"}`.
"""

from typing import NamedTuple


class Panel(NamedTuple):
    """A graph, or with `limits` one number. Its description is the help of its metrics."""

    title: str
    unit: str  # Grafana's name for it
    queries: dict[str, str]  # by legend
    limits: tuple[tuple[float | None, str], ...] = ()  # from this value on, this colour


def graph(title: str, unit: str, legend: str, query: str) -> Panel:
    """A graph of one query."""
    return Panel(title, unit, {legend: query})


def number(title: str, unit: str, query: str, *limits: tuple[float | None, str]) -> Panel:
    """The present value of one query."""
    return Panel(title, unit, {"": query}, limits or ((None, "text"),))


def rate(counter: str, by: str, matchers: str = "") -> str:
    """Events a second."""
    return f"sum by ({by}) (rate({counter}{{…{matchers}}}[…]))"


def quantile(share: float, histogram: str, by: str = "", matchers: str = "") -> str:
    """The duration that this share of the events stays below."""
    buckets = rate(f"{histogram}_bucket", f"{by}, le" if by else "le", matchers)
    return f"histogram_quantile({share}, {buckets})"


def latency(title: str, histogram: str, matchers: str = "") -> Panel:
    """The median and the tail."""
    return Panel(title, "s", {f"p{share}": quantile(share / 100, histogram, "", matchers)
                              for share in (50, 90, 99)})


def each_node(title: str, unit: str, query: str) -> Panel:
    """A line for each node."""
    return graph(title, unit, "{{instance}}", query)


REQUESTS = "http_server_request_duration_seconds"
OPERATION = "tarn_catalog_operation_duration_seconds"
STORE = "tarn_objstore_request_duration_seconds"
COMMIT = ',operation="TABLE_COMMIT"'

OVERVIEW = {
    "Now": [
        number("Leaders", "none", "sum(tarn_raft_is_leader{…})", (None, "red"), (1, "green")),
        number("Voters that may fail", "none", "max(tarn_raft_failure_tolerance{…})",
               (None, "red"), (0, "orange"), (1, "green")),
        number("Failing checks", "none", 'sum(1 - tarn_health_check{…,endpoint="ready"})',
               (None, "green"), (1, "red")),
        number("Tables", "short", 'max(tarn_catalog_objects{…,kind="table"})'),
        number("Least free disk", "percentunit",
               "min(tarn_disk_free_bytes{…} / tarn_disk_size_bytes{…})",
               (None, "red"), (0.1, "orange"), (0.2, "green")),
        number("First certificate ends in", "dtdurations",
               "min(tarn_tls_certificate_expiry_timestamp_seconds{…}) - time()",
               (None, "red"), (0, "orange"), (14 * 86400, "green")),
    ],
    "Requests": [
        graph("Requests by status", "reqps", "{{http_response_status_code}}",
              rate(f"{REQUESTS}_count", "http_response_status_code")),
        latency("Commit latency", OPERATION, COMMIT),
        graph("Operations, p99", "s", "{{operation}}", quantile(0.99, OPERATION, "operation")),
    ],
    "Commits": [
        graph("Commits by outcome", "ops", "{{outcome}}",
              rate("tarn_catalog_operations_total", "outcome", COMMIT)),
        graph("Conflicts of hot tables", "ops", "{{table}}",
              f"topk(10, {rate('tarn_catalog_table_conflicts_total', 'table')})"),
        each_node("Metadata files not yet written", "short", "tarn_publish_pending{…}"),
    ],
    "Object stores": [
        graph("Store requests, p99", "s", "{{provider}} {{operation}}",
              quantile(0.99, STORE, "provider, operation")),
        graph("Store requests by result", "reqps", "{{provider}} {{result}}",
              rate(f"{STORE}_count", "provider, result")),
        Panel("Throttled and repeated requests", "reqps", {
            "{{provider}} throttled": rate("tarn_objstore_throttled_total", "provider"),
            "{{provider}} repeated": rate("tarn_objstore_retries_total", "provider")}),
    ],
    "Watchers": [
        Panel("Watchers", "short", {"all": "sum(tarn_watchers{…})",
                                    "lagging": "sum(tarn_watchers_lagging{…})"}),
        each_node("Slowest watcher, time behind", "s", "tarn_watch_lag_seconds{…}"),
        each_node("Slowest watcher, revisions behind", "short", "tarn_watch_lag_revisions{…}"),
    ],
}

NODES = {
    "Consensus": [
        each_node("Leader", "none", "tarn_raft_is_leader{…}"),
        latency("From proposal to commit", "tarn_raft_commit_duration_seconds"),
        graph("Entries that a follower lacks", "short", "{{node}}",
              "max by (node) (tarn_raft_follower_lag_entries{…})"),
        each_node("Connected peers", "none", "tarn_peer_connected{…}"),
        each_node("Refused peer connections", "ops", rate("tarn_peer_refused_total", "instance")),
        each_node("Clock offset", "s", "tarn_clock_offset_seconds{…}"),
    ],
    "Disk": [
        each_node("Durable write to the log, p99", "s",
                  quantile(0.99, "tarn_wal_fsync_duration_seconds", "instance")),
        each_node("Log written", "Bps", rate("tarn_wal_bytes_total", "instance")),
        each_node("Free disk above the reserve", "bytes",
                  "tarn_disk_free_bytes{…} - tarn_disk_reserve_bytes{…}"),
        graph("State", "bytes", "{{instance}} {{area}}", "tarn_state_size_bytes{…}"),
        each_node("Log on disk", "bytes", "tarn_wal_size_bytes{…}"),
        graph("Time since the last backup", "dtdurations", "backup",
              "time() - max(tarn_backup_last_timestamp_seconds{…})"),
    ],
    "Process": [
        each_node("Processor cores", "short", rate("process_cpu_seconds_total", "instance")),
        each_node("Memory without mapped files", "bytes",
                  "process_resident_memory_bytes{…} - process_mapped_memory_bytes{…}"),
        graph("Memory against its limits", "percentunit", "{{instance}} {{limit}}",
              "tarn_memory_used_bytes{…} / tarn_memory_limit_bytes{…}"),
        each_node("File descriptors in use", "percentunit",
                  "process_open_fds{…} / process_max_fds{…}"),
        each_node("Connections of clients", "short", "tarn_http_connections{…}"),
        graph("Logs and traces", "ops", "{{signal}} {{result}}",
              rate("tarn_telemetry_items_total", "signal, result")),
    ],
}

WORK = {
    "Tasks": [
        graph("Tasks", "short", "{{queue}} {{state}}",
              "max by (queue, state) (tarn_scheduler_tasks{…})"),
        Panel("Workers", "short", {
            "{{queue}} present": "max by (queue) (tarn_scheduler_workers{…})",
            "{{queue}} wanted": "max by (queue) (tarn_scheduler_desired_workers{…})"}),
        Panel("Oldest tasks", "s", {
            "{{queue}} waits": "max by (queue) (tarn_scheduler_oldest_ready_seconds{…})",
            "{{queue}} shows no progress":
                "max by (queue) (tarn_scheduler_oldest_without_progress_seconds{…})"}),
    ],
    "Pipelines": [
        graph("Pipelines by state", "none", "{{state}}", "sum by (state) (tarn_pipeline_state{…})"),
        graph("Lag in messages", "short", "{{pipeline}}",
              "max by (pipeline) (tarn_pipeline_lag_messages{…})"),
        graph("Time since the last commit", "s", "{{pipeline}}",
              "max by (pipeline) (tarn_pipeline_last_commit_age_seconds{…})"),
        graph("Rows committed", "rowsps", "{{pipeline}}",
              "max by (pipeline) (clamp_min(deriv(tarn_pipeline_rows{…}[…]), 0))"),
        graph("Bytes committed", "Bps", "{{pipeline}}",
              "max by (pipeline) (clamp_min(deriv(tarn_pipeline_read_bytes{…}[…]), 0))"),
        graph("Rejected messages", "short", "{{pipeline}}",
              "max by (pipeline) (tarn_pipeline_rejected_messages{…})"),
        graph("Changes that tables lack", "short", "{{pipeline}}",
              "max by (pipeline) (tarn_pipeline_missing_changes{…})"),
        graph("Tables with unfilled columns", "short", "{{pipeline}}",
              "max by (pipeline) (tarn_pipeline_unfilled_tables{…})"),
    ],
    "Standbys": [
        graph("Lag behind the source", "s", "{{warehouse}}",
              "max by (warehouse) (tarn_replica_lag_seconds{…})"),
    ],
}

DASHBOARDS = {"overview": OVERVIEW, "nodes": NODES, "work": WORK}
