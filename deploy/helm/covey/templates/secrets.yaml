{{- if not .Values.cluster.existingSecret }}
{{- $name := printf "%s-cluster" (include "covey.name" .) }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "secret" "" }}
# An upgrade keeps the secret: a pod with a new one could not reach the others.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- include "covey.labels" . | nindent 4 }}
data:
  secret: {{ $kept | default (randBytes 32 | printf "%s\n" | b64enc) | quote }}
{{- end }}
{{- range list
  (dict "name" (include "covey.usersSecret" .) "key" "passwords" "text" .Values.users.passwordFile)
  (dict "name" (include "covey.dashboardSecret" .) "key" "password" "text" (.Values.dashboard).password)
  (dict "name" (include "covey.apiKeysSecret" .) "key" "keys" "text" (.Values.apiKeys).file) }}
{{- if .text }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  labels:
    {{- include "covey.labels" $ | nindent 4 }}
data:
  {{ .key }}: {{ b64enc .text | quote }}
{{- end }}
{{- end }}
