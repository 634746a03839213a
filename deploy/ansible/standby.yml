# SPDX-License-Identifier: Apache-2.0
# Sets up the hosts of the group leat_standby as a standby site, and a server beside each node that has replicas.
# The other playbooks import it with leat_if_listed, and then it does nothing without that group.
- name: Run the standby
  hosts: "{{ groups.leat_standby | default([]) + ['leat'] if groups.leat_standby | default([]) or
             not leat_if_listed | default(false) else [] }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role: {name: leat, tasks_from: two_sites}
    - name: Check the main site
      ansible.builtin.include_role: {name: leat, tasks_from: main_site}
      when: inventory_hostname in leat_main_hosts
    - name: Followers
      ansible.builtin.include_role: {name: leat, tasks_from: follower}
      vars: {leat_tunes: true}
      when: inventory_hostname in leat_standby_hosts
    - name: Servers
      ansible.builtin.include_role: {name: leat, tasks_from: server}
      when: inventory_hostname in leat_server_hosts
    - name: Check the standby
      ansible.builtin.include_role: {name: leat, tasks_from: following}
      when: inventory_hostname in leat_standby_hosts
