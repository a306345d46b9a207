{{- if .Values.podDisruptionBudget.enabled -}}
# Drains of machines take one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "covey.name" . }}
  labels:
    {{- include "covey.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "covey.selector" . | nindent 6 }}
{{- end }}
