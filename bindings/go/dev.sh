#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck source=bindings/common.sh
. ../common.sh

# Go's cache does not see these two paths, so clones share it. It sees the headers only by this hash.
export CPATH=$LEAT_INCLUDE:$LEAT_SERVICE_INCLUDE LIBRARY_PATH=$LD_LIBRARY_PATH
CGO_CPPFLAGS=-DLEAT_HEADERS=$(cat {"$LEAT_INCLUDE","$LEAT_SERVICE_INCLUDE"}/leat/*.h | cksum | cut -d' ' -f1)
export CGO_CPPFLAGS CGO_ENABLED=1 CC=gcc GOFLAGS='-trimpath -buildvcs=false' GOPROXY=off GOSUMDB=off

step_build() { go build -o "$LEAT_OUT" ./examples/bank ./internal/... && go test -vet=off -c -o "$LEAT_OUT/test" .; }

step_lint() {
  go vet ./...
  diff <(gofmt -d . 2>&1) /dev/null
}

step_test() { "$LEAT_OUT/test" -test.skip TestServed; }

step_service() { "$LEAT_OUT/test" -test.run TestServed; }

step_race() { go test -race -vet=off -count=1 -skip TestServed .; }

step_missing() {
  ! CPATH=$(gcc -print-file-name=include) go tool cgo -objdir "$LEAT_SCRATCH" -- -nostdinc client.go
}

# example DIR FILE COMMAND...: the command adds the requirement
example() {
  cp "$2" "$1/main.go"
  cd "$1"
  export GOMODCACHE=$1/modules GOFLAGS="$GOFLAGS -modcacherw"
  go mod init example
  "${@:3}"
  go build -o example .
}

# Go's packages are the zip files of a module proxy.
install_package() {
  local versions=$1/proxy/leat.local/leat/@v
  mkdir -p "$versions"
  cp go.mod "$versions/v0.3.0.mod"
  echo '{"Version": "v0.3.0"}' >"$versions/v0.3.0.info"
  find . -type f -printf '%P\n' | python3 -c 'import sys, zipfile
with zipfile.ZipFile(sys.argv[1], "w") as package:
    for name in sys.stdin.read().split():
        package.write(name, f"leat.local/leat@v0.3.0/{name}")' "$versions/v0.3.0.zip"
  GOPROXY=file://$1/proxy example "$1" "$2" go get leat.local/leat@v0.3.0
}

get_from_git() {
  go mod edit -replace leat.local/leat=git.invalid/leat.git/bindings/go@main
  go get leat.local/leat
}

# Go needs a host name. git maps it to the URL, and may use nothing but files.
install_git() {
  export GOPRIVATE=git.invalid GIT_CONFIG_GLOBAL=$1/gitconfig
  git config --file "$GIT_CONFIG_GLOBAL" protocol.allow never
  git config --file "$GIT_CONFIG_GLOBAL" protocol.file.allow always
  git config --file "$GIT_CONFIG_GLOBAL" "url.$3.insteadOf" https://git.invalid/leat
  example "$1" "$2" get_from_git
}

step "$@"
