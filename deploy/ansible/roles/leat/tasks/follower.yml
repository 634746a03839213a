# SPDX-License-Identifier: Apache-2.0
# Installs and configures a standby host, and runs its follower.
- name: Read the host's state
  ansible.builtin.import_tasks: state.yml

- name: Refuse a host that has a node
  ansible.builtin.assert:
    that: not (leat_host.has_node or leat_host.is_promoted or leat_host.unit in ['enabled', 'masked'])
    fail_msg: >-
      {{ 'the host is promoted: list its site as the group leat'
         if leat_host.is_promoted and leat_host.id == leat_id | int else
         'the host has node %d: if that belongs to an old site, run failback.yml' % leat_host.id }}
    quiet: true

- name: Look for the CA
  ansible.builtin.import_tasks: authority.yml

- name: Install
  ansible.builtin.import_tasks: install.yml

- name: Tune
  ansible.builtin.include_tasks: tune.yml
  when: leat_tunes | default(false)

- name: Configure
  ansible.builtin.import_tasks: configure.yml
  vars: {leat_listed: "{{ leat_standby_hosts }}"}

- name: Create the directories of the copy and of the future node
  ansible.builtin.file: {path: "{{ item }}", state: directory, owner: leat, group: leat, mode: "0700"}
  loop: ["{{ leat_data }}", "{{ leat_data }}.standby"]

- name: Run the follower
  ansible.builtin.import_tasks: standby_unit.yml
  vars:
    leat_unit_name: leat-standby-follow
    leat_allowed: "{{ leat_standby_hosts[1:] if inventory_hostname == leat_standby_hosts[0] else [] }}"
    leat_options: --from {{ leat_followed }} {{ leat_follower_options }}
