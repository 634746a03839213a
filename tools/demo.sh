#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes on this host replicate and persist a real file, survive the death of their leader, and
# give the file back byte for byte. As any user; nothing is left behind.
#
# usage: tools/demo.sh [FILE] [--net memif|af_packet] [--ack durable|replicated] [--keep]
#   FILE        every line of it, newline and all, becomes a record (default: a text of at least 10 MB
#               assembled from the system's own documents)
#   --net       memif: shared memory. af_packet: virtual cables between network namespaces [memif]
#   --ack       when an append counts: on disk on a majority, or in memory on one [durable]
#   --keep      leaves the cluster running and says how to use and how to end it. Unless you have one
#               already, or set LEAT_DEMO_DIR, it becomes your default cluster of `leat cluster`.
# Environment: LEAT_BUILD, a build to use or to make; LEAT_DEMO_DIR, where the nodes' files go: a disk
# with about 1 GB of room [/var/tmp]; LEAT_DEMO_BENCH, options for logbench at the end [--seconds 1].
# Exit code 0: every byte was found on every node.
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
. "$root/tools/build_steps.sh"
refuse() {
  printf 'demo.sh: %s\n' "$1" >&2
  exit 2
}
file='' net=memif ack=durable keep=false
while [ $# -gt 0 ]; do
  case $1 in
    --net | --ack)
      [ $# -gt 1 ] || refuse "$1 needs a value; see tools/demo.sh --help"
      case $1 in --net) net=$2 ;; --ack) ack=$2 ;; esac
      shift
      ;;
    --keep) keep=true ;;
    -h | --help)
      sed -n '6,/^set /s/^# \?//p' "$0"
      exit 0
      ;;
    -?*) refuse "unknown option $1; see tools/demo.sh --help" ;;
    *)
      [ -z "$file" ] || refuse "one FILE at most; see tools/demo.sh --help"
      [ -n "$1" ] || refuse "FILE has no name; see tools/demo.sh --help"
      file=$1
      ;;
  esac
  shift
done
case $net in memif | af_packet) ;; *) refuse "--net takes memif or af_packet" ;; esac
case $ack in durable | replicated) ;; *) refuse "--ack takes durable or replicated" ;; esac
if [ -n "$file" ]; then
  [ -e "$file" ] || refuse "$file: no such file"
  [ -f "$file" ] || refuse "$file: not a regular file"
  [ -r "$file" ] || refuse "$file: cannot be read by this user"
  [ -s "$file" ] || refuse "$file is empty: name a FILE with at least one line"
  file=$(realpath "$file")
fi

[ -n "${LEAT_DEMO_WORK:-}" ] || "$root/tools/platform.sh"

started=${LEAT_DEMO_STARTED:-$EPOCHSECONDS}
place=${LEAT_DEMO_DIR:-/var/tmp}
work=${LEAT_DEMO_WORK:-} nodes='' leat='' job=0 made_build='' step='starting' said=false kept=false

say() { printf '[%3ds] %s\n' $((EPOCHSECONDS - started)) "$*"; }
fail() {
  said=true
  printf 'demo.sh: %s\n' "$1" >&2
  exit 1
}
last_line() { grep -v '^$' "$1" 2>/dev/null | tail -n 1 | tr -d '\r' || true; }

