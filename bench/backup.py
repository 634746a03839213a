#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures leat backup and leat restore against the disk's sequential rate. bench/README.md has the method.

  bench/backup.py --mib 2048 --size 1024 --runs 3

It needs room for three times --mib. Nothing else should run meanwhile."""
import argparse
import contextlib
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
MIB = 1 << 20
AGAINST = {"backup": "disk write", "verify": "disk read", "restore": "disk write"}


def call(*words: object) -> str:
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"backup.py: {' '.join(done.args)}: exit code {done.returncode}: {done.stderr}")
    return done.stdout


def seconds_of(*words: object) -> float:
    began = time.monotonic()
    call(*words)
    return time.monotonic() - began


def evict(folder: Path) -> None:
    os.sync()
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # the node renames its spare segments
            if path.is_file():
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def node(leat: Path, folder: Path, count: int = 1) -> Iterator[list[str]]:
    """Yields the options that name the first node of a new cluster."""
    try:
        call(leat, "cluster", "up", "--dir", folder, "--nodes", count, "--net", "udp")
        yield ["--config", str(folder / "node1.yaml")]
    finally:
        subprocess.run([leat, "cluster", "down", "--dir", folder, "--purge"], stdout=subprocess.DEVNULL, check=False)


def fill(leat: Path, at: list[str], options: argparse.Namespace) -> None:
    block = os.urandom(MIB)
    with subprocess.Popen([leat, "append", *at, "--quiet", "--raw", "--size", str(options.size)],
                          stdin=subprocess.PIPE) as append:
        assert append.stdin
        for _ in range(options.mib):
            append.stdin.write(block)
    if append.returncode != 0:
        sys.exit("backup.py: the log could not be filled")


def next_offset(leat: Path, at: list[str]) -> int:
    return int(json.loads(call(leat, "tail-position", "default", "--json", *at))["next_offset"])


def one_round(leat: Path, source: list[str], work: Path, dest: Path, mib: int) -> dict[str, float]:
    """Returns the seconds of each step."""
    plain, backup = dest / "plain", dest / "backup"
    os.sync()
    took = {"disk write": seconds_of("dd", "if=/dev/zero", f"of={plain}", "bs=1M", f"count={mib}", "oflag=direct",
                                     "conv=fsync"),
            "disk read": seconds_of("dd", f"if={plain}", "of=/dev/null", "bs=1M", "iflag=direct")}
    plain.unlink()
    evict(work)
    took["backup"] = seconds_of(leat, "backup", backup, *source)
    evict(backup)
    took["verify"] = seconds_of(leat, "backup", "--verify", backup)
    with node(leat, work / "target") as target:
        evict(backup)
        took["restore"] = seconds_of(leat, "restore", backup, *target)
        if next_offset(leat, target) != next_offset(leat, source):
            sys.exit("backup.py: the restored log has another length")
    shutil.rmtree(backup)
    return took


def spread(values: list[float], digits: int) -> str:
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mib", type=int, default=2048, help="MiB of records [2048]")
    parser.add_argument("--size", type=int, default=1024, help="bytes of a record [1024]")
    parser.add_argument("--runs", type=int, default=3, help="rounds [3]")
    parser.add_argument("--build", type=Path, default=ROOT / "build", help="the build directory [build]")
    parser.add_argument("--directory", type=Path, default=Path("/var/tmp"), help="for the nodes [/var/tmp]")
    parser.add_argument("--dest", type=Path, help="for the backup and dd [--directory]")
    options = parser.parse_args()
    leat = options.build / "tools" / "leat"
    if min(options.mib, options.size, options.runs) < 1:
        parser.error("--mib, --size and --runs must be at least 1")
    for path in leat, options.directory, options.dest or options.directory:
        if not path.exists():
            parser.error(f"{path} does not exist")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="leat-backup-", dir=options.directory) as work, \
            tempfile.TemporaryDirectory(prefix="leat-backup-", dir=options.dest or options.directory) as dest, \
            node(leat, Path(work, "source")) as source:
        fill(leat, source, options)
        rounds = [one_round(leat, source, Path(work), Path(dest), options.mib) for _ in range(options.runs)]
    print(f"{options.mib} MiB in records of {options.size} bytes; median (range) of {options.runs} rounds")
    for step in rounds[0]:
        line = f"{step:<11} {spread([options.mib / took[step] for took in rounds], 0):<22} MiB/s"
        if step in AGAINST:
            line += f"  {spread([took[AGAINST[step]] / took[step] for took in rounds], 2)} of the {AGAINST[step]}"
        print(line)


if __name__ == "__main__":
    main()
