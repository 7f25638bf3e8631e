# Made by generate.py from alerts.py.
groups:
  - name: tarn-cluster
    rules:
      - alert: TarnLostQuorum
        expr: "max by (namespace, job) (tarn_raft_leader_known) == 0"
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No node of {{ $labels.job }} knows a leader. Nothing can be written."
          runbook_url: "docs/operations/runbooks.md#lost-quorum"
      - alert: TarnQuorumAtRisk
        expr: "max by (namespace, job) (tarn_raft_failure_tolerance and on (namespace, job, instance) count by (namespace, job, instance) (tarn_raft_follower_lag_entries) >= 2) == 0"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Writes to {{ $labels.job }} stop if one more voter fails."
          runbook_url: "docs/operations/runbooks.md#quorum-at-risk"
      - alert: TarnNodeDown
        expr: "up == 0 and on (namespace, job, instance) last_over_time(tarn_raft_term[1d]) >= 0"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          runbook_url: "docs/operations/runbooks.md#node-down"
      - alert: TarnLeaderFlapping
        expr: "max by (namespace, job) (increase(tarn_raft_leader_changes_total[15m])) > 5"
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The leader of {{ $labels.job }} has changed more than five times in 15 minutes."
          runbook_url: "docs/operations/runbooks.md#leader-flapping"
      - alert: TarnDiverged
        expr: "max by (namespace, job, instance) (tarn_conditions{condition=~\"diverged\"}) > 0"
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "The state of {{ $labels.instance }} differs from the leader's, and the node has stopped serving."
          runbook_url: "docs/operations/runbooks.md#diverged"
      - alert: TarnClockAhead
        expr: "max by (namespace, job, instance) (tarn_conditions{condition=~\"clock-ahead|clock-behind\"}) > 0"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the cluster's time."
          runbook_url: "docs/operations/runbooks.md#clock-ahead"
      - alert: TarnExpiredCertificate
        expr: "time() - tarn_tls_certificate_expiry_timestamp_seconds > 0"
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.role }} certificate of {{ $labels.instance }} expired {{ $value | humanizeDuration }} ago."
          runbook_url: "docs/operations/runbooks.md#expired-certificate"
      - alert: TarnExpiringCertificate
        expr: "tarn_tls_certificate_expiry_timestamp_seconds - time() > 0 < 14 * 86400"
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.role }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook_url: "docs/operations/runbooks.md#expiring-certificate"
  - name: tarn-node
    rules:
      - alert: TarnSlowDisk
        expr: "max by (namespace, job, instance) (tarn_conditions{condition=~\"slow-disk\"}) > 0"
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Writes to the log of {{ $labels.instance }} are slow, or hang."
          runbook_url: "docs/operations/runbooks.md#slow-disk"
      - alert: TarnFullDisk
        expr: "max by (namespace, job, instance) (tarn_conditions{condition=~\"full-disk\"}) > 0"
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is full. The node takes no writes."
          runbook_url: "docs/operations/runbooks.md#full-disk"
      - alert: TarnFillingDisk
        expr: "max by (namespace, job, instance) (tarn_conditions{condition=~\"filling-disk|full-disk\"}) > 0"
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Less than a tenth of the disk of {{ $labels.instance }} is left above its reserve."
          runbook_url: "docs/operations/runbooks.md#filling-disk"
      - alert: TarnStateQuota
        expr: "max by (namespace, job, instance) (tarn_conditions{condition=~\"state-quota\"}) > 0"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The state of {{ $labels.instance }} takes more than 80 % of its quota."
          runbook_url: "docs/operations/runbooks.md#state-quota"
      - alert: TarnMemoryAtLimit
        expr: "tarn_memory_used_bytes / tarn_memory_limit_bytes > 0.9"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is at {{ $value | humanizePercentage }} of its memory limit ({{ $labels.limit }})."
          runbook_url: "docs/operations/runbooks.md#memory-at-limit"
      - alert: TarnDroppedTelemetry
        expr: "rate(tarn_telemetry_items_total{result=\"dropped\"}[5m]) > 0"
        for: 10m
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.instance }} loses {{ $labels.signal }} data."
          runbook_url: "docs/operations/runbooks.md#dropped-telemetry"
  - name: tarn-service
    rules:
      - alert: TarnCriticalCondition
        expr: "max by (namespace, job, condition) (tarn_conditions{severity=\"critical\",condition!~\"full-disk|memory-at-limit|expired-certificate|diverged|slow-disk|lost-quorum|clock-.*|member-down|leader-flapping|state-quota|store-throttles|hot-table|lagging-watcher|stuck-task|no-worker|stalled-pipeline|traces-lost|requests-fail\"}) > 0"
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has the condition {{ $labels.condition }}."
          runbook_url: "docs/operations/runbooks.md#critical-condition"
      - alert: TarnCondition
        expr: "max by (namespace, job, condition) (tarn_conditions{severity=\"warning\",condition!~\"full-disk|memory-at-limit|expired-certificate|diverged|slow-disk|lost-quorum|clock-.*|member-down|leader-flapping|state-quota|store-throttles|hot-table|lagging-watcher|stuck-task|no-worker|stalled-pipeline|traces-lost|requests-fail\"}) > 0"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} has the condition {{ $labels.condition }}."
          runbook_url: "docs/operations/runbooks.md#condition"
      - alert: TarnErrorRate
        expr: "sum by (namespace, job) (rate(http_server_request_duration_seconds_count{http_response_status_code=~\"5..\"}[5m]) and on (namespace, job, instance) tarn_raft_term) / sum by (namespace, job) (rate(http_server_request_duration_seconds_count[5m]) and on (namespace, job, instance) tarn_raft_term) > 0.05"
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} answers {{ $value | humanizePercentage }} of its requests with a server error."
          runbook_url: "docs/operations/runbooks.md#error-rate"
      - alert: TarnHotTable
        expr: "sum by (namespace, job, table) (rate(tarn_catalog_table_conflicts_total[5m])) > 0.2"
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Writers of {{ $labels.table }} lose {{ $value | humanize }} commits a second to conflicts."
          runbook_url: "docs/operations/runbooks.md#hot-table"
      - alert: TarnStoreThrottles
        expr: "sum by (namespace, job, provider) (rate(tarn_objstore_throttled_total[5m])) > 0.1"
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The object store ({{ $labels.provider }}) tells {{ $labels.job }} to slow down."
          runbook_url: "docs/operations/runbooks.md#store-throttles"
      - alert: TarnLaggingWatcher
        expr: "tarn_watch_lag_seconds > 60"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A watcher at {{ $labels.instance }} has been behind for {{ $value | humanizeDuration }}."
          runbook_url: "docs/operations/runbooks.md#lagging-watcher"
      - alert: TarnStuckTask
        expr: "max by (namespace, job, queue) (tarn_scheduler_oldest_without_progress_seconds) > 1800"
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A task of the queue {{ $labels.queue }} has shown no progress for {{ $value | humanizeDuration }}."
          runbook_url: "docs/operations/runbooks.md#stuck-task"
      - alert: TarnWaitingTask
        expr: "max by (namespace, job, queue) (tarn_scheduler_oldest_ready_seconds) > 1800"
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A task of the queue {{ $labels.queue }} has waited {{ $value | humanizeDuration }} for a worker."
          runbook_url: "docs/operations/runbooks.md#waiting-task"
      - alert: TarnStalePipeline
        expr: "max by (namespace, job, pipeline) (tarn_pipeline_state{state=~\"blocked|stalled\"} > 0 or tarn_pipeline_state{state=\"running\"} > 0 and ignoring (state) (tarn_pipeline_lag_messages > 0 and tarn_pipeline_last_commit_age_seconds > 900))"
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The pipeline {{ $labels.pipeline }} commits nothing."
          runbook_url: "docs/operations/runbooks.md#stale-pipeline"
