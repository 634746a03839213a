# SPDX-License-Identifier: Apache-2.0
# Refuses a conversion that cannot work, and changes nothing. It sets these facts:
#   leat_wanted  the host's configuration according to the inventory
#   leat_states  the state of each node of the cluster, by id
- name: Require every host
  ansible.builtin.assert:
    that: ansible_play_hosts_all | length == groups.leat | length
    fail_msg: "do not use --limit: to convert only some hosts, give only those a new leat_id"
    quiet: true

# A node that has left, or has not joined yet, gets no tail position.
- name: Ask for the cluster's nodes
  ansible.builtin.shell: leat tail-position 0 >/dev/null && leat node ls --json
  register: leat_asked
  changed_when: false
  failed_when: false
  check_mode: false

- name: Require an answer
  ansible.builtin.assert:
    that: groups.leat | map('extract', hostvars, 'leat_asked') | selectattr('rc', 'eq', 0) | list | length > 0
    fail_msg: "no host runs a node that reaches a majority: {{ leat_asked.stderr }}"
    quiet: true

- name: Note the cluster's nodes and the new configuration
  ansible.builtin.set_fact:
    leat_view: "{{ view }}"
    leat_states: "{{ view.nodes | items2dict(key_name='id', value_name='state') }}"
    leat_wanted: "{{ lookup('template', 'leat.yaml.j2') | from_yaml }}"
  vars:
    leat_listed: "{{ groups.leat }}"
    view: >-
      {{ (groups.leat | map('extract', hostvars, 'leat_asked') | selectattr('rc', 'eq', 0) | first).stdout |
      from_json }}

- name: Look for the CA
  ansible.builtin.stat: {path: "{{ leat_certificates }}/{{ item }}"}
  loop: [ca.crt, ca.key]
  register: leat_ca_files
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false

- name: Read the host's CA
  ansible.builtin.stat: {path: /etc/leat/ca.crt}
  register: leat_host_ca

- name: Compare the inventory with the cluster
  ansible.builtin.assert:
    that: problems | trim == ''
    fail_msg: "{{ problems | trim }}"
    quiet: true
  vars:
    problems: |
      {% set id, old = leat_id | int, leat_replaces | int %}
      {% set ids = groups.leat | map('extract', hostvars, 'leat_id') | map('int') | list %}
      {% set olds = groups.leat | map('extract', hostvars) | map(attribute='leat_replaces', default=0) |
        map('int') | list %}
      {% set active = leat_view.nodes | selectattr('state', 'eq', 'active') | list %}
      {% set pending = ids | reject('in', active | map(attribute='id') | list) | list %}
      {% set strangers = leat_states | reject('in', ids + olds) | list %}
      {% set down = active | rejectattr('up') | map(attribute='id') | list %}
      {% set last = ([leat_view.last_node_id] + leat_states | list) | max %}
      {% set ca = leat_ca_files.results | map(attribute='stat') | list %}
      {% if leat_view.cluster != leat_cluster | lower %}
      leat_cluster is {{ leat_cluster }}, and the nodes belong to {{ leat_view.cluster }}
      {% elif groups.leat | length < 2 %}
      the only node cannot be removed: add another host first
      {% elif strangers %}
      node {{ strangers[0] }} is no host's leat_id or leat_replaces: list its host, or remove the node
      {% elif down %}
      node {{ down[0] }} is down: start it, or replace it
      {% elif leat_formatted and leat_encrypt | bool == leat_takes_cleartext %}
      leat_encrypt does not match the node: correct it, or finish the change with upgrade.yml first
      {% elif leat_holds | int == id and id not in leat_states %}
      node {{ id }} has left the cluster: give the host a new leat_id, and leat_replaces: {{ id }}
      {% elif id not in pending %}
      {{ '' if leat_holds | int == id else 'leat_id %d is in use, and this host does not have its data' % id }}
      {% elif old == 0 %}
      the host has no leat_replaces: set it to the id of its present node, or run add.yml first
      {% elif old in leat_states and leat_holds | int != old %}
      {{ leat_data_dir }} does not hold node {{ old }}: correct leat_replaces or leat_data_dir, or run replace.yml
      {% elif id not in leat_states and id <= last or pending != pending | sort %}
      new ids must be above {{ last }}, and must increase in the order of the inventory
      {% elif groups.leat | map('extract', hostvars, 'leat_ip') | select('eq', leat_ip) | list | length > 1 or
        active | rejectattr('id', 'eq', old) | selectattr('address', 'eq', leat_ip) | list %}
      leat_ip {{ leat_ip }} belongs to another host's node
      {% elif leat_encrypt | bool and
        not (ca[0].exists and ca[1].exists and ca[0].checksum == leat_host_ca.stat.checksum | default('')) %}
      {{ leat_certificates }} lacks the cluster's ca.crt or ca.key: set leat_certificates to their directory
      {% endif %}

- name: Check a host that keeps its node
  ansible.builtin.import_tasks: converted.yml
  when: leat_states.get(leat_id | int) == 'active'

- name: Check that the host can run its new node, and can reach the others
  ansible.builtin.command:
    argv: [python3, -c, "{{ lookup('file', 'convertible.py') }}"]
    stdin: "{{ {'config': leat_wanted, 'holds': leat_holds | int} | to_json }}"
  register: leat_convertible
  changed_when: false
  failed_when: false
  check_mode: false

- name: Refuse a host that cannot
  ansible.builtin.assert:
    that: leat_convertible.rc == 0
    fail_msg: "{{ leat_convertible.stderr }}"
    quiet: true
