apiVersion: v2
name: distributed-log
description: A replicated, causally ordered message log.
type: application
version: 0.14.0
appVersion: 0.14.0
kubeVersion: '>=1.31.0-0'
