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
{{- with .Values.users.passwordFile }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "covey.usersSecret" $ }}
  labels:
    {{- include "covey.labels" $ | nindent 4 }}
data:
  passwords: {{ b64enc . | quote }}
{{- end }}
