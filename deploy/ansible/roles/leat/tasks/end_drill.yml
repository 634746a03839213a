# SPDX-License-Identifier: Apache-2.0
- name: Stop and delete a drill
  ansible.builtin.shell: |
    set -e
    for unit in leat-drill-keeper leat-drill; do
      [ -e /run/systemd/system/$unit.service ] || continue
      systemctl stop $unit
      systemctl reset-failed $unit 2>/dev/null || true
      rm /run/systemd/system/$unit.service
      systemctl daemon-reload
      echo changed
    done
    if pidof leatd >/dev/null; then echo "a node runs that no playbook has started: stop it" >&2; exit 1; fi
    for path in {{ leat_data | quote }}.drill {{ leat_arenas | quote }}/drill {{ leat_drill_socket }}; do
      if [ -e "$path" ]; then rm -r "$path"; echo changed; fi
    done
  when: not leat_host.is_promoted
  register: leat_drill_ended
  changed_when: "'changed' in leat_drill_ended.stdout"
