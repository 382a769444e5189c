# Three nodes in three containers on one machine:
#
#   export TRIVET_PASSWORD=...                 # the clients' password; use a long random one
#   export TRIVET_PEER_SECRET=$(openssl rand -base64 32)    # authenticates the nodes; keep it
#   docker compose -f deploy/compose.yaml up --build
#   REDISCLI_AUTH=$TRIVET_PASSWORD redis-cli -p 6379 set greeting hello       # the others: 6380, 6381
#   docker compose -f deploy/compose.yaml exec node-1 /trivet status
#   docker compose -f deploy/compose.yaml kill node-1
name: trivet

x-node: &node
  image: trivetdb/trivet:0.1.0
  build: {context: .., dockerfile: deploy/Dockerfile}
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-environment: &environment
  TRIVET_JOIN: node-1:7946,node-2:7946,node-3:7946
  TRIVET_BOOTSTRAP_EXPECT: "3"
  TRIVET_PASSWORD: ${TRIVET_PASSWORD:?set it to the password for clients}
  TRIVET_PEER_SECRET: ${TRIVET_PEER_SECRET:?generate one with openssl rand -base64 32, and keep it}

services:
  node-1:
    <<: *node
    hostname: node-1
    environment: {<<: *environment, TRIVET_NAME: node-1, TRIVET_ADVERTISE: node-1}
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:31337:31337", "127.0.0.1:8379:8379"]
    volumes: ["data-1:/data"]
  node-2:
    <<: *node
    hostname: node-2
    environment: {<<: *environment, TRIVET_NAME: node-2, TRIVET_ADVERTISE: node-2}
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:31338:31337", "127.0.0.1:8380:8379"]
    volumes: ["data-2:/data"]
  node-3:
    <<: *node
    hostname: node-3
    environment: {<<: *environment, TRIVET_NAME: node-3, TRIVET_ADVERTISE: node-3}
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:31339:31337", "127.0.0.1:8381:8379"]
    volumes: ["data-3:/data"]

volumes:
  data-1: {}
  data-2: {}
  data-3: {}
