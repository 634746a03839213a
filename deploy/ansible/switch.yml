# SPDX-License-Identifier: Apache-2.0
# Makes the standby the cluster, without loss. Stop your own programs first. The main site's nodes stay off for good.
# A second run continues an interrupted one.
- name: Switch to the standby
  hosts: "{{ ['leat'] + groups.leat_standby | default([]) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role: {name: leat, tasks_from: two_sites}
    - name: Require both sites
      ansible.builtin.import_role: {name: leat, tasks_from: every_host}
      vars: {leat_needed: "{{ leat_main_hosts + leat_standby_hosts }}"}
    - name: Check the sites
      ansible.builtin.import_role: {name: leat, tasks_from: switchable}
    - name: Stop the main site
      ansible.builtin.import_role: {name: leat, tasks_from: hand_over}
    - name: Keep it off
      ansible.builtin.import_role: {name: leat, tasks_from: keep_off}
      when: inventory_hostname in leat_main_hosts

- name: Promote the standby
  hosts: leat_standby
  become: true
  any_errors_fatal: true
  tasks:
    - name: Promote
      ansible.builtin.import_role: {name: leat, tasks_from: promote}
