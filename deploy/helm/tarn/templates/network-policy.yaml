{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- $name := include "tarn.name" . }}
{{- $pods := dict }}
{{- range list "node" "worker" "backup" }}
{{- $_ := set $pods . (dict "podSelector" (dict "matchLabels" (include "tarn.selector" (list $ .) | fromYaml))) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tarn.metadata" (list . "node" $name) | nindent 2 }}
spec:
  podSelector: {{ toJson $pods.node.podSelector }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8183}]
      from: {{ list $pods.node | toJson }}
    - ports: [{port: 8182}]
      from: {{ concat (list $pods.node $pods.backup) $policy.adminFrom | toJson }}
    - ports: [{port: 8181}]
      {{- with $policy.clientsFrom }}
      from: {{ append . $pods.worker | toJson }}
      {{- end }}
{{- if .Values.workers.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tarn.metadata" (list . "worker" (print $name "-worker")) | nindent 2 }}
spec:
  podSelector: {{ toJson $pods.worker.podSelector }}
  policyTypes: [Ingress]
  {{- with $policy.adminFrom }}
  ingress:
    - ports: [{port: 8182}]
      from: {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}
