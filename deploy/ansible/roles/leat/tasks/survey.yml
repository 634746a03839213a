# SPDX-License-Identifier: Apache-2.0
- name: Check the inventory
  ansible.builtin.assert:
    that:
      - leat_cluster | default('') | length > 0
      - leat_id is defined and leat_ip is defined
      - groups.leat | map('extract', hostvars, 'leat_id') | select('eq', leat_id) | list | length == 1
    fail_msg: "set leat_cluster, and give each host a leat_ip and a leat_id of its own"
    quiet: true

- name: Check the group of the client nodes
  ansible.builtin.assert:
    that: groups.leat_clients | default([]) | difference(groups.leat) | length == 0
    fail_msg: "list the group leat_clients under the children of the group leat"
    quiet: true

- name: Check that the host belongs to the current site
  ansible.builtin.import_tasks: current_site.yml

- name: Read which node the data directory belongs to
  ansible.builtin.shell: |
    [ ! -e {{ (leat_data_dir + '/identity') | quote }} ] || sed -n 's/^node: *//p' /etc/leat/leat.yaml
    systemctl is-enabled leat >&2 || true
  register: leat_present
  changed_when: false
  check_mode: false

# Only failback.yml deletes a node's data.
- name: Refuse the data directory of another node
  ansible.builtin.assert:
    that: >-
      leat_present.stdout in ['', leat_id | string] or
      (leat_converting | default(false) and leat_present.stdout == leat_replaces | string)
    fail_msg: >-
      {{ leat_data_dir }} belongs to node {{ leat_present.stdout }}: stop it and move the directory away,
      or run convert.yml with leat_replaces: {{ leat_present.stdout }}
    quiet: true

- name: Read whether the node encrypts
  ansible.builtin.shell: |
    if grep -qs '^security:' /etc/leat/leat.yaml; then echo configured; fi
    if grep -qs '^  migrate: true' /etc/leat/leat.yaml; then echo migrates; fi
    if [ -e {{ (leat_data_dir + '/encrypted') | quote }} ]; then echo required; fi
  register: leat_links
  changed_when: false
  check_mode: false

- name: Note what the host is
  ansible.builtin.set_fact:
    leat_formatted: "{{ leat_present.stdout != '' }}"
    leat_holds: "{{ leat_present.stdout | int }}"  # the id of the node in the data directory, or 0
    leat_has_run: "{{ leat_present.stdout != '' and leat_present.stderr == 'enabled' }}"
    leat_has_certificate: "{{ leat_present.stdout != '' and 'configured' in leat_links.stdout_lines }}"
    leat_takes_cleartext: >-
      {{ leat_present.stdout != '' and 'required' not in leat_links.stdout_lines and
         ('configured' not in leat_links.stdout_lines or 'migrates' in leat_links.stdout_lines) }}
    leat_founder: "{{ not (leat_joins | bool or leat_replaces | int > 0 or 'leat_clients' in group_names) }}"
