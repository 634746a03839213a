# SPDX-License-Identifier: Apache-2.0
# Installs the packages and the inventory's configuration, and restarts one node at a time. The play
# stops at the first node before or after which the cluster is not healthy. The gateways restart after
# the last node. A standby comes first, because it stores no cut that is newer than its programs.
- name: Upgrade the standby
  hosts: "{{ groups.leat_standby | default([]) }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role: {name: leat, tasks_from: two_sites}
    - name: Followers
      ansible.builtin.import_role: {name: leat, tasks_from: follower}

- name: Upgrade one node at a time
  hosts: leat
  become: true
  any_errors_fatal: true
  serial: 1
  tasks:
    - name: Survey
      ansible.builtin.import_role: {name: leat, tasks_from: survey}
    - name: Refuse a release that an upgraded node would refuse as its peer
      ansible.builtin.shell: |
        version=$(leatd --version) || exit
        dpkg --compare-versions "${version#leatd }" ge 0.6.0 && exit
        echo "$version cannot be upgraded one node at a time: see 'From before 0.6.0' in upgrades.md" >&2
        exit 1
      changed_when: false
      check_mode: false
    - name: Check before
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}
    - name: Install
      ansible.builtin.import_role: {name: leat, tasks_from: install}
    - name: Configure
      ansible.builtin.import_role: {name: leat, tasks_from: configure}
      vars: {leat_listed: "{{ groups.leat }}"}
    - name: Restart
      ansible.builtin.import_role: {name: leat, tasks_from: restart}
    - name: Check after
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}

- name: Upgrade the gateways
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Gateways
      ansible.builtin.import_role: {name: leat, tasks_from: gateways}

- name: Upgrade the standby's servers
  hosts: "{{ groups.leat_standby + ['leat'] if groups.leat_standby | default([]) else [] }}"
  become: true
  any_errors_fatal: true
  tasks:
    - name: Servers
      ansible.builtin.import_role: {name: leat, tasks_from: server}
      when: inventory_hostname in leat_server_hosts
    - name: Check the standby
      ansible.builtin.import_role: {name: leat, tasks_from: following}
      when: inventory_hostname in leat_standby_hosts