# Nothing stays behind: processes by their ids, the arenas in memory, the directory. The namespaces of
# af_packet are anonymous and end with the processes in them.
clean_up() {
  local code=$? n pid tell
  trap - EXIT
  trap '' INT TERM HUP
  set +e # what has ended by itself meanwhile is no reason to leave the rest behind
  if $kept; then exit "$code"; fi
  exec {tell}>&2 2>/dev/null # bash reports each job that it kills
  for pid in $(jobs -p); do # also one that a signal kept from being written down
    if [[ $step = 'running logbench' || $step = building ]]; then # it has processes of its own
      kill "$pid"
      for ((n = 0; n < 200; n++)); do kill -0 "$pid" && sleep 0.05 || break; done
    fi
    kill -9 "$pid" || true
  done
  wait || true
  if [ -n "$nodes" ]; then "$leat" cluster down --purge --dir "$nodes" >/dev/null; fi
  if [ -n "$work" ]; then rm -rf "$work"; fi
  if [ -n "$made_build" ]; then rm -rf "$made_build"; fi
  if [ "$code" -ne 0 ] && ! $said; then
    case $code in
      129 | 130 | 143) echo "demo.sh: interrupted while $step; nothing is left behind" >&"$tell" ;;
      *) echo "demo.sh: failed while $step; run bash -x tools/demo.sh to see where" >&"$tell" ;;
    esac
  fi
  exit "$code"
}
trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

# run OUT ERR COMMAND...: in the background and waited for, so that a signal is heard at once
run() {
  local code=0 out=$1 err=$2
  shift 2
  "$@" >"$out" 2>"$err" &
  wait $! || code=$?
  return $code
}

# ---- what is needed: packages, a build, room; once, before any namespace ----

free_mb() { df -Pk "$1" | awk 'END { print int($4 / 1024) }'; }
need_room() {
  [ "$(free_mb "$work")" -ge "$1" ] ||
    fail "$place has $(free_mb "$work") MB left and this takes $1: free some, or name another disk in LEAT_DEMO_DIR"
}
# is_disk FOLDER: a node needs direct writes to a file system that is not in memory
is_disk() {
  local code=0 probe=$1/leat-demo-probe-$$
  [[ ! $(stat -f -c %T "$1") =~ ^(tmpfs|ramfs)$ ]] && dd if=/dev/zero of="$probe" bs=4096 count=1 oflag=direct,dsync || code=1
  rm -f "$probe"
  return $code
} 2>/dev/null

check_host() {
  step='checking the host'
  work=$(mktemp -d "$(realpath -m "$place")/leat-demo-XXXXXX" 2>/dev/null) ||
    fail "no directory can be made in $place: name another in LEAT_DEMO_DIR"
  need_room 600
  is_disk "$work" || fail "$place is in memory or takes no direct writes: name a directory on a disk in LEAT_DEMO_DIR"
  [ -w /dev/shm ] || fail "/dev/shm is missing or read-only, and the nodes keep their newest records there"
  [ "$(free_mb /dev/shm)" -ge $shm_mb ] ||
    fail "/dev/shm has $(free_mb /dev/shm) MB left and this takes $shm_mb: delete an earlier cluster (leat cluster down --purge), or mount -o remount,size=1g /dev/shm (in a container: --shm-size=1g)"
  [ $net != af_packet ] || "${unshare[@]}" true 2>/dev/null ||
    fail "this user may make no network namespaces here: run it as root, or with --net memif"
}

