# SPDX-License-Identifier: Apache-2.0
- name: Wait for a new cut from which the host could be promoted
  ansible.builtin.command:
    argv: [python3, "-", "{{ leat_health_seconds }}", "{{ leat_followed }}"]
    stdin: "{{ lookup('file', 'following.py') }}"
  changed_when: false
