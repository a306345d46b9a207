{{- include "covey.validate" . }}
{{- $v := .Values }}
{{- $name := include "covey.name" . }}
{{- $secrets := dict "users" (include "covey.usersSecret" .) "tls" $v.tls.existingSecret
  "dashboard" (include "covey.dashboardSecret" .) "api-keys" (include "covey.apiKeysSecret" .) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "covey.labels" . | nindent 4 }}
spec:
  replicas: {{ $v.replicas }}
  serviceName: {{ $name }}-headless
  # A node needs the others to become ready, so they start together; an update still takes one at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  revisionHistoryLimit: 5
  {{- if $v.persistence.enabled }}
  # A pod whose drain was cut off may have data that no other node has.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  {{- end }}
  selector:
    matchLabels:
      {{- include "covey.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "covey.selector" . | nindent 8 }}
        {{- with omit ($v.podLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: covey
        {{- if not $v.forKustomize }}
        checksum/config: {{ list (include "covey.config" .) $v.acl $v.users.passwordFile | toJson | sha256sum | quote }}
        {{- end }}
        {{- with $v.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      automountServiceAccountToken: false
      {{- with $v.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $v.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      # No variables COVEY_SERVICE_HOST and the like for the Service covey.
      enableServiceLinks: false
      # The drain of preStop, then up to 30 s of the node's own shutdown, and what the kubelet needs between them.
      terminationGracePeriodSeconds: {{ add $v.cluster.drainSeconds 50 }}
      {{- with $v.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- /* helm upgrade --reuse-values of an older release has no userId. */}}
        {{- $id := $v.userId | default 10001 }}
        {{- if ne (toString $id) "auto" }}
        runAsUser: {{ int $id }}
        runAsGroup: {{ int $id }}
        # Makes the volume of the data writable. OnRootMismatch: not file by file at each start.
        fsGroup: {{ int $id }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- with $v.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq $v.spread.machines "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "covey.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "covey.selector" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq $v.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels:
              {{- include "covey.selector" . | nindent 14 }}
      initContainers:
        # The node refuses a secret that its group can read. But a file of a Secret belongs to root, and fsGroup has
        # the kubelet open it to the group (0400 becomes 0440): without fsGroup the node could not read it, with it
        # others in the group could. So a copy of the node's own, in memory, 0600, is what it gets.
        - name: secret
          image: {{ include "covey.image" . }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          command: ["install", "-m", "0600", "/run/covey-secret/secret", "/run/covey-cluster/secret"]
          {{- include "covey.restricted" . | nindent 10 }}
          {{- include "covey.initResources" . | nindent 10 }}
          volumeMounts:
            - { name: secret, mountPath: /run/covey-secret, readOnly: true }
            - { name: secret-copy, mountPath: /run/covey-cluster }
        {{- with $v.plugins.image }}
        # The node refuses a plugin in a directory that others can write, as the top of a volume is.
        - name: plugins
          image: {{ quote . }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          command: ["cp", "-RL", {{ printf "%s/." $v.plugins.path | quote }}, "/opt/covey/plugins"]
          {{- include "covey.restricted" $ | nindent 10 }}
          {{- include "covey.initResources" $ | nindent 10 }}
          volumeMounts:
            - { name: plugins, mountPath: /opt/covey }
        {{- end }}
      containers:
        - name: covey
          image: {{ include "covey.image" . }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          {{- include "covey.restricted" . | nindent 10 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: COVEY_NODE__NAME
              value: covey@$(POD_NAME)
            - name: COVEY_NODE__SHUTDOWN_TIMEOUT
              value: 30s
            {{- if not (dig "cluster" "dns" "name" "" $v.config) }}
            # The dot at the end keeps the name servers of the machines' own domains out of it.
            - name: COVEY_CLUSTER__DNS__NAME
              value: {{ $name }}-headless.$(POD_NAMESPACE).svc.{{ $v.cluster.domain }}.
            {{- end }}
            {{- if not (dig "cluster" "zone" "" $v.config) }}
            # Empty where Kubernetes does not copy this label from the machine to its pods.
            - name: COVEY_CLUSTER__ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- end }}
            {{- if not (dig "mqtt" "temporary_refusal" "" $v.config) }}
            - name: COVEY_MQTT__TEMPORARY_REFUSAL
              value: close
            {{- end }}
            {{- with $v.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: mqtt, containerPort: 1883 }
            - { name: mqtts, containerPort: 8883 }
            - { name: ws, containerPort: 8083 }
            - { name: wss, containerPort: 8084 }
            - { name: http, containerPort: 18083 }
            - { name: cluster, containerPort: 7946 }
            - { name: cluster-udp, containerPort: 7946, protocol: UDP }
          {{- if $v.maintenance }}
          command: ["sh", "-c", "trap exit TERM; sleep infinity & wait"]
          {{- else }}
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
                command: ["covey", "ctl", "cluster", "drain", "--copies", "--wait", {{ int $v.cluster.drainSeconds | toString | quote }}]
          {{- end }}
          resources:
            {{- toYaml $v.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/covey }
            - { name: config, mountPath: /etc/covey, readOnly: true }
            - { name: secret-copy, mountPath: /run/covey-cluster, readOnly: true }
            - { name: run, mountPath: /run/covey }
            - { name: tmp, mountPath: /tmp }
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - { name: {{ $volume }}, mountPath: /etc/covey-{{ $volume }}, readOnly: true }
            {{- end }}
            {{- end }}
            {{- if $v.plugins.image }}
            - { name: plugins, mountPath: /opt/covey, readOnly: true }
            {{- end }}
            {{- with $v.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ $name }} }
        - name: secret
          secret:
            secretName: {{ $v.cluster.existingSecret | default (printf "%s-cluster" $name) | quote }}
            defaultMode: 256 # 0400
            items: [{ key: secret, path: secret }]
        - name: secret-copy
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: run
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: tmp
          emptyDir: { sizeLimit: 64Mi }
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: { secretName: {{ quote $secret }}, defaultMode: 256 }
        {{- end }}
        {{- end }}
        {{- if $v.plugins.image }}
        - name: plugins
          emptyDir: {}
        {{- end }}
        {{- with $v.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if not $v.persistence.enabled }}
        - name: data
          emptyDir: { sizeLimit: {{ quote $v.persistence.size }} }
  {{- else }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          {{- include "covey.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote $v.persistence.size }}
  {{- end }}
