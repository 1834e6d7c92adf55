# Scrapes the three local nodes that `npm start` runs:
#
#   cd docs/monitoring && prometheus --config.file=prometheus.yml --storage.tsdb.path=data --web.listen-address=127.0.0.1:9090
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: distributed-log # The NodeDown alert depends on this name.
    # For nodes that have tokens:
    # authorization: { credentials_file: /etc/prometheus/dlog-token }
    static_configs:
      - targets: ['127.0.0.1:8001', '127.0.0.1:8002', '127.0.0.1:8003']
        labels:
          cluster: local # Give each cluster its own name.
