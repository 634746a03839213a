# SPDX-License-Identifier: Apache-2.0
# Scrapes one Leat cluster. List the metrics.listen address of each node.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml
  - service-alerts.yml

scrape_configs:
  - job_name: leat
    static_configs:
      - targets: ["node1:9400", "node2:9400", "node3:9400"]
  # For services, also list the --metrics address of each leat-keeper:
  # - job_name: leat-keeper
  #   static_configs:
  #     - targets: ["node1:9465", "node2:9465", "node3:9465"]
