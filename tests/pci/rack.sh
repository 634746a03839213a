#!/bin/busybox sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# Runs in the guest of `guest.sh --rack`: docs/leat.rack.yaml on three cards and an NVMe disk. Only `node` and
# `interface` are changed, so each node has a root directory of its own. The links are cleartext, which a card sends
# without a copy. The cards first pass leat doctor's link
# test. Then each node appends in turn, and all must read the same records. The caller bounds the time.
# In a guest with one core, the workers are not pinned, and sleep when idle.
#
# Usage: rack.sh CARD CARD CARD   their PCI addresses
set -eu

step() { echo "RACK $(cut -d ' ' -f 1 /proc/uptime) s: $*"; }

leat() { # leat NODE ARGUMENT...
  local node="$1"
  shift
  chroot "/host$node" /leat "$@" --config /leat.yaml
}

make_host() { # make_host NODE CARD
  local root="/host$1"
  mkdir -p "$root/var/lib/leat" "$root/var/log/leat" "$root/run/leat" "/data/$1"
  for folder in dev proc sys lib lib64 usr; do
    mkdir -p "$root/$folder" /$folder
    mount --bind /$folder "$root/$folder"
  done
  mount --bind "/data/$1" "$root/var/lib/leat"
  mount -t tmpfs -o huge=always tmpfs "$root/dev/shm"
  ln /leat /leatd "$root"
  sed "s/^node: 1/node: $1/; s/0000:3b:00.0/$2/; /^security:/,/^$/d; s/^net:/&\\n  cleartext: true/" /leat.rack.yaml > "$root/leat.yaml"
  [ -e /sys/devices/system/cpu/cpu3 ] || sed -i 's/lcores: .*/idle: sleep/' "$root/leat.yaml"
}

# The workers of all nodes spin on the same two cores, so their turns must be short. Some still last a tick.
mount -t debugfs debugfs /sys/kernel/debug
echo HRTICK > /sys/kernel/debug/sched/features
echo 100000 > /sys/kernel/debug/sched/min_granularity_ns
echo 300000 > /sys/kernel/debug/sched/latency_ns
echo 256 > /proc/sys/vm/nr_hugepages
mkdir -p /data /dev/shm
until [ -e /dev/nvme0n1 ]; do sleep 0.1; done
mount -t ext4 /dev/nvme0n1 /data
trap 'tail -n 25 /host*/var/log/leat/leat.log' EXIT
trap 'exit 1' TERM
others=2 # whose cards differ from the first
cmp -s "/sys/bus/pci/devices/$1/device" "/sys/bus/pci/devices/$3/device" || others="2 3"
for node in 1 2 3; do
  make_host $node "$1"
  shift
done

for node in $others; do
  leat "$node" doctor --link 1 --seconds 2ms > /tmp/other &
  leat 1 doctor --link "$node" --seconds 2ms
  wait $! || { cat /tmp/other; exit 1; }
  step "nodes 1 and $node pass the link test"
done

set --
for node in 1 2 3; do leat $node format; done
for node in 1 2 3; do
  chroot /host$node /leatd --config /leat.yaml &
  set -- "$@" $!
done
step "three nodes are started"
for node in 1 2 3; do
  until leat $node tail-position 1 > /dev/null 2>&1; do kill -0 "$@"; sleep 1; done
done
step "the cluster has a leader"

# The records fit one huge page, because the emulated e1000e drops a buffer that is not physically contiguous.
head -c 90000 /bin/busybox | base64 -w 30000 > /tmp/records
for node in 1 2 3; do
  until leat $node transfer 1 --to $node; do kill -0 "$@"; done # it may not lead for long
  leat $node append --quiet < /tmp/records
  cat /tmp/records >> /tmp/all
  step "node $node has appended"
done
for node in 1 2 3; do
  leat $node tail --follow --count "$(wc -l < /tmp/all)" | cmp - /tmp/all
  leat $node counters --all > /tmp/counters
  step "node $node reads all: $(grep -E '^port.(tx_referenced|rx_moved)_bytes' /tmp/counters | xargs)"
  [ "$(grep -cE '^port.(device_resets|rx_drop_segmented|rx_drop_udp) +0$' /tmp/counters)" -eq 3 ]
done
kill -s TERM "$@"
for process; do wait "$process"; done
trap - EXIT
step "all is well"
