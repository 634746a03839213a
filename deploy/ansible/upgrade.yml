# SPDX-License-Identifier: Apache-2.0
# Installs the packages and the inventory's configuration, and restarts one node at a time. The play
# stops at the first node before or after which the cluster is not healthy.
- name: Upgrade one node at a time
  hosts: leat
  become: true
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Survey
      ansible.builtin.import_role: {name: leat, tasks_from: survey}
    - name: Check before
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}
    - name: Install
      ansible.builtin.import_role: {name: leat, tasks_from: install}
    - name: Configure
      ansible.builtin.import_role: {name: leat, tasks_from: configure}
      vars: {leat_listed: "{{ groups.leat }}"}
    - name: Restart
      ansible.builtin.import_role: {name: leat, tasks_from: restart}
    - name: Check after
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}
    - name: Gateways
      ansible.builtin.import_role: {name: leat, tasks_from: gateways}
