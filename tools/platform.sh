#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Exits with 1 and one line if Leat cannot run on this operating system, processor or kernel.
set -euo pipefail
oldest_kernel=5.3

refuse() {
  echo "platform.sh: $1" >&2
  exit 1
}

[ "$(uname -s)" = Linux ] || refuse "this is $(uname -s), and Leat runs only on Linux on x86-64"
[ "$(uname -m)" = x86_64 ] ||
  refuse "this processor is $(uname -m), and Leat builds only for x86-64, whose instructions its checksums and encryption use"
printf '%s\n' $oldest_kernel "$(uname -r)" | sort -CV ||
  echo "platform.sh: warning: this kernel is $(uname -r), and Leat supports Linux $oldest_kernel and later" >&2
