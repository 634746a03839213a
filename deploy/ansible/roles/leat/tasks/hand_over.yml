# SPDX-License-Identifier: Apache-2.0
# Runs on both sites. It stops the main site, and fails unless every standby host has all changes of the stopped
# nodes' disks. After a failure the main site runs again, unless the standby is promoted.
- name: Note how far an earlier run has come
  ansible.builtin.set_fact:
    leat_is_main: "{{ inventory_hostname in leat_main_hosts }}"
    leat_can_return: >-
      {{ leat_standby_states | selectattr('is_promoted') | list | length == 0 and
         'masked' not in leat_main_hosts | map('extract', hostvars, ['leat_host', 'unit']) }}
    leat_main_runs: "{{ leat_server_hosts | map('extract', hostvars, ['leat_host', 'runs']) is all }}"

- name: Stop the gateways, the services' processes and the keeper # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    set -e
    units=$(systemctl list-units --state active,activating --plain --no-legend {{ leat_user_units }} \
      leat-keeper.service | cut -d' ' -f1)
    [ -z "$units" ] || systemctl stop $units
    echo $units
  when: leat_is_main
  register: leat_stopped
  changed_when: leat_stopped.stdout != ''

- name: Wait until the standby has everything
  ansible.builtin.command:
    cmd: "{{ leat_as_user }} standby status --config /etc/leat/leat.yaml --wait --timeout {{ leat_switch_timeout }}"
    chdir: /
  when: not leat_is_main and leat_can_return and leat_main_runs
  register: leat_waited
  changed_when: false
  failed_when: false

- name: Note why it has not
  ansible.builtin.set_fact:
    leat_problem: >-
      {{ leat_standby_hosts | map('extract', hostvars, 'leat_waited') | selectattr('rc', 'defined') |
         selectattr('rc') | map(attribute='stderr') | first | default('') }}

# A program can append until the nodes stop, so only their disks have the final offsets.
- name: Stop the nodes, and compare the final offsets
  when: leat_problem == ''
  block:
    - name: Stop the server and the node # noqa: command-instead-of-module
      ansible.builtin.command: systemctl stop leat-standby-serve leat
      when: leat_is_main
      changed_when: leat_host.runs

    # The plan for the loss of all other nodes says where each of this node's copies ends, and last changed.
    - name: Read the offsets on the node's disk
      ansible.builtin.command:
        cmd: >-
          {{ leat_as_user }} recover --config /etc/leat/leat.yaml --dry-run --json
          --lost {{ leat_main_ids | reject('eq', leat_id | int) | join(',') or leat_standby_ids | min }}
        chdir: /
      when: inventory_hostname in leat_server_hosts
      register: leat_final
      changed_when: false
      failed_when: false

    - name: Read the offsets of the cut
      ansible.builtin.shell:
        cmd: >-
          {{ 'cat ' + (leat_data + '.cut.json') | quote if leat_host.has_recovered else
             leat_as_user + ' standby status --config /etc/leat/leat.yaml --json' }}
        chdir: /
      when: not leat_is_main
      register: leat_cut
      changed_when: false
      failed_when: false

    - name: Compare them
      ansible.builtin.set_fact:
        leat_problem: "{{ lookup('template', 'differences.j2') | trim }}"
      run_once: true

- name: Start the main site again # noqa: command-instead-of-module
  ansible.builtin.command: >-
    systemctl start leat {{ 'leat-standby-serve' if inventory_hostname in leat_server_hosts else '' }}
    {{ leat_stopped.stdout }}
  when: leat_is_main and leat_problem != '' and leat_can_return
  changed_when: true

- name: Refuse a switch that would lose something
  ansible.builtin.fail:
    msg: >-
      {{ leat_problem }}.
      {{ 'Nothing is promoted, and the main site runs' if leat_can_return else 'The old site stays off' }}.
  when: leat_problem != ''
  run_once: true
