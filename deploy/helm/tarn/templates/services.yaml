{{- $name := include "tarn.name" . }}
{{- $nodes := include "tarn.selector" (list . "node") }}
# For clients: only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "tarn.metadata" (list . "catalog" $name) | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  ports:
    - {name: catalog, port: 8181, targetPort: catalog}
  selector:
    {{- $nodes | nindent 4 }}
---
# The name of each node. Nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "tarn.metadata" (list . "nodes" (print $name "-nodes")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: admin, port: 8182, targetPort: admin}
    - {name: peer, port: 8183, targetPort: peer}
  selector:
    {{- $nodes | nindent 4 }}
---
# The console and the admin API, also without a quorum.
apiVersion: v1
kind: Service
metadata:
  {{- include "tarn.metadata" (list . "admin" (print $name "-admin")) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  sessionAffinity: ClientIP
  ports:
    - {name: admin, port: 8182, targetPort: admin}
  selector:
    {{- $nodes | nindent 4 }}
