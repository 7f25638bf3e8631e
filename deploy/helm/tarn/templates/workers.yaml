{{- if .Values.workers.enabled }}
{{- $account := print (include "tarn.name" .) "-worker" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tarn.metadata" (list . "worker" $account) | nindent 2 }}
automountServiceAccountToken: false
{{- range $queue, $given := .Values.workers.pools }}
{{- $pool := mergeOverwrite (deepCopy $.Values.workers.defaults) $given }}
{{- $scaling := $pool.autoscaling }}
{{- $name := print $account "-" $queue }}
{{- $target := dict "apiVersion" "apps/v1" "kind" "Deployment" "name" $name }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "tarn.metadata" (list $ "worker" $name) | nindent 2 }}
spec:
  {{- if eq $scaling.kind "none" }}
  replicas: {{ $pool.replicas }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "tarn.selector" (list $ "worker") | nindent 6 }}
      tarn/queue: {{ quote $queue }}
  template:
    metadata:
      labels:
        {{- include "tarn.labels" (list $ "worker") | nindent 8 }}
        tarn/queue: {{ quote $queue }}
    spec:
      {{- include "tarn.pod" $ | nindent 6 }}
      {{- include "tarn.placement" $pool | nindent 6 }}
      serviceAccountName: {{ $account }}
      terminationGracePeriodSeconds: {{ $pool.terminationGracePeriodSeconds }}
      containers:
        - name: worker
          image: {{ $pool.image | default (include "tarn.image" $) | quote }}
          {{- include "tarn.container" $ | nindent 10 }}
          args:
            - worker
            - --name=$(POD_NAME)
            - --queue={{ $queue }}
            - --parallel={{ $pool.parallel }}
            - --memory={{ $pool.memory }}
            - --scratch=/var/lib/tarn/scratch
            - --scratch-limit={{ $pool.scratch }}B
            - "--metrics={{ $.Values.listenHost }}:8182"
            {{- range $pool.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: TARN_URI, value: {{ include "tarn.uri" $ | quote }}}
            {{- include "tarn.clientEnv" $ | trim | nindent 12 }}
            {{- include "tarn.sharedEnv" $ | trim | nindent 12 }}
          {{- include "tarn.sharedEnvFrom" $ | nindent 10 }}
          ports:
            - {name: metrics, containerPort: 8182}
          livenessProbe:
            httpGet: {path: /metrics, port: metrics}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          resources: {{ toJson $pool.resources }}
          volumeMounts:
            - {name: scratch, mountPath: /var/lib/tarn}
            - {name: client, mountPath: /etc/tarn/client, readOnly: true}
            {{- include "tarn.sharedMounts" $ | trim | nindent 12 }}
      volumes:
        - {name: scratch, emptyDir: {}}
        {{- include "tarn.clientVolume" (list $ $.Values.workers.tokenSecret) | nindent 8 }}
        {{- include "tarn.sharedVolumes" $ | trim | nindent 8 }}
{{- if eq $scaling.kind "hpa" }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "tarn.metadata" (list $ "worker" $name) | nindent 2 }}
spec:
  scaleTargetRef: {{ toJson $target }}
  minReplicas: {{ max 1 $scaling.minReplicas }}
  maxReplicas: {{ $scaling.maxReplicas }}
  metrics:
    - type: External
      external:
        metric:
          name: tarn_scheduler_desired_workers
          selector:
            matchLabels: {service: {{ include "tarn.name" $ }}-nodes, queue: {{ quote $queue }}}
        target: {type: AverageValue, averageValue: "1"}
{{- else if eq $scaling.kind "keda" }}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  {{- include "tarn.metadata" (list $ "worker" $name) | nindent 2 }}
spec:
  scaleTargetRef: {{ toJson $target }}
  minReplicaCount: {{ $scaling.minReplicas }}
  maxReplicaCount: {{ $scaling.maxReplicas }}
  triggers:
    - type: prometheus
      metricType: AverageValue
      metadata:
        serverAddress: {{ required "autoscaling.kind=keda needs autoscaling.prometheusAddress." $scaling.prometheusAddress | quote }}
        # Only the leader reports the metric. After an election two series exist for a moment.
        query: {{ printf "max(tarn_scheduler_desired_workers{namespace=%q,service=\"%s-nodes\",queue=%q})" $.Release.Namespace (include "tarn.name" $) $queue | quote }}
        threshold: "1"
{{- end }}
{{- end }}
{{- end }}
