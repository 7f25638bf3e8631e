{{- if eq .Values.tls.source "certManager" }}
{{- $name := include "tarn.name" . }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tarn.metadata" (list . "node" (print $name "-root")) | nindent 2 }}
spec:
  selfSigned: {}
{{- range $role := list "api" "peer" }}
{{- $authority := printf "%s-%s-ca" $name $role }}
{{- $issuer := dict "kind" "Issuer" "name" $authority }}
{{- /* Every certificate of the peers' authority makes a member, so that one is never shared. */}}
{{- if and (eq $role "api") $.Values.tls.issuerRef }}
{{- $issuer = $.Values.tls.issuerRef }}
{{- else }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "tarn.metadata" (list $ "node" $authority) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $authority }}
  secretName: {{ $authority }}
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {kind: Issuer, name: {{ $name }}-root}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tarn.metadata" (list $ "node" $authority) | nindent 2 }}
spec:
  ca: {secretName: {{ $authority }}}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "tarn.metadata" (list $ "node" (print $name "-" $role)) | nindent 2 }}
spec:
  commonName: {{ $name }}-{{ $role }}
  secretName: {{ include (printf "tarn.%sSecret" $role) $ }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {{ toJson $issuer }}
  {{- if eq $role "api" }}
  dnsNames: {{ include "tarn.hosts" $ }}
  usages: [digital signature, server auth]
  {{- else }}
  usages: [digital signature, server auth, client auth]
  {{- end }}
{{- end }}
{{- end }}
