# SPDX-License-Identifier: Apache-2.0
# Replaces nodes: give the new host leat_replaces, and remove the old one from the inventory.
- import_playbook: install.yml
- import_playbook: tune.yml
- import_playbook: join.yml
- import_playbook: gateways.yml
- name: Run the standby
  import_playbook: standby.yml
  vars: {leat_if_listed: true}
