#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/test.sh [--changed | --all] [--since COMMIT]
#        tools/test.sh [--release | --no-gates | --quick | --stage STAGE...]
#
# Installs missing packages, builds in build-test/ (or $LEAT_BUILD_ROOT) and runs the stage "short".
#   --changed   only the linters, and the short tests of what changed since COMMIT [HEAD]
#   --all       the stages and slow tests whose inputs changed since COMMIT [the last release]
#   --release   every stage, whatever has changed
#   --no-gates  the stages short, slow and sanitized
#   --quick     the same as no option
#   --stage     only the named stages, for example after a failure
#
# Stages:
#   short       unit tests, golden traces, fixed simulator seeds, real nodes, compatibility, linters
#   slow        meson's suite "slow": long system tests, measurements, QEMU, Chromium
#   sanitized   tests under ASan and UBSan, and clang's warnings for every source
#   sim         1,000 fresh simulator seeds, 200 with transactions, 100 with topics, 100 with tiering, 50 with encryption
#   planted     every planted bug; with --all, those in changed files and a fifth of the others
#   chaos       every row of tests/chaos, with a fresh seed
#   fuzz        ten seconds for each fuzz target
#
# The last line is "N passed, N failed, N skipped". A subtest, a seed, a bug, a row and a target count
# as one each. The run fails on a skip that tests/expected-skips.txt does not list, and on a count
# below its floor in tests/expected-counts.txt.
set -euo pipefail
cd "$(dirname "$0")/.."

all_stages=(short slow sanitized sim planted chaos fuzz)

usage_error() {
  echo "test.sh: $1; see tools/test.sh --help" >&2
  exit 2
}

mode=${1:-} since=()
case $mode in
  '' | --quick) stages=(short) ;;
  --changed) stages=(short) since=(--since HEAD) ;;
  --no-gates) stages=(short slow sanitized) ;;
  --all | --release) stages=("${all_stages[@]}") ;;
  --stage) stages=("${@:2}") ;;
  -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
  *) usage_error "unknown option $1" ;;
