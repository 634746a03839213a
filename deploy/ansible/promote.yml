# SPDX-License-Identifier: Apache-2.0
# Makes the standby the cluster after a disaster. Records behind its cut are lost. It needs -e leat_main_is_off=true.
# Run it again when a host of the old site returns: it then stops that host's node for good.
- name: Check the standby
  hosts: "{{ groups.leat_standby | default([]) or 'leat' }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role: {name: leat, tasks_from: two_sites}
    - name: Require the confirmation
      ansible.builtin.assert:
        that: leat_main_is_off | bool
        fail_msg: >-
          make sure that every node of the main site is off and stays off, and then add -e leat_main_is_off=true.
          If that site still works, run switch.yml
        quiet: true
    - name: Require the whole standby
      ansible.builtin.import_role: {name: leat, tasks_from: every_host}
      vars: {leat_needed: "{{ leat_standby_hosts }}"}
    - name: Check the hosts
      ansible.builtin.import_role: {name: leat, tasks_from: standby_site}

- name: Look for hosts of the main site that still answer
  hosts: leat
  become: true
  ignore_unreachable: true
  ignore_errors: true
  tasks:
    - name: Read the host's state
      ansible.builtin.import_role: {name: leat, tasks_from: state}

- name: Check that the promotion can work
  hosts: leat_standby
  become: true
  any_errors_fatal: true
  tasks:
    - name: Refuse while a node of the main site runs
      ansible.builtin.assert:
        that: running | length == 0 or leat_standby_states | selectattr('is_promoted') | list | length > 0
        fail_msg: >-
          a node still runs on {{ running | join(', ') }}: run switch.yml, or run
          `systemctl disable --now leat leat-standby-serve` there
        quiet: true
      vars:
        running: >-
          {{ leat_main_hosts | map('extract', hostvars) | selectattr('leat_host', 'defined') |
             selectattr('leat_host.runs') | map(attribute='inventory_hostname') | list }}
    - name: End a drill
      ansible.builtin.import_role: {name: leat, tasks_from: end_drill}
    - name: Check the copy
      ansible.builtin.import_role: {name: leat, tasks_from: promotable}
      vars: {leat_accepts_damage: true}

- name: Keep off the hosts that answer
  hosts: leat
  become: true
  ignore_unreachable: true
  tasks:
    - name: Keep the node off
      ansible.builtin.import_role: {name: leat, tasks_from: keep_off}
      when:
        - leat_host is defined and leat_host.cluster == leat_cluster | lower
        - leat_host.id < leat_standby_ids | min and leat_host.has_node

- name: Promote the standby
  hosts: leat_standby
  become: true
  any_errors_fatal: true
  tasks:
    - name: Promote
      ansible.builtin.import_role: {name: leat, tasks_from: promote}
