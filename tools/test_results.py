# SPDX-License-Identifier: Apache-2.0
"""Records the result of each job that passed, by a hash of its inputs, in $XDG_CACHE_HOME/leat/results.

The inputs are the job's command, settings and seed, the programs that meson built for it, the build's options, the
system and its packages, and every file of the source that the job could read (test_hiding.py).
Clones share the records. The folder may be deleted at any time.

A release also keeps a list of its passes (test_passes.py). Its hashes leave out the system and its packages, so that
it counts on any machine that builds the same programs.
"""
import contextlib
import functools
import hashlib
import json
import os
import platform
import re
from pathlib import Path

from changes import GitError, git
from failed_seeds import FailedSeeds
from lint_cache import cache_folder
from test_hiding import hidden_from, hideable
from test_jobs import Job, read
from test_passes import COMMITTED, Passes, Result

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
    def __init__(self, root: Path, built: float, passes: Passes | None = None) -> None:
        """`built`: when the build began. A job leaves no record if one of its inputs is newer."""
        self.root, self.built, self.folder, self.passes = root, built, cache_folder().with_name("results"), passes
        try:
            listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", root=root).split("\0")
        except GitError:
            listed = []
        self.files = {path: hashed((root / path).read_bytes()) for path in sorted(listed)
                      if (root / path).is_file() and path != COMMITTED}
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

    def key_of(self, job: Job, inputs: list[str]) -> str:
        """The hash of all inputs but the system and its packages."""
        settings = {name: os.environ[name] for name in sorted(filter(SETTINGS.match, os.environ))}
        settings |= job.environment
        libraries = sorted(settings.pop("LD_LIBRARY_PATH", "").split(":"))  # each run of meson shuffles them
        call = json.dumps([job.stage, job.name, job.command, settings, libraries])
        return hashed([call.replace(str(job.build.parent), "").replace(str(self.root), ""), options_of(job.build),
                       os.geteuid(), [content_of(path) for path in job.programs],
                       [(path, self.files[path]) for path in inputs]])[:32]

    def entry_of(self, key: str) -> Path:
        return self.folder / hashed([key, platform.platform(), content_of(PACKAGES)])

    def seed_of(self, job: Job) -> int:
        """The same on every machine, so that a move to another one does not escape a seed that fails."""
        return int(self.key_of(job, self.inputs_of(job))[:8], 16)

    def find(self, job: Job) -> Result | None:
        if FailedSeeds(job.build, job.name).exist_in_any_variant():
            return None
        key = self.key_of(job, self.inputs_of(job))
        try:
            result = json.loads(self.entry_of(key).read_bytes())
        except (OSError, ValueError):
            result = self.passes and self.passes.find(key, job)
        return dict(result, recorded=True) if result and result.get("seed", job.seed) == job.seed else None

    def list_passes(self, jobs: list[Job]) -> None:
        """A release's list gets those of the jobs that have a record, and loses the others."""
        if not self.passes:
            return
        for job in jobs:
            if not (result := self.find(job)):
                self.passes.remove(job)
            elif not job.is_replay:
                self.passes.add(self.key_of(job, self.inputs_of(job)), job, result)
        self.passes.save()

    def store(self, job: Job, result: Result, passed: bool) -> None:
        """A failure replaces the record of an earlier pass, and overrules the committed list."""
        with contextlib.suppress(OSError):  # a read-only cache only costs time
            inputs = self.inputs_of(job)
            self.folder.mkdir(parents=True, exist_ok=True)
            (self.folder / hashed([job.stage, job.name])).write_text(str(result["duration"]), encoding="utf-8")
            entry = self.entry_of(self.key_of(job, inputs))
            if not passed:
                entry.write_text("null", encoding="utf-8")
            elif inputs and all(os.path.getmtime(f"{self.root}/{path}") < self.built for path in inputs):
                entry.write_text(json.dumps(result), encoding="utf-8")

    def last_duration(self, job: Job) -> float:
        with contextlib.suppress(OSError, ValueError):
            return float((self.folder / hashed([job.stage, job.name])).read_bytes())
        return float("inf")
