# Settings that all nodes share. Those that differ are variables in the StatefulSet.
node:
  data_dir: /var/lib/covey/node
  ctl_socket: /run/covey/ctl.sock
  pid_file: /run/covey/covey.pid

# TLS only. A client gets in if an authority in ca.crt has signed its certificate. allow_anonymous: it needs no user
# name and password besides.
listeners:
  tcp:
    default:
      enable: false
  ws:
    default:
      enable: false
  ssl:
    default:
      bind: "0.0.0.0:8883"
      allow_anonymous: true
      ssl_options:
        certfile: /etc/covey-tls/tls.crt
        keyfile: /etc/covey-tls/tls.key
        cacertfile: /etc/covey-tls/ca.crt
        verify: verify_peer
        fail_if_no_peer_cert: true
  wss:
    default:
      bind: "0.0.0.0:8084"
      allow_anonymous: true
      ssl_options:
        certfile: /etc/covey-tls/tls.crt
        keyfile: /etc/covey-tls/tls.key
        cacertfile: /etc/covey-tls/ca.crt
        verify: verify_peer
        fail_if_no_peer_cert: true

cluster:
  name: covey
  bind: "0.0.0.0:7946"
  discovery_strategy: dns
  dns:
    record_type: a
  secret_file: /run/covey-cluster/secret
  expect: 3
  without_majority: refuse

dashboard:
  listeners:
    http:
      bind: "0.0.0.0:18083"

log:
  to: stderr
  format: json
