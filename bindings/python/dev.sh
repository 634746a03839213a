#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck source=bindings/common.sh
. ../common.sh
python=$LEAT_PYTHON

step_build() {
  local flags name
  read -ra flags < <(pkg-config --cflags --libs leat-service)
  cp -r leat examples/bank.py tests/driver.py tests/tally.py "$LEAT_OUT"
  "$python" -m compileall -q "$LEAT_OUT/leat"
  cc -O2 -Wall -Wextra -Werror -shared -fPIC -fvisibility=hidden native/*.c "${flags[@]}" \
    -isystem "$("$python" -c 'import sysconfig; print(sysconfig.get_path("include"))')" -o "$LEAT_OUT/leat/_native.abi3.so"
  for name in bank driver tally; do launcher "$LEAT_OUT/$name" "$python" -S "$LEAT_OUT/$name.py"; done
}

# tools/lint.py runs flake8, mypy and clang-tidy over the rest of this folder.
step_lint() { flake8 --config ../../.flake8 --extend-ignore E301,E302,E305,E704 leat/*.pyi; }

step_test() { PYTHONPATH=$LEAT_OUT "$python" -S -X dev tests/test_leat.py; }

step_service() { PYTHONPATH=$LEAT_OUT "$python" -S -X dev tests/test_hooks.py; }

# example DIR FILE REQUIREMENT
example() {
  "$1/venv/bin/pip" install --quiet "$3"
  cp "$2" "$1/example.py"
  (cd "$1" && mypy --python-executable venv/bin/python --strict example.py)
  launcher "$1/example" "$1/venv/bin/python" "$1/example.py"
}

install_package() {
  "$python" -m venv "$1/venv"
  cp -r . "$1/source"
  "$1/venv/bin/pip" wheel --quiet --wheel-dir "$1" "$1/source"
  rm -r "$1/source"
  example "$1" "$2" "$1"/leat-*-abi3-*.whl
}

install_git() {
  "$python" -m venv "$1/venv"
  example "$1" "$2" "git+$3#subdirectory=bindings/python"
}

step "$@"
