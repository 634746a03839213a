# SPDX-License-Identifier: Apache-2.0
# Starts a cluster from the standby's copy, while the main site and the copying go on. It leaves a running drill as
# it is. With -e leat_end_drill=true, it stops the drill and deletes its files.
- name: Run or end a drill
  hosts: "{{ groups.leat_standby | default([]) or 'leat' }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role: {name: leat, tasks_from: two_sites}
    - name: Require the whole standby
      ansible.builtin.import_role: {name: leat, tasks_from: every_host}
      vars: {leat_needed: "{{ leat_standby_hosts }}"}
    - name: Check the standby
      ansible.builtin.import_role: {name: leat, tasks_from: standby_site}
    - name: Refuse a promoted host
      ansible.builtin.assert:
        that: not leat_host.is_promoted
        fail_msg: "the host is promoted: list its site as the group leat"
        quiet: true

    - name: End the drill
      ansible.builtin.import_role: {name: leat, tasks_from: end_drill}
      when: leat_end_drill | bool

    - name: Run the drill
      when: not leat_end_drill | bool
      block:
        - name: Start
          ansible.builtin.include_role: {name: leat, tasks_from: drill}
          when: leat_standby_states | map(attribute='drills') is not all
        - name: Check the drill's cluster
          ansible.builtin.import_role: {name: leat, tasks_from: healthy}
          environment: {LEAT_SOCKET: "{{ leat_drill_socket }}"}
        - name: Say how to use it
          ansible.builtin.debug:
            msg: Test with LEAT_SOCKET={{ leat_drill_socket }}. Then run drill.yml -e leat_end_drill=true.
