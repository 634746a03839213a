# SPDX-License-Identifier: Apache-2.0
# Runs leat_unit_name with leat_options, and lets the hosts leat_allowed follow it with their present certificates.
# A process with an older program or configuration restarts.
- name: Write the options of {{ leat_unit_name }}
  ansible.builtin.copy:
    dest: /etc/leat/{{ leat_unit_name }}.env
    mode: "0644"
    content: "OPTIONS={{ words | map('trim') | select | join(' ') }}\n"
  vars:
    allow: >-
      {% for id in leat_allowed | map('extract', hostvars, 'leat_id') -%}
      {% set names = lookup('pipe', 'openssl x509 -noout -ext subjectAltName -in ' +
                            ('%s/node%s.crt' % (leat_certificates, id)) | quote) -%}
      {{ id }}:{{ names | regex_findall('leat://[^/]+/[0-9]+/([0-9]+)') | first }}{{ '' if loop.last else ',' }}
      {%- endfor %}
    words:
      - "{{ leat_options }}"
      - "{{ '--listen :%s --allow %s' % (leat_standby_port, allow) if leat_allowed else '' }}"
      - "{{ '--metrics ' + leat_standby_metrics if leat_standby_metrics else '' }}"

- name: Start or restart {{ leat_unit_name }}
  ansible.builtin.shell: |
    unit={{ leat_unit_name }}
    pid=$(systemctl show $unit --property MainPID --value)
    began=$(systemctl show $unit --property ExecMainStartTimestamp --value --timestamp us+utc)
    systemctl is-enabled --quiet $unit || { systemctl enable $unit && echo changed; } || exit
    if [ "$(readlink "/proc/$pid/exe")" != /usr/bin/leat ] ||
      [ -n "$(cd /etc/leat && find $unit.env leat.yaml ca.crt node.crt -newermt "$began")" ]; then
      systemctl restart $unit && echo changed
    fi
  register: leat_started
  changed_when: "'changed' in leat_started.stdout"
