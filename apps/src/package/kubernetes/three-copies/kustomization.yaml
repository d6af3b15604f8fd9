# Three nodes, each with a copy of every message. They recognize each other by a secret, so first:
#   openssl rand -hex 16 | kubectl create secret generic herald-cluster --from-file=secret=/dev/stdin
#   kubectl apply -k three-copies
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - disruption-budget.yaml
patches:
  - path: copies.yaml
images:
  - name: herald
    newName: registry.example/herald # where you have pushed the image
# For the Prometheus operator:
# components:
#   - ../monitoring
