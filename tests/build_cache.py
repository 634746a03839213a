# SPDX-License-Identifier: Apache-2.0
"""Keeps what tests build in $XDG_CACHE_HOME/leat/builds, by the content of its inputs. All clones share it."""
import contextlib
import fcntl
import hashlib
import os
import shutil
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "leat", "builds")
UNUSED_SECONDS = 14 * 86400


@contextlib.contextmanager
def locked(path: Path) -> Iterator[None]:
    path.parent.mkdir(parents=True, exist_ok=True)
    with open(f"{path}.lock", "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def installed(*programs: str, path: str | None = None) -> str:
    """Changes when one of the programs is replaced."""
    files = [Path(found).resolve() for name in programs if (found := shutil.which(name, path=path))]
    return str([(file, file.stat().st_size, file.stat().st_mtime) for file in files])


def digest(inputs: Sequence[Path | str]) -> str:
    """A Path stands for the content of a file or a folder, wherever that is."""
    rows = [each if isinstance(each, str) else
            [(str(file.relative_to(each)), hashlib.sha256(file.read_bytes()).digest())
             for file in sorted([each, *each.rglob("*")]) if not file.is_dir() and file.suffix != ".pyc"]
            for each in inputs]
    return hashlib.sha256(repr(rows).encode()).hexdigest()[:24]


def cached(name: str, inputs: Sequence[Path | str], make: Callable[[Path], object]) -> Path:
    """The folder that `make` has filled for these inputs. A failure is not remembered."""
    folder = CACHE / name / digest(inputs)
    with locked(folder.parent):
        if not (folder / ".done").exists():
            for other in folder.parent.glob("*"):
                if other == folder or other.stat().st_mtime < time.time() - UNUSED_SECONDS:
                    (other / ".done").unlink(missing_ok=True)
                    shutil.rmtree(other)
            folder.mkdir(parents=True)
            make(folder)
            if digest(inputs) != folder.name:
                raise RuntimeError(f"the inputs of {name} have changed during its build")
            (folder / ".done").touch()
        os.utime(folder)
    return folder
