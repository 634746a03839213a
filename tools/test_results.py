# SPDX-License-Identifier: Apache-2.0
"""Records the result of each job that passed, by a hash of its inputs, in $XDG_CACHE_HOME/leat/results.

The inputs are the job's command, settings and seed, the programs that meson built for it, the build's options, the
system and its packages, and every file of the source that the job could read (test_hiding.py).
Clones share the records. The folder may be deleted at any time.
"""
import contextlib
import functools
import hashlib
import json
import os
import platform
import re
from pathlib import Path
from typing import Any

from changes import GitError, git
from failed_seeds import FailedSeeds
from lint_cache import cache_folder
from test_hiding import hidden_from, hideable
from test_jobs import Job, read

Result = dict[str, Any]
PACKAGES = Path("/var/lib/dpkg/status")
SIMULATORS = "tests/sim/", "tests/service_sim/"
SETTINGS = re.compile(r"LEAT_(?!BUILD_ROOT|TEST_PATIENCE|TEST_RAMDISK)")  # variables that change what a test does


def hashed(value: object) -> str:
    return hashlib.sha256(value if isinstance(value, bytes) else json.dumps(value).encode()).hexdigest()


@functools.cache
def options_of(build: Path) -> str:
    return hashed(sorted((option["name"], str(option["value"])) for option in read(build, "buildoptions")))


@functools.cache
def hashed_file(path: Path, _changed_ns: int) -> str:
    return hashed(path.read_bytes())


def content_of(path: Path) -> str:
    return hashed_file(path, path.stat().st_ctime_ns) if path.exists() else ""


@functools.cache
def modules_named_in(path: Path) -> set[str]:
    text = path.read_text(encoding="utf-8")
    return {imported or run for imported, run in re.findall(r"(?:from|import) (\w+)|(\w+)\.py\"", text)}


class Results:
    def __init__(self, root: Path, built: float) -> None:
        """`built`: when the build began. A job leaves no record if one of its inputs is newer."""
        self.root, self.built, self.folder = root, built, cache_folder().with_name("results")
        try:
            listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", root=root).split("\0")
        except GitError:
            listed = []
        self.files = {path: hashed((root / path).read_bytes()) for path in sorted(listed) if (root / path).is_file()}
        self.hideable = hideable(self.files)
        self.modules = {path: Path(path).stem for path in self.files if re.fullmatch(r"tests/.*\.py", path)}

    def inputs_of(self, job: Job) -> list[str]:
        """Every file counts unless it is hidden, or the job's command shows that it cannot matter."""
        hidden = set(hidden_from(job.name, self.hideable))
        return [path for path in self.files_of_command(job) if path not in hidden]

    def files_of_command(self, job: Job) -> list[str]:
        named = {os.path.normpath(job.build / word).removeprefix(f"{self.root}/") for word in job.command}
        if Path(job.command[0]) in job.programs:  # a compiled test: source code reaches it only through its programs
            return [path for path in self.files if path in named or not path.endswith((".c", ".h", ".py"))]
        if job.name.endswith(" on Kafka"):  # checks the tests against the real broker, and runs nothing of Leat
            return [path for path in self.files if path.startswith(("tests/", "tools/", "docs/"))
                    and not path.endswith((".c", ".h"))]
        used: set[str] = set()
        found = named & set(self.modules) if job.programs else set()  # a script without programs checks the source
        while found:
            used |= found
            names = set().union(*(modules_named_in(self.root / path) for path in found))
            found = {path for path, name in self.modules.items() if name in names} - used
        if not used:
            return list(self.files)
        # A script can build and run any part of the product, but only the other test scripts that it names.
        # The simulators are no part of the product.
        simulates = any(path.startswith((*SIMULATORS, "tests/gates/")) for path in named | used)
        return [path for path in self.files
                if path in used or not (self.modules.get(path, "").startswith("test_")
                                        or (path.startswith(SIMULATORS) and not simulates))]

    def entry_of(self, job: Job, inputs: list[str]) -> Path:
        settings = {name: os.environ[name] for name in sorted(filter(SETTINGS.match, os.environ))}
        settings |= job.environment
        libraries = sorted(settings.pop("LD_LIBRARY_PATH", "").split(":"))  # each run of meson shuffles them
        call = json.dumps([job.stage, job.name, job.command, settings, libraries])
        return self.folder / hashed([call.replace(str(job.build.parent), "").replace(str(self.root), ""),
                                     options_of(job.build), os.geteuid(), platform.platform(),
                                     [content_of(path) for path in (PACKAGES, *job.programs)],
                                     [(path, self.files[path]) for path in inputs]])

    def seed_of(self, job: Job) -> int:
        """Changes exactly when the job would have to run again anyway."""
        return int(self.entry_of(job, self.inputs_of(job)).name[:8], 16)

    def find(self, job: Job) -> Result | None:
        if FailedSeeds(job.build, job.name).exist_in_any_variant():
            return None
        with contextlib.suppress(OSError, ValueError):
            result = dict(json.loads(self.entry_of(job, self.inputs_of(job)).read_bytes()), recorded=True)
            return result if result.get("seed", job.seed) == job.seed else None
        return None

    def store(self, job: Job, result: Result, passed: bool) -> None:
        """A failure removes the record of an earlier pass."""
        with contextlib.suppress(OSError):  # a read-only cache only costs time
            inputs = self.inputs_of(job)
            self.folder.mkdir(parents=True, exist_ok=True)
            (self.folder / hashed([job.stage, job.name])).write_text(str(result["duration"]), encoding="utf-8")
            if not passed:
                self.entry_of(job, inputs).unlink()
            elif inputs and all(os.path.getmtime(f"{self.root}/{path}") < self.built for path in inputs):
                self.entry_of(job, inputs).write_text(json.dumps(result), encoding="utf-8")

    def last_duration(self, job: Job) -> float:
        with contextlib.suppress(OSError, ValueError):
            return float((self.folder / hashed([job.stage, job.name])).read_bytes())
        return float("inf")
