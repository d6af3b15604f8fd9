# Three nodes, each with a replica of every message. They authenticate with a secret, so create it first:
#   openssl rand -hex 16 | kubectl create secret generic herald-cluster --from-file=secret=/dev/stdin
#   kubectl apply -k replicated
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - disruption-budget.yaml
patches:
  - path: replicas.yaml
images:
  - name: herald
    newName: registry.example/herald # where you have pushed the image
# For the Prometheus operator:
# components:
#   - ../monitoring
