# One node without TLS and access control, for a first look.
image: {repository: tarn}
warehouses: {lake: /srv/lake/lake}
storage: {existingClaim: lake}
replicas: 1
antiAffinity: preferred
tls: {source: none}
auth: {enabled: false}
workers: {enabled: true}
backup: {enabled: true}
networkPolicy: {enabled: false}
monitoring: {serviceMonitor: true}
