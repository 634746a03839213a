# SPDX-License-Identifier: Apache-2.0
# leat_needed: the hosts without which the play must not run.
- name: Require every host
  ansible.builtin.assert:
    that: leat_needed | reject('in', ansible_play_hosts) | list | length == 0
    fail_msg: "do not use --limit to leave out {{ leat_needed | reject('in', ansible_play_hosts) | join(', ') }}"
    quiet: true
  run_once: true