# make_build [MESON_OPTION...]: an existing build keeps its options
make_build() {
  if [ $# -gt 0 ]; then
    configure_build "$root" "$build" "$work/build.log" "$@" ||
      fail "configuring failed ($(grep -m 1 ERROR "$work/build.log")): run meson setup $build $root"
  fi
  compile "$build" "$work/build.log" "${programs[@]}"
}

# Uses $LEAT_BUILD, or the user's own build in build/. Otherwise it makes a quicker one, which tools/test.sh continues.
find_build() {
  local ready=true program options=() shared=$root/build-test/plain
  build=$shared
  [ ! -f "$root/build/build.ninja" ] || build=$root/build
  build=$(realpath -ms "${LEAT_BUILD:-$build}")
  for program in "${programs[@]::3}"; do [ -x "$build/$program" ] || ready=false; done
  if $ready && { [ -n "${LEAT_BUILD:-}" ] || [ ! -w "$build" ]; }; then return 0; fi
  step='installing what is missing'
  "$root/tools/deps.sh" || { said=true; exit 1; } # it said what to do
  step='building'
  if ! $ready && [ ! -w "$build" ] && { [ -e "$build" ] || ! mkdir -p "$build" 2>/dev/null; }; then
    [ -z "${LEAT_BUILD:-}" ] || fail "$build holds no build and cannot be written: name another in LEAT_BUILD"
    build=$work-build
    made_build=$build
  fi
  $ready || say "building in $build"
  # The tests make warnings fatal, and can reuse only objects that were compiled in the same way.
  is_configured "$build" || options=(-Dlto=false -Dwerror=true)
  make_build "${options[@]}" || {
    grep -q '\[-Werror\|treated as errors' "$work/build.log" &&
      say 'this compiler has warnings; building again without -Werror' &&
      meson configure "$build" -Dwerror=false >/dev/null && make_build
  } || fail "building failed ($(grep -m 1 'error:' "$work/build.log")): run ninja -C $build to see why"
  rm -f "$work/build.log"
  [ "$build" != "$shared" ] || for program in "${programs[@]::3}"; do # until a build in build/ replaces them
    mkdir -p "$root/build/${program%/*}" && ln -sfr "$build/$program" "$root/build/$program"
  done
}

programs=(tools/leatd tools/leat bench/logbench)
! $keep || programs+=(apps/keeper/leat-keeper) # it compacts the topics of a cluster that is used further
shm_mb=48
unshare=(unshare --mount --net)
[ "$(id -u)" -eq 0 ] || unshare+=(--user --map-root-user)
if [ -z "$work" ]; then
  check_host
  find_build
else
  build=$LEAT_DEMO_BUILD made_build=${LEAT_DEMO_MADE_BUILD:-}
fi
leat=$build/tools/leat leatd=$build/tools/leatd logbench=$build/bench/logbench

# af_packet: this script goes on in a network of its own (and as an unprivileged user in a user
# namespace of its own), where it may make a bridge, cables and one network per node. No address is
# given to a kernel; nothing outlives the processes.
if [ $net = af_packet ] && [ -z "${LEAT_DEMO_WORK:-}" ]; then
  step='making network namespaces'
  arguments=(--net "$net" --ack "$ack")
  $keep && arguments+=(--keep)
  export LEAT_DEMO_WORK=$work LEAT_DEMO_BUILD=$build LEAT_DEMO_MADE_BUILD=$made_build LEAT_DEMO_STARTED=$started
  exec "${unshare[@]}" "$root/tools/demo.sh" ${file:+"$file"} "${arguments[@]}"
fi

if [ -z "$file" ]; then
  step='assembling a text'
  say "assembling a text of at least 10 MB from this system's documents"
  file=$work/text
  { find -L /usr/share/common-licenses /usr/share/doc /usr/share/perl /usr/share/perl5 /usr/share/vim \
    -type f -readable -not -name '*.gz' -size -4096k -print0 2>/dev/null | LC_ALL=C sort -z |
    xargs -0 cat 2>/dev/null || true; } | LC_ALL=C fold -b -w 500000 | head -c 12000000 >"$file" || true
  [ -s "$file" ] || fail "no documents in /usr/share/doc: name a FILE"
  while [ "$(stat -c %s "$file")" -lt 10000000 ]; do
    head -c 2000000 "$file" >"$work/more" && cat "$work/more" >>"$file"
  done
  rm -f "$work/more"
fi
step='looking at the text'
bytes=$(stat -c %s "$file") # it may grow meanwhile: what comes behind them is left out
text() { head -c "$bytes" "$file"; }
lines=$(text | wc -l)
third=$(head -c $((bytes / 3)) "$file" | wc -l) # the text comes by bytes
[ "$(text | tail -c 1 | od -An -tx1)" = ' 0a' ] || lines=$((lines + 1)) # the last lacks its newline
long=$(text | python3 -c '
import sys
largest, number = 1 << 20, 1
while line := sys.stdin.buffer.readline(largest + 1):
    if len(line) > largest:
        print(number)
        break
    number += 1' 2>/dev/null || true)
[ -z "$long" ] || fail "line $long of $file is over 1 MiB, which is the limit here: take one of shorter lines"
need=$((bytes / 1000000 * 4 + lines * 150 / 1000000 + 600))
need_room $need

# The default directory is used only if this run creates it, since a failed run deletes its cluster.
state=${XDG_STATE_HOME:-}
[[ $state = /* ]] || state=${HOME:-}/.local/state
if $keep && [[ $net = memif && -z ${LEAT_DEMO_DIR:-} && ${HOME:-} = /* && ${#state} -le 60 ]] && mkdir -p "$state/leat" &&
  is_disk "$state/leat" && [ "$(free_mb "$state/leat")" -ge $need ] && [[ ! -e $state/leat/cluster && ! -L $state/leat/cluster ]]; then
  nodes=$state/leat/cluster
else
  nodes=$work
fi 2>/dev/null

# cluster COMMAND...: leat cluster, on the demo's directory
cluster() {
  run "$work/cluster.out" "$work/cluster.err" "$leat" cluster "$@" --dir "$nodes" ||
    fail "$(last_line "$work/cluster.err")"
}

step='configuring three nodes'
cluster up --replicated --no-start
mapfile -t sockets < <(echo none; "$leat" cluster status --dir "$nodes" --json |
  python3 -c 'import json, sys; print(*(node["socket"] for node in json.load(sys.stdin)["nodes"]), sep="\n")')

# One network per node, joined by a bridge in this script's own.
if [ $net = af_packet ]; then
  step='making network namespaces'
  {
    mount -t tmpfs leat-demo /run # for ip netns; in this mount namespace only
    ip link add br0 type bridge
    ip link set br0 addrgenmode none
    ip link set br0 up
    for n in 1 2 3; do
      ip netns add "node$n"
      ip link add "cable$n" type veth peer name leat0 netns "node$n"
      ip link set "cable$n" addrgenmode none
      ip link set "cable$n" master br0 up
      ip -n "node$n" link set leat0 addrgenmode none
      ip -n "node$n" link set leat0 up
    done
  } 2>"$work/net.err" ||
    fail "no bridge of network namespaces here ($(last_line "$work/net.err")): use --net memif"
  sed -i 's/^net: .*/net: {kind: af_packet, interface: leat0, cleartext: true}/' "$nodes"/node?.yaml
  cat >"$work/in-namespace" <<'WRAPPER'
#!/bin/bash
exec 9</proc/self/ns/net # the node keeps it open, so with --keep the bridge outlives the demo
exec ip netns exec "$(basename "$2" .yaml)" "$LEAT_DEMO_LEATD" "$@"
WRAPPER
  chmod +x "$work/in-namespace"
  LEAT_DEMO_LEATD=$(realpath "$leatd")
  export LEAT_LEATD=$work/in-namespace LEAT_DEMO_LEATD
fi

# ask NODE: what it says of log 1, or nothing
ask() {
  local json
  json=$("$leat" status --socket "${sockets[$1]}" --json 2>/dev/null) || return 1
  printf '%s' "${json#*\"log\":1,}"
}
# field NODE NAME: a number of log 1's status; -1 while it cannot say
field() {
  local json
  json=$(ask "$1") || { echo -1; return; }
  json=${json#*\"$2\":}
  echo "${json%%[!0-9]*}"
}
# wait_leader: sets `leader`
wait_leader() {
  local json i
  for ((i = 0; i < 1000; i++)); do
    if json=$("$leat" cluster status --dir "$nodes" --json); then
      json=${json#*\"leader\":}
      leader=${json%%[!0-9]*}
      return
    fi
    sleep 0.02
  done
  fail "no leader within 20 s (node 1 said last: $(last_line "$nodes/node1.log")): run it again when the machine is less busy"
}

step='starting three nodes'
cluster up
wait_leader
first=$leader
say "three nodes over $net, node $first leads; appending $lines lines, $bytes bytes, acknowledged $ack"
while read -r line; do say "$line"; done < <(grep -hE 'io_uring|small arenas' "$work"/cluster.{out,err})

# The client sits on a follower's host and goes on when the leader dies. The text comes to it as a
# stream of 2 s at least, so that there is a middle to kill the leader in.
step='appending'
host=$((first % 3 + 1))
cat >"$work/stream.py" <<'PYTHON'
import sys, time
size, pieces = int(sys.argv[2]), 100
with open(sys.argv[1], "rb") as text:
    for number in range(1, pieces + 1):
        sys.stdout.buffer.write(text.read(size * number // pieces - size * (number - 1) // pieces))
        sys.stdout.buffer.flush()
        time.sleep(2 / pieces)
PYTHON
append() {
  exec "$leat" append --socket "${sockets[host]}" --ack "$ack" --timeout 30 - \
    < <(exec python3 "$work/stream.py" "$file" "$bytes" 2>/dev/null) 2>"$work/append.err"
}
append &
job=$!
second=0 took=''
while kill -0 $job 2>/dev/null; do
  at=$(field $host next_offset)
  [ ! -t 1 ] || printf '\r[%3ds] %s of %s lines\033[K' $((EPOCHSECONDS - started)) "$at" "$lines"
  if [ $second -eq 0 ] && [ "$at" -ge "$third" ]; then
    [ ! -t 1 ] || printf '\r\033[K'
    cluster kill "$first"
    killed=${EPOCHREALTIME/[.,]/}
    say "killed the leader, node $first, at $at of $lines lines"
    step='waiting for a new leader'
    wait_leader
    second=$leader took=$(((${EPOCHREALTIME/[.,]/} - killed) / 1000))
    say "node $second leads after $took ms"
    cluster start "$first"
    say "started node $first again"
    step='appending after the death of the leader'
  fi
  sleep 0.02
done
[ ! -t 1 ] || printf '\r\033[K'
code=0
wait $job || code=$?
job=0
appended=$(grep '^appended' "$work/append.err" || true)
if [ $code -ne 0 ]; then
  why=$(sed -n 's/^leat: //p' "$work/append.err" | tail -n 1)
  fail "appending ended with $code (${why:-$appended}): run it again when the machine is less busy, or report this"
fi
[ $second -ne 0 ] || fail "the client ended before the leader could be killed: report this"

step='waiting for every node to hold all'
want=$(field $second commit_durable)
for n in 1 2 3; do
  for ((i = 0; i < 1500; i++)); do
    [ "$(field $n next_offset)" -ge "$lines" ] && [ "$(field $n durable)" -ge "$want" ] && break
    sleep 0.02
  done
  [ "$i" -lt 1500 ] || fail "node $n does not hold all after 30 s (it said last: $(last_line "$nodes/node$n.log")): run it again when the machine is less busy, or report this"
done

step='reading back'
for n in 1 2 3; do
  "$leat" tail --socket "${sockets[n]}" --from start 2>"$work/tail.err" | cmp -s - <(text) ||
    fail "node $n gave back other bytes than it got ($(last_line "$work/tail.err")): run again with --keep and report this"
  say "node $n gave back $bytes bytes, all the same"
done

row() { printf '  %-24s %s\n' "$1" "$2"; }

# measure_load LEVEL IN_FLIGHT WHERE...: sets `rate` and `latency`
measure_load() {
  local options
  read -ra options <<<"${LEAT_DEMO_BENCH:-}"
  run "$work/bench.json" "$work/bench.err" "$logbench" append "${@:3}" --ack "$1" --in-flight "$2" --seconds 1 \
    --warm 0.2 --no-limits "${options[@]}" --directory "$place" --quiet --json ||
    fail "$(last_line "$work/bench.err"): the machine may be too busy or /dev/shm too full ($(free_mb /dev/shm) MB are left), run again"
  { read -r rate; read -r latency; } < <(python3 -c '
import json, sys
row = json.load(sys.stdin)
print("{appends_per_s:,.0f} appends/s of {size} bytes, {ack}, {inflight:,} in flight".format(**row))
print("p50 {p50:,.0f} us, p99 {p99:,.0f} us, {inflight:,} in flight".format(**row | row["latency_us"]))' <"$work/bench.json")
}
# measure WHERE...: sets `figures`
measure() {
  step='running logbench'
  say 'measuring for a few seconds'
  measure_load "$ack" 4096 "$@"
  figures=("$(row 'pipelined rate' "$rate")")
  for level in durable replicated; do
    measure_load $level 1 "$@"
    figures+=("$(row "$level latency" "$latency")")
  done
}
own=true # its own nodes, which are over memif
if [ $net = af_packet ] && ! $keep; then own=false; fi
$own || measure --attach "${sockets[second]}" --target default

step='stopping the nodes'
cluster down
for n in 1 2 3; do
  [[ $(last_line "$nodes/node$n.log") == *stopped ]] ||
    fail "node $n did not stop clean ($(last_line "$nodes/node$n.log")): run again with --keep and report this"
done
step='comparing digests'
"$leat" verify --digest "$nodes/data1" "$nodes/data2" "$nodes/data3" >"$work/digests" 2>&1 ||
  fail "the replicas differ ($(last_line "$work/digests")): run again with --keep and report this"
digest=$(grep crc32c "$work/digests" | tail -n 1)
digest=${digest#*: }

say 'the digests of the replicas are equal'
# Nodes that stopped cleanly have everything on disk. A small /dev/shm has no room for their arenas and logbench's.
sed -n 's|^memory: {arena_dir: \(/dev/shm/leat-cluster-[^,}]*\).*|\1|p' "$nodes"/node?.yaml | xargs rm -rf
! $own || measure --local 3

echo
row 'nodes, network' "3, $net"
row 'acknowledged when' "$([ $ack = durable ] && echo 'on disk on a majority' || echo 'in memory on a majority')"
row 'appended' "$bytes bytes in $lines records"
row 'leader killed' "node $first, with SIGKILL; node $second led after $took ms"
for n in 1 2 3; do row "read back from node $n" "$bytes bytes, identical"; done
row 'equal replicas' "$digest"
echo
printf '%s\n' "${figures[@]}"
echo "  The three nodes and the client share this host's $(nproc) cores and one disk."
echo
if ! $keep; then
  say 'done; nothing is left behind'
  exit 0
fi

step='starting the nodes again'
cluster up
wait_leader
kept=true
say "the cluster goes on running, node $leader leads. Try:"
where='' leftovers=(${made_build:+"$made_build"})
printf '  export PATH=%q:"$PATH"\n' "$build/tools"
if [ "$nodes" = "$work" ]; then
  printf -v where ' --dir %q' "$nodes"
  leftovers+=("$work")
else
  rm -rf "$work"
fi
if [[ -n $where || -n ${LEAT_SOCKET:-} || -e /run/leat ]]; then printf '  export LEAT_SOCKET=%q\n' "${sockets[1]}"; fi
echo "  leat cluster status$where"
echo '  echo hello | leat append'
echo '  leat tail -n 3'
[ -x "$build/apps/kafka/leat-kafka" ] || printf 'The gateways and libraries are not built yet: ninja -C %q\n' "$build"
echo "to end it and leave nothing:"
printf '  leat cluster down --purge%s' "$where"
[ ${#leftovers[@]} -eq 0 ] || printf ' && rm -rf%s' "$(printf ' %q' "${leftovers[@]}")"
echo
