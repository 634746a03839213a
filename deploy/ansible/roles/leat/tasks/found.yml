# SPDX-License-Identifier: Apache-2.0
# A founder that is formatted a second time would be refused by the others.
- name: Form the cluster
  when: leat_founder and not leat_formatted
  block:
    - name: Refuse to format a founder of a cluster that has run
      ansible.builtin.assert:
        that: groups.leat | map('extract', hostvars) | selectattr('leat_has_run') | list | length == 0
        fail_msg: "node {{ leat_id }} has lost its data: give the host a new leat_id, and leat_replaces: {{ leat_id }}"
        quiet: true
    - name: Configure
      ansible.builtin.import_tasks: configure.yml
      vars:
        leat_listed: >-
          {{ groups.leat | map('extract', hostvars) | selectattr('leat_founder') |
          map(attribute='inventory_hostname') }}
    - name: Format
      ansible.builtin.import_tasks: format.yml
