#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes a minimal Debian with mmdebstrap, copies this source into it, and runs both of the README's commands
# there as a user with sudo. They must pass and leave no service enabled. Needs root. Nothing is left behind:
# all mounts and processes are in namespaces of their own and end with them.
#
# usage: tools/clean_debian.sh [--release NAME] [--confined] [--containerfile | --packages]
#   --release NAME   bookworm (Debian 12) or trixie (Debian 13) [bookworm]
#   --confined       with a default container's limits: no io_uring, mounts or namespaces, and 64 MB of /dev/shm
#   --containerfile  runs the Containerfile's steps instead, on trixie and confined
#   --packages       runs tools/package.sh instead. A second minimal Debian installs the packages, and a user
#                    without sudo follows docs/start/order-book.md there. pip needs its index for that.
# Environment: LEAT_CLEAN_DIR, where the system goes, some 6 GB of a disk [/var/tmp]; LEAT_MIRROR, where its
# packages come from [http://deb.debian.org/debian]; LEAT_TEST_PACKAGES, a folder of packages that
# --packages installs instead of building them.
# Exit code 0: all passed.
set -euo pipefail
cd "$(dirname "$0")/.."

release=bookworm confined=false containerfile=false packages=false arguments=("$@")
while [ $# -gt 0 ]; do
  case $1 in
    --confined) confined=true ;;
    --containerfile) containerfile=true confined=true release=trixie ;;
    --packages) packages=true ;;
    --release)
      release=${2:-}
      [[ $release =~ ^(bookworm|trixie)$ ]] ||
        { echo "clean_debian.sh: --release is '$release', expected bookworm or trixie" >&2; exit 2; }
      shift ;;
    -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
    *) echo "clean_debian.sh: unknown option $1; see tools/clean_debian.sh --help" >&2; exit 2 ;;
  esac
  shift
done
! { $containerfile && $packages; } || { echo "clean_debian.sh: give either --containerfile or --packages" >&2; exit 2; }
[ "$(id -u)" -eq 0 ] || { echo "clean_debian.sh: needs root, for a system of its own" >&2; exit 2; }

say() { printf 'clean Debian: %s\n' "$*"; }

# The outer run makes the directory and the namespaces, waits, and removes the directory.
if [ -z "${LEAT_CLEAN_ROOT:-}" ]; then
  tools/deps.sh --soak
  LEAT_CLEAN_ROOT=$(mktemp -d "${LEAT_CLEAN_DIR:-/var/tmp}/leat-clean-XXXXXX")
  export LEAT_CLEAN_ROOT
  inner=''
  clean_up() {
    local code=$?
    trap '' INT TERM HUP
    if [ -n "$inner" ]; then # the first process of its namespace: all the others go with it
      kill -9 "$inner" 2>/dev/null || true
      wait "$inner" 2>/dev/null || true
    fi
    rm -rf --one-file-system "$LEAT_CLEAN_ROOT"
    exit "$code"
  }
  trap clean_up EXIT
  trap 'exit 129' HUP
  trap 'exit 130' INT
  trap 'exit 143' TERM
  unshare --mount --pid --fork --kill-child --propagation private "tools/${0##*/}" "${arguments[@]}" &
  inner=$!
  code=0
  wait "$inner" || code=$?
  inner=''
  exit "$code"
fi

# ---- in the namespaces ----
system=$LEAT_CLEAN_ROOT/system
say "making it"
mkdir "$system"
mmdebstrap --quiet --mode=root --variant=minbase --include=ca-certificates,sudo "$release" "$system" \
  "${LEAT_MIRROR:-http://deb.debian.org/debian}"
