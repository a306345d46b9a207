# Written by deploy/k8s/render from deploy/helm/covey: change the chart, not this file.
# Clients may come from anywhere, and the cluster's port is for the nodes only. A kubelet always reaches the pods of its
# own machine, so the probes need no rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: covey
  labels:
    app.kubernetes.io/name: covey
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: covey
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
              app.kubernetes.io/name: covey
      ports:
        - { port: cluster }
        - { port: cluster-udp, protocol: UDP }
