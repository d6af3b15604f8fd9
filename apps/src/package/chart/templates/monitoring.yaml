{{- $name := include "herald.name" . }}
{{- $namespace := include "herald.namespace" . }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "herald.metadata" (list . $name (dict "labels" .Values.monitoring.labels)) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name # the dashboard and the alerts expect the job herald
  selector:
    matchLabels:
      {{- include "herald.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    {{- /* Until TLS is required, a rollout may have pods that do not offer it yet. */}}
    {{- $isHttps := and .Values.tls.secret .Values.tls.required | empty | not }}
    {{- $scheme := ternary "https" "http" $isHttps }}
    - port: {{ $scheme }}
      scheme: {{ $scheme }}
      interval: 15s
      relabelings:
        # The default is the IP address, which changes with every restart.
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
      {{- if $isHttps }}
      tlsConfig:
        serverName: {{ $name }}.{{ $namespace }}.svc
        {{- with .Values.tls.caKey }}
        ca:
          secret: {name: {{ quote $.Values.tls.secret }}, key: {{ quote . }}}
        {{- end }}
      {{- end }}
      {{- with .Values.tokens.secret }}
      authorization:
        credentials: {name: {{ quote . }}, key: {{ quote $.Values.tokens.metricsKey }}}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "herald.metadata" (list . $name (dict "labels" .Values.monitoring.labels)) | nindent 2 }}
spec:
  {{- $own := printf `job="herald",namespace="%s",service="%s-nodes"` $namespace $name }}
  {{- .Files.Get "alerts.yml" | replace `job="herald"` $own | nindent 2 }}
{{- end }}
