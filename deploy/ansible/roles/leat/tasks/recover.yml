# SPDX-License-Identifier: Apache-2.0
# Makes one cluster of the promoted data directories, and starts it as leat_unit_name with leat_config.
# leat_promoted has the output of leat standby promote. No node starts before all have stored the same plan.
- name: Make the node's report
  ansible.builtin.shell:
    cmd: |
      set -e
      folder=$(runuser -u leat -- mktemp -d)
      trap 'rm -r "$folder"' EXIT
      {{ leat_as_user }} recover --config {{ leat_config | quote }} --report "$folder/report" >&2
      gzip "$folder/report"
      base64 --wrap 0 "$folder/report.gz"
    chdir: /
  register: leat_report
  changed_when: false

- name: Store the plan
  ansible.builtin.shell:
    cmd: |
      set -e
      folder=$(mktemp -d)
      trap 'rm -r "$folder"' EXIT
      split --lines 1 - "$folder/"
      for file in "$folder"/*; do base64 --decode "$file" >"$file.report.gz"; done
      gunzip "$folder"/*.gz
      chown -R leat "$folder"
      {{ leat_as_user }} recover --config {{ leat_config | quote }} --yes --json \
        --lost {{ (lost + absent) | flatten | unique | join(',') }} "$folder"/*.report
    stdin: "{{ leat_standby_hosts | map('extract', hostvars, ['leat_report', 'stdout']) | join('\n') }}"
    chdir: /
  vars:
    # Standby hosts that the configurations list, and the inventory no longer does.
    absent: "{{ leat_standby_states | map(attribute='listed') | flatten | reject('in', leat_standby_ids) | list }}"
    lost: >-
      {{ leat_standby_hosts | map('extract', hostvars, ['leat_promoted', 'stdout']) | map('from_json') |
         map(attribute='lost') }}
  register: leat_plan
  changed_when: true

- name: Require one plan
  ansible.builtin.assert:
    that: plans | map('from_json') | map(attribute='plan') | unique | length == 1
    fail_msg: "the hosts have stored different plans: run the playbook again"
    quiet: true
  vars:
    plans: "{{ leat_standby_hosts | map('extract', hostvars, ['leat_plan', 'stdout']) }}"
  run_once: true

- name: Start the node
  ansible.builtin.systemd: {name: "{{ leat_unit_name }}", state: started, daemon_reload: true}

- name: Wait until every log has the records of the plan
  ansible.builtin.shell:
    cmd: |
      while read -r log offset || [ -n "$log" ]; do
        tail=$(leat tail-position "$log" --json --config {{ leat_config | quote }}) || exit
        next=$(expr "$tail" : '.*"next_offset": *\([0-9]*\)')
        [ "$next" -ge "$offset" ] || { echo "log $log ends at offset $next, expected $offset" >&2; exit 1; }
      done
    stdin: |-
      {% for log in (leat_plan.stdout | from_json).logs %}
      {{ log.log }} {{ log.next_offset }}
      {% endfor %}
    stdin_add_newline: false
  register: leat_reached
  until: leat_reached.rc == 0
  retries: "{{ leat_health_seconds | int // 5 }}"
  delay: 1
  changed_when: false
  run_once: true
