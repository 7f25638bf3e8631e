{{/* Names and labels. */}}

{{/* A CronJob's name has at most 52 characters, and a node's 63. */}}
{{- define "tarn.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-tarn") (contains "tarn" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 36 | trimSuffix "-" -}}
{{- end -}}

{{/* The domain of the namespace's Services. */}}
{{- define "tarn.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "tarn.scheme" -}}
{{ ternary "http" "https" (eq .Values.tls.source "none") }}
{{- end -}}

{{- define "tarn.uri" -}}
{{ include "tarn.scheme" . }}://{{ include "tarn.name" . }}.{{ include "tarn.domain" . }}:8181
{{- end -}}

{{- define "tarn.image" -}}
{{- $image := .Values.image -}}
{{- if $image.digest -}}
{{ $image.repository }}@{{ $image.digest }}
{{- else -}}
{{ $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}
{{- end -}}
{{- end -}}

{{- define "tarn.apiSecret" -}}
{{ .Values.tls.apiSecret | default (print (include "tarn.name" .) "-api-tls") }}
{{- end -}}

{{- define "tarn.peerSecret" -}}
{{ .Values.tls.peerSecret | default (print (include "tarn.name" .) "-peer-tls") }}
{{- end -}}

{{- define "tarn.keySecret" -}}
{{ .Values.secretsKey.existingSecret | default (print (include "tarn.name" .) "-secrets-key") }}
{{- end -}}

{{- define "tarn.backupClaim" -}}
{{ .Values.backup.existingClaim | default (print (include "tarn.name" .) "-backups") }}
{{- end -}}

{{/* The names in the API's certificate, as a JSON array. */}}
{{- define "tarn.hosts" -}}
{{- $name := include "tarn.name" . -}}
{{- $hosts := list "localhost" -}}
{{- range list $name (print $name "-admin") (print $name "-backup") (print "*." $name "-nodes") -}}
{{- $short := print . "." $.Release.Namespace -}}
{{- $hosts = concat $hosts (list . $short (print $short ".svc") (print . "." (include "tarn.domain" $))) -}}
{{- end -}}
{{- concat $hosts .Values.tls.hosts | toJson -}}
{{- end -}}

{{/* These two take (list $ COMPONENT). */}}
{{- define "tarn.selector" -}}
app.kubernetes.io/name: tarn
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end -}}

{{- define "tarn.labels" -}}
{{ include "tarn.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end -}}

{{/* Takes (list $ COMPONENT NAME). */}}
{{- define "tarn.metadata" -}}
name: {{ last . | quote }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "tarn.labels" (initial .) | nindent 2 }}
{{- end -}}
