#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: bench/publish.sh [--release] FOLDER
#
# Measures every figure of docs/reference/performance.md and bench/README.md on the checked-out commit, and writes
# each benchmark's output to FOLDER. Installs the other systems if they are missing. Needs root and 19 GiB
# of free memory. Run nothing else meanwhile. After a failure or an interruption, the same command measures
# only what is missing or has changed.
#   --release   keep what FOLDER has, and the published figures of programs that have not changed. The headline
#               sets, which the README repeats, are measured for each new FOLDER.
set -euo pipefail

is_release=false
if [ "${1:-}" = --release ]; then is_release=true; shift; fi
case ${1:--} in
  -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
  -*) echo "publish.sh: name one folder for the results" >&2; exit 2 ;;
esac
out=$(realpath -m "$1")
cd "$(dirname "$0")/.."
if ! git diff --quiet HEAD -- ':!*.md' ':!docs'; then
  echo "publish.sh: commit your changes first: the figures must belong to a commit" >&2
  exit 2
fi
build=${LEAT_COMPARE_BUILD:-build-compare}
rounds=(--rounds 3 --seconds 2 --warm 0.5)
failed=()
headline=' latency paired paired-again agreement partitions echo sessions '
engine_only=' paired paired-again agreement partitions bypass streams loss network others failover failover-rack
  transactions many cache rack cipher backup cut '

# unchanged NAME COMMIT: whether the source of the set's programs is as in that commit, apart from the version
unchanged() {
  local others=(':!*.md' ':!docs' ':!debian' ':!deploy' ':!tests/*/test_*' ':!tests/sim' ':!tests/service_sim')
  local changes
  [[ $engine_only != *[[:space:]]$1[[:space:]]* ]] || others+=(':!apps' ':!bindings' ':!service' ':!tests')
  changes=$(git diff -I "^  version: '" "$2" HEAD -- "${others[@]}" 2>/dev/null) && [ -z "$changes" ]
}

# known NAME: the commits on which the set has been measured
known() {
  sed -n "s/^$1 //p" "$out/finished"
  if $is_release && [[ $headline != *" $1 "* ]]; then
    sed -n "s/^Measured on commit \([0-9a-f]*\): .*\`$1\`.*/\1/p" docs/reference/performance.md bench/README.md
  fi
}

# measure NAME COMMAND...
measure() {
  local earlier
  for earlier in $(known "$1"); do
    if unchanged "$1" "$earlier"; then echo "figures of $1: kept from commit $earlier"; return; fi
  done
  echo "[$SECONDS s] ${*:2}"
  sed -i "/^$1 /d" "$out/finished"
  echo "\$ ${*:2}" >"$out/$1.txt"
  "${@:2}" >>"$out/$1.txt" 2>&1 || { failed+=("$1"); return; }
  echo "$1 $commit" >>"$out/finished"
  echo "figures of $1: measured now on commit $commit, in $out/$1.txt"
}

commit=$(git rev-parse --short=8 HEAD)
mkdir -p "$out"
touch "$out/finished"
echo "$commit" >"$out/commit"
measure paired bench/compare.sh --set paired --json "$out/paired.json" --chart "$out/latency.svg"
measure paired-again bench/compare.sh --set paired --json "$out/paired-again.json"
measure agreement bench/compare/agree.py "$out/paired.json" "$out/paired-again.json"
measure partitions bench/compare.sh --set partitions --json "$out/partitions.json"
measure bypass bench/compare.sh --set bypass --json "$out/bypass.json"
measure echo bench/compare.sh --set echo --json "$out/echo.json"
measure sessions bench/compare.sh --set sessions --json "$out/sessions.json"
measure streams bench/compare.sh --set streams "${rounds[@]}" \
  --systems leat-durable,leat-udp,leat-encrypted,aeron-durable,kafka,leat-replicated,aeron-memory
measure loss tools/test_ramdisk.sh bench/compare.sh --set loss --rounds 3 --seconds 1 --warm 0.25 \
  --directory /var/tmp/leat-ram
measure network bench/network.py "$build/bench/logbench" --net udp
measure others bench/compare.sh "${rounds[@]}" --systems leat-durable,etcd
measure replay bench/compare.sh --set replay --pairs 12
measure services bench/compare.sh --set services "${rounds[@]}"
ninja -C "$build" all bench/bindings_c bench/cipher bench/latency >/dev/null
measure latency "$build/bench/latency"
measure sql-load bench/sql_load.py --build "$build"
measure failover "$build/bench/logbench" failover --fault kill --inflight 64 --runs 5
measure failover-rack "$build/bench/logbench" failover --profile rack --fault kill --inflight 64 --runs 5
measure transactions "$build/bench/logbench" txn
measure topics "$build/bench/logbench" topics
measure many "$build/bench/logbench" many
measure cache "$build/bench/logbench" cache
measure tier env LEAT_TEST_DIR=/dev/shm python3 tests/system/objects.py "$build/bench/logbench" tier
measure bindings env LEAT_BUILD="$(realpath "$build")" bench/bindings.py --rounds 20
measure rack bench/rack.py --rounds 9
measure cipher "$build/bench/cipher"
measure backup bench/backup.py --build "$build" --mib 1024 --runs 3
measure cut bench/cut.py --build "$build"
measure standby bench/compare/standby.py --build "$build"
measure brokers bench/compare.sh --set brokers "${rounds[@]}"
echo "[$SECONDS s] finished"
if [ ${#failed[@]} -gt 0 ]; then
  echo "publish.sh: these failed, see their files in $out: ${failed[*]}" >&2
  exit 1
fi
$is_release || rm "$out/finished"
