#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/toolchain.sh gcc|python|python3.N|go|rust|java|maven|cmake|node|s3|mysql
#
# Prints the prefix of a toolchain with the version that Leat requires, or a later one. If there is none, it installs
# Debian's, or else conda-forge's beside the virtual environment (env.sh). Exit status 77: it lacks the means to.
# python3.N is exactly that version, for a client that has no build for the newest.
# s3 is SeaweedFS, the object store that the tests of tiered storage start.
# mysql is the server that leat-sql is compared with.
set -euo pipefail
shopt -s nullglob
here=$(dirname "$0") name=${1:-}
# shellcheck source=tools/env.sh
. "$here/env.sh"
PATH=${PATH#*:} # the virtual environment has only links to what this finds
own=$LEAT_TOOLCHAINS/$name

debian='' most=999
case $name in
  gcc) program=gcc least=16 conda=(gcc_impl_linux-64=16 gxx_impl_linux-64=16) ;;
  python) program=python3.15 least=3.15 conda=(python=3.15) ;;
  python3.*) program=$name least=${name#python} most=$least.999 conda=("python=$least" pip) ;;
  go) program=go least=1.27 debian=golang-1.27-go conda=(go-nocgo=1.27) ;;
  rust) program=cargo least=1.100 conda=(rust=1.100) ;;
  java) program=javac least=25 debian=openjdk-25-jdk-headless conda=(openjdk=25) ;;
  maven) program=mvn least=3.10 conda=(maven=3.10 openjdk=25) ;;
  cmake) program=cmake least=4.4 conda=(cmake=4.4) ;;
  node) program=node least=26 conda=(nodejs=26) ;;
  s3) program=weed least=3.97 debian=seaweedfs conda=(seaweedfs) ;;
  mysql) program=mysqld least=8.4 most=8.4.999 conda=(mysql-server=8.4 mysql-client=8.4) ;;
  *) sed -n '3,/^set /s/^# \?//p' "$0" >&2; exit 2 ;;
esac

version_at() {
  case $name in
    gcc) [ -x "$1/bin/g++" ] && "$1/bin/cc" -dumpfullversion ;;
    go) "$1/bin/go" version ;;
    s3) "$1/bin/weed" version | cut -d' ' -f3 ;;
    mysql) "$1/bin/mysqld" --version | sed 's/.* Ver //' ;;
    java) grep ^JAVA_VERSION= "$1/release" ;;
    maven) basename "$(dirname "$(realpath "$1/bin/mvn")")"/../lib/maven-core-*.jar ;; # mvn would start a JVM
    rust) PATH=$1/bin:$PATH && cargo clippy --version >&2 && cargo fmt --version >&2 && cargo --version ;;
    *) "$1/bin/$program" --version ;;
  esac 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | head -1
}

exit_if_found() {
  local prefix on_path
  on_path=$(command -v "$program" || true)
  for prefix in "${JAVA_HOME:-}" "${on_path%/bin/*}" /usr/local /usr /usr/lib/jvm/* /usr/lib/go-* "$own" "$own/lib/jvm"; do
    if [[ -n $prefix && -x $prefix/bin/$program ]] && printf '%s\n' "$least" "$(version_at "$prefix")" "$most" | sort -CV; then
      echo "$prefix"
      exit 0
    fi
  done
}

# conda_install PREFIX PACKAGE...: a client of the user's knows the user's mirrors. Debian has none.
conda_install() {
  local client rattler=$LEAT_TOOLCHAINS/rattler
  for client in micromamba mamba conda; do
    command -v "$client" >/dev/null || continue
    "$client" create --yes --quiet --override-channels --channel conda-forge --prefix "$@"
    return
  done
  if [ ! -x "$rattler/bin/pip" ] && ! python3 -m venv "$rattler" >/dev/null 2>&1; then
    echo "needs a toolchain: install $program $least, or python3-venv or micromamba to get it from conda-forge"
    exit 77
  fi
  "$rattler/bin/pip" install --quiet --disable-pip-version-check py-rattler==0.30.2
  "$rattler/bin/python" "$here/conda_install.py" "$@"
}

# conda's GCC is made for conda's libraries. This makes it build against Debian's, and leave no path in a C program.
adapt_gcc() {
  local real=$own/bin/x86_64-conda-linux-gnu specs=("$own"/lib/gcc/*/*/specs) tool flags
  sed -i 's/ %{!static:-rpath [^}]*}//' "${specs[0]}"
  rm -f "$own"/lib/libz*.so
  for tool in gcc-ar gcc-nm gcc-ranlib; do ln -s "$real-$tool" "$own/bin/$tool"; done
  for tool in c++ g++ cc gcc; do
    flags=(--sysroot=/ -B/usr/lib/x86_64-linux-gnu)
    [[ $tool != *++ ]] || flags+=("-Wl,-rpath,${specs[0]%/*}") # Debian's libstdc++ is too old
    printf '#!/bin/sh\nexec %s"$@"\n' "$(printf '%q ' "$real-$tool" "${flags[@]}")" >"$own/bin/$tool"
    chmod +x "$own/bin/$tool"
  done
}

exit_if_found
if [ -n "$debian" ] && apt-get --simulate install "$debian" >/dev/null 2>&1; then
  "$here/deps.sh" --only-debian "--also=$debian" >&2
  exit_if_found
fi
umask 022
mkdir -p "$LEAT_TOOLCHAINS"
exec {lock}>"$own.lock"
flock "$lock"
exit_if_found
echo "installing in $own: ${conda[*]}" >&2
rm -rf "$own"
conda_install "$own" "${conda[@]}" >&2
[ "$name" != gcc ] || adapt_gcc
exit_if_found
echo "toolchain.sh: conda-forge's ${conda[*]} has no usable $program in $own" >&2
exit 1
