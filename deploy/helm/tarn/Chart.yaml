apiVersion: v2
name: tarn
description: A catalog for Apache Iceberg tables, with its workers and backups
type: application
version: 0.5.1
appVersion: 0.5.1
# The sleep action of preStop needs 1.30. The image has no shell that could sleep.
kubeVersion: ">=1.30.0-0"
