apiVersion: v2
name: herald
description: A durable, NSQ-compatible message broker
kubeVersion: ">=1.27.0-0"
# "herald release" sets both versions.
version: 0.0.0
appVersion: latest
