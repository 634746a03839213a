#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/lint.py reports faults in new files, and its list of exempt files follows moves and cannot grow."""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "tools")]
import tap  # noqa: E402
from lint_cache import cache_folder  # noqa: E402

LIST = "tests/style/lint-exempt.txt"
BAD_SHELL = "#!/bin/sh\nrm $1\n"


def write(folder, name, text):
    Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
    Path(folder, name).write_text(text, encoding="utf-8")


def make_project(folder):
    """A project whose release had one file, old.sh. The copy of lint.py is outside what it lints."""
    script = (ROOT / "tools/lint.py").read_text(encoding="utf-8")
    write(folder, ".tools/lint.py", re.sub("[0-9a-f]{64}", hashlib.sha256(b"old.sh").hexdigest(), script))
    for name in ("changes.py", "lint_cache.py", "lint_rules.py"):
        shutil.copy(ROOT / "tools" / name, Path(folder, ".tools"))
    for name in (".clang-tidy", ".flake8", "mypy.ini"):
        shutil.copy(ROOT / name, folder)
    write(folder, ".gitignore", "/.cache/\n/.tools/\n/build/\n")
    write(folder, "old.sh", BAD_SHELL)
    write(folder, LIST, "# comment\nold.sh\n")
    write(folder, "build/compile_commands.json", json.dumps([]))


def lint(folder, *arguments):
    """The names of the checks that failed."""
    done = subprocess.run([sys.executable, ".tools/lint.py", "--build", "build", *arguments], cwd=folder,
                          env={**os.environ, "XDG_CACHE_HOME": f"{folder}/.cache"},
                          capture_output=True, text=True, check=False)
    failed = set(re.findall(r"^not ok \d+ - (.*)$", done.stdout, re.M))
    assert done.returncode == (1 if failed else 0), done.stdout + done.stderr
    return failed


def git(folder, *words):
    return subprocess.run(["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@localhost", *words],
                          capture_output=True, text=True, check=True).stdout.strip()


def commit_release(folder):
    for command in (["init"], ["add", "."], ["commit", "-m", "release"]):
        git(folder, *command)
    write(folder, "CHANGELOG.md", f"## Unreleased\n\n## 0.1.0 ({git(folder, 'rev-parse', '--short', 'HEAD')})\n")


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


def other_languages_are_linted_and_an_unknown_one_fails(folder):
    make_project(folder)
    shutil.copytree(ROOT / "tools/lint", Path(folder, "tools/lint"))
    for name in ".yamllint", "tests/.eslintrc.json", "tools/toolchain.sh", "tools/env.sh":
        shutil.copy(ROOT / name, Path(folder, name))
    Path(folder, ".cache/leat").mkdir(parents=True)
    for built in cache_folder().parent.glob("revive-*"):
        Path(folder, ".cache/leat", built.name).symlink_to(built)
    faults = {
        "eslint": ("tests/a.js", "missing();\n"),
        "cppcheck": ("a.cc", "int f() { int a[1] = {0}; return a[1]; }\n"),
        "revive": ("tests/a.go", "package main\n\nfunc main() {\n\treturn\n\tmain()\n}\n"),
        "checkstyle": ("tests/A.java", "import java.util.List;\nclass A {}\n"),
        "phpcs": ("tests/a.php", "<?php\nif (true) {\n}\n"),
        "protoc": ("a.proto", 'syntax = "proto3";\nmessage A { Missing a = 1; }\n'),
        "ansible-lint": ("deploy/ansible/a.yml", "- hosts: all\n  tasks:\n    - shell: ls\n"),
        "yamllint": ("a.yaml", "a: 1\na: 2\n"),
        "tidy": ("a.html", "<p></b>\n"),
        "sassc": ("a.css", "p {\n"),
        "xmllint": ("a.xml", "<a>\n"),
        "every source file has a linter": ("tests/a.lua", "return 1\n")}
    for name, text in faults.values():
        write(folder, name, text)
    assert lint(folder) == set(faults)
    write(folder, "bindings/rust/src/a.rs", "")
    write(folder, "tests/a.rs", "")
    assert lint(folder, "bindings/rust/src/a.rs") == set()
    assert lint(folder, "tests/a.rs") == {"every source file has a linter"}


def the_list_cannot_grow(folder):
    make_project(folder)
    write(folder, "new.sh", BAD_SHELL)
    for text in ("old.sh\nnew.sh\n", "new.sh\n", "old.sh new.sh\n"):
        write(folder, LIST, text)
        assert "the list of exempt files" in lint(folder), text


def the_list_follows_a_move(folder):
    make_project(folder)
    commit_release(folder)
    git(folder, "mv", "old.sh", "tests/moved.sh")
    assert lint(folder) == {"shellcheck", "the list of exempt files"}
    lint(folder, "--follow-moves")
    assert Path(folder, LIST).read_text(encoding="utf-8") == "# comment\nold.sh tests/moved.sh\n"
    assert lint(folder) == set()


def the_cache_notices_a_header_and_the_configuration(folder):
    make_project(folder)
    write(folder, "new.c", '#include "divisor.h"\nint divide(int a)\n{\n    return a / DIVISOR;\n}\n')
    write(folder, "divisor.h", "#define DIVISOR 2\n")
    assert lint(folder, "new.c") == set()
    entry, = Path(folder, ".cache/leat/lint").iterdir()
    written = entry.stat().st_mtime_ns
    assert lint(folder, "new.c") == set() and entry.stat().st_mtime_ns == written
    write(folder, "divisor.h", "#define DIVISOR 0\n")
    assert lint(folder, "new.c") == lint(folder, "new.c") == {"clang-tidy"}
    write(folder, "divisor.h", "#define DIVISOR 2\n")
    write(folder, ".clang-tidy", "Checks: readability-identifier-length\nWarningsAsErrors: '*'\n")
    assert lint(folder, "new.c") == {"clang-tidy"}


def the_cache_notices_a_python_file_and_its_configuration(folder):
    make_project(folder)
    write(folder, "tests/new.py", "TOTAL = 1 + 2\n")
    assert lint(folder) == set()
    entry, = Path(folder, ".cache/leat/lint").iterdir()
    written = entry.stat().st_mtime_ns
    assert lint(folder) == set() and entry.stat().st_mtime_ns == written
    write(folder, "tests/new.py", "TOTAL=1 + 2\n")
    assert lint(folder) == lint(folder) == {"flake8"}
    write(folder, "tests/new.py", "TOTAL = 1 + 2\n")
    write(folder, ".flake8", "[flake8]\nmax-line-length = 10\n")
    assert lint(folder) == {"flake8"}


def quick_analyzes_what_changed_since_the_release(folder):
    make_project(folder)
    null_read = "int read_null(void)\n{\n    int *p = 0;\n    return *p;\n}\n"
    write(folder, "released.c", null_read)
    assert lint(folder, "--quick") == {"clang-tidy"}, "without history, every file is analyzed"
    commit_release(folder)
    assert lint(folder, "--quick") == set()
    assert lint(folder) == {"clang-tidy"}
    write(folder, "released.c", null_read + "int more;\n")
    assert lint(folder, "--quick") == {"clang-tidy"}


if __name__ == "__main__":
    sys.exit(tap.run_tests([each_linter_reports_a_new_file, other_languages_are_linted_and_an_unknown_one_fails,
                            the_list_cannot_grow, the_list_follows_a_move,
                            the_cache_notices_a_header_and_the_configuration,
                            the_cache_notices_a_python_file_and_its_configuration,
                            quick_analyzes_what_changed_since_the_release]))
