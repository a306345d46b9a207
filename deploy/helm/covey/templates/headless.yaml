# How the nodes find each other. A node is in here before it is ready: to become ready it has to find the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "covey.name" . }}-headless
  labels:
    {{- include "covey.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  {{- with .Values.ipFamily }}
  ipFamilies: [{{ . }}]
  {{- end }}
  selector:
    {{- include "covey.selector" . | nindent 4 }}
  ports:
    - { name: mqtt, port: 1883, targetPort: mqtt }
    - { name: mqtts, port: 8883, targetPort: mqtts }
    - { name: ws, port: 8083, targetPort: ws }
    - { name: wss, port: 8084, targetPort: wss }
    - { name: http, port: 18083, targetPort: http }
    - { name: cluster, port: 7946, targetPort: cluster }
    - { name: cluster-udp, port: 7946, targetPort: cluster-udp, protocol: UDP }
