image:
  repository: tarn
  digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
fullnameOverride: catalog
listenHost: "[::]"
warehouses: {lake: "gs://bucket/lake"}
tls: {source: existing, apiSecret: api, peerSecret: peer}
secretsKey: {existingSecret: key}
workers: {enabled: true, tokenSecret: worker}
backup: {enabled: true, tokenSecret: backup, existingClaim: backups}
restore: {snapshot: 00000000000000000042-00000000000000000003}
