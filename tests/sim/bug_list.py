# SPDX-License-Identifier: Apache-2.0
"""Reads the planted bugs from bugs/*.toml and applies them to the source text, in memory.

A bug names a function and a substitution, never a file. Both are matched as C tokens, so moving,
reindenting or commenting the function does not affect the bug. bugs/README.md has the format.
Tests: test_bug_list.py.
"""
import functools
import os
import re
import shlex
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
LISTS = Path(__file__).resolve().parent / "bugs"
EDIT_KEYS: dict[str, type] = {"function": str, "old": str, "new": str}
BUG_KEYS = {"about": str, "sim": str, "program": str, "script": str, "core": bool, "equivalent": str,
            "test": str, "caught_by": list, "also": list, **EDIT_KEYS}
SIM_FAILURE = re.compile(r"^FAILED seed \d+ .*\n  (\S+): (.*)$", re.M)
TAP_FAILURE = re.compile(r"^not ok \d+ - (.*)$", re.M)
ASSERTION = re.compile(r"^leat: assertion failed: (.*)$", re.M)
FRAME = re.compile(r'^  File ".*, in (\S+)\n    (.*)$', re.M)
COMPARISONS = "check", "equal", "same", "expect", "at_most"
TOKEN = re.compile(r"""
    (?P<comment>/\*.*?\*/|//[^\n]*)
    | ^[ \t]*\#(?:\\\n|[^\n])*                    # a preprocessor line is one token
    | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])*'
    | \w+ | <<=? | >>=? | -> | \+\+ | -- | && | \|\| | [-+*/%&|^<>=!]= | \S
    """, re.S | re.M | re.X)


class BugError(Exception):
    """A bug cannot be read, located, built or run."""


@dataclass(frozen=True)
class Edit:
    function: str
    old: str
    new: str


@dataclass(frozen=True)
class Bug:
    name: str
    about: str
    edits: tuple[Edit, ...]
    settings: tuple[str, ...] = ()
    program: str = "leat-sim"
    script: str = ""
    core: bool = False
    equivalent: str = ""
    test: str = ""
    caught_by: tuple[str, ...] = ()

    @property
    def is_hunted(self) -> bool:
        return self.core or not self.equivalent

    def is_caught_by(self, check: str, message: str) -> bool:
        """An entry of `caught_by` is "CHECK", or "CHECK: PIECE" with a piece of the check's message."""
        return any(entry == check or (entry.startswith(f"{check}: ") and entry.removeprefix(f"{check}: ") in message)
                   for entry in self.caught_by)

    def require_check(self) -> None:
        if self.is_hunted and not self.caught_by:
            raise BugError("'caught_by' must name the check that catches it; hunt the bug to see which checks fail")
        for entry in self.caught_by:
            if (self.script or entry.startswith("ASSERT")) and not entry.partition(": ")[2].strip():
                raise BugError(f"'caught_by' needs a piece of the message: \"{entry}: PIECE\"")


def check_keys(where: str, table: dict[str, Any], allowed: dict[str, type], required: list[str]) -> None:
    if not isinstance(table, dict):
        raise BugError(f"{where}: must be a table")
    for key, value in table.items():
        if key not in allowed:
            raise BugError(f"{where}: unknown key '{key}'; the keys are {', '.join(allowed)}")
        if not isinstance(value, allowed[key]):
            raise BugError(f"{where}: '{key}' must be of type {allowed[key].__name__}")
    for key in required:
        if key not in table:
            raise BugError(f"{where}: the key '{key}' is missing")


def parse_bug(where: str, name: str, table: dict[str, Any]) -> Bug:
    check_keys(where, table, BUG_KEYS, ["about", *EDIT_KEYS])
    for further in table.get("also", []):
        check_keys(f"{where}.also", further, EDIT_KEYS, list(EDIT_KEYS))
    caught_by = tuple(table.get("caught_by", []))
    if not all(isinstance(entry, str) for entry in caught_by):
        raise BugError(f"{where}: 'caught_by' must be a list of strings")
    edits = tuple(Edit(edit["function"], edit["old"], edit["new"]) for edit in [table, *table.get("also", [])])
    optional = {key: table[key] for key in ("program", "script", "core", "equivalent", "test") if key in table}
    return Bug(name, table["about"], edits, tuple(shlex.split(table.get("sim", ""))), caught_by=caught_by, **optional)


def read_bugs(folder: Path = LISTS) -> dict[str, Bug]:
    bugs: dict[str, Bug] = {}
    for path in sorted(folder.glob("*.toml")):
        try:
            tables = tomllib.loads(path.read_text(encoding="utf-8"))
        except tomllib.TOMLDecodeError as error:
            raise BugError(f"{path.name}: {error}") from error
        for name, table in tables.items():
            if name in bugs:
                raise BugError(f"{path.name}: another list already has a bug named {name}")
            bugs[name] = parse_bug(f"{path.name}: {name}", name, table)
    return dict(sorted(bugs.items()))


