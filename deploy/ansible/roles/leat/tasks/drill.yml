# SPDX-License-Identifier: Apache-2.0
# Starts a node and a keeper from the copy. Their units are copies of the real ones, with all drop-ins, and last until
# the next boot.
- name: Remove what an earlier drill has left
  ansible.builtin.import_tasks: end_drill.yml

- name: Check the host
  ansible.builtin.import_tasks: promotable.yml

# Only the user leat can enter /var/lib/leat, so the socket lies where all programs find it.
- name: Make the drill's node and units # noqa: risky-shell-pipe
  ansible.builtin.shell:
    cmd: |
      set -e
      drill={{ leat_data | quote }}.drill
      install -d -o leat -g leat -m 0750 "$drill"
      {{ leat_as_user }} standby promote --config /etc/leat/leat.yaml --drill "$drill" --json
      sed -i 's|^socket:.*|socket: {{ leat_drill_socket }}|' "$drill/leat.yaml"
      copy() {
        systemctl cat "$1" | sed 's/leat\(-keeper\)\?\.service/leat-drill\1.service/g'
        printf '[Service]\nExecStart=\nExecStart=%s\n' "$2"
      }
      copy leat "/usr/bin/leatd --config \"$drill/leat.yaml\"" >/run/systemd/system/leat-drill.service
      copy leat-keeper '/usr/bin/leat-keeper $OPTIONS --socket {{ leat_drill_socket }}' \
        >/run/systemd/system/leat-drill-keeper.service
    chdir: /
  register: leat_promoted
  changed_when: true

- name: Recover
  ansible.builtin.import_tasks: recover.yml
  vars: {leat_unit_name: leat-drill, leat_config: "{{ leat_data }}.drill/leat.yaml"}
