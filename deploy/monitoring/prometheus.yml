# SPDX-License-Identifier: Apache-2.0
# Scrapes one Leat cluster. List the metrics.listen address of each node.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml
  - service-alerts.yml
  - lag-alerts.yml
  - standby-alerts.yml

scrape_configs:
  - job_name: leat
    static_configs:
      - targets: ["node1:9400", "node2:9400", "node3:9400"]
  # The --metrics address of each leat-keeper, for services and lag, and of each gateway. Remove what you do not run.
  # The dashboard finds these jobs by the name of the nodes' job and a suffix.
  - job_name: leat-keeper
    static_configs:
      - targets: ["node1:9465", "node2:9465", "node3:9465"]
  - job_name: leat-kafka
    static_configs:
      - targets: ["node1:9466", "node2:9466", "node3:9466"]
  - job_name: leat-kv
    static_configs:
      - targets: ["node1:9467", "node2:9467", "node3:9467"]
  - job_name: leat-sql
    static_configs:
      - targets: ["node1:9468", "node2:9468", "node3:9468"]
  - job_name: leat-grpc
    static_configs:
      - targets: ["node1:9469", "node2:9469", "node3:9469"]
  # With a standby site: the --metrics address of each leat standby serve and each leat standby follow.
  - job_name: leat-standby-serve
    static_configs:
      - targets: []  # such as "node1:9470"
  - job_name: leat-standby-follow
    static_configs:
      - targets: []
