# Three nodes on this machine, at http://127.0.0.1:8001 to 8003; for podman-compose and docker compose.
#
#   echo "CLUSTER_SECRET=$(openssl rand -hex 32)" >> .env    once
#   echo "API_TOKEN=$(openssl rand -hex 32)" >> .env         once
#   podman-compose up --detach
#   podman-compose down --timeout 30                         without it, older versions kill after one second
#
# All other settings come from the image (Containerfile). A node logs to stdout and to rotated files in /logs.
name: distributed-log

x-environment: &environment
  PEERS: 8001@node1:9000,8002@node2:9000,8003@node3:9000
  CLUSTER_SECRET: ${CLUSTER_SECRET:?make one first, as compose.yaml says at its beginning}
  PEER_TLS: ${PEER_TLS:-preferred}
  # The nodes answer only to these names, to localhost and to IP addresses, so that no web page can call them by a name of its own.
  ALLOWED_HOSTS: ${ALLOWED_HOSTS:-node1,node2,node3,host.docker.internal,host.containers.internal}
  API_TOKEN: ${API_TOKEN:?make one first, as compose.yaml says at its beginning}
  # With `writes`, reads need no token. A space means unset: older podman-compose versions do not support an empty default.
  API_TOKEN_FOR: '${API_TOKEN_FOR:- }'
  # HTTPS and scoped tokens (docs/security.md). KEYS names the folder with their files, as in TLS_CERT=/keys/node.crt.
  TLS_CERT: '${TLS_CERT:- }'
  TLS_KEY: '${TLS_KEY:- }'
  TOKENS_FILE: '${TOKENS_FILE:- }'

x-node: &node
  # Only node1 builds the image, because docker refuses three concurrent builds of one image. It is in no registry.
  image: distributed-log
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # The Containerfile defines this too, but an image built by podman-compose loses it.
  healthcheck:
    test: [CMD, node, dist/scripts/health.js]
    interval: 10s
    timeout: 5s
    start_period: 30s
    retries: 3
  # After a reboot, podman restarts only containers with this policy (docs/operations.md).
  restart: always
  # Leadership transfer and draining take at most ten seconds.
  stop_grace_period: 30s

services:
  node1:
    <<: *node
    build:
      context: .
      dockerfile: Containerfile
    environment:
      <<: *environment
      NODE_ID: 8001
    ports: ['127.0.0.1:8001:8080']
    volumes: ['data1:/data', 'logs1:/logs', '${KEYS:-keys}:/keys:ro']
  node2:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: 8002
    ports: ['127.0.0.1:8002:8080']
    volumes: ['data2:/data', 'logs2:/logs', '${KEYS:-keys}:/keys:ro']
  node3:
    <<: *node
    environment:
      <<: *environment
      NODE_ID: 8003
    ports: ['127.0.0.1:8003:8080']
    volumes: ['data3:/data', 'logs3:/logs', '${KEYS:-keys}:/keys:ro']

volumes:
  data1:
  data2:
  data3:
  logs1:
  logs2:
  logs3:
  keys:
