# SPDX-License-Identifier: Apache-2.0
# leat_listed: the hosts for `nodes`. A running node reads the file at its next start.
- name: Install the certificates
  ansible.builtin.import_tasks: certificates.yml
  when: leat_encrypt | bool

- name: Write the configuration
  ansible.builtin.template:
    src: leat.yaml.j2
    dest: /etc/leat/leat.yaml
    mode: "0644"
    validate: leatd --check --config %s

- name: Write the keeper's options
  ansible.builtin.copy:
    content: >
      OPTIONS={{ '--socket ' + leat_settings.socket if leat_settings.socket is defined else '' }}
      {{ '--metrics ' + leat_keeper_metrics if leat_keeper_metrics else '' }} {{ leat_keeper_options }}
    dest: /etc/leat/leat-keeper.env
    mode: "0644"
  register: leat_keeper_file

# The systemd module has no try-restart.
- name: Restart a running keeper with them # noqa: command-instead-of-module no-handler
  ansible.builtin.command: systemctl try-restart leat-keeper
  when: leat_keeper_file is changed
  changed_when: true
