# Settings that all nodes share. Those that differ are variables in statefulset.yaml.
node:
  data_dir: /var/lib/covey/node
  ctl_socket: /run/covey/ctl.sock
  pid_file: /run/covey/covey.pid

listeners:
  tcp:
    default:
      bind: "0.0.0.0:1883"
  ws:
    default:
      bind: "0.0.0.0:8083"

cluster:
  name: covey
  bind: "0.0.0.0:7946"
  discovery_strategy: dns
  dns:
    record_type: a
  secret_file: /run/covey-cluster/secret
  expect: 3
  without_majority: refuse

# /livez and /readyz for the kubelet. network.yaml lets nobody else reach it.
dashboard:
  listeners:
    http:
      bind: "0.0.0.0:18083"

log:
  to: stderr
  format: json
