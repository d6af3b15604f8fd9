{{- $name := include "herald.name" . -}}
# The ready nodes, for publishers and consumers.
apiVersion: v1
kind: Service
metadata:
  {{- include "herald.metadata" (list . $name) | nindent 2 }}
spec:
  selector:
    {{- include "herald.labels" . | nindent 4 }}
  ports:
    {{- range $port, $number := include "herald.ports" . | fromYaml }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
---
# All nodes, ready or not. It gives them the DNS names that lookups return.
apiVersion: v1
kind: Service
metadata:
  {{- include "herald.metadata" (list . (print $name "-nodes")) | nindent 2 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "herald.labels" . | nindent 4 }}
  ports:
    {{- range $port, $number := include "herald.ports" . | fromYaml }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
---
# The console is needed most when no node is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "herald.metadata" (list . (print $name "-console")) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  {{- if .Values.tokens.secret }}
  sessionAffinity: ClientIP # a login is valid on one node
  {{- end }}
  selector:
    {{- include "herald.labels" . | nindent 4 }}
  ports:
    - {name: console, port: 4171}
