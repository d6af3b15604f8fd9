{{- $name := include "herald.name" . }}
{{- /* An upgrade that is known to delete no pod needs no hook, so it can repair a cluster that is down. */}}
{{- $namespace := include "herald.namespace" . }}
{{- $current := or (lookup "apps/v1" "StatefulSet" $namespace $name) (lookup "apps/v1" "StatefulSet" $namespace (print "node-" $name)) }}
{{- $events := "pre-upgrade,pre-rollback" }}
{{- if and $current (le (int $current.spec.replicas) (int .Values.replicas)) }}{{ $events = "pre-rollback" }}{{ end }}
{{- $hook := dict "helm.sh/hook" $events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
# Argo CD also runs this before the first installation, so it uses no other resource of the chart.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "herald.metadata" (list . (print $name "-scale-down") (dict "annotations" $hook)) | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    {{- include "herald.patched" (list . "hookPod" .Values.patches.pods .Values.patches.hookPod) | nindent 4 }}

{{- define "herald.hookPod" }}
{{- $name := include "herald.name" . }}
{{- $hasCa := and .Values.tls.secret .Values.tls.caKey }}
metadata:
  # The Services and the disruption budget must not select this pod.
  labels: {{ set (omit (include "herald.labels" . | fromJson) "herald.io/cluster") "app.kubernetes.io/name" "herald-scale-down" | toJson }}
  annotations: {{ toJson .Values.podAnnotations }}
spec:
  {{- include "herald.pod" . | nindent 2 }}
  automountServiceAccountToken: false
  restartPolicy: Never
  containers:
    - name: scale-down
      image: {{ include "herald.ownImage" . }}
      {{- include "herald.container" . | nindent 6 }}
      resources:
        requests: {cpu: 100m, memory: 256Mi}
        limits: {memory: 512Mi}
      command:
        - sh
        - -c
        - |
          {{- .Files.Get "scale-down.sh" | trim | nindent 10 }}
      env:
        - {name: NAME, value: {{ $name }}}
        - {name: SERVICE, value: {{ $name }}.{{ include "herald.namespace" . }}.svc}
        - {name: DOMAIN, value: {{ include "herald.domain" . }}}
        - {name: REPLICAS, value: {{ quote .Values.replicas }}}
        - {name: SCHEME, value: {{ empty .Values.tls.secret | ternary "http" "https" }}}
        - {name: PORT, value: {{ empty .Values.tls.secret | ternary 4151 4152 | quote }}}
        {{- if $hasCa }}
        - {name: HERALD_CLIENT_CA_FILE, value: /etc/herald/tls/ca.crt}
        {{- end }}
        - {name: HERALD_TOKEN_FILE, value: /etc/herald/tokens/admin}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        {{- if $hasCa }}
        - {name: tls, mountPath: /etc/herald/tls, readOnly: true}
        {{- end }}
        - {name: tokens, mountPath: /etc/herald/tokens, readOnly: true}
  # The Secrets are optional, because they may not exist before the first installation.
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- if $hasCa }}
    - name: tls
      secret:
        secretName: {{ quote .Values.tls.secret }}
        items: [{key: {{ quote .Values.tls.caKey }}, path: ca.crt}]
        optional: true
    {{- end }}
    - name: tokens
      secret:
        secretName: {{ include "herald.tokenSecret" . | quote }}
        items: [{key: {{ quote .Values.tokens.adminKey }}, path: admin}]
        optional: true
{{- end }}
