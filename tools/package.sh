#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/package.sh [--out DIR] [--version VERSION]
#
# Builds Debian packages for this host's distribution, with the compiler of the tests, and checks them with lintian.
#   --out DIR          where the packages go; they replace other versions [dist]
#   --version VERSION  their version [Leat's, the number of commits and the newest commit]
set -euo pipefail
here=$PWD
cd "$(dirname "$0")/.."

out=$PWD/dist version=''
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) sed -n '3,/^set /s/^# \?//p' "$0"; exit 0 ;;
    --out | --version)
      [ $# -ge 2 ] || { echo "package.sh: $1 needs a value" >&2; exit 2; }
      if [ "$1" = --out ]; then out=$(cd "$here" && realpath -m "$2"); else version=$2; fi
      shift 2 ;;
    *) echo "package.sh: unknown option $1; see tools/package.sh --help" >&2; exit 2 ;;
  esac
done

tools/deps.sh --package
# shellcheck source=tools/env.sh
. tools/env.sh
work=$(mktemp -d "${TMPDIR:-/var/tmp}/leat-package-XXXXXX")
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/leat" "$out"

release=$(sed -n "s/^  version: '\(.*\)',$/\1/p" meson.build)
if [ -e .git ]; then
  : "${version:=$release+git$(git rev-list --count HEAD).$(git rev-parse --short HEAD)}"
  date=$(git log -1 --format=%cD)
  git ls-files -z --cached --others --exclude-standard | tar --create --null --files-from=- --ignore-failed-read
else
  : "${version:=$release}"
  date=$(date -R)
  tar --create --exclude='./build*' --exclude=./dist .
fi >"$work/source.tar"
tar --extract --file "$work/source.tar" --directory "$work/leat"
dpkg --validate-version -- "$version" || exit 2

cat >"$work/leat/debian/changelog" <<END
leat ($version) unstable; urgency=medium

  * CHANGELOG.md lists the changes.

 -- $(sed -n 's/^Maintainer: //p' debian/control)  $date
END

echo "building leat $version"
(cd "$work/leat" && dpkg-buildpackage --build=binary --no-sign --jobs=auto) >"$work/build.log" 2>&1 || {
  tail -n 40 "$work/build.log" >&2
  echo "package.sh: the build failed" >&2
  exit 1
}
packages=()
for name in leat-server leat-tools leat-sql leat-kv leat-kafka leat-grpc libleat0 libleat-dev; do packages+=("$work/${name}_"*.deb); done
shared=$(for package in "${packages[@]}"; do dpkg-deb --fsys-tarfile "$package" | tar t; done | grep -v '/$' | sort | uniq -d)
[ -z "$shared" ] || { echo "package.sh: two packages have these files: $shared" >&2; exit 1; }
lintian --allow-root --fail-on error "${packages[@]}"
# The Ansible role installs what it finds, and needs exactly one version.
for name in leat-server leat-tools leat-sql leat-kv leat-kafka leat-grpc libleat0 libleat-dev; do rm -f "$out/$name"{,-dbgsym}_*.deb; done
cp "$work"/*.deb "$out"
for package in "${packages[@]}"; do echo "$out/${package##*/}"; done
