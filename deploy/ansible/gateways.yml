# SPDX-License-Identifier: Apache-2.0
# Runs the gateways on the hosts that have leat_sql, leat_kv, leat_kafka or leat_grpc.
# It restarts them one at a time.
- name: Run the gateways
  hosts: leat
  become: true
  any_errors_fatal: true
  tasks:
    - name: Gateways
      ansible.builtin.import_role: {name: leat, tasks_from: gateways}
