# SPDX-License-Identifier: Apache-2.0
# With one node down, every commit needs the others. So a slow disk or link that delays nothing now would then.
- name: Wait for a healthy cluster without warnings, unless leat_ignore_warnings is set
  ansible.builtin.import_tasks: healthy.yml
  vars: {leat_strict: "{{ not leat_ignore_warnings | bool }}"}
