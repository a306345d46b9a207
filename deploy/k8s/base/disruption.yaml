# Written by deploy/k8s/render from deploy/helm/covey: change the chart, not this file.
# Drains of machines take one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: covey
  labels:
    app.kubernetes.io/name: covey
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: covey
