# SPDX-License-Identifier: Apache-2.0
- name: Create the data directory
  ansible.builtin.command:
    argv: [install, -d, -o, leat, -g, leat, -m, "0700", "{{ leat_data_dir }}"]
    creates: "{{ leat_data_dir }}"

- name: Format the node
  ansible.builtin.command:
    argv: >-
      {{ ['runuser', '-u', 'leat', '--', 'leat', 'format', '--config', '/etc/leat/leat.yaml'] +
         (['--join', leat_token] if leat_token is defined else []) }}
    chdir: /
    creates: "{{ leat_data_dir }}/identity"
