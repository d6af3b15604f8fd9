apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: herald
spec:
  replicas: 3
  template:
    spec:
      # Spread the nodes across machines if there are enough.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: herald
      containers:
        - name: herald
          command:
            - herald
            - start
            - --data-path=/data
            - --store=replicated
            - --cluster-address=$(POD_NAME).herald-nodes:4550
            - --cluster-bind-address=:4550
            - --cluster-seed=herald-0.herald-nodes
            - --cluster-seed=herald-1.herald-nodes
            - --cluster-seed=herald-2.herald-nodes
          env:
            - name: HERALD_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: herald-cluster, key: secret}
