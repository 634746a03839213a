# SPDX-License-Identifier: Apache-2.0
# A node that gets SIGTERM first hands its leadership over.
- name: See whether the node runs an older program, unit or configuration
  ansible.builtin.shell: |
    pid=$(systemctl show leat --property MainPID --value)
    began=$(systemctl show leat --property ExecMainStartTimestamp --value --timestamp us+utc)
    if [ "$(readlink "/proc/$pid/exe")" != /usr/bin/leatd ]; then echo /usr/bin/leatd; fi
    find /etc/leat/leat.yaml /etc/systemd/system/leat.service.d -newermt "$began" 2>/dev/null || true
  register: leat_outdated
  changed_when: false

- name: Restart the node
  ansible.builtin.systemd: {name: leat, state: restarted, daemon_reload: true}
  when: leat_outdated.stdout != ''
