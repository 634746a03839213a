# SPDX-License-Identifier: Apache-2.0
# Configures and starts the host's gateways. One that runs an older program or configuration restarts.
- name: Choose the gateways
  ansible.builtin.set_fact:
    leat_gateways: >-
      {{ (['sql'] if leat_sql | bool else []) + (['kv'] if leat_kv | bool else []) +
         (['kafka'] if leat_kafka | bool else []) + (['grpc'] if leat_grpc | bool else []) }}

- name: Run the gateways
  when: leat_gateways | length > 0
  block:
    - name: Copy the gateways' certificate and key
      ansible.builtin.copy: {src: "{{ item.src }}", dest: "{{ item.dest }}", owner: leat, group: leat, mode: "0400"}
      loop:
        - {src: "{{ leat_gateway_tls_cert }}", dest: /etc/leat/gateway.crt}
        - {src: "{{ leat_gateway_tls_key }}", dest: /etc/leat/gateway.key}
      when: leat_gateway_tls_cert != ''
      diff: false

    - name: Write the gateways' options
      ansible.builtin.copy:
        dest: /etc/leat/leat-{{ item }}.env
        mode: "0644"
        content: "OPTIONS={{ words | select | join(' ') }}\n"
      vars:
        metrics: "{{ lookup('vars', 'leat_' + item + '_metrics') }}"
        words:
          - "--listen {{ lookup('vars', 'leat_' + item + '_listen') }}"
          - "{{ '--metrics ' + metrics if metrics else '' }}"
          - "{{ '--tls-cert /etc/leat/gateway.crt --tls-key /etc/leat/gateway.key' if leat_gateway_tls_cert else '' }}"
          - "{{ lookup('vars', 'leat_' + item + '_options') }}"
      loop: "{{ leat_gateways }}"

    - name: Add the missing users
      ansible.builtin.shell:
        cmd: |
          gateway="runuser -u leat -- leat-{{ leat_gateways[0] }}"
          users=$($gateway user list --config /etc/leat/leat.yaml </dev/null) || exit
          if ! echo "$users" | cut -d' ' -f1 | grep -qxF -- {{ user.name | quote }}; then
            $gateway user add {{ user.name | quote }} {{ '--uid %d' % user.uid | int if 'uid' in user else '' }} \
              --config /etc/leat/leat.yaml && echo added
          fi
        stdin: "{{ user.password }}"
      vars:
        user: "{{ leat_gateway_users[item] }}"
      loop: "{{ range(leat_gateway_users | length) | list }}"
      register: leat_user
      changed_when: "'added' in leat_user.stdout"
      throttle: 1
      no_log: true

    - name: Start or restart the gateways
      ansible.builtin.shell: |
        unit=leat-{{ item }}
        pid=$(systemctl show $unit --property MainPID --value)
        began=$(systemctl show $unit --property ExecMainStartTimestamp --value --timestamp us+utc)
        systemctl is-enabled --quiet $unit || { systemctl enable $unit && echo changed; } || exit
        if [ "$(readlink "/proc/$pid/exe")" != /usr/bin/$unit ] ||
          [ -n "$(find /etc/leat -name $unit.env -newermt "$began" -o -name 'gateway.*' -newermt "$began")" ]; then
          systemctl restart $unit || { journalctl -u $unit -n 5 --no-pager >&2; exit 1; }
          echo changed
        fi
      loop: "{{ leat_gateways }}"
      register: leat_gateway
      changed_when: "'changed' in leat_gateway.stdout"
      throttle: 1
