# SPDX-License-Identifier: Apache-2.0
# Alert rules for Leat. Each cluster is a job whose name begins with "leat".
groups:
  - name: leat
    rules:
      - alert: LeatNodeDown
        expr: up{job=~"leat.*"} == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: "Start the node, or replace it with leat node replace."

      - alert: LeatNodeUnreachable
        expr: min by (job, node) (leat_cluster_node_up{state!~"joining|client"}) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Some nodes do not hear node {{ $labels.node }}."
          action: "If the node runs, check the cluster's network."

      # The problems of leat health that no other rule covers.
      - alert: LeatClusterProblem
        expr: >-
          max by (job, problem)
          (leat_cluster_problems{problem=~"conflict|certificate|too-old|unreported|restoring"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has the problem {{ $labels.problem }}."
          action: "Run leat health."

      - alert: LeatLogLeaderless
        expr: max by (job, log) (leat_log_is_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Log {{ $labels.log }} has no leader and takes no appends."
          action: "Run leat health."

      - alert: LeatLogStalled
        expr: max by (job, log) (leat_log_stalled + leat_log_blocked) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Appends to log {{ $labels.log }} do not commit, or wait for a transaction."
          action: "Run leat health."

      - alert: LeatReplicaBehind
        expr: max by (job) (leat_cluster_behind_logs) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} logs have a replica that is missing or behind on a running node."
          action: "Run leat health, and check that node's disk and network."

      - alert: LeatLinkCut
        expr: max by (job) (leat_cluster_bad_links{cause="cut"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links are cut in one direction or both."
          action: "leat health names them. Check the cables, switches and firewalls between those nodes."

      - alert: LeatLinkSlow
        expr: max by (job) (leat_cluster_bad_links{cause="slow"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links are much slower than the others."
          action: "leat health names them. Check the ports' negotiated speed."

      - alert: LeatLinkLossy
        expr: max by (job) (leat_cluster_bad_links{cause="lossy"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links lose many datagrams."
          action: "leat health names them. Check the cables, and the ports' error counters."

      - alert: LeatLinkMtuSmall
        expr: max by (job) (leat_cluster_bad_links{cause="small_mtu"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links no longer carry datagrams of net.mtu bytes."
          action: "leat health names them. Check the MTU of each switch and tunnel on the way."

      - alert: LeatLinkLate
        expr: max by (job) (leat_cluster_degraded_links{cause="late"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The round trip of {{ $value }} links has grown far beyond their best."
          action: "leat health names them. Look for a new route, and for full queues on the way."

      - alert: LeatLinkFlapping
        expr: max by (job) (leat_cluster_degraded_links{cause="flapping"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links fail again and again."
          action: "leat health names them. Check the cables, and the switches' logs."

      - alert: LeatLinkLimited
        expr: max by (job) (leat_cluster_degraded_links{cause="limited"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links lose datagrams under load."
          action: "leat health names them. Look for a rate limit on the way."

      - alert: LeatCommitsSlow
        expr: max by (job, cause) (leat_cluster_slow_logs) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The commits of {{ $value }} logs are slow. Cause: {{ $labels.cause }}."
          action: "Run leat health."

      - alert: LeatRackCrowded
        expr: max by (job) (leat_cluster_crowded_logs) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} logs have replicas that share a rack without need."
          action: "Run leat health. Unpin the logs, or make room in the other racks."

      - alert: LeatUnderReplicated
        expr: max by (job) (leat_cluster_under_replicated_logs) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} logs lack a replica."
          action: "Start or replace the node that is down, or add a node."

      - alert: LeatReplicaDamaged
        expr: leat_log_damaged + leat_log_diverged + leat_log_damaged_segments > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The replica of {{ $labels.log }} on {{ $labels.instance }} is corrupt or has diverged."
          action: "Run leat health, and read the node's log."

      - alert: LeatCorruptionFound
        expr: increase(leat_disk_corruptions_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found corruption on its disk."
          action: "Check the disk. The node repairs the data from other replicas."

      - alert: LeatPossibleDataLoss
        expr: increase(leat_log_risky_elections_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Log {{ $labels.log }} elected a leader that may lack acknowledged appends."
          action: "Read the log of {{ $labels.instance }} for the offset."

      - alert: LeatFrequentElections
        expr: sum by (job, log) (increase(leat_log_elections_total[10m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "The leader of log {{ $labels.log }} is unstable."
          action: "Look for dropped datagrams and stalled workers."

      - alert: LeatSlowDisk
        expr: leat_disk_slow == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The writes of {{ $labels.instance }} keep being slow."
          action: "Check the disk, and what else uses it. Stop no other node meanwhile."

      - alert: LeatDiskStuck
        expr: leat_disk_stuck == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} completes no writes."
          action: "Check the disk, or replace the node."

      - alert: LeatSpaceLow
        expr: leat_filesystem_free_bytes / leat_filesystem_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.path }} on {{ $labels.instance }} is over 90% full."
          action: "Trim or move logs, or add space."

      - alert: LeatDiskFull
        expr: leat_disk_full == 1 or increase(leat_disk_full_waits_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full."
          action: "Trim or move logs, or add space."

      - alert: LeatUploadsLate
        expr: leat_log_backlog == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Log {{ $labels.log }} exceeds its local bytes, because uploads are late."
          action: "Check leat-keeper on {{ $labels.instance }}, and the object store."

      - alert: LeatCompactionOverdue
        expr: leat_uncompacted_partitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions that {{ $labels.instance }} leads are not compacted in time."
          action: "leat health names them. Check leat-keeper on that host."

      - alert: LeatObjectsLost
        expr: leat_log_objects_lost == 1
        labels: {severity: critical}
        annotations:
          summary: "The object store lacks segments of log {{ $labels.log }}."
          action: "Put back the objects that leat-keeper names, or trim the log past them."
