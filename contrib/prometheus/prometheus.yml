# Scrapes every node of one cluster. Replace the targets with the nodes' `web_listen` addresses, and
# put alerts.yml, the cluster's CA certificate and a token next to this file:
#   bailiwick credential create metrics prometheus --token-out bailiwick.token
global:
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # For several clusters, add one job for each, with `bailiwick` in its name.
  - job_name: bailiwick
    scrape_interval: 15s
    scheme: https
    authorization:
      credentials_file: bailiwick.token
    tls_config:
      ca_file: bailiwick-ca.pem
    static_configs:
      - targets: ["node1.example:7420", "node2.example:7420", "node3.example:7420"]
