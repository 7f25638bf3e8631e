image: {repository: tarn, tag: "0.5.1", pullSecrets: [registry]}
warehouses: {lake: "s3://bucket/lake", scratch: "/srv/lake/scratch,publish=async"}
storage: {envSecret: s3, existingClaim: lake}
replicas: 5
persistence: {size: 50Gi, storageClass: fast}
settings: {limits.rate: 2000000, log-level: warn, verify-metadata-files: true}
pod:
  annotations: {team: data}
  labels: {team: data}
  nodeSelector: {disk: ssd}
  tolerations: [{key: dedicated, operator: Exists}]
  priorityClassName: high
service: {type: LoadBalancer, annotations: {team: data}}
tls: {source: certManager, hosts: [catalog.example.org]}
auth:
  kubernetesIssuer: https://kubernetes.default.svc.cluster.local
  oidc: ["corp=https://id.example.org/realms/lake,audience=tarn"]
workers:
  enabled: true
  pools:
    tables:
      autoscaling: {kind: keda, minReplicas: 0, prometheusAddress: "http://prometheus.monitoring:9090"}
    streams:
      image: tarn-with-kafka:1
      parallel: 4
      autoscaling: {kind: hpa, maxReplicas: 4}
    etl: {replicas: 0, extraArgs: [--idle=1h]}
    spark:
      engine: spark
      image: spark-with-iceberg:4
      runAsUser: 185
      driverFrom: [{podSelector: {matchLabels: {app: spark}}}]
      env: [{name: PYSPARK_SUBMIT_ARGS, value: "--master spark://spark:7077 pyspark-shell"}]
backup: {enabled: true, storageClass: cheap}
networkPolicy:
  clientsFrom: [{namespaceSelector: {matchLabels: {lake: "true"}}}]
  adminFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
otel: {OTEL_EXPORTER_OTLP_ENDPOINT: "http://collector.monitoring:4318"}
monitoring: {serviceMonitor: true, prometheusRule: true, dashboards: true, labels: {release: prometheus}}
extraEnv: [{name: AWS_REGION, value: eu-central-1}]
extraVolumes: [{name: extra, emptyDir: {}}]
extraVolumeMounts: [{name: extra, mountPath: /extra}]
