#!/bin/busybox sh
# SPDX-License-Identifier: Apache-2.0
# A whole cluster in the guest that tests/pci/guest.sh starts: three nodes, each with a network card of its
# own by vfio-pci and a data directory on the guest's disk. What is appended at one node is read from all
# three. Then the leader is killed, the others go on, and it catches up when it is back. Last, a node sends large
# records from the arena of a new log, which is then deleted. VFIO refuses to map that arena for the restarted node.
# Each step waits for what it needs, and the console says when it is done. Who calls this bounds the time.
#
# Usage: cluster.sh CARD CARD CARD   their PCI addresses
set -eu

step() { echo "CLUSTER $(cut -d ' ' -f 1 /proc/uptime) s: $*"; }

configure() { # configure NODE CARD: timeouts that suit emulated processors
  cat > "/tmp/node$1.yaml" <<END
cluster: 5f0c1d52-6f2e-4c4e-9d7c-2a9a6f0e3b11
node: $1
nodes: [{id: 1, ip: 10.77.0.1}, {id: 2, ip: 10.77.0.2}, {id: 3, ip: 10.77.0.3}]
socket: /tmp/node$1.sock
net: {kind: pci, interface: "$2", huge_pages: true, cleartext: true}
storage: {data_dir: /data/node$1, segments_ahead: 1, scrub: 0}
memory: {arena_dir: /dev/shm/node$1, budget: 64MiB}
worker: {idle: sleep}
raft: {election_timeout: [2s, 4s], heartbeat: 600ms, window: 512KiB}
default_log: {segment: 1MiB, arena: 2MiB, largest_entry: 64KiB}
END
}

start() { # start NODE [COMMAND...]: the command runs leatd
  node=$1
  shift
  "$@" /leatd --config "/tmp/node$node.yaml" >> "/tmp/node$node.log" 2>&1 &
  eval "process$node=$!"
}

reach() { # reach NODE COMMAND...: leat's output is /tmp/read. Exit code 3: not reached, to be tried again
  config=/tmp/node$1.yaml ended=3
  shift
  while [ $ended -eq 3 ]; do
    sleep 0.1
    ended=0
    /leat "$@" --config "$config" > /tmp/read 2> /tmp/said || ended=$?
  done
  cat /tmp/said
  return $ended
}

leader() { # waits until a node says that it leads the log, and prints which
  while sleep 0.1; do
    for node in 1 2 3; do
      /leat status --log 1 --json --config "/tmp/node$node.yaml" 2>/dev/null | grep -q '"role":"leader"' || continue
      echo $node
      return
    done
  done
}

append() { # append NODE FILE: few at a time, since the host may be busy with other tests
  reach "$1" append --quiet --in-flight 64 --timeout 600 "$2"
  step "$2 is appended at node $1"
}

compare() { # compare FILE NODE...: the log holds the file, at each node
  file=$1 records=$(wc -l < "$1")
  shift
  for node; do
    reach "$node" tail --follow --count "$records"
    cmp "$file" /tmp/read
    step "node $node gives $file"
  done
}

counter() { # counter NODE NAME
  reach "$1" counters --all
  sed -n "s/^$2  *//p" /tmp/read
}

until_counted() { # until_counted NODE NAME
  until [ "$(counter "$1" "$2")" -gt 0 ]; do sleep 0.1; done
}

sent() { # sent NODE: payload bytes by reference, payload bytes copied, payloads copied
  reach "$1" counters --all
  # The padding of packet trains is no record's payload, and grows with the time that a step takes.
  awk '{ n[$1] = $2 } END { print n["port.tx_referenced_bytes"], n["port.tx_gathered_bytes"] - n["train_bytes"],
                                  n["port.tx_gathered"] - int(n["train_bytes"] / 1400) }' /tmp/read
}

