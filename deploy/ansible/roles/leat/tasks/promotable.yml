# SPDX-License-Identifier: Apache-2.0
# A promotion ends the following for good, so no host begins unless all can. Exit code 5 means damage, which a peer
# repairs afterwards. leat_accepts_damage accepts that.
- name: Check that the host can be promoted
  ansible.builtin.command:
    cmd: "{{ leat_as_user }} standby status --config /etc/leat/leat.yaml"
    chdir: /
  register: leat_promotable
  when: not leat_host.is_promoted
  changed_when: false
  failed_when: leat_promotable.rc not in ([0, 5] if leat_accepts_damage | default(false) else [0])
