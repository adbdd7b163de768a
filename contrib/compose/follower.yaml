# A follower on a shop's computer. Put ca.pem and follower.token beside this file, readable by user
# 65532. See docs/guides/followers.md.
name: bailiwick-follower

services:
  follower:
    image: ${BAILIWICK_IMAGE:-localhost/bailiwick:0.2.0}
    command: [follow]
    environment:
      BAILIWICK_UPSTREAM: ${BAILIWICK_UPSTREAM:?set it to the URLs of the nodes}
      BAILIWICK_CA: /run/secrets/ca.pem
      BAILIWICK_TOKEN_FILE: /run/secrets/follower.token
      BAILIWICK_DATA: /var/lib/bailiwick
      BAILIWICK_PLAIN_LISTEN: 127.0.0.1:7430
    # Plain HTTP serves checks only on loopback, so the gateway must share this network.
    network_mode: host
    user: "65532:65532"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    secrets: [ca.pem, follower.token]
    volumes: ["copy:/var/lib/bailiwick"]

volumes:
  copy:

secrets:
  ca.pem: { file: ca.pem }
  follower.token: { file: follower.token }
