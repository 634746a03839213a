# SPDX-License-Identifier: Apache-2.0
# Stops everything on a host of the old site. The mask keeps a boot, a playbook and systemctl from starting its node.
- name: Stop and disable the units, and mask the node # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    set -e
    loaded=$(systemctl list-units --all --plain --no-legend {{ leat_user_units }} | awk '$2 == "loaded" {print $1}')
    for unit in $loaded leat-standby-serve leat-keeper leat; do
      if systemctl is-active $unit | grep -qvx -e inactive -e failed; then systemctl stop $unit; echo changed; fi
      if [ "$(systemctl is-enabled $unit)" = enabled ]; then systemctl disable $unit; echo changed; fi
    done
    if [ "$(systemctl is-enabled leat)" != masked ]; then systemctl mask leat; echo changed; fi
    sync --file-system /etc/systemd/system
  register: leat_kept_off
  changed_when: "'changed' in leat_kept_off.stdout"
