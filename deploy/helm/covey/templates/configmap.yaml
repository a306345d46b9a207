apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "covey.name" . }}
  labels:
    {{- include "covey.labels" . | nindent 4 }}
data:
  {{- with .Values.acl }}
  acl: {{ toJson . }}
  {{- end }}
  covey.yaml: |
    {{- include "covey.config" . | nindent 4 }}
