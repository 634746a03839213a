# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The steps of a build, for tools/demo.sh and tools/test.sh. The caller defines `say TEXT`.

# shellcheck source=tools/env.sh
. "${BASH_SOURCE[0]%/*}/env.sh"
export CCACHE_NOHASHDIR=1 # share compiled objects with clones in other folders

# is_configured FOLDER: by this meson, which cannot continue the build of another version
is_configured() { [ -f "$1/build.ninja" ] && grep -qsF "\"full\": \"$(meson --version)\"" "$1/meson-info/meson-info.json"; }

# configure_build SOURCE FOLDER LOG [MESON_OPTION...]: optimized, but without debug information, which takes long
configure_build() {
  local source=$1 folder=$2 log=$3
  set -- -Doptimization=2 -Ddebug=false "${@:4}"
  (if is_configured "$folder"; then
    ninja -C "$folder" build.ninja && meson configure "$folder" "$@" && ninja -C "$folder" build.ninja
  else
    rm -rf "$folder/meson-private" && meson setup "$folder" "$source" "$@"
  fi) >"$log" 2>&1 # in a subshell, so that the output of the caller's traps is not redirected
}

# compile FOLDER LOG [TARGET...]: reports its progress every ten seconds
compile() {
  local folder=$1 log=$2 reported=$SECONDS steps ninja
  shift 2
  NINJA_STATUS='[%f/%t] ' ninja -C "$folder" "$@" >"$log" 2>&1 &
  ninja=$!
  while kill -0 $ninja 2>/dev/null; do
    sleep 0.2
    ((SECONDS >= reported + 10)) || continue
    reported=$SECONDS
    steps=$(sed -n 's|^\[\([0-9]*\)/\([0-9]*\)\].*|\1 of \2|p' "$log" | tail -n 1)
    [ -z "$steps" ] || say "built $steps files"
  done
  wait $ninja
}
