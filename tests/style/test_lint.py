#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/lint.py reports faults in new files, and its list of exempt files follows moves and cannot grow."""
import hashlib
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

LIST = "tests/style/lint-exempt.txt"
BAD_SHELL = "#!/bin/sh\nrm $1\n"


def write(folder, name, text):
    Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
    Path(folder, name).write_text(text, encoding="utf-8")


def make_project(folder):
    """A project whose release had one file, old.sh. The copy of lint.py is outside what it lints."""
    script = (ROOT / "tools/lint.py").read_text(encoding="utf-8")
    write(folder, ".tools/lint.py", re.sub("[0-9a-f]{64}", hashlib.sha256(b"old.sh").hexdigest(), script))
    for name in (".clang-tidy", ".flake8", "mypy.ini"):
        shutil.copy(ROOT / name, folder)
    write(folder, "old.sh", BAD_SHELL)
    write(folder, LIST, "# comment\nold.sh\n")
    write(folder, "build/compile_commands.json", json.dumps([]))


def lint(folder, *arguments):
    """The names of the checks that failed."""
    done = subprocess.run([sys.executable, ".tools/lint.py", "--build", "build", *arguments], cwd=folder,
                          capture_output=True, text=True, check=False)
    failed = set(re.findall(r"^not ok \d+ - (.*)$", done.stdout, re.M))
    assert done.returncode == (1 if failed else 0), done.stdout + done.stderr
    return failed


def each_linter_reports_a_new_file(folder):
    make_project(folder)
    write(folder, "tests/untyped.py", "def same(a):\n    return a\n")
    assert lint(folder) == set()
    write(folder, "untyped.py", "def same(a):\n    return a\n")
    write(folder, "tests/unused.py", "import os\n")
    write(folder, "tests/new.c", "int read_null(void)\n{\n    int *p = 0;\n    return *p;\n}\n")
    write(folder, "tests/no-suffix", BAD_SHELL)
    Path(folder, "tests/no-suffix").chmod(0o755)
    assert lint(folder) == {"mypy", "flake8", "clang-tidy", "shellcheck"}
    assert lint(folder, "old.sh") == {"shellcheck"}


def the_list_cannot_grow(folder):
    make_project(folder)
    write(folder, "new.sh", BAD_SHELL)
    for text in ("old.sh\nnew.sh\n", "new.sh\n", "old.sh new.sh\n"):
        write(folder, LIST, text)
        assert "the list of exempt files" in lint(folder), text


def the_list_follows_a_move(folder):
    make_project(folder)
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@localhost"]
    for command in (["init"], ["add", "."], ["commit", "-m", "release"], ["mv", "old.sh", "tests/moved.sh"]):
        subprocess.run([*git, *command], capture_output=True, check=True)
    assert lint(folder) == {"shellcheck", "the list of exempt files"}
    lint(folder, "--follow-moves")
    assert Path(folder, LIST).read_text(encoding="utf-8") == "# comment\nold.sh tests/moved.sh\n"
    assert lint(folder) == set()


if __name__ == "__main__":
    sys.exit(tap.run_tests([each_linter_reports_a_new_file, the_list_cannot_grow, the_list_follows_a_move]))