# No follower can fall behind by a quarter of this arena. A stalled guest may make the leader use short datagrams.
by_reference() { # by_reference NODE: it leads a log of large records, and copies at most a twentieth
  reach "$1" log create large --segment 1MiB --arena 16MiB --timeout 600
  until /leat status --log 2 --json --config "/tmp/node$1.yaml" | grep -q '"role":"leader"'; do
    /leat transfer large --to "$1" --config "/tmp/node$1.yaml" || sleep 0.1
  done
  # The records fit one huge page, because the emulated card drops a buffer that is not physically contiguous.
  base64 -w 30000 /bin/busybox | head -n 64 > /tmp/large
  before=$(sent "$1")
  head -n 32 /tmp/large > /tmp/local
  tail -n +33 /tmp/large > /tmp/forwarded
  reach "$1" append --log large --quiet --in-flight 4 --timeout 600 /tmp/local
  until /leat status --log 2 --config "/tmp/node$(($1 % 3 + 1)).yaml" > /dev/null; do sleep 0.1; done
  reach $(($1 % 3 + 1)) append --log large --quiet --in-flight 4 --timeout 600 /tmp/forwarded
  for node in 1 2 3; do
    until /leat status --log 2 --config "/tmp/node$node.yaml" > /dev/null; do sleep 0.1; done
    reach $node tail large --follow --count "$(wc -l < /tmp/large)"
    cmp /tmp/large /tmp/read
    [ "$(counter $node port.rx_moved_bytes)" -eq 0 ]
    [ "$(counter $node logs.2.frames_refused)" -eq 0 ]
  done
  set -- "$1" $before $(sent "$1") "$(counter "$1" short_paths)"
  referenced=$(($5 - $2)) copied=$(($6 - $3))
  step "node $1 sent $referenced bytes by reference, and copied $copied; short paths: $8"
  [ $((referenced + copied)) -ge $((2 * $(wc -c < /tmp/large))) ]
  [ $((20 * copied)) -le $((referenced + copied)) ] || { [ "$8" -gt 0 ] && [ $copied -lt $((1024 * ($7 - $4))) ]; }
}

mkdir -p /data /dev/shm
mount -t ext4 /dev/vda /data
mount -t tmpfs -o huge=always tmpfs /dev/shm
base64 -w 700 /bin/busybox > /tmp/all # lines of which no two are alike
head -n 3000 /tmp/all > /tmp/most
tail -n +3001 /tmp/all > /tmp/rest
for node in 1 2 3; do
  configure $node "$1"
  shift
  /leat format --config /tmp/node$node.yaml
  start $node
done
step "three nodes are started"
first=$(leader)
step "node $first leads"

append $((first % 3 + 1)) /tmp/most
compare /tmp/most 1 2 3
first=$(leader) ended=0
eval "process=\$process$first"
kill -s KILL "$process"
wait "$process" || ended=$?
[ $ended -eq 137 ]
step "node $first led and is killed"
second=$((first % 3 + 1)) third=$(((first + 1) % 3 + 1))
append $second /tmp/rest
compare /tmp/all $second $third
# It may lock the huge pages that each running node has, and 1 MiB more. A user namespace takes root's exemption.
pages=/sys/kernel/mm/hugepages/hugepages-2048kB
ulimit -l $((($(cat $pages/nr_hugepages) - $(cat $pages/free_hugepages)) / 2 * 2048 + 1024))
start "$first" unshare -r
compare /tmp/all "$first"
by_reference $second
[ "$(counter "$first" port.dma_refusals)" -eq 1 ]
[ "$(grep -c 'not registered for DMA.*LimitMEMLOCK' "/tmp/node$first.log")" -eq 1 ]
reach $second log rm large --yes
until_counted $second port.dma_unmaps
until_counted $third port.dma_unmaps
[ "$(counter $second port.device_resets)" -eq 0 ]
step "the arena is unregistered, after $(counter $second port.tx_fillers) filler frames"
kill -s TERM "$process1" "$process2" "$process3"
for process in "$process1" "$process2" "$process3"; do
  wait "$process" # fails unless the node stopped clean
done
step "the nodes have stopped"
/leat verify --digest /data/node1 /data/node2 /data/node3
step "all is well"
