#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Usage: tools/test_ramdisk.sh COMMAND...
# Runs the command with an ext4 file system in memory at $LEAT_TEST_RAMDISK, which ends with the command.
# That needs root, loop devices and 16 GiB of free memory. Otherwise the variable stays unset.
set -euo pipefail
folder=/var/tmp/leat-ram
if [ "$1" = --mount ]; then
  mkdir -p $folder && mount -t tmpfs -o huge=always,size=10G none $folder &&
    mkfs.ext4 -q -m 0 -O ^has_journal $folder/image 10G >/dev/null &&
    mount -o loop,noinit_itable $folder/image $folder && chmod 1777 $folder && export LEAT_TEST_RAMDISK=$folder
  shift
elif [ -w /dev/loop-control ] && awk '/^MemAvailable/ {exit $2 < 16 * 2^20}' /proc/meminfo && unshare --mount true; then
  exec unshare --mount "$0" --mount "$@"
fi
exec "$@"
