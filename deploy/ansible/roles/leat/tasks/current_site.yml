# SPDX-License-Identifier: Apache-2.0
# Refuses a host of the group leat on which no node may start: one of a site that a standby has taken over from, and
# one of a standby. Ids only rise, so a promoted node with a higher id means that this site is the old one.
- name: Check the sites
  ansible.builtin.include_tasks: two_sites.yml
  when: leat_standby_hosts | length > 0

- name: Read the host's state
  ansible.builtin.import_tasks: state.yml

# Another controller may have made the promotion. A standby that is down must not delay a repair of the main site.
- name: Ask the standby's hosts whether they are promoted # noqa: ignore-errors
  ansible.builtin.command:
    argv: [sh, -s, "{{ hostvars[item].leat_data_dir | default('/var/lib/leat/data') }}"]
    stdin: "{{ lookup('file', 'state.sh') }}"
  delegate_to: "{{ item }}"
  loop: "{{ leat_standby_hosts }}"
  register: leat_standby_answers
  run_once: true
  ignore_unreachable: true
  ignore_errors: true
  changed_when: false
  check_mode: false

- name: Refuse a host of an old site or of a standby
  ansible.builtin.assert:
    that: problems | trim == ''
    fail_msg: "{{ problems | trim }}"
    quiet: true
  vars:
    promoted: >-
      {{ leat_standby_answers.results | default([]) | selectattr('rc', 'defined') | selectattr('rc', 'eq', 0) |
         map(attribute='stdout') | map('from_json') | selectattr('is_promoted') | map(attribute='id') | list }}
    problems: |
      {% if leat_id | int < (promoted + [leat_promoted_from | int]) | max %}
      a standby has taken over from node {{ leat_id }}, which must stay off: list the promoted hosts as the group leat
      {{- '' if promoted else ' (see ' + leat_promotion_file + ')' }}
      {% elif leat_host.unit == 'masked' %}
      leat.service is masked, as on a site that a standby has taken over from: run failback.yml to reuse the host
      {% elif leat_host.has_copy and not leat_host.has_recovered %}
      the host has a standby's copy: list it in leat_standby until switch.yml or promote.yml has succeeded
      {% endif %}
