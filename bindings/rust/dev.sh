#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck source=bindings/common.sh
. ../common.sh
export CARGO_TARGET_DIR=$LEAT_SCRATCH CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false

step_build() {
  cargo build --release --examples
  find "$LEAT_SCRATCH/release/examples" -type f -executable -not -name '*-*' -exec cp {} "$LEAT_OUT" \;
  cargo build --tests --message-format json-render-diagnostics |
    sed -n 's/.*"executable":"\([^"]*\)".*/\1/p' | xargs -d '\n' install -Dt "$LEAT_OUT/tests"
}

step_lint() {
  cargo fmt --check
  cargo clippy --all-targets -- -D warnings
}

step_test() { for program in "$LEAT_OUT"/tests/*; do "$program" --test-threads 1 --skip served_; done; }

step_service() { for program in "$LEAT_OUT"/tests/service-*; do "$program" served_; done; }

step_missing() { ! PKG_CONFIG_PATH='' PKG_CONFIG_LIBDIR=/nonexistent cargo check; }

# example DIR FILE DEPENDENCY
example() {
  cd "$1"
  cargo new --vcs none hello
  cp "$2" hello/src/main.rs
  echo "leat = { $3 }" >>hello/Cargo.toml
  CARGO_HOME=$1/cargo cargo build --manifest-path hello/Cargo.toml --target-dir target
  cp target/debug/hello example
}

install_package() {
  cargo package --offline --allow-dirty --no-verify --target-dir "$1"
  mkdir "$1/leat"
  tar -xf "$1"/package/leat-*.crate --strip-components 1 -C "$1/leat"
  example "$1" "$2" 'path = "../leat"'
}

install_git() { example "$1" "$2" "git = \"$3\""; }

step "$@"
