apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: herald
  labels:
    app.kubernetes.io/name: herald
spec:
  replicas: 1
  serviceName: herald-nodes
  podManagementPolicy: Parallel # with replication, no node is ready until it reaches another
  selector:
    matchLabels:
      app.kubernetes.io/name: herald
  template:
    metadata:
      labels:
        app.kubernetes.io/name: herald
    spec:
      # Allows --drain-timeout for consumers to finish in-flight messages, plus a few seconds.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: herald
          image: herald
          command:
            - herald
            - start
            - --data-path=/data
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # The name by which consumers reach this node, from any namespace.
            - name: HERALD_BROADCAST_ADDRESS
              value: $(POD_NAME).herald-nodes.$(POD_NAMESPACE).svc
          ports:
            - {name: tcp, containerPort: 4150}
            - {name: http, containerPort: 4151}
            - {name: lookup-tcp, containerPort: 4160}
            - {name: lookup-http, containerPort: 4161}
            - {name: console, containerPort: 4171}
          # A single node opens its ports after it has recovered its store. This allows up to a day.
          # A replicated node opens them first, and is not ready until it has a quorum and its data.
          startupProbe:
            httpGet: {path: /alive, port: http}
            periodSeconds: 5
            failureThreshold: 17280
          livenessProbe:
            httpGet: {path: /alive, port: http}
            timeoutSeconds: 5
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http}
            timeoutSeconds: 5
            periodSeconds: 5
          # The heap is half of the limit, up to 1 GiB.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
