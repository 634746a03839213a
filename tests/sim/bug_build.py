# SPDX-License-Identifier: Apache-2.0
"""Links a test program of a meson build with one planted bug.

Only the sources that the bug changes are compiled, from copies in the build's folder planted/.
Their objects come first in the link command, so the linker takes their definitions.
"""
import contextlib
import hashlib
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from bug_list import Bug, BugError, Source

FAST_COMPILE = ["-w", "-O1", "-g0", "-fno-lto"]
FAST_LINK = ["-fno-lto", *(["-fuse-ld=gold"] if shutil.which("ld.gold") else [])]


class Children:
    """Runs commands for several threads, and ends them all on request."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.running: set[subprocess.Popen[str]] = set()
        self.ended = False
        self.used = threading.local()

    def cpu_seconds(self) -> float:
        """What the calling thread and its commands have used so far."""
        return time.thread_time() + getattr(self.used, "seconds", 0)

    def run(self, command: Sequence[str | Path], cwd: Path | None = None) -> tuple[int, str]:
        """The exit status and the output."""
        with self.lock:
            if self.ended:
                raise BugError("stopped")
            child = subprocess.Popen(command, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                     stderr=subprocess.STDOUT, text=True, errors="replace", process_group=0)
            self.running.add(child)
        with child:
            output = child.stdout.read()
            _, status, usage = os.wait4(child.pid, 0)
            child.returncode = os.waitstatus_to_exitcode(status)
        self.used.seconds = getattr(self.used, "seconds", 0) + usage.ru_utime + usage.ru_stime
        with self.lock:
            self.running.discard(child)
            if self.ended:
                raise BugError("stopped")
        return child.returncode, output

    def check(self, what: str, command: Sequence[str | Path], cwd: Path | None = None) -> str:
        code, output = self.run(command, cwd)
        if code != 0:
            raise BugError(f"{what} failed: {output.strip()[-800:]}")
        return output

    def end(self) -> None:
        with self.lock:
            self.ended = True
            for child in self.running:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(child.pid, signal.SIGTERM)


children = Children()


class Program:
    """An executable of the build, with the commands that compile its archives and link it."""

    def __init__(self, build: Path, name: str, rebuild: bool) -> None:
        self.build = build.resolve()
        if not (self.build / "build.ninja").exists():
            raise BugError(f"{build} is not a build folder; run: meson setup {build} -Dtests=true")
        targets = json.loads((self.build / "meson-info/intro-targets.json").read_text(encoding="utf-8"))
        paths = [Path(target["filename"][0]).resolve() for target in targets
                 if target["name"] == name and target["type"] == "executable"]
        if not paths:
            raise BugError(f"{build} has no program named {name}")
        self.path = paths[0]
        self.target = str(self.path.relative_to(self.build))
        if rebuild:
            self.ninja(self.target)
        self.link_command = shlex.split(self.ninja("-t", "commands", "-s", self.target).splitlines()[-1])
        # gold refuses DPDK's group within meson's, which covers it.
        self.link_command = [re.sub(r"^-Wl,--start-group(,.*),--end-group", r"-Wl\1", word)
                             for word in self.link_command]
        self.compile_commands = self.archived_sources()

    def ninja(self, *arguments: str) -> str:
        return children.check("ninja", ["ninja", *arguments], self.build)

    def archived_sources(self) -> dict[Path, list[str]]:
        """The compile command of each source of the program and its archives. A whole archive takes precedence."""
        link = self.link_command
        archives = [word for word in link if word.endswith(".a")]
        if "-Wl,--whole-archive" in link:
            archives += [word for word in link[:link.index("-Wl,--no-whole-archive")] if word.endswith(".a")]
        archives.append(f"{self.target}.p/")
        rows = json.loads((self.build / "compile_commands.json").read_text(encoding="utf-8"))
        # The prefix "libNAME." also matches the shared library whose objects a static one reuses.
        return {(self.build / row["file"]).resolve(): shlex.split(row["command"])
                for archive in archives for row in rows if row["output"].startswith(archive.removesuffix("a"))}

    def relative(self, path: Path) -> str:
        return os.path.relpath(path, self.build)

    def copy(self, name: str, text: str) -> str:
        """The copy's relative path depends only on its text, so ccache serves every clone."""
        path = self.build / "planted" / f"{hashlib.sha256(text.encode()).hexdigest()[:16]}-{name}"
        path.parent.mkdir(exist_ok=True)
        draft = path.with_suffix(f".{threading.get_native_id()}")
        draft.write_text(text, encoding="utf-8")
        return self.relative(draft.replace(path))

    def compile(self, product: Source, bug: Bug, scratch: Path) -> list[Path]:
        """Compiles the changed sources and the callers of a changed header's function. Returns the objects."""
        changed = product.mutate(bug)
        copies = {path: self.copy(path.name, text) for path, text in changed.items()}
        options: dict[Path, list[str]] = {path: [] for path in changed if path.suffix == ".c"}
        for header in (path for path in changed if path.suffix == ".h"):
            callers = {path for edit in bug.edits if product.locate(edit)[0] == header
                       for path in product.callers(edit.function)}
            for source in sorted(callers & self.compile_commands.keys()):
                # The copy comes first, and its include guard then hides the original.
                options.setdefault(source, []).extend(
                    ["-iquote", self.relative(header.parent), "-include", copies[header]])
        if not options or not options.keys() <= self.compile_commands.keys():
            raise BugError(f"{', '.join(path.name for path in changed)}: not linked into {self.path.name}")
        objects = []
        for number, (source, more) in enumerate(options.items()):
            objects.append(scratch / f"{number}.o")
            command = self.compile_commands[source]
            children.check("compiling", [*command[:command.index("-MD")], "-iquote", self.relative(source.parent),
                                         *more, *FAST_COMPILE, "-o", objects[-1], "-c",
                                         copies.get(source, self.relative(source))], self.build)
        return objects

    def link(self, objects: list[Path], output: Path) -> Path:
        output.parent.mkdir(parents=True, exist_ok=True)
        at = self.link_command.index("-o") + 1
        children.check("linking", [*self.link_command[:at], output, *objects, *self.link_command[at + 1:],
                                   "-Wl,--allow-multiple-definition", *FAST_LINK], self.build)
        return output