esac
if [[ $mode =~ ^--(changed|all)$ && ${2:-} = --since ]]; then
  [ $# -eq 3 ] || usage_error "--since needs one commit"
  since=(--since "$3")
else
  [ $# -le 1 ] || [ "$mode" = --stage ] || usage_error "one option at most"
fi
if [ "$mode" = --all ]; then
  selected=$(tools/test_select.py stages "${since[@]}")
  mapfile -t stages <<<"$selected"
  echo "stages: ${stages[*]}"
fi
[ ${#stages[@]} -gt 0 ] || usage_error "--stage needs one or more of: ${all_stages[*]}"
for stage in "${stages[@]}"; do
  printf '%s\n' "${all_stages[@]}" | grep -xF -- "$stage" >/dev/null ||
    usage_error "unknown stage '$stage'; the stages are: ${all_stages[*]}"
done

export LEAT_TEST_PATIENCE=4 # multiplies every timeout, for slow machines
export CCACHE_NOHASHDIR=1   # share compiled objects with clones in other folders
export ASAN_OPTIONS=detect_leaks=0:detect_stack_use_after_return=0 UBSAN_OPTIONS=halt_on_error=1
build_root=$(realpath -m "${LEAT_BUILD_ROOT:-build-test}")
results=$build_root/results
export XDG_STATE_HOME=$build_root/state # tests must not find the developer's own `leat cluster`
reports=() floors=() failures=() background=''
planted_gate=planted planted_options=()
if [ "$mode" = --all ]; then planted_gate=planted-part planted_options=(--part "${since[@]}"); fi

wanted() { [[ " ${stages[*]} " == *" $1 "* ]]; }
progress() { echo "[$SECONDS s] $1"; }

# configure BUILD [MESON_OPTION...]
configure() {
  local folder=$build_root/$1
  shift
  { [ -f "$folder/build.ninja" ] || meson setup "$folder" -Dtests=true "$@"; } >"$folder.setup.log" 2>&1 &&
    ninja -C "$folder" build.ninja >>"$folder.setup.log" 2>&1 &&
    meson configure "$folder" -Dtests=true >>"$folder.setup.log" 2>&1 && # of a folder that was made without
    ninja -C "$folder" build.ninja >>"$folder.setup.log" 2>&1 && return
  tail -20 "$folder.setup.log" >&2
  echo "test.sh: configuring failed, see $folder.setup.log" >&2
  exit 1
}

# build BUILD [TARGET...]
build() {
  local folder=$build_root/$1
  progress "building: $1"
  shift
  ninja -C "$folder" "$@" >"$folder.build.log" 2>&1 && return
  grep -E -i -A5 'error|FAILED|warning' "$folder.build.log" | head -40 >&2 || true
  echo "test.sh: building failed, see $folder.build.log" >&2
  exit 1
}

build_all() {
  local targets
  configure plain -Doptimization=2 -Ddebug=false
  if wanted chaos && ! grep -q faultdisk "$build_root/plain/build.ninja"; then
    meson setup --reconfigure "$build_root/plain" >"$build_root/plain.setup.log" # libfuse is new
  fi
  targets=()
  if [ "${stages[*]}" = short ]; then mapfile -t targets < <(tools/test_plan.py "$build_root/plain" short); fi
  build plain "${targets[@]}"
  if wanted sanitized; then
    CC='ccache clang' configure sanitized -Ddebug=false -Doptimization=1 -Ddassert=true \
      -Db_sanitize=address,undefined -Db_lundef=false -Dc_args='-gline-tables-only -fno-sanitize-recover=all'
    mapfile -t targets < <(tools/test_plan.py "$build_root/sanitized" sanitized)
    build sanitized "${targets[@]}" bench/page.c tests/sim/commit.h
    tools/test_plan.py "$build_root/sanitized" warnings
  fi
  if wanted sim; then
    configure dassert -Doptimization=2 -Ddebug=false -Ddassert=true
    build dassert tests/sim/leat-sim
  fi
  if wanted fuzz; then
    progress "building: fuzz"
    tests/fuzz/run --build-only --jobs "$(nproc)" --build "$build_root/fuzz"
  fi
}

select_tests() { tools/test_select.py "$1" --build "$build_root/plain" "${since[@]}"; }

# run_tests STAGE BUILD KIND...: meson's tests of a wanted stage; test_plan.py explains the kinds
run_tests() {
  local stage=$1 folder=$build_root/$2 kind listed tests only='' left_out=''
  wanted "$stage" || return 0
  if [ "$mode" = --changed ]; then only=$(select_tests tests); fi
  if [ "$mode" = --all ] && [ "$stage" != short ]; then left_out=$(select_tests left-out); fi
  [ -n "$only$left_out" ] || floors+=(--must "$stage") # a floor is for a whole stage
  mkdir -p "$results/$stage/meson-logs"
  for kind in "${@:3}"; do
    listed=$(tools/test_plan.py "$folder" tests "$stage" "$kind")
    [ -z "$only" ] || listed=$(grep -xF "$only" <<<"$listed" || true)
    if [ -n "$left_out" ]; then
      grep -xF "$left_out" <<<"$listed" | sed 's/^/left out, its inputs are unchanged: /' || true
      listed=$(grep -vxF "$left_out" <<<"$listed" || true)
    fi
    [ -n "$listed" ] || continue
    mapfile -t tests <<<"$listed"
    progress "testing: $stage, $kind"
    reports+=("$results/$stage/meson-logs/$kind.json")
    rm -f "${reports[-1]}" "$folder/meson-logs/$stage-$kind.json" # the summary reports a missing log
    # More processes than cores, because system tests mostly wait.
    LEAT_BUILD=$build_root/plain meson test -C "$folder" --no-rebuild --print-errorlogs --logbase "$stage-$kind" \
      --timeout-multiplier "$LEAT_TEST_PATIENCE" --num-processes $(($(nproc) + 4)) "${tests[@]}" ||
      failures+=("$stage")
    cp "$folder/meson-logs/$stage-$kind.json" "${reports[-1]}" || true
  done
}

# expect_gates STAGE NAME...: the summary requires a report of these gates, if the stage is wanted
expect_gates() {
  local name
  wanted "$1" || return 0
  for name in "${@:2}"; do
    reports+=("$results/$name.gate.json")
    floors+=(--must "$name")
    rm -f "${reports[-1]}"
  done
}

# gate NAME GATE BUILD [OPTION...]: a failure shows in its report, or as a missing report
gate() {
  progress "gate: $1"
  tools/gates.py "$2" --name "$1" --build "$build_root/$3" --out "$results/$1.gate.json" --jobs "$(nproc)" \
    "${@:4}" || true
}

cpu_bound_gates() {
  if wanted planted; then
    gate "$planted_gate" planted plain "${planted_options[@]}"
    gate planted-core planted plain --core
  fi
  if wanted sim; then
    gate sim-release sim plain --count 700
    gate sim-dassert sim dassert --count 100
    gate sim-ring sim plain --simulator leat-sim-small-ring --count 100
    gate sim-sessions sim plain --simulator leat-sim-few-sessions --count 100
    gate sim-tables sim plain --simulator leat-sim-few-sessions --profile transactions --count 200
    gate sim-encryption sim plain --profile encryption --count 50
    gate sim-topics sim plain --simulator leat-sim-few-sessions --profile topics --count 100
    gate sim-tiering sim plain --profile tiering --count 100
  fi
}

# The CPU-bound gates use the time that the other stages leave idle.
start_background() {
  wanted planted || wanted sim || return 0
  progress "starting the CPU-bound gates; their output is in $build_root/background.log"
  set -m # a process group of its own, which the EXIT trap ends
  (chrt --idle --pid 0 "$BASHPID" || true; cpu_bound_gates) >"$build_root/background.log" 2>&1 &
  background=$!
  set +m
}

wait_for_background() {
  [ -n "$background" ] || return 0
  wait "$background" || failures+=("sim or planted")
  background=''
  cat "$build_root/background.log"
}

trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null || true' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

if [ "${stages[*]}" = short ]; then tools/deps.sh --tests; else tools/deps.sh --all-tests; fi
for language in go java rust; do tools/toolchain.sh "$language" >/dev/null || [ $? -eq 77 ]; done
mkdir -p "$results"
build_all
expect_gates planted "$planted_gate" planted-core
expect_gates sim sim-release sim-dassert sim-ring sim-sessions sim-tables sim-encryption sim-topics sim-tiering
expect_gates chaos chaos-all
expect_gates fuzz fuzz

run_tests short plain beside alone
start_background
run_tests slow plain beside alone
run_tests sanitized sanitized beside nodes alone
if wanted chaos; then gate chaos-all chaos plain --minutes 1 --all-rows; fi
wait_for_background
run_tests slow plain quiet
if wanted fuzz; then gate fuzz fuzz fuzz --seconds 10; fi

progress "finished"
if [ ${#failures[@]} -gt 0 ]; then echo "test.sh: failed stages: ${failures[*]}" >&2; fi
python3 tools/test_summary.py "${floors[@]}" tests/expected-skips.txt tests/expected-counts.txt "${reports[@]}"
[ ${#failures[@]} -eq 0 ]
