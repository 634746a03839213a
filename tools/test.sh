#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what is missing, builds (with gcc; with clang, ASan and UBSan; for the simulator with its extra
# assertions; for fuzzing), runs the tests and the gates: fresh seeds of the simulator, the planted
# bugs, a minute of chaos, ten seconds per fuzz target. Ends with the line "N passed, N failed, N skipped",
# in which a subtest, a seed, a bug, a row and a target count as one each. Skips are compared with
# tests/expected-skips.txt (a root shell on Debian 12 has none), what was run with tests/expected-counts.txt.
# Usage: tools/test.sh [--quick | --no-gates | --all]   (--quick: only the plain build's tests; --no-gates: every
# test, also under the sanitizers, without the gates; --all: also the ports under the sanitizers, and the
# mutations of the core that its tests must catch)
set -euo pipefail
cd "$(dirname "$0")/.."

[ $# -le 1 ] || { echo "test.sh: one option at most; see tools/test.sh --help" >&2; exit 2; }
quick=false
gates=true
all=false
case ${1:-} in
  '') ;;
  --quick) quick=true gates=false ;;
  --no-gates) gates=false ;;
  --all) all=true ;;
  -h | --help) sed -n '3,11s/^# //p' "$0"; exit 0 ;;
  *) echo "test.sh: unknown option $1; see tools/test.sh --help" >&2; exit 2 ;;
esac

patience=4 # times the bounds of what would hang, for the slowest machines: no test waits for a time
export LEAT_TEST_PATIENCE=$patience
sim_seeds=700 dassert_seeds=100 ring_seeds=100 session_seeds=100 fuzz_seconds=10 chaos_minutes=1
tools/deps.sh --all-tests
export CCACHE_NOHASHDIR=1 # what another clone compiled, in another folder, need not be compiled again
build_root=${LEAT_BUILD_ROOT:-$PWD/build-test}
mkdir -p "$build_root"
began=$SECONDS

# configure NAME [meson options]: once
configure() {
  local name=$1
  shift
  [ -f "$build_root/$name/build.ninja" ] || meson setup "$build_root/$name" "$@" >"$build_root/$name.setup.log" 2>&1 || {
    tail -20 "$build_root/$name.setup.log" >&2
    echo "test.sh: configuring $name failed" >&2
    return 1
  }
  ninja -C "$build_root/$name" build.ninja >>"$build_root/$name.setup.log" || true # build() says what is wrong
}

# build NAME [TARGET...]: none: all
build() {
  local name=$1
  shift
  ninja -C "$build_root/$name" "$@" >"$build_root/$name.build.log" 2>&1 || {
    grep -E -i -A5 'error|FAILED|warning' "$build_root/$name.build.log" | head -40 >&2
    echo "test.sh: building $name failed, see $build_root/$name.build.log" >&2
    return 1
  }
  echo "built: $name, $((SECONDS - began)) s after the begin"
}

# What is run under sanitizers; the other sources clang only reads, for its warnings.
build_sanitized() {
  local targets
  CC='ccache clang' configure sanitized -Ddebug=false -Doptimization=1 -Ddassert=true -Db_sanitize=address,undefined \
    -Db_lundef=false -Dc_args='-gline-tables-only -fno-sanitize-recover=all'
  mapfile -t targets < <(tools/test_plan.py "$build_root/sanitized" sanitized)
  build sanitized "${targets[@]}" bench/page.c tests/sim/commit.h
  tools/test_plan.py "$build_root/sanitized" warnings
}

# run NAME beside|alone|quiet|nodes [meson test options]
run() {
  local name=$1 which=$2 tests
  local processes=$(($(nproc) + 3)) # the long ones wait for two thirds of their time
  shift 2
  mapfile -t tests < <(tools/test_plan.py "$build_root/$name" tests "$which")
  echo "testing: $name, $which, $((SECONDS - began)) s after the begin"
  rm -f "$build_root/$name/meson-logs/$which.json" # a run that does not begin leaves none, and is missed
  (cd "$build_root/$name" &&
    meson test --no-rebuild --print-errorlogs --timeout-multiplier "$patience" --num-processes "$processes" \
      --logbase "$which" "$@" "${tests[@]}") ||
    unsound+=("$name, $which")
}

