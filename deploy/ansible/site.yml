# SPDX-License-Identifier: Apache-2.0
# From bare hosts to a healthy cluster. It restarts no running node: upgrade.yml does that.
- import_playbook: install.yml
- import_playbook: tune.yml
- import_playbook: cluster.yml
- import_playbook: join.yml
- import_playbook: gateways.yml

- name: Check the cluster
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check
      ansible.builtin.import_role: {name: leat, tasks_from: healthy}

- name: Run the standby
  import_playbook: standby.yml
  vars: {leat_if_listed: true}
