# SPDX-License-Identifier: Apache-2.0
"""Remembers which files had no findings, in $XDG_CACHE_HOME/leat/lint.

An entry is named by a hash of the tool's version, its configuration, the command and the source. One of
clang-tidy holds the hash of every header that the source included. Paths are stored without the source
and build folders, so clones share entries. The folder may be deleted at any time.
"""
import contextlib
import fcntl
import functools
import hashlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

CLANG_TIDY = "clang-tidy-22"
WITHOUT_ANALYZER = "--checks=-clang-analyzer-*"


@functools.cache
def digest(path: str) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def prerequisites(rule: str) -> list[str]:
    """The files after the colon of a makefile rule."""
    return [word.replace("\\ ", " ") for word in re.findall(r"(?:\\ |[^\s\\])+", rule.partition(": ")[2])]


def cache_folder() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "leat", "lint")


def version_of(tool: str) -> str:
    return subprocess.run([tool, "--version"], capture_output=True, text=True, check=False).stdout


def cached_findings(command: list[str], files: list[Path], inputs: list[Path], run: Callable[[list[str]], str]) -> str:
    """Runs the command on the files that are not known to be clean with their present content and `inputs`.

    Some linters take seconds to tell their version. A package's program has the time of its build instead."""
    began, program = time.time(), shutil.which(command[0])
    version = os.path.getmtime(program) if program and os.path.isabs(program) else None
    settings = json.dumps([version, command, [(str(path), digest(str(path))) for path in inputs]])
    entries = {path: cache_folder() / hashlib.sha256(f"{settings} {path} {digest(str(path))}".encode()).hexdigest()
               for path in files}
    unknown = [path for path, entry in entries.items() if not entry.exists()]
    text = run([*command, *map(str, unknown)]) if unknown else ""
    with contextlib.suppress(OSError):
        if unknown and not text and all(os.path.getmtime(path) < began for path in unknown + inputs):
            cache_folder().mkdir(parents=True, exist_ok=True)
            for path in unknown:
                entries[path].touch()
    return text


def mypy_findings(command: list[str], files: list[Path], run: Callable[[list[str]], str]) -> str:
    """mypy validates its own cache. Clones share it, one at a time."""
    folder = cache_folder().with_name("mypy")
    with contextlib.ExitStack() as stack:
        try:
            folder.mkdir(parents=True, exist_ok=True)
            fcntl.flock(stack.enter_context((folder / "lock").open("wb")), fcntl.LOCK_EX)
        except OSError:  # a read-only cache only costs time
            folder = Path(os.devnull)
        text = run([*command, f"--cache-dir={folder}", *map(str, files)])
    return text


class TidyCache:
    def __init__(self, root: Path, build: Path) -> None:
        self.folder = cache_folder()
        self.root = root
        self.places = {"<build>": f"{build}/", "<root>": f"{root}/"}
        self.began = time.time()
        self.version = version_of(CLANG_TIDY)

    def portable(self, text: str) -> str:
        for name, place in self.places.items():
            text = text.replace(place, name)
        return text

    def local(self, text: str) -> str:
        for name, place in self.places.items():
            text = text.replace(name, place)
        return text

    def entry_of(self, source: Path, command: list[str]) -> Path:
        configurations = [digest(str(path)) for folder in source.parents
                          if (path := self.root / folder / ".clang-tidy").exists()]
        key = [self.version, configurations, [self.portable(f"{word}/") for word in command], digest(str(source))]
        return self.folder / hashlib.sha256(json.dumps(key).encode()).hexdigest()

    def is_current(self, entry: Path) -> bool:
        try:
            headers = json.loads(entry.read_text(encoding="utf-8"))
            return all(digest(self.local(path)) == known for path, known in headers.items())
        except (OSError, ValueError):
            return False

    def store(self, entry: Path, paths: list[str]) -> None:
        """Skips a result whose files changed during this run, because the tool may have read either version."""
        if paths and all(os.path.getmtime(path) < self.began for path in paths):
            self.folder.mkdir(parents=True, exist_ok=True)
            entry.write_text(json.dumps({self.portable(path): digest(path) for path in paths}), encoding="utf-8")

    def findings(self, source: Path, command: list[str], run: Callable[[list[str]], str]) -> str:
        entry = self.entry_of(source, command)
        stricter = self.entry_of(source, [word for word in command if word != WITHOUT_ANALYZER])
        if self.is_current(entry) or self.is_current(stricter):
            return ""
        with tempfile.TemporaryDirectory() as scratch:
            rule = Path(scratch, "rule")
            text = run([*command, f"-Wp,-MD,{rule}"])
            if not text:
                with contextlib.suppress(OSError):  # a read-only cache only costs time
                    self.store(entry, prerequisites(rule.read_text(encoding="utf-8")))
        return text
