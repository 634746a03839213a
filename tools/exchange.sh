#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the matching engine of bindings/java/examples on three local nodes, trades, kills the leader and
# its engine, and checks that nothing was lost. It installs and builds what is missing.
#
# usage: tools/exchange.sh [ORDERS]    1000 to 999999 [100000]
# Environment: LEAT_BUILD, a finished build to use; LEAT_DEMO_DIR, a disk with 2 GB of room [/var/tmp].
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
orders=${1:-100000}
if [[ $# -gt 1 || ! $orders =~ ^[1-9][0-9]{3,5}$ ]]; then
  sed -n '3,/^set /s/^# \?//p' "$0"
  [[ $orders == --help || $orders == -h ]] && exit 0 || exit 2
fi

say() { printf '[%3ds] %s\n' "$SECONDS" "$*"; }
fail() {
  echo "exchange.sh: $1" >&2
  exit 1
}
quietly() { "$@" >"$work/output" 2>&1 || fail "$* failed: $(tail -n 20 "$work/output")"; }
# pick EXPRESSION: of the JSON object `it` on standard input
pick() { python3 -c "import json, sys; it = json.load(sys.stdin); print($1)"; }
node() { "$leat" cluster status --dir "$cluster" --json | pick "it['nodes'][$1 - 1]['$2']"; }
# await WHAT COMMAND...
await() {
  local deadline=$((SECONDS + 120))
  until "${@:2}"; do
    ((SECONDS < deadline)) || fail "waited two minutes for $1"
    sleep 0.02
  done
}
has_engines() { [ "$("$leat" service info exchange --json | pick "len(it['processes'])")" = 3 ]; }
has_replies() { (($(wc -l <"$work/replies") >= $1)); }
random_orders() {
  awk -v count="$1" 'BEGIN { srand(count); while (count--)
    print rand() < .5 ? "buy" : "sell", 1 + int(rand() * 9), 95 + int(rand() * 11), int(rand() * 2000) }'
}
clean_up() {
  trap '' INT TERM HUP
  { jobs -p | xargs -r kill -9 || true; wait; } 2>/dev/null
  [ ! -d "$cluster" ] || "$leat" cluster down --purge --dir "$cluster" >/dev/null || true
  rm -rf "$work"
}

# shellcheck source=tools/env.sh
. "$root/tools/env.sh"
"$root/tools/deps.sh" --also=kcat
jdk=$("$root/tools/toolchain.sh" java)/bin
build=$(realpath -m "${LEAT_BUILD:-$root/build}")
work=$(mktemp -d "${LEAT_DEMO_DIR:-/var/tmp}/leat-exchange-XXXXXX")
leat=$build/tools/leat cluster=$work/cluster
trap clean_up EXIT
trap 'exit 130' INT TERM HUP
say 'building'
if [ -z "${LEAT_BUILD:-}" ]; then
  [ -f "$build/build.ninja" ] || quietly meson setup "$build" "$root"
  quietly meson compile -C "$build" leatd leat:executable leat-kafka leat-keeper leat-service
fi
quietly "$jdk/javac" -d "$work/classes" "$root"/bindings/java/src/main/java/leat/*.java \
  "$root"/bindings/java/examples/{Exchange,Trader}.java
java=(env "LD_LIBRARY_PATH=$build/client:$build/service" "$jdk/java" --enable-native-access=ALL-UNNAMED -cp "$work/classes")

quietly "$leat" cluster up --dir "$cluster" --net udp --kafka --kafka-port 0
LEAT_SOCKET=$(node 1 socket)
export LEAT_SOCKET
quietly "$leat" service create exchange --segment 4MiB --snapshot-bytes 1MiB
engines=()
for n in 1 2 3; do
  socket=$(node "$n" socket)
  LEAT_SOCKET=$socket "${java[@]}" Exchange exchange &
  engines[n]=$!
done
await 'the engines' has_engines
leader=$("$leat" status --json | pick "next(log['leader'] for log in it['logs'] if log['name'] == 'exchange.in.0')")
survivor=$((leader % 3 + 1))
LEAT_SOCKET=$(node "$survivor" socket) broker=$(node "$survivor" kafka)
say "three nodes run, each with an engine; a trader on node $survivor sends $orders orders"

mkfifo "$work/orders"
"${java[@]}" Trader exchange >"$work/replies" <"$work/orders" &
trader=$!
exec {feed}>"$work/orders"
random_orders $((orders * 2 / 3)) >&"$feed" &
feeder=$!
await 'the first replies' has_replies $((orders / 3))
quietly "$leat" cluster kill "$leader" --dir "$cluster"
{ kill -9 "${engines[leader]}" && wait "${engines[leader]}"; } 2>/dev/null || true
say "killed the leader, node $leader, and its engine, after $(wc -l <"$work/replies") replies"
wait "$feeder"
random_orders $((orders - orders * 2 / 3)) >&"$feed"
exec {feed}>&-
wait "$trader" || fail 'the trader has failed'

placed=$(awk '$3 == "order" && $4 == $2' "$work/replies" | wc -l)
filled=$(awk '{ sum += $6 } END { print sum }' "$work/replies")
((placed == orders)) || fail "only $placed of $orders orders were placed in their turn"
say "all $orders orders were placed once and in order; their replies report $filled units traded"
book=$("$leat" service call exchange book)
[[ $book == "orders $orders resting 0 traded $filled "* ]] || fail "the book disagrees: $book"
say "the trader has left, which cancelled its resting orders: $book"

kcat -q -C -b "$broker" -t exchange.out -e | grep -a '^fill ' >"$work/fills" || fail 'kcat has read no fills'
[ "$(awk '{ sum += $2 } END { print sum }' "$work/fills")" = "$filled" ] || fail 'the fills disagree with the replies'
say "kcat -C -t exchange.out reads $(wc -l <"$work/fills") fills with the same $filled units, such as:"
tail -n 3 "$work/fills" | sed 's/^/         /'
quietly "$leat" service replay exchange -- "${java[@]}" Exchange exchange
say "a new engine has $(grep ^replayed "$work/output")"
say 'nothing was lost; removing the cluster'
