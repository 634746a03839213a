#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/toolchain.sh go|go1.N|java|java17|java21|java25|python|python3.N|rust|rust1.N|s3|mysql
#
# Prints the prefix of a toolchain with the version that Leat targets, or a later one. If there is none, it installs
# Debian's, or else conda-forge's in ~/.cache/leat. Exit status 77: Debian has none, and there is no conda client.
# java17, python3.14 and the like are exactly that version.
# s3 is SeaweedFS, the object store that the tests of tiered storage start.
# mysql is the server that leat-sql is compared with.
set -euo pipefail
shopt -s nullglob
language=${1:-}
own=${XDG_CACHE_HOME:-$HOME/.cache}/leat/toolchain-$language

# Each element of `debian` is a set of packages, for one release of Debian.
case $language in
  go) program=go least=1.27 debian=(golang-1.27-go) conda=(go-nocgo=1.27) ;;
  go1.*) program=go least=${language#go} most=$least.999 debian=("golang-$least-go") conda=("go-nocgo=$least") ;;
  java) program=javac least=25 debian=(openjdk-25-jdk-headless) conda=(openjdk=25) ;;
  java17 | java21 | java25)
    program=javac least=${language#java}
    most=$least.999 debian=("openjdk-$least-jdk-headless") conda=("openjdk=$least")
    ;;
  python) program=python3.15 least=3.15 debian=() conda=(python=3.15) ;;
  python3.*) program=$language least=${language#python} most=$least.999 debian=() conda=("python=$least") ;;
  rust) program=cargo least=1.100 debian=() conda=(rust=1.100) ;;
  rust1.*) program=cargo least=${language#rust} most=$least.999 debian=() conda=("rust=$least") ;;
  s3) program=weed least=3.97 debian=(seaweedfs) conda=(seaweedfs) ;;
  mysql) program=mysqld least=8.4 most=8.4.999 debian=() conda=(mysql-server=8.4 mysql-client=8.4) ;;
  *) sed -n '3,/^set /s/^# \?//p' "$0" >&2; exit 2 ;;
esac

version_at() {
  case $language in
    go*) "$1/bin/go" version ;;
    s3) "$1/bin/weed" version | cut -d' ' -f3 ;;
    mysql) "$1/bin/mysqld" --version | sed 's/.* Ver //' ;;
    python*) "$1/bin/$program" --version ;;
    java*) grep ^JAVA_VERSION= "$1/release" ;;
    rust*) PATH=$1/bin:$PATH && cargo clippy --version >&2 && cargo fmt --version >&2 && cargo --version ;;
  esac 2>/dev/null | grep -oE '[0-9][0-9.]*' | head -1
}

exit_if_found() {
  local prefix on_path
  on_path=$(command -v "$program" || true)
  for prefix in "${JAVA_HOME:-}" "${on_path%/bin/*}" /usr/local /usr /usr/lib/jvm/* /usr/lib/go-* "$own" "$own/lib/jvm" \
    "${own%[0-9][0-9]}/lib/jvm"; do
    if [[ -n $prefix && -x $prefix/bin/$program ]] &&
      printf '%s\n' "$least" "$(version_at "$prefix")" "${most:-999}" | sort -CV; then
      echo "$prefix"
      exit 0
    fi
  done
}

exit_if_found
for names in "${debian[@]}"; do
  read -ra packages <<<"$names"
  apt-get --simulate install "${packages[@]}" >/dev/null 2>&1 || continue
  "$(dirname "$0")/deps.sh" "${packages[@]/#/--also=}" >&2
  exit_if_found
done
for client in micromamba mamba conda; do
  command -v "$client" >/dev/null || continue
  "$client" create --yes --quiet --prefix "$own" --override-channels --channel conda-forge "${conda[@]}" >&2
  exit_if_found
  echo "toolchain.sh: $client has installed no usable $program in $own" >&2
  exit 1
done
[ -n "${most:-}" ] || least+=' or later'
echo "needs a toolchain: install $program $least, or micromamba" >&2
exit 77
