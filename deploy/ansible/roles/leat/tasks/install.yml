# SPDX-License-Identifier: Apache-2.0
# Installing a package restarts no node. upgrade.yml does that.
- name: Choose the packages
  ansible.builtin.set_fact:
    leat_names: >-
      {{ ['leat-server', 'leat-tools', 'libleat0'] + (['leat-sql'] if leat_sql | bool else []) +
         (['leat-kv'] if leat_kv | bool else []) + (['leat-kafka'] if leat_kafka | bool else []) +
         (['leat-grpc'] if leat_grpc | bool else []) }}

- name: Find the packages
  ansible.builtin.set_fact:
    leat_debs: >-
      {{ query('fileglob', *([leat_packages + '/'] | product(leat_names, ['_*.deb']) | map('join'))) }}

- name: Require one version of them
  ansible.builtin.assert:
    that: leat_debs | length == leat_names | length
    fail_msg: "{{ leat_packages }} must hold one each of {{ leat_names | join(', ') }}: run tools/package.sh"
    quiet: true

- name: Copy the packages
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/leat/
    mode: "0644"
  loop: "{{ leat_debs }}"
  loop_control: {label: "{{ item | basename }}"}

- name: Install the packages
  ansible.builtin.shell: |
    set -- {% for deb in leat_debs %} /var/cache/leat/{{ deb | basename }}{% endfor %}

    export DEBIAN_FRONTEND=noninteractive LC_ALL=C
    apt-get install -s "$@" >/dev/null 2>&1 || apt-get update -qq
    apt-get install -y {{ '--allow-downgrades' if leat_allow_downgrade | bool else '' }} "$@"
  register: leat_install
  changed_when: "'Setting up' in leat_install.stdout"
