# SPDX-License-Identifier: Apache-2.0
# Adds nodes: give each new host leat_joins, or list it in the group leat_clients.
- import_playbook: install.yml
- import_playbook: tune.yml
- import_playbook: join.yml
- import_playbook: gateways.yml
- name: Run the standby
  import_playbook: standby.yml
  vars: {leat_if_listed: true}
