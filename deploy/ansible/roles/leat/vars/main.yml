# SPDX-License-Identifier: Apache-2.0
# What the tasks derive from the inventory.
leat_data: "{{ leat_data_dir | regex_replace('/+$', '') }}"
leat_arenas: "{{ leat_settings.memory.arena_dir | default('/dev/shm/leat') }}"
leat_as_user: runuser -u leat -- leat

leat_main_hosts: "{{ groups.leat | default([]) }}"
leat_server_hosts: "{{ leat_main_hosts | reject('in', groups.leat_clients | default([])) | list }}"
leat_standby_hosts: "{{ groups.leat_standby | default([]) }}"
leat_main_ids: "{{ leat_main_hosts | map('extract', hostvars) | map(attribute='leat_id', default=0) | map('int') }}"
leat_standby_ids: >-
  {{ leat_standby_hosts | map('extract', hostvars) | map(attribute='leat_id', default=0) | map('int') }}
# The state of each standby host, after state.yml.
leat_standby_states: "{{ leat_standby_hosts | map('extract', hostvars, 'leat_host') }}"

# What the host follows. The first standby host follows the main site, and the others follow that host.
leat_followed: |-
  {% for name in (leat_server_hosts if inventory_hostname == leat_standby_hosts[0] else leat_standby_hosts[:1]) -%}
  {% set host = hostvars[name] -%}
  {% set own = host.leat_ip if host.leat_net.kind | default('udp') == 'udp' else host.ansible_host | default(name) -%}
  {{ host.leat_standby_address | default(own) }}:{{ host.leat_standby_port | default(7500) }}
  {{- '' if loop.last else ',' }}
  {%- endfor %}

# On the controller. It holds the lowest id of the site that was promoted last.
leat_promotion_file: "{{ leat_certificates }}/promoted"
leat_promoted_from: "{{ lookup('file', leat_promotion_file) if leat_promotion_file is exists else 0 }}"

# The units that use the node. A pattern matches only those that systemd has loaded.
leat_user_units: leat-sql.service leat-kv.service leat-kafka.service leat-grpc.service 'leat-service@*.service'
leat_drill_socket: /run/leat/drill.sock
