#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lints the files that are not exempt, and fails on one that no linter claims (lint_rules.py). Prints TAP.

tests/style/lint-exempt.txt exempts the files of release b7d519a. It follows them when they move
(--follow-moves) and cannot grow. clang-tidy takes its compiler flags from a configured build.
Clean results are cached (lint_cache.py).
"""
import argparse
import concurrent.futures
import contextlib
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from changes import GitError, git, last_release
from lint_cache import CLANG_TIDY, WITHOUT_ANALYZER, TidyCache, cached_findings, mypy_findings
from lint_rules import CHECKED_ELSEWHERE, LINTERS, NOT_SOURCE, claims, matches, typed_name

ROOT = Path(__file__).resolve().parents[1]
EXEMPT_LIST = Path("tests/style/lint-exempt.txt")
# Of the list's first column. Never change it: a new file is linted, not exempted.
RELEASE_FILES_SHA256 = "326a2fbe07e4fb3a3b6038ae746891383bd087b36e2db31cdccbd0b70923bf25"
NOT_EXEMPT = "-"
# A seventh of the static analyzer's default budget for each function keeps the short test run short.
ANALYZER_BUDGET = ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=30000"]


class LintError(Exception):
    """The linters cannot run."""


def project_files() -> Iterator[Path]:
    """Relative to the root. Without git, all but build folders and tool caches."""
    with contextlib.suppress(GitError):
        listed = git("--git-dir=.git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
        yield from (path for path in map(Path, sorted(set(listed))) if path.is_file())
        return
    for folder, subfolders, names in os.walk("."):
        subfolders[:] = sorted(name for name in subfolders if name in (".ci", ".github") or not (
            matches(name, (".*", "__pycache__", "target", "*.egg-info")) or folder == "." and name.startswith("build")
            or Path(folder, name, "meson-private").exists()))
        yield from (Path(folder, name) for name in sorted(names))


def read_exemptions() -> dict[str, str]:
    """The present path of each file of the release, by its path in the release."""
    rows = (line.split("#")[0].split() for line in EXEMPT_LIST.read_text(encoding="utf-8").splitlines())
    return {row[0]: row[-1] for row in rows if row}


def check_exemptions(exempt: dict[str, str]) -> str:
    problems = []
    if hashlib.sha256("\n".join(sorted(exempt)).encode()).hexdigest() != RELEASE_FILES_SHA256:
        problems.append("the first column must list exactly the files of the release; lint a new file, and mark "
                        f"a deleted one with '{NOT_EXEMPT}' in the second column")
    for released, present in exempt.items():
        if present == NOT_EXEMPT:
            continue
        if not Path(present).is_file():
            problems.append(f"{present} does not exist; run tools/lint.py --follow-moves")
        elif present != released and Path(released).exists():
            problems.append(f"{released} still exists, so it has not moved to {present}")
    return "".join(f"{EXEMPT_LIST}: {problem}\n" for problem in problems)


def follow_moves() -> None:
    """Applies the renames and deletions that git sees since the list was last committed."""
    since = git("log", "-1", "--format=%H", "--", str(EXEMPT_LIST)).strip()
    changes = git("diff", "--name-status", "--find-renames=30%", "--diff-filter=RD", since)
    moves = {row[1]: row[2] if len(row) > 2 else NOT_EXEMPT for row in map(str.split, changes.splitlines())}
    lines = [line for line in EXEMPT_LIST.read_text(encoding="utf-8").splitlines() if line.startswith("#")]
    for released, present in read_exemptions().items():
        if present in moves:
            print(f"{present} -> {moves[present]}")
            present = moves[present]
        lines.append(released if present == released else f"{released} {present}")
    EXEMPT_LIST.write_text("\n".join(lines) + "\n", encoding="utf-8")


def unchanged_since_release(files: list[Path]) -> set[Path]:
    """Files with the content that they had in the newest release. Empty without git's history."""
    try:
        released = {line.split()[2] for line in git("ls-tree", "-r", last_release()).splitlines()}
        present = git("hash-object", "--", *map(str, files)).split()
    except GitError:
        return set()
    return {file for file, blob in zip(files, present) if blob in released}


def compiler_flags(build: Path) -> dict[Path, list[str]]:
    """The flags that decide how each source of the build is parsed."""
    database = build / "compile_commands.json"
    if not database.exists():
        raise LintError(f"clang-tidy needs {database}; run `meson setup {build} -Dtests=true` or give --build")
    flags: dict[Path, list[str]] = {}
    for row in json.loads(database.read_text(encoding="utf-8")):
        source = Path(os.path.relpath(build / row["file"]))
        if source in flags:
            continue
        command = row["command"]
        words = shlex.split(command) if re.search(r"""['"\\]""", command) else command.split()  # shlex is slow
        kept = []
        for before, word in zip(words, words[1:]):
            if folder := re.fullmatch("(-I|-isystem|--embed-dir=)(.+)", word):
                kept.append(f"{folder[1]}{os.path.normpath(build / folder[2])}")
            elif word.startswith(("-D", "-std=", "-march=", "-include")) or before == "-include":
                kept.append(word)
        flags[source] = kept
    return flags


