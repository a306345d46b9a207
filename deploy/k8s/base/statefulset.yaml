# Written by deploy/k8s/render from deploy/helm/covey: change the chart, not this file.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: covey
  labels:
    app.kubernetes.io/name: covey
spec:
  replicas: 3
  serviceName: covey-headless
  # A node needs the others to become ready, so they start together; an update still takes one at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  revisionHistoryLimit: 5
  # A pod whose drain was cut off may have data that no other node has.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: covey
  template:
    metadata:
      labels:
        app.kubernetes.io/name: covey
      annotations:
        kubectl.kubernetes.io/default-container: covey
    spec:
      automountServiceAccountToken: false
      # No variables COVEY_SERVICE_HOST and the like for the Service covey.
      enableServiceLinks: false
      # The drain of preStop, then up to 30 s of the node's own shutdown, and what the kubelet needs between them.
      terminationGracePeriodSeconds: 170
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        # Makes the volume of the data writable. OnRootMismatch: not file by file at each start.
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: covey
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: covey
      initContainers:
        # The node refuses a secret that its group can read. But a file of a Secret belongs to root, and fsGroup has
        # the kubelet open it to the group (0400 becomes 0440): without fsGroup the node could not read it, with it
        # others in the group could. So a copy of the node's own, in memory, 0600, is what it gets.
        - name: secret
          image: "covey:0.5.0"
          imagePullPolicy: IfNotPresent
          command: ["install", "-m", "0600", "/run/covey-secret/secret", "/run/covey-cluster/secret"]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: { cpu: 10m, memory: 16Mi }
            limits: { memory: 32Mi }
          volumeMounts:
            - { name: secret, mountPath: /run/covey-secret, readOnly: true }
            - { name: secret-copy, mountPath: /run/covey-cluster }
      containers:
        - name: covey
          image: "covey:0.5.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: COVEY_NODE__NAME
              value: covey@$(POD_NAME)
            - name: COVEY_NODE__SHUTDOWN_TIMEOUT
              value: 30s
            # The dot at the end keeps the name servers of the machines' own domains out of it.
            - name: COVEY_CLUSTER__DNS__NAME
              value: covey-headless.$(POD_NAMESPACE).svc.cluster.local.
            # Empty where Kubernetes does not copy this label from the machine to its pods.
            - name: COVEY_CLUSTER__ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: COVEY_MQTT__TEMPORARY_REFUSAL
              value: close
          ports:
            - { name: mqtt, containerPort: 1883 }
            - { name: mqtts, containerPort: 8883 }
            - { name: ws, containerPort: 8083 }
            - { name: wss, containerPort: 8084 }
            - { name: http, containerPort: 18083 }
            - { name: cluster, containerPort: 7946 }
            - { name: cluster-udp, containerPort: 7946, protocol: UDP }
          # Reading sessions back from the disk may take a while when there are millions.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            # A pod cannot tell a restart from scaling down, where several pods go at once and for good. So it always
            # moves its copies of sessions too, if three other nodes stay.
            preStop:
              exec:
                command: ["covey", "ctl", "cluster", "drain", "--copies", "--wait", "120"]
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 256Mi
          volumeMounts:
            - { name: data, mountPath: /var/lib/covey }
            - { name: config, mountPath: /etc/covey, readOnly: true }
            - { name: secret-copy, mountPath: /run/covey-cluster, readOnly: true }
            - { name: run, mountPath: /run/covey }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: covey }
        - name: secret
          secret:
            secretName: "covey-cluster"
            defaultMode: 256 # 0400
            items: [{ key: secret, path: secret }]
        - name: secret-copy
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: run
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: covey
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: "4Gi"
