# SPDX-License-Identifier: Apache-2.0
# Makes the old site the standby of the promoted one. List the promoted hosts as the group leat, and the old ones as
# leat_standby, with higher ids. It deletes the old nodes of the hosts in -e leat_wipe=HOST,...
# Then switch.yml moves the cluster back.
- name: Delete the old site's nodes
  hosts: "{{ ['leat'] + groups.leat_standby | default([]) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role: {name: leat, tasks_from: two_sites}
    - name: Require both sites
      ansible.builtin.import_role: {name: leat, tasks_from: every_host}
      vars: {leat_needed: "{{ leat_main_hosts + leat_standby_hosts }}"}
    - name: Check the main site
      ansible.builtin.include_role: {name: leat, tasks_from: main_site}
      when: inventory_hostname in leat_main_hosts
    - name: Check its health
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}
      when: inventory_hostname in leat_server_hosts
    - name: Delete
      ansible.builtin.include_role: {name: leat, tasks_from: wipe}
      when: inventory_hostname in leat_standby_hosts

- name: Run the standby
  import_playbook: standby.yml
