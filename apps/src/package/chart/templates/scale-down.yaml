{{- $name := include "herald.name" . }}
{{- $hasCa := and .Values.tls.secret .Values.tls.caKey -}}
# Argo CD also runs this before the first installation, so it uses no other resource of the chart.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "herald.metadata" (list . (print $name "-scale-down")) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      # The Services and the disruption budget must not select this pod.
      labels:
        {{- merge (dict "app.kubernetes.io/name" "herald-scale-down") .Values.podLabels | toYaml | nindent 8 }}
    spec:
      {{- include "herald.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: scale-down
          image: {{ include "herald.image" . }}
          {{- include "herald.container" . | nindent 10 }}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 512Mi}
          command:
            - sh
            - -c
            - |
              {{- .Files.Get "scale-down.sh" | trim | nindent 14 }}
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: DOMAIN, value: {{ include "herald.domain" . }}}
            - {name: REPLICAS, value: {{ quote .Values.replicas }}}
            - {name: SCHEME, value: {{ empty .Values.tls.secret | ternary "http" "https" }}}
            - {name: PORT, value: {{ empty .Values.tls.secret | ternary 4151 4152 | quote }}}
            {{- if $hasCa }}
            - {name: HERALD_CLIENT_CA_FILE, value: /etc/herald/tls/ca.crt}
            {{- end }}
            {{- with .Values.tokens.secret }}
            - name: HERALD_TOKEN_FILE
              value: /etc/herald/tokens/admin
            {{- end }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if $hasCa }}
            - {name: tls, mountPath: /etc/herald/tls, readOnly: true}
            {{- end }}
            {{- if .Values.tokens.secret }}
            - {name: tokens, mountPath: /etc/herald/tokens, readOnly: true}
            {{- end }}
      # The Secrets are optional, because only an upgrade that removes nodes needs them.
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if $hasCa }}
        - name: tls
          secret:
            secretName: {{ quote .Values.tls.secret }}
            items: [{key: {{ quote .Values.tls.caKey }}, path: ca.crt}]
            optional: true
        {{- end }}
        {{- if .Values.tokens.secret }}
        - name: tokens
          secret:
            secretName: {{ quote .Values.tokens.secret }}
            items: [{key: {{ quote .Values.tokens.adminKey }}, path: admin}]
            optional: true
        {{- end }}
