{{- $service := .Values.service }}
{{- $ports := .Values.tls.only | ternary (dict) (dict "mqtt" 1883 "ws" 8083) }}
{{- if or .Values.tls.existingSecret .Values.forKustomize }}
{{- $ports = merge $ports (dict "mqtts" 8883 "wss" 8084) }}
{{- end -}}
# Where clients connect: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "covey.name" . }}
  labels:
    {{- include "covey.labels" . | nindent 4 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  {{- with $service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.ipFamily }}
  ipFamilies: [{{ . }}]
  {{- end }}
  selector:
    {{- include "covey.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := $ports }}
    - { name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}{{ with get $service.nodePorts $name }}, nodePort: {{ . }}{{ end }} }
    {{- end }}
