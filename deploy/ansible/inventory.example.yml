# SPDX-License-Identifier: Apache-2.0
# Copy this to inventory.yml. roles/leat/defaults/main.yml lists every variable.
all:
  vars:
    leat_cluster: ""  # make one with: cat /proc/sys/kernel/random/uuid
    leat_net: {kind: udp}
    # With a card and cores for Leat alone:
    # leat_net: {kind: pci, interface: "0000:3b:00.0", mtu: 9000}
    # leat_cores: [2, 3]
    leat_metrics: ":9400"
leat:
  hosts:
    db1: {leat_id: 1, leat_ip: 10.0.0.1, leat_rack: a}
    db2: {leat_id: 2, leat_ip: 10.0.0.2, leat_rack: b}
    db3: {leat_id: 3, leat_ip: 10.0.0.3, leat_rack: c}
    # A later node, and one that takes over from node 3 (then delete db3's line):
    # db4: {leat_id: 4, leat_ip: 10.0.0.4, leat_rack: a, leat_joins: true}
    # db5: {leat_id: 5, leat_ip: 10.0.0.5, leat_rack: c, leat_replaces: 3}
  children:
    leat_clients:  # client nodes: hosts that run applications, and hold no replicas
      hosts:
        # app1: {leat_id: 6, leat_ip: 10.0.0.6}
leat_standby:  # a standby site; its ids must stay above all that the main site ever gives
  hosts:
    # dr1: {leat_id: 101, leat_ip: 10.1.0.1, leat_rack: a}
    # dr2: {leat_id: 102, leat_ip: 10.1.0.2, leat_rack: b}
    # dr3: {leat_id: 103, leat_ip: 10.1.0.3, leat_rack: c}
