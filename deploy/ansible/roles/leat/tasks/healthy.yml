# SPDX-License-Identifier: Apache-2.0
# leat health accepts a replica that lags by a few seconds.
# leat tail-position returns when this node's replica has caught up.
# The pipe needs no pipefail, because Python fails without the JSON.
- name: Wait until the cluster is healthy and this node has caught up # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    set -e
    leat health
    logs=$(leat status --json | python3 -c 'import json, sys
    print(*(log["log"] for log in json.load(sys.stdin)["logs"] if not log["mirror"]))')
    for log in $logs; do leat tail-position "$log" >/dev/null; done
  register: leat_health
  until: leat_health.rc == 0
  retries: "{{ leat_health_seconds | int // 2 }}"
  delay: 2
  changed_when: false
