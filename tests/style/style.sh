#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rules of the source that the compiler does not check (TAP). Usage: style.sh SOURCE_ROOT
set -uo pipefail
cd "$1" || exit 1
mapfile -t sources < <(find apps base bench bindings client crypto dataplane examples include node replication service storage tests tools \
  -name '*.c' -o -name '*.h' -o -name '*.[ch]pp' | sort)
number=0
result() { # result NAME OUTPUT: ok when there is none
  number=$((number + 1))
  if [ -z "$2" ]; then
    echo "ok $number - $1"
  else
    printf '%s\n' "$2" | head -20 | sed 's/^/# /'
    echo "not ok $number - $1"
    failed=1
  fi
}
failed=0
echo 1..7
# The hashes of the files that were clean last time.
clean=${XDG_CACHE_HOME:-$HOME/.cache}/leat/lint/format-$(clang-format-22 --version | cat - .clang-format{,-ignore} | sha256sum | head -c 16)
hashes=$(sha256sum "${sources[@]}")
found=$(grep -vxFf <(cat "$clean" 2>/dev/null) <<<"$hashes" | cut -c67- | xargs -r clang-format-22 --dry-run -Werror 2>&1)
[ -n "$found" ] || { mkdir -p "${clean%/*}" && echo "$hashes" >"$clean"; }
result "clang-format" "$found"
result "every source has an SPDX line" "$(grep -L 'SPDX-License-Identifier: Apache-2.0' "${sources[@]}")"
result "rte_ headers in the port's files only" \
  "$(grep -lE '#include [<"]rte_' "${sources[@]}" | grep -vE '^dataplane/dpdk/')"
result "liburing in one file" \
  "$(grep -l 'liburing.h' "${sources[@]}" | grep -vxE 'storage/disk/disk_uring.c|tests/chaos/faultcalls.c')"
result "no include of a source file" "$(grep -nE '#include ".*\.c"' "${sources[@]}")"
result "no include in node/ goes round the build's order" "$(grep -rnE '#include "[^"]*\.\./' node)"
result "JSON is printed, and parsed by leat, only through base/text/json.h" \
  "$(grep -n 'cJSON_Print' "${sources[@]}" | grep -vE '^(base/text/json.c|tests/)'; grep -rn 'cJSON_Parse' tools/cli)"
exit $failed
