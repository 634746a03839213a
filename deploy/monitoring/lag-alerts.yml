# SPDX-License-Identifier: Apache-2.0
# Example rules for consumers and groups. Their metrics come from leat-keeper. Choose a limit that suits your topics.
groups:
  - name: leat-lag
    rules:
      - alert: LeatConsumerBehind
        expr: max without (instance) (leat_consumer_lag_records) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} is {{ $value }} records behind in {{ $labels.topic }}{{ $labels.log }}."
          action: "Check that its members run: leat group ls, or leat consumer ls."

      - alert: LeatConsumerMissesRecords
        expr: max without (instance) (leat_consumer_trimmed_records) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} records of {{ $labels.topic }}{{ $labels.log }} were trimmed before {{ $labels.name }}
            read them.
          action: "Check that its members run, or raise the retention. Delete it if it is no longer used."

      - alert: LeatConsumerLagUnknown
        expr: leat_consumer_lag_unknown > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot measure the lag of some consumers or groups."
          action: "Run leat health, and delete the consumers and groups that are no longer used."
