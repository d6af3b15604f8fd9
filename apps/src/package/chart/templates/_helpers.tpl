{{/*
An alias replaces .Chart.Name, and is always appended, so that two aliases never get one name.
Kubernetes limits the name of a StatefulSet to 52 characters, and "node-" takes five.
*/}}
{{- define "herald.name" -}}
{{- $app := .Values.nameOverride | default .Chart.Name | lower | replace "_" "-" }}
{{- $isImplied := and (eq .Chart.Name "herald") (contains $app .Release.Name) }}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-" $app) $isImplied) }}
{{- le (len $name) 47 | ternary $name (print (trunc 38 $name) "-" (sha256sum $name | trunc 8)) }}
{{- end }}

{{- define "herald.namespace" -}}
{{ .Values.namespaceOverride | default .Release.Namespace }}
{{- end }}

{{/*
A single node has a different StatefulSet, so that growing to a cluster replaces its pod. A rolling
update would wait for the new pods, which wait for this one. Claims are named VOLUME-STATEFULSET-N,
so both StatefulSets use data-node-NAME-0.
*/}}
{{- define "herald.statefulSet" -}}
{{ if eq (int .Values.replicas) 1 }}node-{{ end }}{{ include "herald.name" . }}
{{- end }}
{{- define "herald.volume" -}}
data{{ if gt (int .Values.replicas) 1 }}-node{{ end }}
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "herald.domain" -}}
{{ include "herald.name" . }}-nodes.{{ include "herald.namespace" . }}.svc
{{- end }}

{{/* The Secret with the tokens of the hook and the backup. */}}
{{- define "herald.tokenSecret" -}}
{{ .Values.tokens.secret | default .Values.tokens.adminSecret | default (print (include "herald.name" .) "-admin-token") }}
{{- end }}

{{/* Selects the pods of the nodes. */}}
{{- define "herald.selector" -}}
herald.io/cluster: {{ include "herald.name" . | quote }}
{{- end }}

{{- define "herald.labels" -}}
{{- $own := dict "app.kubernetes.io/name" "herald" "app.kubernetes.io/instance" .Release.Name }}
{{- merge (include "herald.selector" . | fromYaml) $own .Values.commonLabels | toJson }}
{{- end }}

{{/* Takes the root context, a name, and a dict of further metadata. */}}
{{- define "herald.metadata" -}}
{{- $root := first . }}
{{- $common := dict "labels" (include "herald.labels" $root | fromJson) "annotations" (deepCopy $root.Values.commonAnnotations) -}}
name: {{ index . 1 }}
namespace: {{ include "herald.namespace" $root | quote }}
{{ mergeOverwrite $common (last .) | toYaml }}
{{- end }}

{{/* Takes the root context and an image. */}}
{{- define "herald.image" -}}
{{- with (first .).Values.global.imageRegistry }}
{{- print . "/" (regexReplaceAll "^[^/]*[.:][^/]*/" (last $) "") | quote }}
{{- else }}
{{- last . | quote }}
{{- end }}
{{- end }}
{{- define "herald.ownImage" -}}
{{ include "herald.image" (list . (print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion))) }}
{{- end }}

{{/*
Takes an object and a patch, and changes the object; values.yaml states the rules. A patch cannot
rely on null, because Helm drops it from the values of a parent chart.
*/}}
{{- define "herald.merge" -}}
{{- $object := first . }}
{{- range $key, $new := last . }}
  {{- $old := get $object $key }}
  {{- if and (kindIs "map" $new) (eq (get $new "$patch") "delete") }}
    {{- $_ := unset $object $key }}
  {{- else if and (kindIs "map" $old) (kindIs "map" $new) }}
    {{- include "herald.merge" (list $old $new) }}
  {{- else if and (kindIs "slice" $old) (kindIs "slice" $new) $old (kindIs "map" (first $old)) (first $old).name }}
    {{- $id := eq $key "volumeMounts" | ternary "mountPath" "name" }}
    {{- range $item := $new }}
      {{- $match := dict }}
      {{- range $old }}{{ if eq (get . $id) (get $item $id) }}{{ $match = . }}{{ end }}{{ end }}
      {{- if eq (get $item "$patch") "delete" }}
        {{- $old = without $old $match }}
      {{- else if $match }}
        {{- include "herald.merge" (list $match $item) }}
      {{- else }}
        {{- $old = append $old $item }}
      {{- end }}
    {{- end }}
    {{- $_ := set $object $key $old }}
  {{- else }}
    {{- $_ := set $object $key $new }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the root context, the name of a template, and the patches to apply to its output. */}}
{{- define "herald.patched" -}}
{{- $object := include (print "herald." (index . 1)) (first .) | fromYaml }}
{{- with $object.Error }}{{ fail . }}{{ end }}
{{- range slice . 2 | compact }}{{ include "herald.merge" (list $object (deepCopy .)) }}{{ end }}
{{- toYaml $object }}
{{- end }}

{{- define "herald.pod" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with concat (.Values.global.imagePullSecrets | default list) .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "map" . | ternary . (dict "name" .) | toJson }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "herald.container" -}}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "herald.ports" -}}
tcp: 4150
http: 4151
{{- if .Values.tls.secret }}
https: 4152
{{- end }}
lookup-http: 4161
console: 4171
{{- end }}

{{/* The flags that the chart controls. */}}
{{- define "herald.flags" -}}
{{- $name := include "herald.name" . }}
{{- $namespace := include "herald.namespace" . -}}
data-path: /data
broadcast-address: $(POD_NAME).{{ include "herald.domain" . }}
allowed-host:
  {{- range list $name (print $name "-console") (print $name "-nodes") (print "$(POD_NAME)." $name "-nodes") }}
  - {{ . }}
  - {{ . }}.{{ $namespace }}
  - {{ . }}.{{ $namespace }}.svc
  - {{ . }}.{{ $namespace }}.svc.{{ $.Values.clusterDomain }}
  {{- end }}
  {{- range .Values.allowedHosts }}
  - {{ quote . }}
  {{- end }}
{{- if gt (int .Values.replicas) 1 }}
store: replicated
cluster-address: $(POD_NAME).{{ $name }}-nodes:4550
cluster-bind-address: ":4550"
cluster-rejoin: true
# Always three, so that a change of replicas restarts no pod.
cluster-seed:
  {{- range until 3 }}
  - {{ $name }}-{{ . }}.{{ $name }}-nodes
  {{- end }}
{{- end }}
{{- if .Values.tls.secret }}
tls-cert: /etc/herald/tls/tls.crt
tls-key: /etc/herald/tls/tls.key
tls-required: {{ .Values.tls.required }}
{{- with .Values.tls.caKey }}
tls-root-ca-file: /etc/herald/tls/{{ . }}
{{- end }}
{{- end }}
{{- if .Values.tokens.secret }}
auth: token
auth-file: /etc/herald/tokens/callers
{{- else }}
admin-token-file: /etc/herald/tokens/admin-token
{{- end }}
{{- with .Values.archive.url }}
archive: {{ quote . }}
{{- end }}
{{- with .Values.archive.endpoint }}
archive-endpoint: {{ quote . }}
{{- end }}
{{- if and .Values.zones.enabled .Values.zones.kubectlImage }}
config: /etc/herald/zone/zone.conf
{{- end }}
{{- end }}
