# SPDX-License-Identifier: Apache-2.0
"""Builds the previous release's programs from the git history, once."""
import os
import subprocess
from pathlib import Path

from fixtures import HERE, PREVIOUS, PREVIOUS_COMMIT
from build_cache import cached, installed, locked
from cluster import Skip, check

FOLDER = "build-test/plain"
PROGRAMS = "tools/leat", "tools/leatd", "tests/system/ledger", "tests/system/transact"
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"  # a release was written for Debian's compiler and Python


def call(*words, cwd):
    done = subprocess.run(words, cwd=cwd, env={**os.environ, "PATH": PATH}, capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"{' '.join(map(str, words))}: {done.stdout[-2000:]} {done.stderr[-2000:]}")


def release_build(programs=PROGRAMS):
    """The folder that has `programs`. $LEAT_RELEASE_<its folder here> may name one that exists."""
    commit, variable, root = PREVIOUS_COMMIT, f"LEAT_RELEASE_{PREVIOUS.name}", HERE.parent.parent
    if variable in os.environ:
        return Path(os.environ[variable]).resolve()

    def configure(source):
        if subprocess.run(["git", "cat-file", "-e", commit], cwd=root, capture_output=True).returncode != 0:
            raise Skip(f"needs commit {commit} in the git history, or a build of it in ${variable}")
        call("sh", "-c", 'git archive "$0" | tar -x -C "$1"', commit, source, cwd=root)
        call("meson", "setup", FOLDER, "-Dtests=true", "-Doptimization=2", "-Ddebug=false", cwd=source)
    source = cached(f"release-{commit}", [installed("cc", "meson", path=PATH)], configure)
    with locked(source.parent):
        call("ninja", "-C", FOLDER, *programs, cwd=source)
    return source / FOLDER


def start_old(build, node):
    call(build / "tools/leat", "format", "--config", node.config, cwd=None)
    node.program = build / "tools/leatd"
    node.start()
