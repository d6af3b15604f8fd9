{{- $name := include "herald.name" . }}
{{- $isCluster := gt (int .Values.replicas) 1 -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "herald.metadata" (list . (include "herald.statefulSet" .) (dict "annotations" (dict "herald.io/storage-size" .Values.storage.size))) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # no node of a cluster is ready until it reaches another
  selector:
    matchLabels:
      {{- include "herald.selector" . | nindent 6 }}
  template:
    {{- include "herald.patched" (list . "nodePod" .Values.patches.pods .Values.patches.nodePod) | nindent 4 }}
  # Claims outlive their pods and the release.
  volumeClaimTemplates:
    - metadata:
        name: {{ include "herald.volume" . }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className | default .Values.global.defaultStorageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
{{- if and $isCluster .Values.disruptionBudget }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "herald.metadata" (list . $name dict) | nindent 2 }}
spec:
  maxUnavailable: 1 # in a cluster of any size, two nodes may hold the majority of a group
  selector:
    matchLabels:
      {{- include "herald.selector" . | nindent 6 }}
{{- end }}

{{- define "herald.nodePod" }}
{{- $name := include "herald.name" . }}
{{- $isCluster := gt (int .Values.replicas) 1 }}
{{- $readsZone := and .Values.zones.enabled (ne .Values.zones.kubectlImage "") }}
metadata:
  labels: {{ include "herald.labels" . }}
  annotations: {{ toJson .Values.podAnnotations }}
spec:
  {{- include "herald.pod" . | nindent 2 }}
  serviceAccountName: {{ $name }}
  automountServiceAccountToken: {{ $readsZone }}
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  topologySpreadConstraints:
    {{- range compact (list "kubernetes.io/hostname" (ternary "topology.kubernetes.io/zone" "" .Values.zones.enabled)) }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
      nodeTaintsPolicy: Honor
      labelSelector:
        matchLabels:
          {{- include "herald.selector" $ | nindent 10 }}
    {{- end }}
  {{- if $readsZone }}
  initContainers:
    - name: zone
      image: {{ include "herald.image" (list . .Values.zones.kubectlImage) }}
      {{- include "herald.container" . | nindent 6 }}
      resources: {{ toJson .Values.resources }}
      command:
        - sh
        - -c
        - >-
          kubectl get node "$MACHINE"
          -o jsonpath='herald.topology-zone = "{.metadata.labels.topology\.kubernetes\.io/zone}"'
          >/etc/herald/zone/zone.conf
      env:
        - name: MACHINE
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
      volumeMounts:
        - {name: zone, mountPath: /etc/herald/zone}
  {{- end }}
  containers:
    - name: herald
      image: {{ include "herald.ownImage" . }}
      {{- include "herald.container" . | nindent 6 }}
      resources: {{ toJson .Values.resources }}
      command:
        - herald
        - start
        {{- range list (include "herald.flags" . | fromYaml) .Values.settings }}
        {{- range $flag, $value := . }}
        {{- range kindIs "slice" $value | ternary $value (list $value) }}
        - {{ printf "--%s=%s" $flag (kindIs "string" . | ternary . (toJson .)) | quote }}
        {{- end }}
        {{- end }}
        {{- end }}
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        {{- if $isCluster }}
        - name: HERALD_CLUSTER_SECRET
          valueFrom: {secretKeyRef: {name: {{ quote .Values.clusterSecret }}, key: secret}}
        {{- end }}
        {{- if and .Values.zones.enabled (not $readsZone) }}
        - name: HERALD_TOPOLOGY_ZONE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        {{- end }}
      {{- with .Values.archive.secret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      ports:
        {{- range $port, $number := include "herald.ports" . | fromYaml }}
        - {name: {{ $port }}, containerPort: {{ $number }}}
        {{- end }}
      # The lookup port is the last to close. A single node opens it only after it has recovered
      # its store, for which this allows a day.
      startupProbe:
        httpGet: {path: /alive, port: lookup-http, scheme: HTTP}
        timeoutSeconds: 5
        periodSeconds: 5
        failureThreshold: 17280
      livenessProbe:
        httpGet: {path: /alive, port: lookup-http, scheme: HTTP}
        timeoutSeconds: 5
        periodSeconds: 10
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /ready, port: lookup-http, scheme: HTTP}
        timeoutSeconds: 5
        periodSeconds: 5
      {{- if $isCluster }}
      # The Service needs a moment to stop sending new connections here.
      lifecycle:
        preStop: {exec: {command: [sleep, "5"]}}
      {{- end }}
      volumeMounts:
        - {name: {{ include "herald.volume" . }}, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
        {{- if .Values.tls.secret }}
        - {name: tls, mountPath: /etc/herald/tls, readOnly: true}
        {{- end }}
        - {name: tokens, mountPath: /etc/herald/tokens, readOnly: true}
        {{- if $readsZone }}
        - {name: zone, mountPath: /etc/herald/zone, readOnly: true}
        {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- with .Values.tls.secret }}
    - name: tls
      secret: {secretName: {{ quote . }}}
    {{- end }}
    - name: tokens
      secret:
        secretName: {{ include "herald.tokenSecret" . | quote }}
        {{- if .Values.tokens.secret }}
        items: [{key: callers, path: callers}]
        {{- else }}
        items: [{key: {{ quote .Values.tokens.adminKey }}, path: admin-token}]
        {{- end }}
    {{- if $readsZone }}
    - {name: zone, emptyDir: {}}
    {{- end }}
{{- end }}
