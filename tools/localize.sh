#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# `meson install`: the installed libleat.a becomes one object in which the names of leat.h alone are global, as in the
# shared library. An application may have a client_send of its own.
# usage: localize.sh LIBDIR MAP OBJCOPY AR CC...
set -eu
archive=$MESON_INSTALL_DESTDIR_PREFIX/$1/libleat.a map=$2 objcopy=$3 ar=$4
shift 4
temporary=$(mktemp -d)
trap 'rm -rf "$temporary"' EXIT
grep -o 'leat_[a-z0-9_]*;' "$map" | tr -d ';' >"$temporary/names"
"$@" -r -nostdlib -fno-lto -o "$temporary/libleat.o" -Wl,--whole-archive "$archive" -Wl,--no-whole-archive
"$objcopy" --remove-section='.gnu.lto_*' --remove-section='.gnu.debuglto_*' --keep-global-symbols="$temporary/names" "$temporary/libleat.o"
rm "$archive"
"$ar" rcs "$archive" "$temporary/libleat.o"
