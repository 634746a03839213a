# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# `. tools/env.sh` puts Leat's virtual environment first on the PATH. tools/deps.sh fills it: Python, meson, and links
# to the compilers that the system lacks. Root's is outside its home, because its tests run Python as other users.
if [ "$(id -u)" -eq 0 ]; then
  LEAT_TOOLCHAINS=/var/cache/leat-toolchains
else
  LEAT_TOOLCHAINS=${XDG_CACHE_HOME:-$HOME/.cache}/leat/toolchains
fi
export PATH=$LEAT_TOOLCHAINS/venv/bin:${PATH//"$LEAT_TOOLCHAINS/venv/bin:"/}
