# SPDX-License-Identifier: Apache-2.0
# A promotion ends the following for good, so no host begins unless all can. The status also fails for an old cut or a
# stopped follower, which a disaster or an interrupted switch brings. So its field `promotable` decides.
# Exit code 5 means damage. leat_accepts_damage accepts that if a host without damage can supply the records, or with
# leat_accept_loss.
- name: Ask whether the host can be promoted
  ansible.builtin.command:
    cmd: "{{ leat_as_user }} standby status --config /etc/leat/leat.yaml --json"
    chdir: /
  register: leat_promotable
  changed_when: false
  failed_when: false

- name: Require that
  ansible.builtin.assert:
    that: >-
      ((leat_promotable.stdout or '{}') | from_json).promotable | default(false) or
      (leat_promotable.rc == 5 and accepts | bool)
    fail_msg: >-
      {{ leat_promotable.stderr }}{{ '. No host is whole: give -e leat_accept_loss=true to lose the damaged records'
                                     if leat_promotable.rc == 5 and leat_accepts_damage | default(false) else '' }}
    quiet: true
  vars:
    codes: "{{ leat_standby_hosts | map('extract', hostvars, ['leat_promotable', 'rc']) }}"
    accepts: >-
      {{ leat_accepts_damage | default(false) and (leat_accept_loss | bool or codes | reject('eq', 5) | list != []) }}
  when: not leat_host.is_promoted or leat_promotable.rc == 5
