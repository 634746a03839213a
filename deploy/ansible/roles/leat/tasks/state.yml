# SPDX-License-Identifier: Apache-2.0
# Sets leat_host to the object that state.sh prints. It stays undefined if the host does not answer.
- name: Read what the host is
  ansible.builtin.command:
    argv: [sh, -s, "{{ leat_data }}"]
    stdin: "{{ lookup('file', 'state.sh') }}"
  register: leat_state
  changed_when: false
  check_mode: false

- name: Note the host's state
  ansible.builtin.set_fact: {leat_host: "{{ leat_state.stdout | from_json }}"}
  when: leat_state.rc | default(1) == 0
