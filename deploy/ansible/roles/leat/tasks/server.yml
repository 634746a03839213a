# SPDX-License-Identifier: Apache-2.0
# Runs the server beside a node that has replicas.
- name: Run the server
  ansible.builtin.import_tasks: standby_unit.yml
  vars:
    leat_unit_name: leat-standby-serve
    leat_allowed: "{{ leat_standby_hosts[:1] }}"
    leat_options: "{{ leat_server_options }}"
