# SPDX-License-Identifier: Apache-2.0
# Deletes the node of an old site's host, after main_site.yml on the new site. Every step can be repeated.
- name: Read the host's state
  ansible.builtin.import_tasks: state.yml

- name: Look for the CA
  ansible.builtin.import_tasks: authority.yml

- name: Note whether the host has an old node
  ansible.builtin.set_fact: {leat_is_old: "{{ leat_host.has_node or leat_host.unit in ['enabled', 'masked'] }}"}

- name: Require that the main site has taken over from it, and a confirmation
  ansible.builtin.assert:
    that: problems | trim == ''
    fail_msg: "{{ problems | trim }}"
    quiet: true
  when: leat_is_old
  vars:
    problems: |
      {% set main = leat_main_hosts | map('extract', hostvars) | list %}
      {% set lowest = main[0].leat_view.nodes | map(attribute='id') | min %}
      {% set old = leat_standby_hosts | map('extract', hostvars) | selectattr('leat_is_old') |
        map(attribute='inventory_hostname') | list %}
      {% if leat_host.cluster != leat_cluster | lower %}
      the host's node does not belong to cluster {{ leat_cluster }}: correct the inventory
      {% elif leat_host.id >= lowest or not (leat_host.id < leat_promoted_from | int or
        main | selectattr('leat_host.is_promoted') | list) %}
      the group leat is no promoted site that has taken over from node {{ leat_host.id }}: correct the inventory
      {% elif inventory_hostname not in leat_wipe.split(',') %}
      this deletes node {{ leat_host.id }} and its records: save those that the new site lacks, and then add
      {{- ' -e leat_wipe=' + old | join(',') }}
      {% endif %}

- name: Delete the old node
  when: leat_is_old
  block:
    - name: Stop it
      ansible.builtin.import_tasks: keep_off.yml

    # The identity and the mask go last, so that a second run knows the host.
    - name: Delete its files
      ansible.builtin.shell: |
        set -e
        data={{ leat_data | quote }} arenas={{ leat_arenas | quote }}
        if pidof leatd >/dev/null; then echo "a node runs that no playbook has started: stop it" >&2; exit 1; fi
        [ ! -d "$arenas" ] || find "$arenas/" -mindepth 1 -maxdepth 1 -user leat \
          -name '????????-????-????-????-????????????' -exec rm -r {} +
        rm -rf "$data.standby" "$data.cut.json" /etc/leat/leat-standby-serve.env
        if [ -e "$data/identity" ]; then
          find "$data/" -mindepth 1 -maxdepth 1 ! -name identity ! -name lost+found -exec rm -r {} +
          rm "$data/identity"
        fi
        systemctl unmask leat
      changed_when: true
