#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/test.sh --changed [--since COMMIT]
#        tools/test.sh [--all | --release [engine | suites] | --no-gates | --quick | --stage STAGE...]
#        tools/test.sh --build STAGE...
#
# Installs missing packages, builds in build-test/ (or $LEAT_BUILD_ROOT) and runs the stage "first".
#   --changed   only the linters, and the short tests of what changed since COMMIT [HEAD]
#   --all       every stage but "endurance", without the jobs that have passed with the same inputs
#   --release   the same with "endurance", and with full-sized logs over DPDK in the short tests.
#               "suites" runs only that stage, and "engine" all the others.
#   --no-gates  the stages first, short, slow, suites and sanitized
#   --quick     the same as no option
#   --stage     only the named stages, for example after a failure
#   --build     only builds what the named stages need
#
# Stages:
#   first       unit tests, the simulator, real nodes over DPDK and UDP, a service and each gateway
#   short       the other tests of .ci/run: every feature on real nodes, bindings, compatibility, linters
#   endurance   five nodes under every load and fault, for at least 30 minutes
#   slow        long system tests, the model checkers, upgrades and measurements
#   suites      the slow tests with other people's software: clients, servers, runtimes, Ansible, QEMU
#   sanitized   tests under ASan, LeakSanitizer and UBSan, and clang's warnings for every source
#   sim         700 fresh simulator seeds, and at least 200 on its other builds and profiles
#   planted     every planted bug
#   chaos       every row of tests/chaos, with a fresh seed
#   fuzz        at least ten seconds for each fuzz target
#
# The last line is "N passed, N failed, N skipped". A subtest, a seed, a bug, a row and a target count
# as one each. The run fails on a skip that tests/expected-skips.txt does not list, and on a count
# below its floor in tests/expected-counts.txt.
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=/dev/null
. tools/build_steps.sh

engine_stages=(first short endurance slow sanitized sim planted chaos fuzz)
all_stages=("${engine_stages[@]}" suites)

usage_error() {
  echo "test.sh: $1; see tools/test.sh --help" >&2
  exit 2
}

mode=${1:-} since=()
case $mode in
  '' | --quick) stages=(first) ;;
  --changed) stages=(first short) ;;
  --no-gates) stages=(first short slow suites sanitized) ;;
  --all) stages=(first short slow sanitized sim planted chaos fuzz suites) ;;
  --release) stages=("${all_stages[@]}") ;;
  --stage | --build) stages=("${@:2}") ;;
  -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
  *) usage_error "unknown option $1" ;;
esac
if [[ $mode =~ ^--(changed|all)$ && ${2:-} = --since ]]; then
  [ $# -eq 3 ] || usage_error "--since needs one commit"
  git rev-parse --quiet --verify "$3^{commit}" >/dev/null || usage_error "'$3' is no commit"
  [ "$mode" = --changed ] || echo "--since has no effect with --all, which skips only what has passed"
  since=(--since "$3")
elif [[ $mode = --release && $# -eq 2 ]]; then
  case $2 in
    engine) stages=("${engine_stages[@]}") ;;
    suites) stages=(suites) ;;
    *) usage_error "--release takes engine or suites, not '$2'" ;;
  esac
