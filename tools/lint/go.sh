#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/lint/go.sh FILE...
#
# Runs gofmt and revive. Unlike `go vet`, they need not download and compile a program's libraries.
set -euo pipefail
here=$(dirname "$0")
version=v1.18.0
unset GOROOT
PATH=$("$here/../toolchain.sh" go)/bin:$PATH
export GOBIN=${XDG_CACHE_HOME:-$HOME/.cache}/leat/revive-$version
[ -x "$GOBIN/revive" ] || CGO_ENABLED=0 go install "github.com/mgechev/revive@$version"
diff <(gofmt -s -d "$@" 2>&1) /dev/null
"$GOBIN/revive" -set_exit_status -config "$here/revive.toml" "$@"
