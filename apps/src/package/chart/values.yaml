# docs/guide/kubernetes.md explains these values.

# 1 = a single node; 3 or more = a replicated cluster.
replicas: 3

image:
  repository: herald # where you have pushed the image
  tag: "" # empty = the chart's version
  pullSecrets: [] # names of Secrets

# The Secret with which the nodes of a cluster authenticate each other, in the key "secret".
clusterSecret: herald-cluster

storage:
  size: 20Gi
  className: "" # empty = the default class

# The heap size follows the memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

zones:
  # Spreads the pods, and the replicas of each message, across zones.
  enabled: false
  # An image with sh and kubectl, which reads a pod's zone from its machine. Kubernetes 1.35 and
  # newer do not need it.
  kubectlImage: ""

# Lets Kubernetes evict only one pod of a cluster at a time.
disruptionBudget: true

tls:
  secret: "" # has the keys tls.crt and tls.key; empty = no TLS
  caKey: ca.crt # its key with the CA certificate; empty = a public CA
  required: true # whether clients without TLS are rejected

tokens:
  secret: "" # has the file from "herald token" in the key "callers"; empty = NSQ's API is open
  adminSecret: "" # without "secret", has the nodes' admin token; empty = the chart generates one
  adminKey: admin-token # the key with an admin token in either Secret, for scaling down
  metricsKey: metrics-token # its key with a monitor token, for the ServiceMonitor
  backupKey: backup-token # its key with an admin token, for the backup

archive:
  url: "" # s3://bucket/prefix
  endpoint: "" # empty = Amazon S3
  secret: "" # has variables such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION

# A continuous backup, which runs "herald backup --follow" in a pod of its own.
backup:
  url: "" # s3://bucket/prefix; empty = no backup
  endpoint: "" # empty = Amazon S3
  secret: "" # has variables such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION
  sse: "" # server-side encryption: s3 or kms; empty = the bucket's default
  sseKmsKey: ""
  interval: "" # between two points; empty = 5s
  keep: "" # how far back it can be restored; empty = as before, or 7d

# Resources for the Prometheus Operator.
monitoring:
  serviceMonitor: false
  rules: false
  labels: {} # by which your Prometheus selects them

# Further names under which browsers reach the console, such as the host of an Ingress.
allowedHosts: []

# Flags of "herald start" without the dashes, such as retention-age: 24h. A list repeats the flag.
settings:
  lookup-tcp-address: "" # closed, because this port has no authentication and only nsqds need it

# Must exceed the setting drain-timeout by 20 seconds.
terminationGracePeriodSeconds: 60

clusterDomain: cluster.local

# Resources are named RELEASE-herald, or RELEASE-ALIAS. Changing the name creates an empty cluster.
nameOverride: "" # replaces "herald" or the alias
fullnameOverride: "" # replaces the whole name
namespaceOverride: ""

commonLabels: {} # for all resources and pods
commonAnnotations: {} # for all resources
podAnnotations: {} # for all pods
serviceAccountAnnotations: {}

# The chart reads imageRegistry, imagePullSecrets and defaultStorageClass.
global: {}

# Each patch has the metadata and spec of a pod or Service. Maps are merged. List items are merged by
# name, or volume mounts by path, and a list without names is replaced. "$patch: delete" deletes the
# key or item that contains it.
patches:
  pods: {} # applies to all pods, before their own patches
  nodePod: {} # its container is "herald"
  hookPod: {} # its container is "scale-down"
  backupPod: {} # its container is "backup"
  service: {}
  nodesService: {}
  consoleService: {}
