{{- $name := include "herald.name" . }}
{{- $namespace := include "herald.namespace" . }}
{{- $replicas := int .Values.replicas }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]*[a-z0-9])?$" $name) }}
  {{- fail (printf "%s is not a valid name for a Service, which starts with a letter and has only a-z, 0-9 and dashes; set fullnameOverride" $name) }}
{{- end }}
{{- if eq $replicas 2 }}
  {{- fail "replicas must be 1, or at least 3: two nodes lose their quorum when either one stops" }}
{{- end }}

{{- $reserved := list "store" "port-offset" "tcp-address" "http-address" "https-address" "lookup-http-address" "tls-required" "tls-client-auth-policy" "auth" "cluster-secret" }}
{{- range concat $reserved (include "herald.flags" . | fromYaml | keys) }}
  {{- if hasKey $.Values.settings . }}
    {{- fail (printf "settings.%s cannot be set, because the chart controls it; see values.yaml" .) }}
  {{- end }}
{{- end }}
{{- if and (or .Values.archive.endpoint .Values.archive.secret) (not .Values.archive.url) }}
  {{- fail "archive.endpoint and archive.secret need archive.url" }}
{{- end }}
{{- if and .Values.tokens.secret .Values.tokens.adminSecret }}
  {{- fail "tokens.adminSecret cannot be combined with tokens.secret, which has the admin token" }}
{{- end }}
{{- if and (not .Values.backup.url) (values .Values.backup | compact) }}
  {{- fail "the other values of backup need backup.url" }}
{{- end }}
{{- if and .Values.zones.enabled (gt $replicas 3) (not .Values.zones.kubectlImage) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
  {{- fail "more than three nodes must know their zones, and Kubernetes before 1.35 does not tell them: set zones.kubectlImage to an image with sh and kubectl" }}
{{- end }}

{{- /* With "helm template", lookup finds nothing. The hook and the API server then reject these changes. */}}
{{- if and (eq $replicas 1) (lookup "apps/v1" "StatefulSet" $namespace $name) }}
  {{- fail "a cluster cannot shrink to one node; restore a backup to a new release instead" }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" $namespace (include "herald.statefulSet" .) }}
  {{- if ne (dig "annotations" "herald.io/storage-size" "" .metadata) $.Values.storage.size }}
    {{- fail (printf "Kubernetes cannot change the storage.size of a StatefulSet. Enlarge its claims, run \"kubectl delete statefulset %s --cascade=orphan\", which keeps the pods running, and upgrade again" .metadata.name) }}
  {{- end }}
{{- end }}
