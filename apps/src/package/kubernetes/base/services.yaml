# For clients. Publishers can use any node; consumers discover the right nodes on port 4161.
apiVersion: v1
kind: Service
metadata:
  name: herald
  labels:
    app.kubernetes.io/name: herald
spec:
  selector:
    app.kubernetes.io/name: herald
  ports:
    - {name: tcp, port: 4150}
    - {name: http, port: 4151}
    - {name: lookup-tcp, port: 4160}
    - {name: lookup-http, port: 4161}
    - {name: console, port: 4171}
---
# Gives each node a DNS name, such as herald-0.herald-nodes. Nodes use it to find each other before they
# are ready, and consumers can still reach a node that rejects publishes because its disk is full.
apiVersion: v1
kind: Service
metadata:
  name: herald-nodes
  labels:
    app.kubernetes.io/name: herald
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: herald
  ports:
    - {name: tcp, port: 4150}
    - {name: http, port: 4151}
