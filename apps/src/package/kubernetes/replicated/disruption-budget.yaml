# A quorum needs two nodes, so machines are drained one at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: herald
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: herald
