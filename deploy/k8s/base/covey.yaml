# Written by deploy/k8s/render from deploy/helm/covey: change the chart, not this file.
cluster:
  autoclean: 1h
  bind: 0.0.0.0:7946
  discovery_strategy: dns
  dns:
    record_type: a
  expect: 3
  name: covey
  secret_file: /run/covey-cluster/secret
  without_majority: refuse
dashboard:
  listeners:
    http:
      bind: 0.0.0.0:18083
listeners:
  tcp:
    default:
      bind: 0.0.0.0:1883
  ws:
    default:
      bind: 0.0.0.0:8083
log:
  format: json
  to: stderr
node:
  ctl_socket: /run/covey/ctl.sock
  data_dir: /var/lib/covey/node
  pid_file: /run/covey/covey.pid
