# SPDX-License-Identifier: Apache-2.0
# The controller signs with openssl, so it needs no Leat, and the CA's key never reaches a host. The
# directory has the layout of `leat cert`. A running node loads changed files by itself.
- name: Create what the controller lacks
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false
  block:
    - name: Look for the CA
      ansible.builtin.stat: {path: "{{ leat_certificates }}/ca.crt"}
      register: leat_ca

    # The nodes would refuse the certificates of a new CA.
    - name: Require the CA of a cluster that has one
      ansible.builtin.assert:
        that: >-
          leat_ca.stat.exists or groups.leat | map('extract', hostvars) |
          selectattr('leat_has_certificate', 'defined') | selectattr('leat_has_certificate') | list | length == 0
        fail_msg: >-
          {{ leat_certificates }}/ca.crt is missing: set leat_certificates to the directory of the cluster's CA
        quiet: true

    - name: Create the CA
      ansible.builtin.script:
        cmd: certificate.sh {{ leat_certificates | quote }} {{ leat_cluster | quote }}
        creates: "{{ leat_certificates }}/ca.crt"
      throttle: 1

    - name: Issue the node's certificate
      ansible.builtin.script:
        cmd: certificate.sh {{ leat_certificates | quote }} {{ leat_cluster | quote }} {{ leat_id | int }}
        creates: "{{ leat_certificates }}/node{{ leat_id | int }}.crt"

- name: Copy the CA's certificate, and the node's certificate and key
  ansible.builtin.copy:
    src: "{{ leat_certificates }}/{{ item.src }}"
    dest: /etc/leat/{{ item.dest }}
    owner: "{{ item.owner }}"
    mode: "{{ item.mode }}"
  loop:
    - {src: ca.crt, dest: ca.crt, owner: root, mode: "0644"}
    - {src: "node{{ leat_id | int }}.crt", dest: node.crt, owner: root, mode: "0644"}
    - {src: "node{{ leat_id | int }}.key", dest: node.key, owner: leat, mode: "0600"}
  diff: false
