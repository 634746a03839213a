# SPDX-License-Identifier: Apache-2.0
- name: Tune the hosts
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Tune
      ansible.builtin.import_role: {name: leat, tasks_from: tune}
