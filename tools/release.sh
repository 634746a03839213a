#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/release.sh
#
# Runs every test, tries the packages on a clean system, and measures the figures. Needs root, and a machine that
# does nothing else. It stops at the first step that fails. After an interruption or a fix, the same command
# repeats only what has not passed with the same inputs. Its files are in build-release/VERSION.
# To continue the tests on another machine, commit build-test/passed.txt as tests/passed.txt.
# docs/internals/releasing.md has the steps before and after it.
set -euo pipefail
cd "$(dirname "$0")/.."

case ${1:-} in
  '') ;;
  -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
  *) echo "release.sh: unknown argument $1; see tools/release.sh --help" >&2; exit 2 ;;
esac
if [ -n "$(git status --porcelain -- ':!*.md' ':!docs')" ]; then
  echo "release.sh: commit your changes first: only documents may differ from the commit" >&2
  exit 2
fi
version=$(sed -n "s/^  version: '\(.*\)',$/\1/p" meson.build)
out=build-release/$version
commit=$(git rev-parse --short=8 HEAD)
mkdir -p "$out"
: >"$out/summary.txt"
trap 'echo "FAILED or interrupted: $step" >>"$out/summary.txt"; echo; cat "$out/summary.txt"' EXIT

# The installed packages are an input of every test. If the figures' step added some,
# the next run would repeat all tests.
step=installation
tools/deps.sh --all-tests --compare --soak

step=tests
tools/test.sh --release | tee "$out/tests.txt"
grep -E '^(program:|stage) |^[0-9]+ passed, ' "$out/tests.txt" >>"$out/summary.txt"

# Of the documents, this step reads only the tutorial. The job "deploy" builds the packages with all of them.
step=packages
inputs=$({ git ls-files -z -- ':!*.md' ':!docs' ':!tests/passed.txt' | xargs -0 sha256sum
  cat docs/start/order-book.md; } | sha256sum)
record=$out/packages-${inputs::16}
if [ ! -s "$record" ]; then
  env -u LEAT_TEST_PACKAGES tools/clean_debian.sh --packages
  echo "$commit" >"$record"
fi
echo "packages: built from commit $(cat "$record"), and tried on a clean Debian" >>"$out/summary.txt"

step=figures
bench/publish.sh --release "$out/figures" | tee "$out/figures.txt"
grep '^figures ' "$out/figures.txt" >>"$out/summary.txt"

trap - EXIT
echo "$version has passed on commit $commit$(git diff --quiet HEAD || echo ', with uncommitted documents')" \
  >>"$out/summary.txt"
echo
cat "$out/summary.txt"
