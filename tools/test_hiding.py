# SPDX-License-Identifier: Apache-2.0
"""Hides the documents and the benchmarks' scripts from the jobs that do not ask for them, so that an edit of such a
file leaves their recorded passes valid. A job that opens a hidden file gets "No such device or address"."""
import ctypes
import functools
import os
import stat
import subprocess
from collections.abc import Iterable
from pathlib import Path

from test_jobs import matches

BENCHMARKS = "bench/compare/*", "bench/*.py", "bench/*.sh"
FOR_THE_BUILD = "bench/logbench/*", "*meson.build", "*.[ch]"
HIDDEN = "*.md", "*.scd", "*.svg", "*.png", *BENCHMARKS
# The files that a job asks for, by the patterns of its name.
READS = {
    ("docs*", "guide*", "package", "deploy*", "gates", "test *"): HIDDEN,
    ("lint*",): ("CHANGELOG.md", *BENCHMARKS),
    ("style", "bench *", "apps kafka counts"): BENCHMARKS,
    ("runbooks", "standby page", "topics page"): ("docs/*",),
    ("format tables",): ("docs/internals/format.md",),
    ("planted bugs match*", "sim program*"): ("tests/sim/*",),
    ("apps in a local cluster",): ("README.md",),
    ("apps kafka clients*", "apps kafka migration"): ("docs/gateways/kafka-migration.md",),
    ("apps sql_alchemy", "apps sql_django"): ("docs/*/sql*",),
    ("apps * released",): ("README.md",),
    ("*service* failover*",): ("README.md", "docs/develop/services.md", "docs/start/order-book.md"),
    ("bindings *",): ("docs/develop/*", "bindings/*"),
}
CLONE_NEWNS, MS_BIND, MS_RECURSIVE_PRIVATE = 0x20000, 0x1000, 0x44000


@functools.cache
def can_hide() -> bool:
    return subprocess.run(["unshare", "--mount", "true"], stderr=subprocess.DEVNULL, check=False).returncode == 0


def hideable(files: Iterable[str]) -> list[str]:
    return [path for path in files if matches(path, HIDDEN) and not matches(path, FOR_THE_BUILD) and can_hide()]


def hidden_from(job: str, paths: list[str]) -> list[str]:
    asked = [pattern for names, patterns in READS.items() if matches(job, names) for pattern in patterns]
    return [path for path in paths if not matches(path, asked)]


def hide(paths: list[Path], scratch: Path) -> None:
    """Covers each file with a socket, which not even root can open. Only this process and its children see that."""
    libc = ctypes.CDLL(None, use_errno=True)

    def call(result: int) -> None:
        if result != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    cover = scratch / f"hidden-{os.getpid()}"
    os.mknod(cover, stat.S_IFSOCK)
    os.utime(cover, (0, 0))  # so that ninja finds nothing to do
    call(libc.unshare(CLONE_NEWNS))
    call(libc.mount(None, b"/", None, MS_RECURSIVE_PRIVATE, None))
    for path in paths:
        call(libc.mount(bytes(cover), bytes(path), None, MS_BIND, None))
    cover.unlink()