[ -f /etc/resolv.conf ] && cp -L /etc/resolv.conf "$system/etc/resolv.conf"
if compgen -G '/usr/local/share/ca-certificates/*.crt' >/dev/null; then # a local package mirror may need them
  cp /usr/local/share/ca-certificates/*.crt "$system/usr/local/share/ca-certificates"
  chroot "$system" update-ca-certificates >/dev/null
  printf '[global]\ncert = /etc/ssl/certs/ca-certificates.crt\n' >"$system/etc/pip.conf"
fi
mkdir "$system/leat"
if git rev-parse --git-dir >/dev/null 2>&1; then git ls-files -z; else find . -type f -not -path './build*' -print0; fi |
  tar --create --null --files-from=- | tar --extract --directory "$system/leat"

# The build's dependencies would hide one that a package does not declare.
fresh=$LEAT_CLEAN_ROOT/fresh
if $packages; then cp -a "$system" "$fresh"; fi

# use_system DIR: the following commands run there
use_system() {
  system=$1
  mount --bind "$system" "$system" # `ip netns exec` wants a root that is a mount
  mount -t proc proc "$system/proc"
  mount --rbind /sys "$system/sys"
  mount --rbind /dev "$system/dev"
  shm=50% enter=(chroot "$system")
  if $confined; then # the kernel refuses user namespaces in a chroot, and the other kinds need CAP_SYS_ADMIN
    shm=64m
    enter=(tests/without_io_uring.py "${enter[@]}" setpriv --bounding-set
      -all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+setfcap,+audit_write)
  fi
  mount -t tmpfs -o mode=1777,size=$shm leat-clean "$system/dev/shm"
  mount -t tmpfs -o mode=755 leat-clean "$system/run"
  mount -t tmpfs -o mode=1777 leat-clean "$system/tmp"
}
use_system "$system"

# inside COMMAND: with an environment of its own
failed=0 user=root outside=()
inside() {
  local began=$SECONDS
  say "$1: begins"
  if "${outside[@]}" "${enter[@]}" setpriv --reuid="$user" --regid="$user" --init-groups --reset-env \
    sh -c "cd /leat && $1" </dev/null; then
    say "$1: passed, $((SECONDS - began)) s"
  else
    say "$1: FAILED, exit status $?, $((SECONDS - began)) s"
    failed=1
  fi
}

if $containerfile; then
  while read -r instruction words; do
    case $instruction in
      RUN) inside "$words" ;;
      USER) user=$words ;;
      ENTRYPOINT) entrypoint=$(tr -d '[],' <<<"$words") ;;
      CMD) inside "TINI_SUBREAPER=1 $entrypoint $(tr -d '[],' <<<"$words")" ;;
    esac
  done <Containerfile
  exit $failed
fi

add_user() {
  user=newcomer
  chroot "$system" useradd --create-home $user
  chroot "$system" chown -R $user: /leat
  echo "127.0.0.1 localhost $HOSTNAME" >"$system/etc/hosts"
}
enabled_units() { find "$system/etc/systemd/system" -path '*.wants/*' -printf '%P\n' | sort; }
apt_install() { user=root inside "DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends $* >/dev/null"; }
# In a network namespace, the gateways' default ports are free.
without_network() {
  local outside=(unshare --net sh -c 'ip link set lo up && exec "$@"' sh)
  inside "$1"
}

# Each step installs only what it needs, so that it cannot use the libraries of a later one.
try_packages() {
  local dist=${LEAT_TEST_PACKAGES:-$system/leat/dist}
  [ -n "${LEAT_TEST_PACKAGES:-}" ] || inside tools/package.sh
  [ $failed -eq 0 ] || return 0
  cp -r "$dist" "$fresh/leat/dist"
  use_system "$fresh"
  add_user
  user=root inside 'apt-get update -qq'
  apt_install './dist/leat-*_*.deb' './dist/libleat0_*.deb'
  if enabled_units | grep leat; then say 'FAILED: the packages have enabled these services'; failed=1; fi
  without_network 'leat cluster up --sql --kv --kafka --grpc &&
    leat health --config ~/.local/state/leat/cluster/node1.yaml && leat cluster down --purge'
  apt_install './dist/*.deb' gcc libc6-dev pkgconf
  inside "cc -D_GNU_SOURCE -o /tmp/tally tests/apps/service/tally*.c \$(pkg-config --cflags --libs leat-service)"
  apt_install python3-venv
  inside "\$(tools/toolchain.sh python)/bin/python3.15 -m venv ~/leat-venv && ~/leat-venv/bin/pip install -q ./bindings/python"
  without_network '. ~/leat-venv/bin/activate && LEAT_SOURCE=/leat python3 tests/guide/test_guide.py start/order-book'
}

add_user
echo "$user ALL=(ALL) NOPASSWD: ALL" >"$system/etc/sudoers.d/$user"
if $packages; then
  try_packages
  exit $failed
fi
units=$(enabled_units)
inside 'tools/demo.sh --keep LICENSE'
inside tools/test.sh
diff <(echo "$units") <(enabled_units) || { say 'FAILED: the commands have enabled these services'; failed=1; }
exit $failed
