# SPDX-License-Identifier: Apache-2.0
"""Links a test program of a meson build with one planted bug.

Only the sources that the bug changes are compiled, from scratch copies. Their objects go in front
of the build's archives, so the linker leaves the original members out. The build is not modified.
"""
import json
import os
import shlex
import signal
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path

from bug_list import BugError

FAST_COMPILE = ["-MF", "/dev/null", "-w", "-O1", "-g0", "-fno-lto"]


class Children:
    """Runs commands for several threads, and ends them all on request."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.running: set[subprocess.Popen[str]] = set()
        self.ended = False

    def run(self, command: Sequence[str | Path], cwd: Path | None = None,
            timeout: float | None = None) -> tuple[int, str]:
        """The exit status and the output. A command that exceeds the timeout is killed."""
        with self.lock:
            if self.ended:
                raise BugError("stopped")
            child = subprocess.Popen(command, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                     stderr=subprocess.STDOUT, text=True, errors="replace", process_group=0)
            self.running.add(child)
        try:
            output = child.communicate(timeout=timeout)[0]
        except subprocess.TimeoutExpired:
            os.killpg(child.pid, signal.SIGKILL)
            output = child.communicate()[0] + f"\nkilled after {timeout} s"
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
                if child.poll() is None:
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
        target = str(self.path.relative_to(self.build))
        if rebuild:
            self.ninja(target)
        self.link_command = shlex.split(self.ninja("-t", "commands", "-s", target).splitlines()[-1])
        self.compile_commands = self.archived_sources()

    def ninja(self, *arguments: str) -> str:
        return children.check("ninja", ["ninja", *arguments], self.build)

    def archived_sources(self) -> dict[Path, list[str]]:
        """The compile command of each source in the linked archives. A whole archive takes precedence."""
        link = self.link_command
        archives = [word for word in link if word.endswith(".a")]
        if "-Wl,--whole-archive" in link:
            archives += [word for word in link[:link.index("-Wl,--no-whole-archive")] if word.endswith(".a")]
            link.append("-Wl,--allow-multiple-definition")  # the first definition wins
        rows = json.loads((self.build / "compile_commands.json").read_text(encoding="utf-8"))
        # The prefix "libNAME." also matches the shared library whose objects a static one reuses.
        return {(self.build / row["file"]).resolve(): shlex.split(row["command"])
                for archive in archives for row in rows if row["output"].startswith(archive.removesuffix("a"))}

    def includers(self, header: Path) -> list[Path]:
        objects = {command[command.index("-o") + 1]: source for source, command in self.compile_commands.items()}
        found = []
        for block in self.ninja("-t", "deps", *objects).strip().split("\n\n"):
            title, *files = (line.strip() for line in block.splitlines())
            if any(file.endswith(header.name) and (self.build / file).resolve() == header for file in files):
                found.append(objects[title.split(":")[0]])
        return found

    def compile(self, changed: dict[Path, str], scratch: Path) -> list[Path]:
        """Compiles the changed sources and those that include a changed header. Returns the objects."""
        copies = {path: scratch / f"{number}-{path.name}" for number, path in enumerate(changed)}
        for path, copy in copies.items():
            copy.write_text(changed[path], encoding="utf-8")
        options: dict[Path, list[str]] = {path: [] for path in changed if path.suffix == ".c"}
        for header in (path for path in changed if path.suffix == ".h"):
            for source in self.includers(header):
                # The copy comes first, and its include guard then hides the original.
                options.setdefault(source, []).extend(["-iquote", str(header.parent), "-include", str(copies[header])])
        if not options or not options.keys() <= self.compile_commands.keys():
            raise BugError(f"{', '.join(path.name for path in changed)}: not linked into {self.path.name}")
        objects = []
        for number, (source, more) in enumerate(options.items()):
            objects.append(scratch / f"{number}.o")
            command = [word for word in self.compile_commands[source] if Path(word).name != "ccache"]
            command[command.index("-o") + 1] = str(objects[-1])
            command[command.index("-c") + 1] = str(copies.get(source, source))
            children.check("compiling", [*command, "-iquote", source.parent, *more, *FAST_COMPILE], self.build)
        return objects

    def link(self, objects: list[Path], scratch: Path) -> Path:
        output = scratch / self.path.name
        at = self.link_command.index("-o") + 1
        children.check("linking", [*self.link_command[:at], output, *objects, *self.link_command[at + 1:]], self.build)
        return output
