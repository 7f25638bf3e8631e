{{- /* Fills the first node's volume before any node runs. The others then join that node. */ -}}
{{- if and .Values.restore.snapshot .Release.IsInstall }}
{{- $name := include "tarn.name" . }}
{{- range until (int .Values.replicas) }}
{{- $claim := printf "data-%s-%d" $name . }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "The claim %s exists, and nothing is restored over a node. Delete the claims of all old nodes, or install under another name." $claim) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "tarn.metadata" (list . "node" (printf "data-%s-0" $name)) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "0"
    # By default Helm would first delete a claim of this name.
    helm.sh/hook-delete-policy: hook-failed
spec:
  {{- include "tarn.claimSpec" .Values.persistence | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "tarn.metadata" (list . "restore" (print $name "-restore")) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "tarn.labels" (list . "restore") | nindent 8 }}
    spec:
      {{- include "tarn.pod" . | nindent 6 }}
      {{- include "tarn.placement" .Values.pod | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: restore
          image: {{ include "tarn.image" . | quote }}
          {{- include "tarn.container" . | nindent 10 }}
          args: [snapshot, restore, /backups/{{ .Values.restore.snapshot }}, --data=/var/lib/tarn/data]
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tarn}
            - {name: backups, mountPath: /backups, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $name }}-0}
        - name: backups
          persistentVolumeClaim: {claimName: {{ include "tarn.backupClaim" . | quote }}, readOnly: true}
{{- end }}