def clang_tidy_commands(files: list[Path], build: Path, unanalyzed: set[Path]) -> list[list[str]]:
    if not files:
        return []
    flags = compiler_flags(build)
    # Headers, and programs that a test compiles, borrow a neighbour's flags and all include folders.
    folders = list(dict.fromkeys(word for path in sorted(flags, key=is_test) for word in flags[path]
                                 if word.startswith("-I")))
    commands = []
    for file in files:
        neighbour = next((flags[path] for path in flags if path.parent == file.parent), ["-std=c23", "-D_GNU_SOURCE"])
        if file.is_relative_to("bindings/python"):
            neighbour = [f"-isystem{sysconfig.get_path('include')}"]
        language = ["-xc++", "-std=c++23"] if file.suffix in (".cpp", ".hpp") else ["-xc"]
        if len(language) > 1:
            neighbour = []
        checks = [WITHOUT_ANALYZER] if file in unanalyzed else []
        commands.append([CLANG_TIDY, str(file), "--quiet", *checks, "--", *language, "-w", *ANALYZER_BUDGET,
                         *flags.get(file, neighbour + folders)])
    return commands


def is_test(path: Path) -> bool:
    return path.parts[0] == "tests"


def findings_of(command: list[str]) -> str:
    if not shutil.which(command[0]):
        return f"{command[0]} is not installed; run tools/deps.sh --tests and `. tools/env.sh`\n"
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    return "" if done.returncode == 0 else done.stdout or f"{command[0]} exited with {done.returncode}\n"


def lint(named: list[Path], build: Path, jobs: int, quick: bool) -> int:
    exempt, everything = read_exemptions(), {file: typed_name(file) for file in project_files()}
    if missing := [str(file) for file in named if not file.is_file()]:
        raise LintError(f"no such file: {' '.join(missing)}")
    files = {file: typed_name(file) for file in named or sorted(everything.keys() - map(Path, exempt.values()))}
    claimed = {name: [file for file in files if claims(linter, files[file])] for name, linter in LINTERS.items()}
    tidy = TidyCache(ROOT, build) if shutil.which(CLANG_TIDY) else None

    def runs_of(name: str, paths: list[Path]) -> Iterator[partial[str]]:
        command = LINTERS[name].command.split()
        if name == "clang-tidy":
            for each in clang_tidy_commands(paths, build, unchanged_since_release(paths) if quick else set()):
                yield partial(tidy.findings, Path(each[1]), each, findings_of) if tidy else partial(findings_of, each)
        elif name == "mypy":
            yield partial(mypy_findings, command, paths, findings_of)
        else:
            inputs = [file for file in everything if matches(everything[file], LINTERS[name].inputs)]
            yield partial(cached_findings, command, paths, inputs, findings_of)

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:  # the short runs of clang-tidy come last
        running = {name: [pool.submit(run) for run in runs_of(name, paths)] if paths else []
                   for name, paths in reversed(claimed.items())}
        findings = {name: "".join(run.result() for run in runs) for name, runs in running.items()}
    findings["every source file has a linter"] = "".join(
        f"{file}: no linter claims it; add a row to tools/lint_rules.py\n"
        for file in sorted(set(files).difference(*claimed.values()))
        if not matches(files[file], CHECKED_ELSEWHERE + NOT_SOURCE))
    findings["the list of exempt files"] = check_exemptions(exempt)
    print(f"1..{len(findings)}\n# {len(files)} files", flush=True)
    for number, (name, text) in enumerate(findings.items(), 1):
        print(text, end="", file=sys.stderr, flush=True)
        print(f"{'not ok' if text else 'ok'} {number} - {name}", flush=True)
    return 1 if any(findings.values()) else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="Exit status: 0 no findings, 1 findings, 2 the linters cannot run.")
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE", help="only these, even if they are exempt")
    parser.add_argument("--build", type=Path, default=os.environ.get("LEAT_BUILD", ROOT / "build"), metavar="DIR",
                        help="a build of this source (default: $LEAT_BUILD, else build)")
    parser.add_argument("--jobs", type=int, default=2, metavar="J", help="linters at a time (default 2)")
    parser.add_argument("--quick", action="store_true",
                        help="run clang-tidy's static analyzer only on files that changed since the last release")
    parser.add_argument("--follow-moves", action="store_true",
                        help="update the list of exempt files after `git mv` or `git rm`, and exit")
    given = parser.parse_args()
    build = given.build.resolve()
    named = [Path(os.path.relpath(file.resolve(), ROOT)) for file in given.files]
    os.chdir(ROOT)
    os.environ["NODE_PATH"] = "/usr/share/nodejs"  # a node that is not Debian's does not find Debian's modules
    os.nice(5)  # tests with real nodes run at the same time
    try:
        if given.follow_moves:
            follow_moves()
            return 0
        return lint(named, build, max(1, given.jobs), given.quick)
    except (LintError, GitError) as error:
        print(f"lint: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
