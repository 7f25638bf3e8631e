# SPDX-License-Identifier: Apache-2.0
"""The alerts. generate.py writes them to alerts.yaml. Each has a runbook in the manual.

The nodes of one cluster have the same labels `job` and, in Kubernetes, `namespace`. Metrics that
other programs have too (`up`, `http_server_…`) are joined with one that only a node of tarn has.
"""

from typing import NamedTuple


class Alert(NamedTuple):
    """One rule. `page` is its anchor in docs/operations/runbooks.md; the name is made from it."""

    page: str
    severity: str
    lasts: str  # how long the expression must hold
    expression: str
    summary: str

    @property
    def name(self) -> str:
        """As "TarnSlowDisk"."""
        return "Tarn" + self.page.title().replace("-", "")


CLUSTER = "namespace, job"
NODE = "namespace, job, instance"
AT = "{{ $labels.instance }}"
OF = "{{ $labels.job }}"
SECONDS = "{{ $value | humanizeDuration }}"
SHARE = "{{ $value | humanizePercentage }}"
REQUESTS = "http_server_request_duration_seconds_count"
EXPIRY = "tarn_tls_certificate_expiry_timestamp_seconds"
# These conditions have rules of their own, which wait longer or work without the node.
RULED = ("full-disk|memory-at-limit|expired-certificate|diverged|slow-disk|lost-quorum|clock-.*|"
         "member-down|leader-flapping|state-quota|store-throttles|hot-table|lagging-watcher|"
         "stuck-task|no-worker|stalled-pipeline|traces-lost|requests-fail")


def condition(name: str) -> str:
    """A node has a condition of this name (docs/reference/conditions.md)."""
    return f'max by ({NODE}) (tarn_conditions{{condition=~"{name}"}}) > 0'


def others(severity: str) -> str:
    """A cluster has a condition that no other rule covers."""
    return (f"max by ({CLUSTER}, condition) "
            f'(tarn_conditions{{severity="{severity}",condition!~"{RULED}"}}) > 0')


GROUPS = {
    "tarn-cluster": [
        Alert("lost-quorum", "critical", "1m",
              f"max by ({CLUSTER}) (tarn_raft_leader_known) == 0",
              f"No node of {OF} knows a leader. Nothing can be written."),
        Alert("quorum-at-risk", "warning", "5m",
              f"max by ({CLUSTER}) (tarn_raft_failure_tolerance and on ({NODE}) "
              f"count by ({NODE}) (tarn_raft_follower_lag_entries) >= 2) == 0",
              f"Writes to {OF} stop if one more voter fails."),
        Alert("node-down", "warning", "5m",
              f"up == 0 and on ({NODE}) last_over_time(tarn_raft_term[1d]) >= 0",
              f"{AT} does not answer Prometheus."),
        Alert("leader-flapping", "warning", "1m",
              f"max by ({CLUSTER}) (increase(tarn_raft_leader_changes_total[15m])) > 5",
              f"The leader of {OF} has changed more than five times in 15 minutes."),
        Alert("diverged", "critical", "0s",
              condition("diverged"),
              f"The state of {AT} differs from the leader's, and the node has stopped serving."),
        Alert("clock-ahead", "warning", "5m",
              condition("clock-ahead|clock-behind"),
              f"The clock of {AT} differs from the cluster's time."),
        Alert("expired-certificate", "critical", "0s",
              f"time() - {EXPIRY} > 0",
              f"The {{{{ $labels.role }}}} certificate of {AT} expired {SECONDS} ago."),
        Alert("expiring-certificate", "warning", "10m",
              f"{EXPIRY} - time() > 0 < 14 * 86400",
              f"The {{{{ $labels.role }}}} certificate of {AT} expires in {SECONDS}."),
    ],
    "tarn-node": [
        Alert("slow-disk", "warning", "10m",
              condition("slow-disk"),
              f"Writes to the log of {AT} are slow, or hang."),
        Alert("full-disk", "critical", "1m",
              condition("full-disk"),
              f"The disk of {AT} is full. The node takes no writes."),
        Alert("filling-disk", "warning", "10m",
              condition("filling-disk|full-disk"),
              f"Less than a tenth of the disk of {AT} is left above its reserve."),
        Alert("state-quota", "warning", "5m",
              condition("state-quota"),
              f"The state of {AT} takes more than 80 % of its quota."),
        Alert("memory-at-limit", "warning", "5m",
              "tarn_memory_used_bytes / tarn_memory_limit_bytes > 0.9",
              f"{AT} is at {SHARE} of its memory limit ({{{{ $labels.limit }}}})."),
        Alert("dropped-telemetry", "info", "10m",
              'rate(tarn_telemetry_items_total{result="dropped"}[5m]) > 0',
              f"{AT} loses {{{{ $labels.signal }}}} data."),
    ],
    "tarn-service": [
        Alert("critical-condition", "critical", "1m", others("critical"),
              f"{OF} has the condition {{{{ $labels.condition }}}}."),
        Alert("condition", "warning", "5m", others("warning"),
              f"{OF} has the condition {{{{ $labels.condition }}}}."),
        Alert("error-rate", "critical", "5m",
              f'sum by ({CLUSTER}) (rate({REQUESTS}{{http_response_status_code=~"5.."}}[5m]) '
              f"and on ({NODE}) tarn_raft_term) / sum by ({CLUSTER}) (rate({REQUESTS}[5m]) "
              f"and on ({NODE}) tarn_raft_term) > 0.05",
              f"{OF} answers {SHARE} of its requests with a server error."),
        Alert("hot-table", "warning", "10m",
              f"sum by ({CLUSTER}, table) (rate(tarn_catalog_table_conflicts_total[5m])) > 0.2",
              "Writers of {{ $labels.table }} lose {{ $value | humanize }} commits a second to "
              "conflicts."),
        Alert("store-throttles", "warning", "10m",
              f"sum by ({CLUSTER}, provider) (rate(tarn_objstore_throttled_total[5m])) > 0.1",
              f"The object store ({{{{ $labels.provider }}}}) tells {OF} to slow down."),
        Alert("lagging-watcher", "warning", "5m",
              "tarn_watch_lag_seconds > 60",
              f"A watcher at {AT} has been behind for {SECONDS}."),
        Alert("stuck-task", "warning", "1m",
              f"max by ({CLUSTER}, queue) (tarn_scheduler_oldest_without_progress_seconds) > 1800",
              f"A task of the queue {{{{ $labels.queue }}}} has shown no progress for {SECONDS}."),
        Alert("waiting-task", "warning", "5m",
              f"max by ({CLUSTER}, queue) (tarn_scheduler_oldest_ready_seconds) > 1800",
              f"A task of the queue {{{{ $labels.queue }}}} has waited {SECONDS} for a worker."),
        Alert("stale-pipeline", "warning", "10m",
              f'max by ({CLUSTER}, pipeline) (tarn_pipeline_state{{state=~"blocked|stalled"}} > 0 '
              'or tarn_pipeline_state{state="running"} > 0 and ignoring (state) '
              "(tarn_pipeline_lag_messages > 0 "
              "and tarn_pipeline_last_commit_age_seconds > 900))",
              "The pipeline {{ $labels.pipeline }} commits nothing."),
    ],
}
ALERTS = [alert for group in GROUPS.values() for alert in group]
