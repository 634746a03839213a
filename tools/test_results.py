# SPDX-License-Identifier: Apache-2.0
"""Records the result of each job that passed, by a hash of its inputs, in $XDG_CACHE_HOME/leat/results.

The inputs are the job's command and settings, the build's options, the system, and the files that test_select.py names.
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

import test_select
from changes import GitError, git
from lint_cache import cache_folder
from test_jobs import Job, read

Result = dict[str, Any]
GATE = "tools/gates.py"
SETTINGS = re.compile(r"LEAT_(?!BUILD_ROOT|TEST_PATIENCE|TEST_RAMDISK)")  # variables that change what a test does


def hashed(value: object) -> str:
    return hashlib.sha256(value if isinstance(value, bytes) else json.dumps(value).encode()).hexdigest()


@functools.cache
def options_of(build: Path) -> str:
    return hashed(sorted((option["name"], str(option["value"])) for option in read(build, "buildoptions")))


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
        self.modules = {path: Path(path).stem for path in self.files if re.fullmatch(r"tests/.*\.py", path)}

    def inputs_of(self, job: Job) -> list[str]:
        """A test_*.py file in a folder of inputs counts only if the job runs or imports it."""
        inputs = (*test_select.STAGE_INPUTS[job.stage], GATE) if job.is_gate else test_select.inputs_of(job.name)
        if inputs is None:
            return list(self.files)
        used: set[str] = set()
        found = {os.path.normpath(word).removeprefix(f"{self.root}/") for word in job.command} & set(self.modules)
        while found:
            used |= found
            names = set().union(*(modules_named_in(self.root / path) for path in found))
            found = {path for path, name in self.modules.items() if name in names} - used
        return [path for path in self.files if path in used or (
            test_select.is_input(path, inputs) and not (used and self.modules.get(path, "").startswith("test_") and
                                                        path.startswith(test_select.SCRIPT_FOLDERS)))]

    def entry_of(self, job: Job, inputs: list[str]) -> Path:
        settings = {name: os.environ[name] for name in sorted(filter(SETTINGS.match, os.environ))}
        call = json.dumps([job.stage, job.name, job.command, settings | job.environment])
        return self.folder / hashed([call.replace(str(job.build.parent), "").replace(str(self.root), ""),
                                     options_of(job.build), os.geteuid(), platform.platform(),
                                     [(path, self.files[path]) for path in inputs]])

    def find(self, job: Job) -> Result | None:
        with contextlib.suppress(OSError, ValueError):
            return dict(json.loads(self.entry_of(job, self.inputs_of(job)).read_bytes()), recorded=True)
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
