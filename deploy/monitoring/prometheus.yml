# SPDX-License-Identifier: Apache-2.0
# Scrapes one Leat cluster. List the metrics.listen address of each node.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: leat
    static_configs:
      - targets: ["node1:9400", "node2:9400", "node3:9400"]
