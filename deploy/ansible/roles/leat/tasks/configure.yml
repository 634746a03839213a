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
