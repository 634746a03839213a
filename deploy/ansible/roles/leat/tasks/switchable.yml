# SPDX-License-Identifier: Apache-2.0
# Runs on both sites, and refuses a switch that cannot work. It ends a drill, and changes nothing else.
- name: Check the main site
  when: inventory_hostname in leat_main_hosts
  block:
    - name: Read the host's state
      ansible.builtin.import_tasks: state.yml
    - name: Require the inventory's node
      ansible.builtin.assert:
        that: leat_host.has_node and leat_host.id == leat_id | int and leat_host.cluster == leat_cluster | lower
        fail_msg: "the host does not have node {{ leat_id }} of cluster {{ leat_cluster }}: correct the inventory"
        quiet: true
    - name: Ask for the cluster's nodes
      ansible.builtin.command: leat node ls --json
      register: leat_asked
      when: leat_host.runs
      changed_when: false
    - name: Refuse a node that the playbook could not stop
      ansible.builtin.assert:
        that: strangers | length == 0
        fail_msg: "the group leat lacks node {{ strangers | join(', ') }}: list its host, or remove the node"
        quiet: true
      vars:
        strangers: "{{ (leat_asked.stdout | from_json).nodes | map(attribute='id') | reject('in', leat_main_ids) }}"
      when: leat_host.runs

- name: Check the standby
  when: inventory_hostname in leat_standby_hosts
  block:
    - name: Check the host
      ansible.builtin.import_tasks: standby_site.yml
    - name: End a drill
      ansible.builtin.import_tasks: end_drill.yml
    - name: Check the copy
      ansible.builtin.import_tasks: promotable.yml
