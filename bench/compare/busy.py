# SPDX-License-Identifier: Apache-2.0
"""CPU-bound processes beside a measurement, as on a host that does other work."""
import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator

# Each ends by itself if the benchmark is killed.
SPIN = "import os, sys\nwhile os.getppid() == int(sys.argv[1]):\n    sum(range(100000))"


@contextlib.contextmanager
def busy_processes(count: int) -> Iterator[None]:
    processes: list[subprocess.Popen[bytes]] = []
    try:
        for _ in range(count):
            processes.append(subprocess.Popen([sys.executable, "-c", SPIN, str(os.getpid())]))
        yield
    finally:
        for process in processes:
            process.kill()
            process.wait()
