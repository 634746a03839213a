#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/venv.sh [--tests] [TOOLCHAIN...]
#
# Makes the virtual environment that env.sh names, or completes it. It has Python 3.15, meson and GCC 16, and with
# --tests the modules of the tests. Each TOOLCHAIN is a name of toolchain.sh. tools/deps.sh calls this.
set -euo pipefail
here=$(dirname "$0")
# shellcheck source=tools/env.sh
. "$here/env.sh"
venv=$LEAT_TOOLCHAINS/venv
lists=(requirements.txt)
[ "${1:-}" != --tests ] || { lists+=(requirements-tests.txt) && shift; }
declare -A programs=([gcc]='cc gcc c++ g++ gcc-ar gcc-nm gcc-ranlib' [cmake]=cmake [java]='java javac' [maven]=mvn
  [node]='node npm npx')

umask 022
mkdir -p "$LEAT_TOOLCHAINS"
exec {lock}>"$venv.lock"
flock "$lock"
if [ ! -x "$venv/bin/pip3.15" ] || [ ! -x "$venv/bin/python3.15" ]; then
  prefix=$("$here/toolchain.sh" python)
  "$prefix/bin/python3.15" -m venv --clear "$venv"
fi
for list in "${lists[@]}"; do
  ! cmp -s "$here/$list" "$venv/$list" || continue
  echo "installing in $venv: $(grep -v '^#' "$here/$list" | xargs)"
  "$venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/$list"
  cp "$here/$list" "$venv"
done
for name in gcc "$@"; do
  prefix=$("$here/toolchain.sh" "$name")
  for program in ${programs[$name]:-}; do
    [ "$(command -v "$program")" -ef "$prefix/bin/$program" ] || ln -sf "$prefix/bin/$program" "$venv/bin"
  done
done
