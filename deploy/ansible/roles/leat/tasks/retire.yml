# SPDX-License-Identifier: Apache-2.0
# Takes the node leat_holds out of the cluster and keeps its data directory. Every step can be repeated.
- name: Require a settled and healthy cluster, unless the removal has begun
  when: leat_states.get(leat_holds | int) == 'active'
  block:
    - name: Wait until no replica moves
      ansible.builtin.command:
        argv: [leat, node, wait, --timeout, "{{ leat_move_timeout }}"]
      changed_when: false
    - name: Check the cluster
      ansible.builtin.import_tasks: healthy.yml

# The node still runs, so it can hand over a log's only replica. Its host returns with a new node.
- name: Remove the node from the cluster
  ansible.builtin.command:
    argv: [leat, node, remove, "{{ leat_holds }}", --fewer-replicas, --timeout, "{{ leat_move_timeout }}"]
  delegate_to: >-
    {{ groups.leat | reject('eq', inventory_hostname) | map('extract', hostvars) | selectattr('leat_formatted') |
       map(attribute='inventory_hostname') | first }}
  changed_when: true

# The arenas would keep their memory until the next boot. After a clean stop, the disk has their records.
# A gateway that waits for its restart is stopped too, because its start would start the node again.
# The pipe needs no pipefail, because Python fails without the JSON.
- name: Stop the gateways and the node, and move the data directory aside # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    set -e
    data={{ leat_data_dir | regex_replace('/+$', '') | quote }}
    uuid=$(leat status --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["uuid"])') || uuid=
    {% for unit in (['leat-sql'] if leat_sql | bool else []) + (['leat-kv'] if leat_kv | bool else []) +
                   (['leat-kafka'] if leat_kafka | bool else []) + (['leat-grpc'] if leat_grpc | bool else []) %}
    [ "$(systemctl show {{ unit }} --property LoadState --value)" = not-found ] || systemctl stop {{ unit }}
    {% endfor %}
    systemctl disable --now leat
    if [ -n "$uuid" ] && [ "$(systemctl show leat --property Result --value)" = success ]; then
      rm -rf {{ leat_wanted.memory.arena_dir | quote }}/"$uuid"
    fi
    cp /etc/leat/leat.yaml "$data/"
    mv --no-target-directory "$data" "$data.node{{ leat_holds }}"
    sync --file-system "$data.node{{ leat_holds }}"
  changed_when: true

- name: Note that the host has no node
  ansible.builtin.set_fact: {leat_formatted: false}
