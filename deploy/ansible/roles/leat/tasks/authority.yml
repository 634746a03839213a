# SPDX-License-Identifier: Apache-2.0
# A standby never gets a CA of its own.
- name: Require the cluster's CA
  ansible.builtin.assert:
    that:
      - (leat_certificates + '/ca.crt') is exists
      - (leat_certificates + '/ca.key') is exists or ('%s/node%s.crt' % (leat_certificates, leat_id)) is exists
    fail_msg: "{{ leat_certificates }} lacks ca.crt or ca.key: set leat_certificates to the cluster's directory"
    quiet: true
