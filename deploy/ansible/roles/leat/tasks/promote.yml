# SPDX-License-Identifier: Apache-2.0
# Makes the standby the cluster. Every step can be repeated, so a second run continues an interrupted one.
- name: Promote and recover, unless a node has started
  when: leat_standby_states | selectattr('has_recovered') | list | length == 0
  block:
    # promotable.yml has accepted any damage. Release 0.6.0 has neither `faults` nor that option.
    - name: Promote the host
      ansible.builtin.command:
        cmd: >-
          {{ leat_as_user }} standby promote --config /etc/leat/leat.yaml --main-is-off --json
          {{ '--from ' ~ leat_main_servers | quote if leat_main_servers else '' }}
          {{ '--accept-damage' if accepts | bool and '"faults"' in leat_promotable.stdout else '' }}
        chdir: /
      vars:
        accepts: "{{ leat_promotable.rc == 5 or leat_accept_loss | bool }}"
      register: leat_promoted
      changed_when: not leat_host.is_promoted

    # The status fails, because the data directory is not empty now.
    - name: Save the cut
      ansible.builtin.shell:
        cmd: |
          file={{ leat_data | quote }}.cut.json
          {{ leat_as_user }} standby status --config /etc/leat/leat.yaml --json >"$file"
          grep -q next_offset "$file" && sync "$file"
        chdir: /
      changed_when: true

    - name: Recover
      ansible.builtin.import_tasks: recover.yml
      vars: {leat_unit_name: leat, leat_config: /etc/leat/leat.yaml}

- name: Start
  ansible.builtin.import_tasks: start.yml

- name: Note on the controller that lower ids belong to an old site
  ansible.builtin.copy:
    dest: "{{ leat_promotion_file }}"
    content: "{{ leat_standby_ids | min }}\n"
    mode: "0600"
  when: leat_standby_ids | min > leat_promoted_from | int and leat_certificates is directory
  delegate_to: localhost
  run_once: true
  become: false
  vars:
    ansible_become: false

- name: Disable the follower
  ansible.builtin.systemd: {name: leat-standby-follow, enabled: false, state: stopped}

- name: Gateways
  ansible.builtin.import_tasks: gateways.yml

- name: Check the cluster
  ansible.builtin.import_tasks: healthy.yml

# The node has its own links to the segments. Trims free no space while these exist.
- name: Delete the standby's directory
  ansible.builtin.file: {path: "{{ leat_data }}.standby", state: absent}

- name: Say what is left to do
  ansible.builtin.debug:
    msg:
      - The standby is now the cluster. {{ leat_data }}.cut.json on its hosts has each log's next offset at the cut.
      - List {{ leat_standby_hosts | join(', ') }} as the group leat, and take the old hosts out of that group.
      - Start the services' processes and your programs. Add client nodes with new ids.
  run_once: true
