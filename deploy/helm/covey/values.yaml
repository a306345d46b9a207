# SPDX-License-Identifier: Apache-2.0
#
# docs/operations/kubernetes.md has examples.

# Three nodes or more survive the loss of one.
replicas: 3

image:
  repository: covey
  # Empty: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets for the registry.
  pullSecrets: []

persistence:
  # false: the data of a node is lost with its pod, and all sessions are lost when two pods go at once.
  enabled: true
  size: 4Gi
  # Empty: the default class. Not NFS or another network file system, which can damage the store.
  storageClass: ""

resources:
  requests: { cpu: 500m, memory: 256Mi }
  limits: { memory: 1Gi }

# Whether the pods go to different machines and zones: preferred or required. With required, a pod that finds no such
# place does not start.
spread:
  machines: preferred
  zones: preferred

cluster:
  # A Secret with the key "secret". Empty: the chart makes one at the first install, and keeps it.
  existingSecret: ""
  # The DNS domain of the Kubernetes cluster.
  domain: cluster.local
  # How long a pod may take to move its clients and its copies of sessions, before it is stopped.
  drainSeconds: 120

# Without users, client certificates or allowAnonymous, only the users that you add in the dashboard can connect.
users:
  # The text of a password file, as "covey passwd" writes it.
  passwordFile: ""
  # Or a Secret with such a file under the key "passwords".
  existingSecret: ""
  # true: everybody who reaches the Service may publish and subscribe.
  allowAnonymous: false

# The text of an ACL file. Empty: all topics are allowed.
acl: ""

tls:
  # A Secret with tls.crt and tls.key, as cert-manager makes it. With one, the ports 8883 and 8084 are open.
  existingSecret: ""
  # true: the ports without TLS are closed.
  only: false
  # true: a client of the TLS ports needs a certificate that ca.crt of that Secret has signed. Without users, it needs
  # no password.
  requireClientCertificate: false

plugins:
  # An image with cp and the plugins' files. They are copied to the nodes' plugin directory; config.plugins runs them.
  image: ""
  path: /plugins

service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  annotations: {}
  # Local keeps the addresses of clients. Only for NodePort and LoadBalancer.
  externalTrafficPolicy: ""
  # By the names mqtt, mqtts, ws and wss.
  nodePorts: {}

networkPolicy:
  enabled: true
  # Peers that may reach the dashboard and /metrics, such as [{namespaceSelector: {matchLabels: {team: monitoring}}}].
  httpFrom: []

# For the Prometheus Operator. Name Prometheus in networkPolicy.httpFrom too.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

podDisruptionBudget:
  enabled: true

# true: the pods have their volumes, and start no node. For "covey restore".
maintenance: false

# Any settings of covey.yaml. They override those that the chart makes.
config: {}

# Added to the pods as they are.
podAnnotations: {}
nodeSelector: {}
tolerations: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
