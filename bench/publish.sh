#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: bench/publish.sh FOLDER
#
# Measures every figure of docs/reference/performance.md and bench/README.md on the checked-out commit, and writes
# each benchmark's output to FOLDER. Installs the other systems if they are missing. Needs root and 19 GiB
# of free memory. Run nothing else meanwhile. After a failure or an interruption, the same command on the
# same commit measures only what is missing.
set -euo pipefail

case ${1:--} in
  -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
  -*) echo "publish.sh: name one folder for the results" >&2; exit 2 ;;
esac
out=$(realpath -m "$1")
cd "$(dirname "$0")/.."
if ! git diff --quiet HEAD; then
  echo "publish.sh: commit your changes first: the figures must belong to a commit" >&2
  exit 2
fi
build=${LEAT_COMPARE_BUILD:-build-compare}
rounds=(--rounds 3 --seconds 2 --warm 0.5)
failed=()

# measure NAME COMMAND...
measure() {
  if grep -qsxF "$1" "$out/finished"; then return; fi
  echo "[$SECONDS s] ${*:2}"
  echo "\$ ${*:2}" >"$out/$1.txt"
  if "${@:2}" >>"$out/$1.txt" 2>&1; then echo "$1" >>"$out/finished"; else failed+=("$1"); fi
}

commit=$(git rev-parse --short=8 HEAD)
grep -qsxF "$commit" "$out/commit" || rm -f "$out/finished"
mkdir -p "$out"
echo "$commit" >"$out/commit"
measure paired bench/compare.sh --set paired --json "$out/paired.json" --chart "$out/latency.svg"
measure paired-again bench/compare.sh --set paired --json "$out/paired-again.json"
measure agreement bench/compare/agree.py "$out/paired.json" "$out/paired-again.json"
measure partitions bench/compare.sh --set partitions --json "$out/partitions.json"
measure bypass bench/compare.sh --set bypass --json "$out/bypass.json"
measure echo bench/compare.sh --set echo --json "$out/echo.json"
measure streams bench/compare.sh --set streams "${rounds[@]}" \
  --systems leat-durable,leat-udp,leat-encrypted,aeron-durable,kafka,leat-replicated,aeron-memory
measure loss tools/test_ramdisk.sh bench/compare.sh --set loss --rounds 3 --seconds 1 --warm 0.25 \
  --directory /var/tmp/leat-ram
measure network bench/network.py "$build/bench/logbench" --net udp
measure others bench/compare.sh "${rounds[@]}" --systems leat-durable,etcd
measure replay bench/compare.sh --set replay --pairs 12
measure services bench/compare.sh --set services "${rounds[@]}"
ninja -C "$build" bench/bindings_c bench/cipher >/dev/null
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
measure brokers bench/compare.sh --set brokers "${rounds[@]}"
echo "[$SECONDS s] finished"
if [ ${#failed[@]} -gt 0 ]; then
  echo "publish.sh: these failed, see their files in $out: ${failed[*]}" >&2
  exit 1
fi
rm "$out/finished"
