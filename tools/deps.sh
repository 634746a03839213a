#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs what Leat builds and runs with from Debian's packages, if anything is missing. Root or
# sudo is needed only then. Usage: tools/deps.sh [--check] [--first-tests | --tests | --all-tests] [--compare]
# [--package] [--soak] [--also=PACKAGE]
# The services of the packages that it installs are left stopped and disabled.
set -euo pipefail
"$(dirname "$0")/platform.sh"

packages=(gcc g++ meson ninja-build pkg-config libdpdk-dev liburing-dev libisal-dev libxxhash-dev libyaml-dev
  libcjson-dev libbpf-dev libxdp-dev libnuma-dev libbsd-dev libmicrohttpd-dev libncurses-dev libsystemd-dev
  libuv1-dev libsqlite3-dev libssl-dev libipsec-mb-dev libgmp-dev libpcre2-dev liblua5.1-0-dev
  libnghttp2-dev libprotobuf-c-dev protobuf-c-compiler
  libcurl4-openssl-dev libexpat1-dev iproute2 util-linux scdoc python3 tzdata)
packages+=(liblz4-dev libsnappy-dev libzstd-dev zlib1g-dev uthash-dev) # for libleat and leat-kafka
# --first-tests: what tools/test.sh needs. --tests: what .ci/run needs. --all-tests: what every stage needs.
first_test_packages=(libcmocka-dev kcat mariadb-client redis-tools)
test_packages=("${first_test_packages[@]}" ccache git clang-format clang-tidy flake8 mypy shellcheck abigail-tools
  e2fsprogs xfsprogs nftables strace valgrind prometheus openssl python3-redis
  libhiredis-dev mariadb-server-core python3-pymysql python3-cryptography
  python3-confluent-kafka python3-grpcio python3-protobuf python3-h2 protobuf-compiler systemd mkdocs eslint)
test_packages+=(ansible-lint yamllint checkstyle cppcheck php-codesniffer libxml2-utils tidy sassc) # for lint.py
test_packages+=(cmake python3-dev python3-venv maven) # for the bindings; toolchain.sh installs their compilers
all_test_packages=(clang libclang-rt-dev libfuse3-dev fuse3 qemu-system-x86 busybox-static cpio chromium
  sysbench default-jdk-headless maven python3-pip ansible-core mmdebstrap debian-archive-keyring
  libhdrhistogram-java libmariadb-dev nodejs redis-server
  php-cli php-mysql php-redis php-illuminate-cache php-illuminate-redis)
compare_packages=(g++ libuv1-dev libraft-dev libnats-dev nats-server etcd-server redis-server libhiredis-dev
  libgrpc++-dev libprotobuf-dev protobuf-compiler protobuf-compiler-grpc mariadb-server galera-4 rsync lsof sysbench
  redis-tools maven default-jdk-headless iproute2 nftables)
package_packages=(build-essential debhelper lintian default-jdk-headless)
soak_packages=(mmdebstrap debian-archive-keyring)

# libleat-jni needs the header jni.h, which every JDK has.
command -v javac >/dev/null || packages+=(default-jdk-headless)
# The packages of nodejs that do not come from Debian include npm, and conflict with Debian's.
command -v npm >/dev/null || all_test_packages+=(npm)

check_only=false
for argument in "$@"; do
  case $argument in
    --check) check_only=true ;;
    --first-tests) packages+=("${first_test_packages[@]}") ;;
    --tests) packages+=("${test_packages[@]}") ;;
    --all-tests) packages+=("${test_packages[@]}" "${all_test_packages[@]}" "${package_packages[@]}") ;;
    --compare) packages+=("${compare_packages[@]}") ;;
    --package) packages+=("${package_packages[@]}") ;;
    --soak) packages+=("${soak_packages[@]}") ;;
    --also=*) packages+=("${argument#*=}") ;;
    *) echo "deps.sh: unknown option $argument" >&2; exit 2 ;;
  esac
done

system=$(sed -n 's/^PRETTY_NAME=//p' /etc/os-release 2>/dev/null | tr -d '"' || true)
if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
  if ! $check_only && command -v meson >/dev/null && pkg-config --atleast-version=22.11 libdpdk 2>/dev/null; then
    echo "deps.sh: ${system:-this system} has no apt, so nothing is installed; meson will name any missing library"
    exit 0
  fi
  echo "deps.sh: ${system:-this system} has no apt, and Leat is tested only on Debian 12 and 13. Use the Containerfile," \
    "or install DPDK 22.11 or later and your equivalents of these packages: ${packages[*]}" >&2
  exit 1
fi

missing=()
for package in "${packages[@]}"; do
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null || true)" = installed ] ||
    missing+=("$package")
done
[ ${#missing[@]} -eq 0 ] && exit 0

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
