# Written by deploy/k8s/render from deploy/helm/covey: change the chart, not this file.
# Where clients connect: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: covey
  labels:
    app.kubernetes.io/name: covey
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: covey
  ports:
    - { name: mqtt, port: 1883, targetPort: mqtt }
    - { name: mqtts, port: 8883, targetPort: mqtts }
    - { name: ws, port: 8083, targetPort: ws }
    - { name: wss, port: 8084, targetPort: wss }
