{{- define "herald.name" -}}
{{ .Release.Name }}{{ if not (contains "herald" .Release.Name) }}-herald{{ end }}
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
{{ include "herald.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "herald.labels" -}}
app.kubernetes.io/name: herald
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the root context and a name. Further labels can follow. */}}
{{- define "herald.metadata" -}}
name: {{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "herald.labels" (first .) | nindent 2 }}
{{- end }}

{{- define "herald.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{- define "herald.pod" -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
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
{{- $name := include "herald.name" . -}}
data-path: /data
broadcast-address: $(POD_NAME).{{ include "herald.domain" . }}
allowed-host:
  {{- range list $name (print $name "-console") (print $name "-nodes") (print "$(POD_NAME)." $name "-nodes") }}
  - {{ . }}
  - {{ . }}.{{ $.Release.Namespace }}
  - {{ . }}.{{ $.Release.Namespace }}.svc
  - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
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
http-auth: token
http-auth-file: /etc/herald/tokens/callers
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
