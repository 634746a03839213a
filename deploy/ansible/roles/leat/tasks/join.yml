# SPDX-License-Identifier: Apache-2.0
# Every step can be repeated, so a second run continues an interrupted one.
- name: Join the cluster
  when: not leat_formatted
  vars:
    leat_members: >-
      {{ groups.leat | map('extract', hostvars) | selectattr('leat_formatted') |
         map(attribute='inventory_hostname') }}
  block:
    - name: Require a running node
      ansible.builtin.assert:
        that: leat_members | length > 0
        fail_msg: "no host of the inventory runs a node: run cluster.yml first"
        quiet: true
    - name: Configure
      ansible.builtin.import_tasks: configure.yml
      vars: {leat_listed: "{{ groups.leat }}"}
    - name: Register the node
      ansible.builtin.command:
        argv: >-
          {{ ['leat', 'node'] + (['replace', leat_replaces | string] if leat_replaces | int > 0 else
                                 ['add', '--client'] if 'leat_clients' in group_names else ['add']) +
             [leat_ip, '--id', leat_id | string, '--json'] + (['--rack', leat_rack | string] if leat_rack else []) }}
      delegate_to: "{{ leat_members | first | default(inventory_hostname) }}"
      register: leat_registered
      changed_when: true
    - name: Format
      ansible.builtin.import_tasks: format.yml
      vars: {leat_token: "{{ (leat_registered.stdout | from_json).token }}"}

- name: Start
  ansible.builtin.import_tasks: start.yml

- name: Wait until the node has reached the cluster
  ansible.builtin.command: leat tail-position 0
  register: leat_reached
  until: leat_reached.rc == 0
  retries: "{{ leat_health_seconds | int // 5 }}"
  delay: 1
  changed_when: false

- name: Wait until the node has its replicas
  ansible.builtin.command:
    argv: [leat, node, wait, "{{ leat_id }}", --timeout, "{{ leat_move_timeout }}"]
  changed_when: false
