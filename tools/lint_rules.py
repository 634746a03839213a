# SPDX-License-Identifier: Apache-2.0
"""Which linter claims which file. lint.py fails on a file that no row of this module names.

A pattern is for fnmatch, so `*` also matches a slash.
"""
import os
import re
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path


@dataclass(frozen=True)
class Linter:
    files: tuple[str, ...]
    command: str  # the files follow
    inputs: tuple[str, ...] = ()  # the other files that its result depends on
    but: tuple[str, ...] = ()


PYTHON, SHELL, C = ("*.py",), ("*.sh", "*.bash", "debian/*.prerm", "debian/*.postinst"), ("*.[ch]", "*.[ch]pp")
ANSIBLE = "deploy/ansible/*"
# lint.py completes the commands of the first two. They have caches of their own.
LINTERS = {
    "clang-tidy": Linter(C, "clang-tidy"),
    "mypy": Linter(PYTHON, "mypy", but=("tests/*",)),
    "flake8": Linter(PYTHON, "flake8 --jobs=1", (".flake8",)),
    "shellcheck": Linter(SHELL, "shellcheck --external-sources --format=gcc", SHELL),
    "eslint": Linter(("*.js",), "eslint --format=unix", ("*.eslintrc.json",)),
    # These programs need gRPC's headers and generated code, which cppcheck can do without.
    "cppcheck": Linter(("*.cc",), "cppcheck --quiet --error-exitcode=1 --enable=warning,portability --language=c++"),
    "revive": Linter(("*.go",), "tools/lint/go.sh", ("tools/lint/go.sh", "tools/lint/revive.toml")),
    "checkstyle": Linter(("*.java",), "checkstyle -c tools/lint/checkstyle.xml", ("tools/lint/checkstyle.xml",)),
    "phpcs": Linter(("*.php",), "phpcs -q --report=emacs --standard=tools/lint/phpcs.xml", ("tools/lint/phpcs.xml",)),
    "protoc": Linter(("*.proto",), "tools/lint/proto.sh", ("tools/lint/proto.sh",)),
    "ansible-lint": Linter((ANSIBLE + ".yml", ANSIBLE + ".j2"),
                           "ansible-lint --nocolor -c tools/lint/ansible-lint.yml",
                           (ANSIBLE, "tools/lint/ansible-lint.yml", ".yamllint")),
    "yamllint": Linter(("*.yml", "*.yaml"), "yamllint --strict --format=parsable", (".yamllint",)),
    "tidy": Linter(("*.html",), "tidy -quiet -errors --gnu-emacs yes --drop-empty-elements no"),
    "sassc": Linter(("*.css",), "tools/lint/css.sh", ("tools/lint/css.sh",)),
    "xmllint": Linter(("*.xml",), "xmllint --noout --nonet"),
}
# Other short jobs check these: each binding's `dev.sh lint`, the job "systemd units", and the build.
CHECKED_ELSEWHERE = ("bindings/go/*.go", "bindings/java/src/*.java", "bindings/java/examples/*.java",
                     "bindings/rust/*.rs", "bindings/python/leat/*.pyi", "debian/*.service", "*meson.build",
                     "*.h.in", "*.inc", "*.map", "*.cmake.in")
NOT_SOURCE = (
    # documents
    "*.md", "*.scd", "*.svg", "*.png", "LICENSE",
    # settings and lists
    "*.txt", "*.json", "*.toml", "*.ini", "*.cfg", "*.lock", "*go.mod", "*go.sum", "*py.typed", "*.clang-format",
    ".clang-format-ignore", "*.clang-tidy", ".dockerignore", ".flake8", ".gitattributes", ".gitignore",
    ".python-version", ".yamllint", "Containerfile",
    *(f"debian/{name}" for name in ("changelog", "control", "copyright", "rules", "source/format", "*.dirs",
                                    "*.install", "*.logrotate", "*.sysusers", "*.tmpfiles")),
    # the tests' data
    "*.abi", "*.budget", "*.sha256", "*.suppr", "*.trace", "*.xz", "tests/apps/sql/dump.sql",
    "tests/compat/bookmarks/*", "tests/fuzz/corpus/*")


def matches(name: str, patterns: tuple[str, ...]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)


def typed_name(path: Path) -> str:
    """A script without a suffix gets that of its interpreter."""
    if path.suffix or not os.access(path, os.X_OK):
        return str(path)
    with path.open("rb") as file:
        interpreter = re.match(rb"#!.*\b(python3|bash|sh)\b", file.readline(200))
    return f"{path}{'' if not interpreter else '.py' if interpreter[1] == b'python3' else '.sh'}"


def claims(linter: Linter, name: str) -> bool:
    return matches(name, linter.files) and not matches(name, linter.but + CHECKED_ELSEWHERE)
