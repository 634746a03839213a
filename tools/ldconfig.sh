#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The end of `meson install` (not into a DESTDIR): programs find a new library only when the loader's
# cache is made anew, which takes root, and only where the loader looks.
# usage: ldconfig.sh LIBDIR
PATH=$PATH:/usr/sbin:/sbin
command -v ldconfig >/dev/null || exit 0
[ "$(id -u)" -ne 0 ] || ldconfig
ldconfig -p | grep -q "=> $1/libleat.so.0$" && exit 0
hint="The loader does not search $1: start programs that use libleat with LD_LIBRARY_PATH=$1"
# meson hides the output of a script that succeeds
(echo "$hint" >/dev/tty) 2>/dev/null || echo "$hint"
