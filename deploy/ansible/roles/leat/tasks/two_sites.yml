# SPDX-License-Identifier: Apache-2.0
- name: Check the inventory's two sites
  ansible.builtin.assert:
    that: problems | trim == ''
    fail_msg: "{{ problems | trim }}"
    quiet: true
  run_once: true
  vars:
    problems: |
      {% set names = leat_main_hosts + leat_standby_hosts %}
      {% set hosts = names | map('extract', hostvars) | list %}
      {% set both = leat_standby_hosts | select('in', leat_main_hosts) | list %}
      {% set ids = leat_main_ids + leat_standby_ids %}
      {% set clusters = hosts | map(attribute='leat_cluster', default='') | map('lower') | unique | list %}
      {% set ips = hosts | map(attribute='leat_ip', default='') | list %}
      {% if not leat_standby_hosts or not leat_server_hosts %}
      list the main site's hosts in the group leat, and the standby's in the group leat_standby
      {% elif both %}
      {{ both[0] }} is in both sites: list it in either leat or leat_standby, and keep neither group inside the other
      {% elif leat_standby_hosts | select('in', groups.leat_clients | default([])) | list %}
      a standby host is in leat_clients: a standby has no client nodes, so add those after a promotion
      {% elif clusters | length > 1 or '' in clusters %}
      both sites need the same leat_cluster: set it in the variables of the group all
      {% elif 0 in ids or '' in ips or ids | unique | length < ids | length %}
      give each host of both sites a leat_ip and a leat_id of its own
      {% elif leat_standby_ids | min <= leat_main_ids | max %}
      the standby has leat_id {{ leat_standby_ids | min }}: its ids must be above the main site's, which reach
      {{- ' %d' % leat_main_ids | max }}
      {% elif not hosts | map(attribute='leat_encrypt', default=true) | map('bool') is all %}
      a standby needs encrypted links at both sites: set leat_encrypt, and run upgrade.yml twice without the standby
      {% endif %}
