{{- /* What the chart makes by chance is read back at each upgrade, and stays after an uninstall. */ -}}
{{- if not .Values.secretsKey.existingSecret }}
{{- $name := include "tarn.keySecret" . }}
{{- $old := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "tarn.metadata" (list . "node" $name) | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  secrets.key: {{ dig "data" "secrets.key" (randBytes 32 | b64enc) $old | quote }}
{{- end }}

{{- if eq .Values.tls.source "chart" }}
{{- $hostsOf := dict (include "tarn.apiSecret" .) (include "tarn.hosts" . | fromJsonArray) (include "tarn.peerSecret" .) (list (include "tarn.name" .)) }}
{{- range $name, $hosts := $hostsOf }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace $name }}
{{- $data := dig "data" (dict) $old }}
{{- $listed := join "," $hosts }}
{{- if or (not (get $data "tls.crt")) (ne $listed (dig "metadata" "annotations" "tarn/hosts" "" $old)) }}
{{- $ca := "" }}
{{- if get $data "ca.key" }}
{{- $ca = buildCustomCert (get $data "ca.crt") (get $data "ca.key") }}
{{- else }}
{{- $ca = genCAWithKey (print $name "-ca") 3650 (genPrivateKey "ecdsa") }}
{{- end }}
{{- $cert := genSignedCertWithKey $name (list "127.0.0.1") $hosts 3650 $ca (genPrivateKey "ecdsa") }}
{{- $data = dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key) "tls.crt" (b64enc $cert.Cert) "tls.key" (b64enc $cert.Key) }}
{{- end }}
---
# Each of the two Secrets has its own authority. No pod mounts ca.key.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "tarn.metadata" (list $ "node" $name) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    tarn/hosts: {{ quote $listed }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
