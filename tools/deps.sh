#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what Leat builds and runs with, if anything is missing: Debian's packages, which need root or sudo, and
# then the virtual environment with the compilers that Debian lacks (venv.sh). `. tools/env.sh` puts that on the PATH.
# Usage: tools/deps.sh [--check | --only-debian] [--first-tests | --tests | --all-tests] [--compare] [--package] [--soak]
# [--also=PACKAGE]
# --check only names the missing packages of Debian. The services of new packages are left stopped and disabled.
set -euo pipefail
here=$(dirname "$0")
"$here/platform.sh"

packages=(gcc g++ make ninja-build pkg-config libdpdk-dev liburing-dev libisal-dev libxxhash-dev libyaml-dev
  libcjson-dev libbpf-dev libxdp-dev libnuma-dev libbsd-dev libmicrohttpd-dev libncurses-dev libsystemd-dev
  libuv1-dev libsqlite3-dev libssl-dev libipsec-mb-dev libgmp-dev libpcre2-dev liblua5.1-0-dev
  libnghttp2-dev libprotobuf-c-dev protobuf-c-compiler
  libcurl4-openssl-dev libexpat1-dev iproute2 util-linux scdoc python3-venv ca-certificates tzdata)
packages+=(liblz4-dev libsnappy-dev libzstd-dev zlib1g-dev uthash-dev) # for libleat and leat-kafka
# --first-tests: what tools/test.sh needs. --tests: what .ci/run needs. --all-tests: what every command needs.
first_test_packages=(libcmocka-dev kcat mariadb-client redis-tools)
test_packages=("${first_test_packages[@]}" ccache git clang-format-22 clang-tidy-22 shellcheck abigail-tools
  e2fsprogs xfsprogs nftables strace valgrind prometheus openssl libhiredis-dev mariadb-server-core protobuf-compiler
  systemd eslint)
test_packages+=(ansible-lint yamllint checkstyle cppcheck php-codesniffer libxml2-utils tidy sassc) # for lint.py
test_packages+=(meson) # for the previous release
test_packages+=(python3-confluent-kafka) # leat-kafka-compare is packaged, so it runs on Debian's Python
all_test_packages=(clang-22 libclang-rt-22-dev llvm-22 libfuse3-dev fuse3 qemu-system-x86 busybox-static cpio chromium
  sysbench ansible-core mmdebstrap debian-archive-keyring libhdrhistogram-java libmariadb-dev redis-server
  php-cli php-mysql php-redis php-illuminate-cache php-illuminate-redis)
compare_packages=(libuv1-dev libraft-dev libnats-dev nats-server etcd-server redis-server libhiredis-dev
  libgrpc++-dev libprotobuf-dev protobuf-compiler protobuf-compiler-grpc mariadb-server galera-4 rsync lsof sysbench
  redis-tools iproute2 nftables)
package_packages=(build-essential debhelper lintian)
soak_packages=(mmdebstrap debian-archive-keyring)
test_toolchains=(go java maven rust cmake mysql)

check_only=false only_debian=false modules=() toolchains=()
for argument in "$@"; do
  case $argument in
    --check) check_only=true only_debian=true ;;
    --only-debian) only_debian=true ;;
    --first-tests) packages+=("${first_test_packages[@]}") ;;
    --tests) packages+=("${test_packages[@]}") modules=(--tests) toolchains+=("${test_toolchains[@]}") ;;
    --all-tests)
      packages+=("${test_packages[@]}" "${all_test_packages[@]}" "${package_packages[@]}")
      modules=(--tests) toolchains+=("${test_toolchains[@]}" node python3.14 s3) ;;
    --compare) packages+=("${compare_packages[@]}") modules=(--tests) toolchains+=(java maven) ;;
    --package) packages+=("${package_packages[@]}") ;;
    --soak) packages+=("${soak_packages[@]}") ;;
    --also=*) packages+=("${argument#*=}") ;;
    *) echo "deps.sh: unknown option $argument" >&2; exit 2 ;;
  esac
done
complete_venv() { $only_debian || "$here/venv.sh" "${modules[@]}" "${toolchains[@]}"; }

system=$(sed -n 's/^PRETTY_NAME=//p' /etc/os-release 2>/dev/null | tr -d '"' || true)
if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
  if ! $check_only && command -v meson >/dev/null && pkg-config --atleast-version=22.11 libdpdk 2>/dev/null; then
    echo "deps.sh: ${system:-this system} has no apt, so nothing is installed; meson will name any missing library"
    exit 0
  fi
  echo "deps.sh: ${system:-this system} has no apt, and Leat is tested only on Debian 12 and 13. Use the Containerfile," \
    "or install GCC 16, meson 1.13, DPDK 22.11 or later and your equivalents of these packages: ${packages[*]}" >&2
  exit 1
fi

missing=()
for package in "${packages[@]}"; do
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)" = installed ] ||
    missing+=("$package")
done
if [ ${#missing[@]} -eq 0 ]; then
  complete_venv
  exit
fi

if $check_only; then
  echo "missing packages: ${missing[*]}" >&2
  exit 1
fi
as_root=()
if [ "$(id -u)" -ne 0 ]; then
  if ! command -v sudo >/dev/null; then
    echo "deps.sh: missing packages; as root: apt-get install ${missing[*]}" >&2
    exit 1
  fi
  as_root=(sudo)
fi
[[ $system =~ Debian.*\ 1[23] ]] || echo "Leat is tested on Debian 12 and 13; trying the same packages on $system"
echo "installing: ${missing[*]}"
said=$("${as_root[@]}" apt-get update -qq 2>&1) || true # what is known may do
if [[ " ${missing[*]} " == *' libdpdk-dev '* ]]; then
  dpdk=$(LC_ALL=C apt-cache policy libdpdk-dev | sed -n 's/^ *Candidate: \([0-9]\)/\1/p')
  if [ -n "$dpdk" ] && dpkg --compare-versions "$dpdk" lt 22.11; then
    echo "deps.sh: $system has DPDK $dpdk, and Leat needs 22.11 or later: use Debian 12 or 13, or the Containerfile" >&2
    exit 1
  fi
fi

# Debian enables and starts the services of a new package. Leat's scripts start their own servers.
enabled_units() { find /etc/systemd/system -path '*.target.wants/*' 2>/dev/null | sort || true; }
disable_new_units() {
  local link unit
  for link in $(comm -13 <(echo "$units_before") <(enabled_units)); do
    unit=${link##*/}
    [ ! -d /run/systemd/system ] || "${as_root[@]}" systemctl stop "$unit"
    [ ! -x "/etc/init.d/${unit%.service}" ] || "${as_root[@]}" update-rc.d "${unit%.service}" disable
    "${as_root[@]}" rm -f "$link"
    echo "disabled $unit, which a new package had enabled"
  done
}
units_before=$(enabled_units)
trap disable_new_units EXIT

said+=$'\n'$("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
  apt-get install -y -qq --no-install-recommends "${missing[@]}" 2>&1) || {
  why=$(grep '^E:' <<<"$said" | tail -n 1 || true)
  echo "deps.sh: packages are missing and apt-get cannot install them (${why:-no reason given}): see to apt's" \
    "sources, then run: apt-get install ${missing[*]}" >&2
  exit 1
}
complete_venv
