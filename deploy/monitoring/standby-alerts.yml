# SPDX-License-Identifier: Apache-2.0
# Rules for a standby site. Their metrics come from leat standby follow and leat standby serve.
# The first two together fire whenever leat_standby_ready stays 0.
# LeatNodeDown of alerts.yml fires if one of those does not answer.
groups:
  - name: leat-standby
    rules:
      - alert: LeatStandbyBehind
        expr: leat_standby_cut_age_seconds and ignoring (fault) leat_standby_fault{fault="old"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A promotion of {{ $labels.instance }} would lose {{ $value | humanizeDuration }} of records."
          action: "Run leat standby status there: it says what delays the next cut."

      - alert: LeatStandbyUnusable
        expr: leat_standby_fault{fault!="old"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready to take over: {{ $labels.fault }}."
          action: "Run leat standby status there."

      - alert: LeatStandbyRefused
        expr: increase(leat_standby_server_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing a follower."
          action: "Read the server's log, and compare its --allow with the follower's certificate."
