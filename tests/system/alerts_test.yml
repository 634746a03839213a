# SPDX-License-Identifier: Apache-2.0
# For promtool test rules: no alert fires for a sound node, and each fires for its fault.
rule_files: [../../deploy/monitoring/alerts.yml, ../../deploy/monitoring/service-alerts.yml,
             ../../deploy/monitoring/lag-alerts.yml, ../../deploy/monitoring/standby-alerts.yml]
evaluation_interval: 1m
tests:
  - name: a sound node
    interval: 1m
    input_series:
      - {series: 'up{job="leat",instance="a"}', values: 1x20}
      - {series: 'up{job="other",instance="b"}', values: 0x20}
      - {series: 'leat_cluster_node_up{job="leat",node="1",state="active"}', values: 1x20}
      - {series: 'leat_cluster_node_up{job="leat",node="4",state="joining"}', values: 0x20}
      - {series: 'leat_cluster_node_up{job="leat",node="5",state="client"}', values: 0x20}
      - {series: 'leat_log_is_leader{job="leat",instance="a",log="x"}', values: 1x20}
      - {series: 'leat_log_is_leader{job="leat",instance="b",log="x"}', values: 0x20}
      - {series: 'leat_cluster_under_replicated_logs{job="leat"}', values: 0x20}
      - {series: 'leat_log_damaged{log="x"}', values: 0x20}
      - {series: 'leat_log_diverged{log="x"}', values: 0x20}
      - {series: 'leat_log_damaged_segments{log="x"}', values: 0x20}
      - {series: leat_disk_corruptions_total, values: 3x20}
      - {series: 'leat_log_risky_elections_total{log="x"}', values: 0x20}
      - {series: 'leat_log_elections_total{log="x"}', values: 0x14 1x5}
      - {series: 'leat_log_follower_lag_bytes{log="x"}', values: 300000000x20}  # a new replica
      - {series: 'leat_disk_write_duration_seconds_bucket{le="0.01"}', values: 0+900x20}  # a busy host
      - {series: 'leat_disk_write_duration_seconds_bucket{le="1"}', values: 0+1001x20}
      - {series: 'leat_disk_write_duration_seconds_bucket{le="+Inf"}', values: 0+1001x20}
      - {series: leat_filesystem_free_bytes, values: 50x20}
      - {series: leat_filesystem_size_bytes, values: 100x20}
      - {series: leat_disk_full_waits_total, values: 0x20}
      - {series: leat_disk_full, values: 0x20}
      - {series: leat_disk_stuck, values: 0x20}
      - {series: leat_disk_slow, values: 0x20}
      - {series: 'leat_cluster_degraded_links{cause="late"}', values: 0x20}
      - {series: 'leat_cluster_slow_logs{cause="disk"}', values: 0x20}
      - {series: leat_log_stalled, values: 0x20}
      - {series: leat_log_blocked, values: 0x20}
      - {series: leat_cluster_behind_logs, values: 0x20}
      - {series: leat_cluster_crowded_logs, values: 0x20}
      - {series: leat_uncompacted_partitions, values: 0x20}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}

  - name: every fault
    interval: 1m
    input_series:
      - {series: 'up{job="leat",instance="a"}', values: 0x20}
      - {series: 'leat_cluster_node_up{job="leat",node="1",state="active"}', values: 0x20}
      - {series: 'leat_log_is_leader{job="leat",instance="b",log="x"}', values: 0x20}
      - {series: 'leat_cluster_under_replicated_logs{job="leat"}', values: 2x20}
      - {series: 'leat_log_damaged{log="x"}', values: 0x20}
      - {series: 'leat_log_diverged{log="x"}', values: 1x20}
      - {series: 'leat_log_damaged_segments{log="x"}', values: 0x20}
      - {series: leat_disk_corruptions_total, values: 0x10 1x9}
      - {series: 'leat_log_risky_elections_total{log="x"}', values: 0x10 1x9}
      - {series: 'leat_log_elections_total{log="x"}', values: 0+2x20}
      - {series: leat_filesystem_free_bytes, values: 5x20}
      - {series: leat_filesystem_size_bytes, values: 100x20}
      - {series: leat_disk_full_waits_total, values: 0+1x20}
      - {series: leat_disk_stuck, values: 1x20}
      - {series: leat_log_stalled, values: 1x20}
      - {series: leat_log_blocked, values: 0x20}
      - {series: leat_cluster_behind_logs, values: 1x20}
      - {series: 'leat_cluster_bad_links{cause="cut"}', values: 1x20}
      - {series: 'leat_cluster_bad_links{cause="slow"}', values: 1x20}
      - {series: 'leat_cluster_bad_links{cause="lossy"}', values: 1x20}
      - {series: 'leat_cluster_bad_links{cause="small_mtu"}', values: 1x20}
      - {series: 'leat_cluster_degraded_links{cause="late"}', values: 1x20}
      - {series: 'leat_cluster_degraded_links{cause="flapping"}', values: 1x20}
      - {series: 'leat_cluster_degraded_links{cause="limited"}', values: 1x20}
      - {series: 'leat_cluster_slow_logs{cause="disk"}', values: 3x20}
      - {series: 'leat_cluster_problems{problem="certificate"}', values: 1x20}
      - {series: leat_disk_slow, values: 1x20}
      - {series: leat_cluster_crowded_logs, values: 1x20}
      - {series: leat_uncompacted_partitions, values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LeatNodeDown"}', value: 1}
          - {labels: '{alertname="LeatNodeUnreachable"}', value: 1}
          - {labels: '{alertname="LeatLogLeaderless"}', value: 1}
          - {labels: '{alertname="LeatUnderReplicated"}', value: 1}
          - {labels: '{alertname="LeatReplicaDamaged"}', value: 1}
          - {labels: '{alertname="LeatCorruptionFound"}', value: 1}
          - {labels: '{alertname="LeatPossibleDataLoss"}', value: 1}
          - {labels: '{alertname="LeatFrequentElections"}', value: 1}
          - {labels: '{alertname="LeatSlowDisk"}', value: 1}
          - {labels: '{alertname="LeatSpaceLow"}', value: 1}
          - {labels: '{alertname="LeatDiskFull"}', value: 1}
          - {labels: '{alertname="LeatDiskStuck"}', value: 1}
          - {labels: '{alertname="LeatLogStalled"}', value: 1}
          - {labels: '{alertname="LeatReplicaBehind"}', value: 1}
          - {labels: '{alertname="LeatLinkCut"}', value: 1}
          - {labels: '{alertname="LeatLinkSlow"}', value: 1}
          - {labels: '{alertname="LeatLinkLossy"}', value: 1}
          - {labels: '{alertname="LeatLinkMtuSmall"}', value: 1}
          - {labels: '{alertname="LeatLinkLate"}', value: 1}
          - {labels: '{alertname="LeatLinkFlapping"}', value: 1}
          - {labels: '{alertname="LeatLinkLimited"}', value: 1}
          - {labels: '{alertname="LeatCommitsSlow"}', value: 1}
          - {labels: '{alertname="LeatClusterProblem"}', value: 1}
          - {labels: '{alertname="LeatRackCrowded"}', value: 1}
          - {labels: '{alertname="LeatCompactionOverdue"}', value: 1}
  - name: services
    interval: 1m
    input_series:
      - {series: 'leat_service_problem{service="sound",problem="halted"}', values: 0x20}
      - {series: 'leat_service_processes{service="sound"}', values: 2x20}
      - {series: 'leat_service_problem{service="a",problem="halted"}', values: 1x20}
      - {series: 'leat_service_problem{service="b",problem="lagging"}', values: 1x20}
      - {series: 'leat_service_processes{service="c"}', values: 1x20}
      - {series: 'leat_service_busy_ratio{service="sound"}', values: 0.85x17 1x3}
      - {series: 'leat_service_busy_ratio{service="d"}', values: 0.95x20}
    promql_expr_test:
      - expr: count by (alertname, service) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LeatServiceStopped",service="a"}', value: 1}
          - {labels: '{alertname="LeatServiceImpaired",service="b"}', value: 1}
          - {labels: '{alertname="LeatServiceWithoutStandby",service="c"}', value: 1}
          - {labels: '{alertname="LeatServiceSaturated",service="d"}', value: 1}

  - name: consumers that are behind
    interval: 1m
    input_series:
      - {series: 'leat_consumer_lag_records{instance="a",name="slow",topic="t"}', values: 20000x15 stale}
      - {series: 'leat_consumer_lag_records{instance="b",name="slow",topic="t"}', values: _x16 20000x4}
      - {series: 'leat_consumer_lag_records{instance="a",name="burst",topic="t"}', values: 0x15 20000x5}
      - {series: 'leat_consumer_lag_records{instance="a",name="quick",topic="t"}', values: 70x20}
      - {series: 'leat_consumer_trimmed_records{instance="a",name="quick",topic="t"}', values: 0x20}
      - {series: 'leat_consumer_trimmed_records{instance="a",name="dead",topic="t"}', values: 5x20}
      - {series: 'leat_consumer_lag_unknown{instance="a"}', values: 0x20}
      - {series: 'leat_consumer_lag_unknown{instance="b"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname, name, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LeatConsumerBehind",name="slow"}', value: 1}
          - {labels: '{alertname="LeatConsumerMissesRecords",name="dead"}', value: 1}
          - {labels: '{alertname="LeatConsumerLagUnknown",instance="b"}', value: 1}

  - name: a standby site
    interval: 1m
    input_series:
      - {series: 'leat_standby_cut_age_seconds{instance="sound"}', values: 1x19 30}
      - {series: 'leat_standby_fault{instance="sound",fault="no-cut"}', values: 1x2 0x17}
      - {series: 'leat_standby_fault{instance="sound",fault="old"}', values: 0x19 1}
      - {series: 'leat_standby_cut_age_seconds{instance="long-interval"}', values: 50x20}
      - {series: 'leat_standby_fault{instance="long-interval",fault="old"}', values: 0x20}
      - {series: 'leat_standby_server_refusals_total{instance="sound"}', values: 0x15 1x4}
      - {series: 'up{job="leat-standby-follow",instance="sound"}', values: 1x20}
      - {series: 'leat_standby_cut_age_seconds{instance="a"}', values: 1+60x20}
      - {series: 'leat_standby_fault{instance="a",fault="old"}', values: 0 1x19}
      - {series: 'leat_standby_fault{instance="b",fault="no-cut"}', values: 1x20}
      - {series: 'leat_standby_fault{instance="c",fault="room"}', values: 1x20}
      - {series: 'up{job="leat-standby-serve",instance="d"}', values: 0x20}
      - {series: 'leat_standby_server_refusals_total{instance="e"}', values: 0+9x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LeatStandbyBehind",instance="a"}', value: 1}
          - {labels: '{alertname="LeatStandbyUnusable",instance="b"}', value: 1}
          - {labels: '{alertname="LeatStandbyUnusable",instance="c"}', value: 1}
          - {labels: '{alertname="LeatNodeDown",instance="d"}', value: 1}
          - {labels: '{alertname="LeatStandbyRefused",instance="e"}', value: 1}