def end_of_traceback(text: str) -> str:
    """The exception, and the line that has raised it or has called a function such as check()."""
    last = text.rpartition("Traceback (most recent call last):\n")[2]
    frames = re.match(r"(?:  .*\n)*", last)
    assert frames
    lines = [line for function, line in FRAME.findall(frames[0]) if function not in COMPARISONS]
    return "\n".join([*lines[-1:], last[frames.end():]]).strip()


def failures_in(output: str) -> list[tuple[str, str]]:
    """Each check that has failed, with its message."""
    failures: list[tuple[str, str]] = SIM_FAILURE.findall(output)
    failures += [(case, end_of_traceback("".join(re.findall(f"^# {re.escape(case)}: (.*\n)", output, re.M))))
                 for case in TAP_FAILURE.findall(output)]
    return failures + [("ASSERT", expression) for expression in ASSERTION.findall(output)]


def tokenize(text: str) -> list[re.Match[str]]:
    return [match for match in TOKEN.finditer(text) if not match["comment"]]


def words_of(text: str) -> list[str]:
    return [token[0] for token in tokenize(text)]


@functools.cache
def functions_of(text: str) -> dict[str, list[re.Match[str]]]:
    """The tokens of each function that a C file defines, from its name to its closing brace."""
    tokens = tokenize(text)
    functions: dict[str, list[re.Match[str]]] = {}
    depth, name_at, in_function = 0, 0, False
    for at, token in enumerate(tokens):
        word = token[0]
        if word in ("(", "{"):
            if depth == 0 and word == "(":
                name_at = at - 1
            elif depth == 0:
                in_function = tokens[at - 1][0] == ")"
            depth += 1
        elif word in (")", "}"):
            depth -= 1
            if depth == 0 and word == "}" and in_function:
                functions.setdefault(tokens[name_at][0], []).extend(tokens[name_at:at + 1])
    return functions


def product_files(root: Path) -> Iterator[Path]:
    """Every C file outside tests/, hidden folders and build folders."""
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = sorted(name for name in subfolders if not name.startswith(".") and
                               Path(folder, name) != root / "tests" and
                               not Path(folder, name, "meson-private").exists())
        yield from (Path(folder, name) for name in sorted(names) if name.endswith((".c", ".h")))


class Source:
    """The text of the product's C files."""

    def __init__(self, root: Path = ROOT) -> None:
        self.root = root
        self.texts = {path: path.read_text(encoding="utf-8") for path in product_files(root)}
        self.names = {path: set(re.findall(r"\w+", text)) for path, text in self.texts.items()}

    def locate(self, edit: Edit) -> tuple[Path, int, int]:
        """The file and the character range of `old`. Static functions may share a name: one match counts."""
        old = words_of(edit.old)
        if not old or old == words_of(edit.new):
            raise BugError(f"{edit.function}(): 'old' must not be empty or equal to 'new'")
        bodies = {path: functions_of(text)[edit.function] for path, text in self.texts.items()
                  if edit.function in self.names[path] and edit.function in functions_of(text)}
        if not bodies:
            raise BugError(f"no file defines {edit.function}(); update 'function'")
        places = []
        for path, tokens in bodies.items():
            words = [token[0] for token in tokens]
            places += [(path, tokens[at].start(), tokens[at + len(old) - 1].end())
                       for at in range(len(words)) if words[at:at + len(old)] == old]
        if len(places) != 1:
            files = ", ".join(str(path.relative_to(self.root)) for path in bodies)
            raise BugError(f"{edit.function}() in {files} contains `{' '.join(edit.old.split())}` "
                           f"{len(places)} times; 'old' must match exactly once")
        return places[0]

    def callers(self, function: str) -> set[Path]:
        """The files that name a function, or an inline function that leads to it."""
        found = {path for path, text in self.texts.items() if function in text}
        inlines = {name for path in found if path.suffix == ".h"
                   for name, tokens in functions_of(self.texts[path]).items()
                   if name != function and any(token[0] == function for token in tokens)}
        return found.union(*map(self.callers, inlines))

    def mutate(self, bug: Bug) -> dict[Path, str]:
        """The new text of each file that the bug changes."""
        changed: dict[Path, str] = {}
        next_begin: dict[Path, int] = {}
        for (path, begin, end), new in sorted(((self.locate(edit), edit.new) for edit in bug.edits), reverse=True):
            if end > next_begin.get(path, end):
                raise BugError("two substitutions overlap")
            text = changed.get(path, self.texts[path])
            changed[path] = f"{text[:begin]} {new} {text[end:]}"
            next_begin[path] = begin
        return changed
