# SPDX-License-Identifier: Apache-2.0
# Adds the hosts that have leat_joins or leat_replaces, one at a time. Remove a replaced host from the
# inventory first.
- name: Survey the hosts
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Survey
      ansible.builtin.import_role: {name: leat, tasks_from: survey}

- name: Add and replace nodes
  hosts: leat
  become: true
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Join
      ansible.builtin.import_role: {name: leat, tasks_from: join}
      when: not leat_founder
