# SPDX-License-Identifier: Apache-2.0
# Alert rules for replicated services. Their metrics come from leat-keeper.
groups:
  - name: leat-services
    rules:
      - alert: LeatServiceStopped
        expr: max by (job, service, problem) (leat_service_problem{problem=~"halted|failed|unserved|full|stalled"}) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.service }} is {{ $labels.problem }}."
          action: "Run leat service info, which names the cause."

      - alert: LeatServiceImpaired
        expr: max by (job, service, problem) (leat_service_problem{problem!~"halted|failed|unserved|full|stalled"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.service }} has the problem {{ $labels.problem }}."
          action: "Run leat service info, which names the cause."

      - alert: LeatServiceSaturated
        expr: max by (job, service) (leat_service_busy_ratio) >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.service }} is busy for {{ $value | humanizePercentage }} of the time."
          action: "Run leat service info. Make its handler faster, or divide its work among several services."

      - alert: LeatServiceWithoutStandby
        expr: max by (job, service) (leat_service_processes) < 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Service {{ $labels.service }} has fewer than two processes."
          action: "Start a process on another host."
