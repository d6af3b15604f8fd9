{{- if .Values.backup.url }}
{{- $name := print (include "herald.name" .) "-backup" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "herald.metadata" (list . $name dict) | nindent 2 }}
spec:
  # A destination can have only one follower.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {herald.io/backup: {{ quote $name }}}
  template:
    {{- include "herald.patched" (list . "backupPod" .Values.patches.pods .Values.patches.backupPod) | nindent 4 }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "herald.metadata" (list . $name (dict "labels" (dict "app.kubernetes.io/name" "herald-backup" "herald.io/backup" $name))) | nindent 2 }}
spec:
  clusterIP: None
  selector: {herald.io/backup: {{ quote $name }}}
  ports:
    - {name: metrics, port: 9100}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "herald.metadata" (list . $name (dict "labels" .Values.monitoring.labels)) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {herald.io/backup: {{ quote $name }}}
  endpoints:
    - {port: metrics, interval: 15s}
{{- end }}
{{- end }}

{{- define "herald.backupPod" }}
{{- $name := include "herald.name" . }}
{{- $hasCa := and .Values.tls.secret .Values.tls.caKey }}
{{- $url := empty .Values.tls.secret | ternary "http://%s-%d.%s:4151" "https://%s-%d.%s:4152" }}
{{- $servers := list }}
{{- range until (int (min 3 .Values.replicas)) }}
  {{- $servers = append $servers (printf $url (include "herald.statefulSet" $) . (include "herald.domain" $)) }}
{{- end }}
metadata:
  # The Services of the nodes and the disruption budget must not select this pod.
  {{- $own := dict "app.kubernetes.io/name" "herald-backup" "herald.io/backup" (print $name "-backup") }}
  labels: {{ merge $own (omit (include "herald.labels" . | fromJson) "herald.io/cluster") | toJson }}
  annotations: {{ toJson .Values.podAnnotations }}
spec:
  {{- include "herald.pod" . | nindent 2 }}
  serviceAccountName: {{ $name }}
  automountServiceAccountToken: false
  containers:
    - name: backup
      image: {{ include "herald.ownImage" . }}
      {{- include "herald.container" . | nindent 6 }}
      resources:
        requests: {cpu: 100m, memory: 512Mi}
        limits: {memory: 512Mi}
      command:
        - herald
        - backup
        - {{ quote .Values.backup.url }}
        - --follow
        # The pods instead of the Service: a frozen site is not ready, but must give its final point.
        - --server={{ join "," $servers }}
        - --metrics-address=:9100
        {{- range $flag, $value := pick .Values.backup "endpoint" "interval" "keep" "sse" "sseKmsKey" }}
        {{- if $value }}
        - {{ printf "--%s=%s" (kebabcase $flag) $value | quote }}
        {{- end }}
        {{- end }}
        {{- if $hasCa }}
        - --tls-root-ca-file=/etc/herald/tls/ca.crt
        {{- end }}
        - --token-file=/etc/herald/tokens/backup
      {{- with .Values.backup.secret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      ports:
        - {name: metrics, containerPort: 9100}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        {{- if $hasCa }}
        - {name: tls, mountPath: /etc/herald/tls, readOnly: true}
        {{- end }}
        - {name: tokens, mountPath: /etc/herald/tokens, readOnly: true}
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- if $hasCa }}
    - name: tls
      secret:
        secretName: {{ quote .Values.tls.secret }}
        items: [{key: {{ quote .Values.tls.caKey }}, path: ca.crt}]
    {{- end }}
    - name: tokens
      secret:
        secretName: {{ include "herald.tokenSecret" . | quote }}
        items: [{key: {{ empty .Values.tokens.secret | ternary .Values.tokens.adminKey .Values.tokens.backupKey | quote }}, path: backup}]
{{- end }}
