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
  printf '#!/usr/bin/env bash\nexec %s"$@"\n' "$(printf '%q ' "${@:2}")" >"$1"
  chmod +x "$1"
}
