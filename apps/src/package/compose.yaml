# Three replicated nodes on one machine, with the same addresses as "herald cluster local". For
# development only. Run in the unpacked archive that bundles Java (linux-x64):
#
#   docker compose up --wait     build the image and start the cluster
#   docker compose kill node2    watch a failover
#   docker compose start node2
#   docker compose down          with --volumes, also delete the messages
#
# The nodes share the network of the "network" service. An address that a lookup returns, such as
# 127.0.0.1:4250, therefore works on the host, in each node, and in any service that you add with
# network_mode: service:network. The cluster ports stay on that network's loopback interface, so the
# nodes need no secret.
name: herald

x-node: &node
  image: herald
  pull_policy: never
  user: "999:999"
  network_mode: service:network
  depends_on: [network]
  mem_limit: 640m
  stop_grace_period: 20s
  environment:
    HERALD_STORE: replicated
    HERALD_CLUSTER_SEED: 127.0.0.1:4550,127.0.0.1:4650,127.0.0.1:4750
    HERALD_BROADCAST_ADDRESS: 127.0.0.1
    HERALD_DATA_PATH: /data
    HERALD_ADMIN_OPEN: "true" # the host is not a container's loopback; see the published ports

x-ready: &ready
  interval: 5s
  start_period: 2m

services:
  network:
    image: herald
    build: .
    pull_policy: build
    command: [sleep, infinity]
    init: true
    healthcheck:
      test: [CMD, "true"]
      interval: 5s
    ports:
      - 127.0.0.1:4150-4151:4150-4151
      - 127.0.0.1:4160-4161:4160-4161
      - 127.0.0.1:4171:4171
      - 127.0.0.1:4250-4251:4250-4251
      - 127.0.0.1:4260-4261:4260-4261
      - 127.0.0.1:4271:4271
      - 127.0.0.1:4350-4351:4350-4351
      - 127.0.0.1:4360-4361:4360-4361
      - 127.0.0.1:4371:4371

  node1:
    <<: *node
    command: [herald, start, --node-name=node1, --port-offset=0]
    volumes: ["node1:/data"]
    healthcheck:
      <<: *ready
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/4151 && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && head -1 <&3 | grep -q ' 200 '"]

  node2:
    <<: *node
    command: [herald, start, --node-name=node2, --port-offset=100]
    volumes: ["node2:/data"]
    healthcheck:
      <<: *ready
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/4251 && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && head -1 <&3 | grep -q ' 200 '"]

  node3:
    <<: *node
    command: [herald, start, --node-name=node3, --port-offset=200]
    volumes: ["node3:/data"]
    healthcheck:
      <<: *ready
      test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/4351 && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && head -1 <&3 | grep -q ' 200 '"]

volumes:
  node1:
  node2:
  node3:
