{{- range list "service" "nodesService" "consoleService" }}
---
apiVersion: v1
kind: Service
{{ include "herald.patched" (list $ . (get $.Values.patches .)) }}
{{- end }}

{{- /* The ready nodes, for publishers and consumers. */}}
{{- define "herald.service" }}
metadata:
  {{- include "herald.metadata" (list . (include "herald.name" .) dict) | nindent 2 }}
spec:
  selector:
    {{- include "herald.selector" . | nindent 4 }}
  ports:
    {{- range $port, $number := include "herald.ports" . | fromYaml }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
{{- end }}

{{- /* All nodes, ready or not. It gives them the DNS names that lookups return. */}}
{{- define "herald.nodesService" }}
metadata:
  {{- include "herald.metadata" (list . (print (include "herald.name" .) "-nodes") (dict "labels" (dict "app.kubernetes.io/component" "nodes"))) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "herald.selector" . | nindent 4 }}
  ports:
    {{- range $port, $number := include "herald.ports" . | fromYaml }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
{{- end }}

{{- /* The console is needed most when no node is ready. */}}
{{- define "herald.consoleService" }}
metadata:
  {{- include "herald.metadata" (list . (print (include "herald.name" .) "-console") dict) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  {{- if .Values.tokens.secret }}
  sessionAffinity: ClientIP # a login is valid on one node
  {{- end }}
  selector:
    {{- include "herald.selector" . | nindent 4 }}
  ports:
    - {name: console, port: 4171}
{{- end }}
