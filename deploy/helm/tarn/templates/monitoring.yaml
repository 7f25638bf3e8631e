{{- /* The folder monitoring has links to deploy/monitoring. */ -}}
{{- $name := include "tarn.name" . }}
{{- $monitoring := .Values.monitoring }}
{{- $labels := merge (include "tarn.labels" (list . "monitoring") | fromYaml) $monitoring.labels }}
{{- $metadata := dict "name" $name "namespace" .Release.Namespace "labels" $labels }}
{{- if $monitoring.serviceMonitor }}
{{- if and .Values.networkPolicy.enabled (not .Values.networkPolicy.adminFrom) }}
{{- fail "The network policy would keep Prometheus out. Name its pods in networkPolicy.adminFrom." }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels:
      {{- include "tarn.selector" (list . "nodes") | nindent 6 }}
  endpoints:
    - port: admin
      interval: {{ $monitoring.interval }}
      scheme: {{ include "tarn.scheme" . }}
      {{- if ne .Values.tls.source "none" }}
      tlsConfig:
        serverName: {{ $name }}-admin.{{ include "tarn.domain" . }}
        ca:
          secret: {name: {{ include "tarn.apiSecret" . | quote }}, key: ca.crt}
      {{- end }}
      # Alerts tell clusters apart by the job. A pod's name outlives its address.
      relabelings:
        - {action: replace, replacement: {{ quote $name }}, targetLabel: job}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- if .Values.workers.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels:
      {{- include "tarn.selector" (list . "worker") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitoring.interval }}
      relabelings:
        - {action: replace, replacement: {{ $name }}-worker, targetLabel: job}
{{- end }}
{{- end }}
{{- if $monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec:
  {{- .Files.Get "monitoring/alerts.yaml" | required "monitoring/alerts.yaml is not in the chart." | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboards }}
{{- range $path, $_ := .Files.Glob "monitoring/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard-{{ base $path | trimSuffix ".json" | replace "_" "-" }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{ merge (include "tarn.labels" (list $ "monitoring") | fromYaml) $monitoring.dashboardLabels | toJson }}
data:
  {{ $name }}-{{ base $path }}: {{ $.Files.Get $path | toJson }}
{{- end }}
{{- end }}
