# SPDX-License-Identifier: Apache-2.0
# Replaces each host's node by a new one on the same host, with other cards, cores or workers. Give
# the host a new leat_id, and its old one as leat_replaces. A second run continues an interrupted one.
- name: Check that the conversion can work
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Survey
      ansible.builtin.import_role: {name: leat, tasks_from: survey}
      vars: {leat_converting: true}
    - name: Check the cluster and the hosts
      ansible.builtin.import_role: {name: leat, tasks_from: convertible}

- name: Convert one host at a time
  hosts: leat
  become: true
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Convert
      ansible.builtin.import_role: {name: leat, tasks_from: convert}

- name: Check the result
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the nodes
      ansible.builtin.import_role: {name: leat, tasks_from: converted}
    - name: Check the cluster
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}

- name: Run the standby
  import_playbook: standby.yml
  vars: {leat_if_listed: true}
