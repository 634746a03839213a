# SPDX-License-Identifier: Apache-2.0
# One node, for any user, without root: copy it into an empty directory, then
#
#   leat format --config leat.single.yaml
#   leatd --config leat.single.yaml &
#   echo hello | leat append --config leat.single.yaml
#   leat tail --config leat.single.yaml
#
# All it makes lies beside this file, and /dev/shm/leat-<uid>. What is not here has a default:
# docs/leat.example.yaml explains every key.

# A cluster's identity. Make one of its own for each cluster that is to last, before `leat format`:
# `cat /proc/sys/kernel/random/uuid`.
cluster: 0b1d4f6e-3a52-4c7e-8f10-6d2c9be7a401

# A cluster of one: what is acknowledged is on this disk, and nowhere else.
node: 1
nodes:
  - {id: 1, ip: 127.0.0.1}

# Where clients attach. As an absolute path at most 107 bytes: name a shorter one if this directory lies deep.
socket: run/leat.sock

net:
  # Nobody is talked to: any kind will do, and this one needs no root.
  kind: memif

storage:
  # On a file system that takes O_DIRECT (ext4, xfs), not on tmpfs.
  data_dir: data

worker:
  # An idle worker sleeps until it is woken.
  idle: block
