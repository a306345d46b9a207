# SPDX-License-Identifier: Apache-2.0
#
# Three nodes of one cluster on this machine, to try things out with: see docs/operations/cluster.md. Docker Compose 1.29 and 2.
#
#   COVEY_PORT_1, _2, _3    MQTT ports of the nodes (1883, 1884, 1885)
#   COVEY_WS_1, ...         WebSocket ports (8083, 8084, 8085)
#   COVEY_DASHBOARD_1, ...  ports of the dashboards (18083, 18084, 18085), on 127.0.0.1 only
#   COVEY_BIND              address for MQTT and WebSocket (127.0.0.1); 0.0.0.0 lets other machines in
#   COVEY_IMAGE             the image (covey:latest)

x-node: &node
  image: ${COVEY_IMAGE:-covey:latest}
  restart: unless-stopped
  stop_grace_period: 45s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs:
    - /tmp:mode=1777,size=16m
    - /run/covey:uid=10001,gid=10001,mode=0700,size=1m
  depends_on:
    secret:
      condition: service_completed_successfully
  healthcheck:
    # Healthy is: this node is a member and knows all subscriptions.
    test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/18083 && printf 'GET /readyz HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' >&3 && head -n 1 <&3 | grep -q ' 200 '"]
    interval: 2s
    timeout: 2s
    retries: 5
    start_period: 30s

x-settings: &settings
  # Anybody who can reach a published port may publish and subscribe: they are published on this machine only.
  COVEY_MQTT__ALLOW_ANONYMOUS: "true"
  COVEY_MQTT__TEMPORARY_REFUSAL: close
  # Published on this machine only, whatever COVEY_BIND says: see ports.
  COVEY_DASHBOARD__LISTENERS__HTTP__BIND: 0.0.0.0:18083
  COVEY_CLUSTER__NAME: compose
  COVEY_CLUSTER__BIND: 0.0.0.0:7946
  COVEY_CLUSTER__DISCOVERY_STRATEGY: static
  COVEY_CLUSTER__STATIC__SEEDS: node1:7946,node2:7946,node3:7946
  COVEY_CLUSTER__EXPECT: "3"
  COVEY_CLUSTER__WITHOUT_MAJORITY: refuse
  COVEY_CLUSTER__SECRET_FILE: /run/covey-cluster/secret

services:
  # Makes the secret that the nodes know each other by, once, and ends.
  secret:
    image: ${COVEY_IMAGE:-covey:latest}
    restart: "no"
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      disable: true
    entrypoint: ["bash", "-euc"]
    command:
      - umask 077; cd /run/covey-cluster; [ -s secret ] || { head -c 32 /dev/urandom | base64 >new; mv new secret; }
    volumes:
      - secret:/run/covey-cluster

  node1:
    <<: *node
    hostname: node1
    environment:
      <<: *settings
      COVEY_NODE__NAME: covey@node1
    ports:
      - "${COVEY_BIND:-127.0.0.1}:${COVEY_PORT_1:-1883}:1883"
      - "${COVEY_BIND:-127.0.0.1}:${COVEY_WS_1:-8083}:8083"
      - "127.0.0.1:${COVEY_DASHBOARD_1:-18083}:18083"
    volumes:
      - secret:/run/covey-cluster:ro
      - data1:/var/lib/covey

  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *settings
      COVEY_NODE__NAME: covey@node2
    ports:
      - "${COVEY_BIND:-127.0.0.1}:${COVEY_PORT_2:-1884}:1883"
      - "${COVEY_BIND:-127.0.0.1}:${COVEY_WS_2:-8084}:8083"
      - "127.0.0.1:${COVEY_DASHBOARD_2:-18084}:18083"
    volumes:
      - secret:/run/covey-cluster:ro
      - data2:/var/lib/covey

  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *settings
      COVEY_NODE__NAME: covey@node3
    ports:
      - "${COVEY_BIND:-127.0.0.1}:${COVEY_PORT_3:-1885}:1883"
      - "${COVEY_BIND:-127.0.0.1}:${COVEY_WS_3:-8085}:8083"
      - "127.0.0.1:${COVEY_DASHBOARD_3:-18085}:18083"
    volumes:
      - secret:/run/covey-cluster:ro
      - data3:/var/lib/covey

volumes:
  secret:
  data1:
  data2:
  data3:
