{{- if .Values.networkPolicy.enabled -}}
# Clients may come from anywhere, and the cluster's port is for the nodes only. A kubelet always reaches the pods of its
# own machine, so the probes need no rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "covey.name" . }}
  labels:
    {{- include "covey.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "covey.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: mqtt }
        - { port: mqtts }
        - { port: ws }
        - { port: wss }
    - from:
        - podSelector:
            matchLabels:
              {{- include "covey.selector" . | nindent 14 }}
      ports:
        - { port: cluster }
        - { port: cluster-udp, protocol: UDP }
    {{- with .Values.networkPolicy.httpFrom }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - { port: http }
    {{- end }}
{{- end }}
