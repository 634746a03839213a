# SPDX-License-Identifier: Apache-2.0
- name: Start the node
  ansible.builtin.systemd: {name: leat, enabled: true, state: started}
