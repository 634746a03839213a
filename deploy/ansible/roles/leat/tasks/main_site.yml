# SPDX-License-Identifier: Apache-2.0
# Fails unless the host's node can feed the standby. Sets leat_view to its view of the cluster.
- name: Survey
  ansible.builtin.import_tasks: survey.yml

- name: Ask for the cluster's nodes
  ansible.builtin.shell: leat tail-position 0 >/dev/null && leat node ls --json
  register: leat_asked
  changed_when: false
  failed_when: false
  check_mode: false

- name: Require a running main site that encrypts, and has given only lower ids
  ansible.builtin.assert:
    that: problems | trim == ''
    fail_msg: "{{ problems | trim }}"
    quiet: true
  vars:
    problems: |
      {% set view = leat_asked.stdout | from_json if leat_asked.rc == 0 else {} %}
      {% if not view %}
      the host runs no node that reaches a majority: {{ leat_asked.stderr }}
      {% elif view.cluster != leat_cluster | lower %}
      leat_cluster is {{ leat_cluster }}, and the node belongs to {{ view.cluster }}
      {% elif not leat_has_certificate %}
      a standby needs encrypted links, and this node has none: run upgrade.yml twice without the standby
      {% elif leat_standby_ids | min <= view.last_node_id %}
      the standby has leat_id {{ leat_standby_ids | min }}: its ids must be above {{ view.last_node_id }}
      {% endif %}

- name: Note the cluster's nodes
  ansible.builtin.set_fact: {leat_view: "{{ leat_asked.stdout | from_json }}"}
