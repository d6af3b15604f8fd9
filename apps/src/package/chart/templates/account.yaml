{{- $name := include "herald.name" . }}
{{- $namespace := include "herald.namespace" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "herald.metadata" (list . $name (dict "annotations" .Values.serviceAccountAnnotations)) | nindent 2 }}
{{- if and .Values.zones.enabled .Values.zones.kubectlImage }}
{{- $role := printf "%s.%s.zone" $name $namespace }}
{{- $metadata := omit (include "herald.metadata" (list . $role dict) | fromYaml) "namespace" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{ toJson $metadata }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $namespace }}}
{{- end }}