else
  [ $# -le 1 ] || [[ $mode =~ ^--(stage|build)$ ]] || usage_error "one option at most"
fi
[ ${#stages[@]} -gt 0 ] || usage_error "$mode needs one or more of: ${all_stages[*]}"
for stage in "${stages[@]}"; do
  printf '%s\n' "${all_stages[@]}" | grep -xF -- "$stage" >/dev/null ||
    usage_error "unknown stage '$stage'; the stages are: ${all_stages[*]}"
done

export LEAT_TEST_PATIENCE=4 # multiplies every timeout, for slow machines
export ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=0 UBSAN_OPTIONS=halt_on_error=1
export LSAN_OPTIONS=suppressions=$PWD/tests/foreign-leaks.txt:print_suppressions=0
build_root=$(realpath -m "${LEAT_BUILD_ROOT:-build-test}")
export XDG_STATE_HOME=$build_root/state # tests must not find the developer's own `leat cluster`
unset LEAT_SOCKET
began=$(date +%s.%N)
is_short=false lto=true # the short stages alone link without it, which saves a minute
if [[ ${stages[*]} =~ ^(first|short|\ )+$ ]]; then is_short=true lto=false; fi
if [ "$mode" = --release ]; then export CI=true; fi

wanted() { [[ " ${stages[*]} " == *" $1 "* ]]; }
say() { echo "[$SECONDS s] $1"; }

# configure BUILD [MESON_OPTION...]
configure() {
  local folder=$build_root/$1 settings
  settings="$* $(cat tools/test.sh tools/build_steps.sh | cksum)"
  shift
  # meson writes the whole build again even if no option changes. Its coredata.dat holds the options.
  if [[ -f $folder/build.ninja && $folder.options -nt $folder/meson-private/coredata.dat &&
    $(<"$folder.options") = "$settings" ]]; then
    ninja -C "$folder" build.ninja >"$folder.setup.log" 2>&1 && return
  elif configure_build . "$folder" "$folder.setup.log" -Dtests=true -Dwerror=true "$@"; then
    echo "$settings" >"$folder.options"
    return
  fi
  tail -20 "$folder.setup.log" >&2
  echo "test.sh: configuring failed, see $folder.setup.log" >&2
  exit 1
}

# build BUILD [TARGET...]
build() {
  local folder=$build_root/$1
  say "building: $1"
  shift
  compile "$folder" "$folder.build.log" "$@" && return
  grep -E -i -A5 'error|FAILED|warning' "$folder.build.log" | head -40 >&2 || true
  echo "test.sh: building failed, see $folder.build.log" >&2
  exit 1
}

build_all() {
  local targets
  configure plain -Dlto=$lto
  if wanted chaos && ! grep -q faultdisk "$build_root/plain/build.ninja"; then
    meson setup --reconfigure "$build_root/plain" >"$build_root/plain.setup.log" # libfuse is new
  fi
  targets=()
  if $is_short; then
    mapfile -t targets < <(for stage in "${stages[@]}"; do tools/test_plan.py "$build_root/plain" "$stage"; done)
  fi
  build plain "${targets[@]}"
  if wanted sanitized; then
    CC='ccache clang' configure sanitized -Doptimization=1 -Ddassert=true \
      -Db_sanitize=address,undefined -Db_lundef=false -Dc_args='-gline-tables-only -fno-sanitize-recover=all'
    mapfile -t targets < <(tools/test_plan.py "$build_root/sanitized" sanitized)
    build sanitized "${targets[@]}" bench/page.c tests/sim/commit.h
    tools/test_plan.py "$build_root/sanitized" warnings
  fi
  if wanted sim; then
    configure dassert -Ddassert=true
    build dassert tests/sim/leat-sim
  fi
  if wanted fuzz; then
    say "building: fuzz"
    tests/fuzz/run --build-only --jobs "$(nproc)" --build "$build_root/fuzz"
  fi
}

if [ "${stages[*]}" = first ]; then
  packages=--first-tests toolchains=()
elif $is_short; then
  packages=--tests toolchains=(go java java17 python rust mysql)
else
  packages=--all-tests toolchains=(go java java17 python rust mysql java21 java25 go1.23 python3.14 rust1.85)
fi
tools/deps.sh $packages
[ "$mode" != --build ] || toolchains=()
for language in "${toolchains[@]}"; do tools/toolchain.sh "$language" >/dev/null || [ $? -eq 77 ]; done
mkdir -p "$build_root"
trap 'jobs -p | xargs -r kill' EXIT
TIMEFORMAT='CPU: %0U s and %0S s in the kernel, building'
time build_all
[ "$mode" != --build ] || exit 0
say "testing: ${stages[*]}"
exec tools/test_ramdisk.sh tools/test_run.py "$build_root" "${stages[@]}" --mode="$mode" --built="$began" "${since[@]}"
