# SPDX-License-Identifier: Apache-2.0
# Converts one host, from the step at which convertible.yml has found it. A host that is converted
# already only waits for its replicas.
- name: Retire the old node
  ansible.builtin.include_tasks: retire.yml
  when: leat_holds | int not in [0, leat_id | int]

- name: Correct a new node that has not joined
  when: leat_holds | int == leat_id | int and leat_states[leat_id | int] == 'joining'
  block:
    - name: Configure
      ansible.builtin.include_tasks: configure.yml
      vars: {leat_listed: "{{ groups.leat }}"}
    - name: Forget failed starts
      ansible.builtin.shell: "! systemctl is-failed --quiet leat || systemctl reset-failed leat"
      changed_when: false
    - name: Restart
      ansible.builtin.include_tasks: restart.yml

# The old node has left, so the new one is added.
- name: Join
  ansible.builtin.import_tasks: join.yml
  vars: {leat_replaces: 0}

- name: Note that the host has a node
  ansible.builtin.set_fact: {leat_formatted: true}

- name: Gateways
  ansible.builtin.import_tasks: gateways.yml