# gate NAME GATE BUILD [options of gates.py]: what it says goes to its record, which the summary reads
gate() {
  local name=$1 gate=$2 build=$3
  shift 3
  echo "gate: $name, $((SECONDS - began)) s after the begin"
  rm -f "$build_root/$name.gate.json"
  tools/gates.py "$gate" --name "$name" --build "$build_root/$build" --out "$build_root/$name.gate.json" "$@"
}

# What only computes: it takes what the tests that wait leave of the cores. All before the last must have run.
compute() {
  if $gates; then compute_gates; fi
  sanitized_tests beside
}

compute_gates() {
  gate sim-release sim plain --count $sim_seeds || true
  gate sim-dassert sim dassert --count $dassert_seeds || true
  gate sim-ring sim plain --simulator leat-sim-small-ring --count $ring_seeds || true
  gate sim-sessions sim plain --simulator leat-sim-few-sessions --count $session_seeds || true
  TMPDIR=/dev/shm gate planted planted plain || true # scratch copies of sources: the disk is the tests'
}

# sanitized_tests WHICH: as far as they are there to be sanitized
sanitized_tests() {
  export ASAN_OPTIONS=$asan UBSAN_OPTIONS=$ubsan
  run sanitized "$1" --no-suite long --no-suite unsanitized "${ports[@]}"
  [ ${#unsound[@]} -eq 0 ]
}

# start_computing COMMAND...: on what others leave of the cores. One at a time
start_computing() {
  set -m # a process group of its own, that ends with this script
  (chrt --idle --pid 0 "$BASHPID" && "$@") >"$build_root/computing.log" 2>&1 &
  computing=$!
  set +m
}

# wait_for_computing WHAT
wait_for_computing() {
  wait "$computing" || unsound+=("$1")
  computing=''
  cat "$build_root/computing.log"
}

end_computing() {
  if [ -n "$computing" ]; then kill -- "-$computing" 2>/dev/null || true; fi
}

asan=detect_leaks=0:detect_stack_use_after_return=0 ubsan=halt_on_error=1
unsound=() reports=() must=(--must plain) computing=''
trap end_computing EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
configure plain -Doptimization=2 -Ddebug=false # what debuggers want takes an eighth of the time
build plain
if $all; then long=() ports=(); else long=(--no-suite long) ports=(--no-suite dataplane --no-suite pci); fi
if $gates; then long+=(--no-suite gated); fi
if ! $quick; then
  build_sanitized
  if $gates; then
    configure dassert -Doptimization=2 -Ddebug=false -Ddassert=true
    build dassert tests/sim/leat-sim
    tests/fuzz/run --build-only --jobs "$(nproc)" --build "$build_root/fuzz"
  fi
fi
reports=("$build_root"/plain/meson-logs/{beside,alone,quiet}.json)
if $gates; then start_computing compute; fi # else beside the tests that run alone, which leave half of the cores
run plain beside "${long[@]}"
if ! $quick && ! $gates; then start_computing compute; fi
run plain alone "${long[@]}"
if ! $quick; then ASAN_OPTIONS=$asan UBSAN_OPTIONS=$ubsan LEAT_BUILD=$build_root/plain run sanitized nodes; fi
if ! $quick; then wait_for_computing "what computes"; fi
run plain quiet "${long[@]}"
if ! $quick; then
  if $all; then (sanitized_tests alone && sanitized_tests quiet) || unsound+=("sanitized, alone"); fi
  if $gates; then
    start_computing gate fuzz fuzz fuzz --seconds $fuzz_seconds
    gate chaos chaos plain --minutes $chaos_minutes || true
    wait_for_computing fuzz
    for name in sim-release sim-dassert sim-ring sim-sessions planted chaos fuzz; do
      reports+=("$build_root/$name.gate.json")
      must+=(--must "$name")
    done
  fi
  reports+=("$build_root"/sanitized/meson-logs/{beside,nodes}.json)
  if $all; then reports+=("$build_root"/sanitized/meson-logs/{alone,quiet}.json); fi
  must+=(--must sanitized)
fi
echo "all was run, $((SECONDS - began)) s after the begin"
if python3 tools/test_summary.py "${must[@]}" tests/expected-skips.txt tests/expected-counts.txt "${reports[@]}"; then
  [ ${#unsound[@]} -eq 0 ] || { echo "test.sh: meson says that tests failed: ${unsound[*]}" >&2; exit 1; }
else
  exit 1
fi
