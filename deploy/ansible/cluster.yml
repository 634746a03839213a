# SPDX-License-Identifier: Apache-2.0
# Forms a new cluster from the hosts that have neither leat_joins nor leat_replaces, and are not in
# the group leat_clients.
- name: Form the cluster
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Survey
      ansible.builtin.import_role: {name: leat, tasks_from: survey}
    - name: Found
      ansible.builtin.import_role: {name: leat, tasks_from: found}
    - name: Start
      ansible.builtin.import_role: {name: leat, tasks_from: start}
      when: leat_founder
