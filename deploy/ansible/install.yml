# SPDX-License-Identifier: Apache-2.0
- name: Install Leat
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install
      ansible.builtin.import_role: {name: leat, tasks_from: install}
