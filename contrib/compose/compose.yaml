# Three Bailiwick nodes on one machine. Create the certificates first, as described in
# docs/operations/containers.md.
name: bailiwick

x-environment: &environment
  BAILIWICK_CLUSTER: shop
  BAILIWICK_INITIAL_MEMBERS: node1=node1,node2=node2,node3=node3
  BAILIWICK_DATA: /var/lib/bailiwick
  BAILIWICK_PEER_LISTEN: 0.0.0.0:7400
  BAILIWICK_CLIENT_LISTEN: 0.0.0.0:7410
  BAILIWICK_WEB_LISTEN: 0.0.0.0:7420
  BAILIWICK_PLAIN_LISTEN: 0.0.0.0:7430
  BAILIWICK_FIRST_OPERATOR: /run/secrets/operator.pem
  BAILIWICK_TLS_CA: /run/secrets/ca.pem
  BAILIWICK_TLS_CERTIFICATE: /run/secrets/node.pem
  BAILIWICK_TLS_KEY: /run/secrets/node.key

x-node: &node
  image: ${BAILIWICK_IMAGE:-localhost/bailiwick:0.2.0}
  command: [serve]
  user: "65532:65532"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  stop_grace_period: 60s
  # The CA's key and the operator's key stay outside the containers.
  secrets: [ca.pem, node.pem, node.key, operator.pem]

services:
  node1:
    <<: *node
    environment: { <<: *environment, BAILIWICK_NAME: node1 }
    volumes: ["data1:/var/lib/bailiwick"]
    ports: ["127.0.0.1:7411:7410", "127.0.0.1:7421:7420", "127.0.0.1:7431:7430"]
  node2:
    <<: *node
    environment: { <<: *environment, BAILIWICK_NAME: node2 }
    volumes: ["data2:/var/lib/bailiwick"]
    ports: ["127.0.0.1:7412:7410", "127.0.0.1:7422:7420", "127.0.0.1:7432:7430"]
  node3:
    <<: *node
    environment: { <<: *environment, BAILIWICK_NAME: node3 }
    volumes: ["data3:/var/lib/bailiwick"]
    ports: ["127.0.0.1:7413:7410", "127.0.0.1:7423:7420", "127.0.0.1:7433:7430"]

volumes:
  data1:
  data2:
  data3:

secrets:
  ca.pem: { file: certs/ca.pem }
  node.pem: { file: certs/node.pem }
  node.key: { file: certs/node.key }
  operator.pem: { file: certs/operator.pem }
