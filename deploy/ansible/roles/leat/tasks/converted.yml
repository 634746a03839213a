# SPDX-License-Identifier: Apache-2.0
# Fails unless the host's running node has the configuration leat_wanted.
- name: Read what the node runs
  ansible.builtin.shell: |
    set -e
    leat status --json
    began=$(systemctl show leat --property ExecMainStartTimestamp --value --timestamp us+utc)
    [ -z "$(find /etc/leat/leat.yaml -newermt "$began")" ] ||
      { echo "the node has not read its configuration: restart it" >&2; exit 1; }
    cat /etc/leat/leat.yaml
  register: leat_running
  changed_when: false
  check_mode: false

# The entries of other nodes are only hints.
- name: Require the inventory's configuration
  ansible.builtin.assert:
    that:
      - status.node == leat_id | int
      - status.net == leat_wanted.net.kind
      - status.workers | length == leat_wanted.worker.count | default(1) | int
      - file | combine(no_nodes) == leat_wanted | combine(no_nodes)
      - leat_wanted.nodes | selectattr('id', 'eq', leat_id | int) | first in file.nodes
    fail_msg: >-
      node {{ status.node }} does not run the inventory's configuration: give the host a new leat_id,
      and leat_replaces: {{ status.node }}
    quiet: true
  vars:
    status: "{{ leat_running.stdout_lines[0] | from_json }}"
    file: "{{ leat_running.stdout_lines[1:] | join('\n') | from_yaml }}"
    no_nodes: {nodes: []}
