#!/bin/busybox sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# Runs in the guest of `guest.sh --numa`, where CPU 0 is on NUMA node 0 and CPU 1 on node 1. Each program starts on
# CPU 0, so the threads that allocate for a worker on CPU 1 run on the other node. The caller bounds the time.
set -eu

config=/tmp/node.yaml

leat() { taskset 1 /leat "$@" --config $config; }

start() { # start FOLDER WORKERS LCORES
  cat > $config <<END
cluster: 5f0c1d52-6f2e-4c4e-9d7c-2a9a6f0e3b11
node: 1
nodes: [{id: 1, ip: 127.0.0.1}]
socket: /tmp/node.sock
net: {kind: udp}
storage: {data_dir: /data/$1, journal: 32MiB, segments_ahead: 1, scrub: 0}
memory: {arena_dir: /dev/shm/$1, budget: 64MiB}
worker: {idle: block, count: $2, lcores: $3}
raft: {election_timeout: [2s, 4s], heartbeat: 600ms, window: 512KiB}
default_log: {segment: 1MiB, arena: 2MiB, largest_entry: 64KiB}
END
  [ -d "/data/$1" ] || leat format
  taskset 1 /leatd --config $config >> /tmp/node.log 2>&1 &
  node=$!
  until leat status --log 1 --json 2> /dev/null | grep -q '"role":"leader"'; do
    kill -0 $node
    sleep 0.1
  done
}

stop() {
  kill -s TERM $node
  wait $node
}

lies_on() { # lies_on NODE PERCENT WHAT PATTERN: so many of the pages of leatd's mappings that match
  awk -v node="N$1" -v least="$2" -v what="$3" -v pattern="$4" '
    $0 ~ pattern { for (i = 1; i <= NF; i++) if (split($i, pair, "=") == 2 && pair[1] ~ /^N[0-9]+$/) {
                     all += pair[2]; there += pair[1] == node ? pair[2] : 0 } }
    END { printf "%s: %d of %d pages on %s\n", what, there, all, node; exit !(all > 0 && 100 * there >= least * all) }
  ' "/proc/$node/numa_maps"
}

# A client that stays attached until descriptor 3 is closed. It has used more than the resident part of its ring.
attach() { # attach LOG
  rm -f /tmp/input
  mkfifo /tmp/input
  leat append --log "$1" --quiet --timeout 600 < /tmp/input &
  client=$!
  exec 3> /tmp/input
  cat /tmp/records >&3
  leat tail "$1" --follow --count "$(wc -l < /tmp/records)" | cmp /tmp/records
}

detach() {
  exec 3>&-
  wait $client
}

trap 'tail -n 20 /tmp/node.log' EXIT
ip link set lo up
mkdir -p /data /dev/shm
mount -t ext4 /dev/vda /data
mount -t tmpfs tmpfs /dev/shm
base64 -w 30000 /bin/busybox | head -n 40 > /tmp/records

start one 1 '[1]'
leat log create whole --segment 1MiB --arena 4MiB --timeout 600
leat topic create sparse --partitions 1 --segment 1MiB --timeout 600
attach sparse.0
lies_on 1 100 "an arena from the start" 'log-1.arena'
lies_on 1 100 "a new log's arena" 'log-2.arena'
lies_on 1 100 "a sparse arena" 'log-[3-9].arena'
lies_on 1 100 "a client's rings" 'memfd:leat-(client|node|extension)'
lies_on 1 80 "private memory, which includes the other threads'" 'anon='
detach
stop

start two 2 '[0, 1]'
lies_on 0 100 "worker 0's arena" 'log-0.arena'
lies_on 1 100 "worker 1's arena" 'log-1.arena'
stop
start two 2 '[1, 0]'
lies_on 1 100 "worker 0's arena after the workers changed places" 'log-0.arena'
lies_on 0 100 "worker 1's arena after the workers changed places" 'log-1.arena'
stop
trap - EXIT
echo "all is well"
