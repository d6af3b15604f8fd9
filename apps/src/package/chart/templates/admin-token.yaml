{{- if not (or .Values.tokens.secret .Values.tokens.adminSecret) }}
{{- $name := include "herald.tokenSecret" . }}
{{- $current := dig "data" .Values.tokens.adminKey "" (lookup "v1" "Secret" (include "herald.namespace" .) $name) -}}
# With "helm template", lookup finds nothing, so the token changes. No pod needs a restart for that.
apiVersion: v1
kind: Secret
metadata:
  {{- include "herald.metadata" (list . $name dict) | nindent 2 }}
data:
  {{ quote .Values.tokens.adminKey }}: {{ $current | default (print "herald_" (randAlphaNum 43) | b64enc) }}
{{- end }}
