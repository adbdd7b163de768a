# Scrapes the metrics of each node. Use the key of an enforcement point, a user or an operator:
#   bailiwick credential create enforcement-point prometheus --token-out prometheus.key
scrape_configs:
- job_name: bailiwick
  scheme: https
  authorization:
    credentials_file: /etc/prometheus/prometheus.key
  tls_config:
    ca_file: /etc/prometheus/bailiwick-ca.pem
  static_configs:
  - targets: ["127.0.0.1:7421", "127.0.0.1:7422", "127.0.0.1:7423"]
