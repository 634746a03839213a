# SPDX-License-Identifier: Apache-2.0
# Node 1 of three machines in a rack, each with a network card and cores of its own for Leat. As root, on each:
# change `node`, `interface`, the certificate's names and what differs, then
#
#   leat format --config /etc/leat/leat.yaml
#   leatd --config /etc/leat/leat.yaml
#
# What is not here has the rack profile's default: docs/leat.example.yaml explains every key, and
# docs/reference/configuration.md how to set up a node.

# The same on all three nodes, and no other cluster's: make one with `cat /proc/sys/kernel/random/uuid`.
cluster: 7c2e9a14-5d38-4b06-9e61-f04a83c5d722

# This machine's id in the list. The list is the same on all three.
node: 1
nodes:
  - {id: 1, ip: 10.0.0.1}
  - {id: 2, ip: 10.0.0.2}
  - {id: 3, ip: 10.0.0.3}

# Short timeouts, workers that spin, huge pages, larger segments and arenas.
profile: rack

# Clients look here when they are told nothing else.
socket: /run/leat/leat.sock

net:
  # A card bound to vfio-pci, by its address. Without one to spare: `kind: af_packet` and an interface's name.
  kind: pci
  interface: "0000:3b:00.0"
  # Where the switch and every node's card take it; else 1500.
  mtu: 9000

storage:
  # A disk of its own, mounted without `discard`.
  data_dir: /var/lib/leat/data

log:
  file: /var/log/leat/leat.log

worker:
  count: 2
  # Cores that nothing else runs on (isolcpus, or a cpuset), of the card's socket.
  lcores: [2, 3]

# The links are encrypted. `leat cert init` and `leat cert issue` make these files
# (docs/operate/security.md). The paths are relative to this file.
security:
  ca: ca.crt
  certificate: node1.crt
  key: node1.key

# Who may append and read beside root and this node's user, by number: `getent group leat`.
clients:
  gids: [990]
