#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What each dev.sh sources. It defines a function for each step (README.md), and ends with `step "$@"`.
set -euo pipefail
: "${LEAT_OUT:?is not set; run tests/bindings/test_binding.py}"

step() {
  if [ "$1" = install ]; then "install_$2" "${@:3}"; else "step_$1"; fi
}

# launcher FILE WORD...: writes a script that runs that command
launcher() {
  printf '#!/usr/bin/env bash\nexec %s"$@"\n' "$(printf '%q ' "${@:2}")" >"$1.new"
  chmod +x "$1.new"
  mv "$1.new" "$1"
}

# is_current FILE: no file of the binding, and no header, is newer
is_current() {
  [ -e "$1" ] && [ -z "$(find . "$LEAT_INCLUDE" -newer "$1" -print -quit)" ]
}
