# SPDX-License-Identifier: Apache-2.0
# Fails unless the host is the standby host that the inventory says, or has been promoted as that.
- name: Read the host's state
  ansible.builtin.import_tasks: state.yml

- name: Require a standby host
  ansible.builtin.assert:
    that:
      - leat_host.id == leat_id | int and leat_host.cluster == leat_cluster | lower
      - leat_host.unit != 'masked'
      - leat_host.is_promoted or (leat_host.has_copy and not leat_host.has_node)
    fail_msg: "the host is not set up as standby host {{ leat_id }}: correct the inventory, or run standby.yml"
    quiet: true
