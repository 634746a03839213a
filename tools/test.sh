#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/test.sh [check | engine | interop | soak]... [--hours H] [--list] [--only PATTERN...]
#
# Installs missing packages, builds in build-test/ (or $LEAT_BUILD_ROOT) and runs tests. Without arguments it runs the
# first part of `check`, which needs no privileges. Run the commands as root.
#   check     unit tests, fixed seeds, a test of each feature on real nodes, the bindings and the linters
#   engine    the slow system tests, sanitizers, the simulator, planted bugs, chaos and the endurance test
#   interop   the gateways' clients, the bindings, the packages, Ansible, QEMU and the previous release
#   soak      fresh seeds and fuzzing
#
#   --only PATTERN...  only the jobs with these names, such as 'system tail*'. Without a command it looks among all
#                      jobs, and saves the link-time optimization. A sanitized job's pattern begins with "sanitized".
#   --list             prints the jobs instead of running them
#   --hours H          repeats the jobs until one fails, and starts none after this time
#   --rest             `check` without its first part
#
# The last line is "N passed, N failed, N skipped". A subtest, a seed, a bug, a row and a target count
# as one each. The run fails on a skip that tests/expected-skips.txt does not list, and on a count
# below its floor in tests/expected-counts.txt.
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=/dev/null
. tools/build_steps.sh

usage_error() {
  echo "test.sh: $1; see tools/test.sh --help" >&2
  exit 2
}

groups=() only=() options=() is_rest=false is_listing=false
while [ $# -gt 0 ]; do
  case $1 in
    check | engine | interop | soak) groups+=("$1") ;;
    --only) [ $# -gt 1 ] || usage_error "--only needs a pattern"; only=("$@"); break ;;
    --hours) [[ ${2:-} =~ ^[0-9]*\.?[0-9]+$ ]] || usage_error "--hours needs a number"; options+=("$1" "$2"); shift ;;
    --list) is_listing=true ;;
    --rest) is_rest=true ;;
    -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
    *) usage_error "unknown argument '$1'" ;;
  esac
  shift
done
wanted() { [[ " ${groups[*]} " == *" $1 "* ]]; }
if $is_rest; then
  wanted check || usage_error "--rest belongs to check"
elif wanted check || { [ -z "${groups[*]}${only[*]}" ] && ! $is_listing; }; then
  groups=(first "${groups[@]}")
fi

export LEAT_TEST_PATIENCE=4 # multiplies every timeout, for slow machines
export ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=0 UBSAN_OPTIONS=halt_on_error=1
export LSAN_OPTIONS=suppressions=$PWD/tests/foreign-leaks.txt:print_suppressions=0
build_root=$(realpath -m "${LEAT_BUILD_ROOT:-build-test}")
export XDG_STATE_HOME=$build_root/state # tests must not find the developer's own `leat cluster`
unset LEAT_SOCKET
selection=("$build_root" "${groups[@]}" "${only[@]}")

packages=--tests lto=false is_sanitized=false # the linker's optimization takes a minute
if wanted engine || wanted interop || wanted soak; then
  packages=--all-tests lto=true
  export CI=true # no test may be skipped for lack of a toolchain
elif [ "${groups[*]}" = first ]; then
  packages=--first-tests
fi
if { wanted engine || [ -z "${groups[*]}" ]; } && [[ -z ${only[*]} || " ${only[*]}" == *' sanitized'* ]]; then
  packages=--all-tests is_sanitized=true
fi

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
  local name targets version
  for name in plain sanitized dassert fuzz; do
    targets=$(tools/test_plan.py --targets $name "${selection[@]}")
    [ -n "$targets" ] || continue
    read -ra targets <<<"$targets"
    case $name in
      plain) build plain "${targets[@]}" ;;
      sanitized)
        build sanitized "${targets[@]}" apps/grpc/descriptors.pb tests/sim/commit.h
        [ -n "${only[*]}" ] || tools/test_plan.py --warnings sanitized "$build_root" ;;
      dassert) configure dassert -Ddassert=true; build dassert "${targets[@]}" ;;
      fuzz) say "building: fuzz"; tests/fuzz/run --build-only --jobs "$(nproc)" --build "$build_root/fuzz" ;;
    esac
  done
  # All jobs that install Leat get the same packages, which a release then publishes.
  if wanted interop && [[ -z ${LEAT_TEST_PACKAGES:-} &&
    $(tools/test_run.py --list "${selection[@]}") =~ interop:\ (deploy|packages) ]]; then
    say "building: packages"
    version=$(sed -n "s/^  version: '\([0-9.]*\)',$/\1/p" meson.build) # none between releases
    export LEAT_TEST_PACKAGES=$build_root/packages
    tools/package.sh --out "$LEAT_TEST_PACKAGES" ${version:+--version "$version"}
  fi
}

tools/deps.sh $packages
mkdir -p "$build_root"
trap 'jobs -p | xargs -r kill' EXIT
configure plain -Dlto=$lto
if [ $packages = --all-tests ] && ! grep -q faultdisk "$build_root/plain/build.ninja"; then
  meson setup --reconfigure "$build_root/plain" >"$build_root/plain.setup.log" # libfuse is new
fi
if $is_sanitized; then
  CC='ccache clang-22' configure sanitized -Doptimization=1 -Ddassert=true \
    -Db_sanitize=address,undefined -Db_lundef=false -Dc_args='-gline-tables-only -fno-sanitize-recover=all'
fi
if $is_listing; then exec tools/test_run.py --list "${selection[@]}"; fi
TIMEFORMAT='CPU: %0U s and %0S s in the kernel, building'
time build_all
say "testing: ${groups[*]} ${only[*]}"
exec tools/test_ramdisk.sh tools/test_run.py "${options[@]}" "${selection[@]}"
