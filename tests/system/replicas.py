# SPDX-License-Identifier: Apache-2.0
"""Helpers for tests that damage or restore data directories: records in and out, and the files."""
import glob
import json
import os
import subprocess

from cluster import LEAT, PATIENCE, check, wait_for

SEGMENT = 1 << 20
SMALL = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB", "replicated": False}


def leat(*arguments, data=b""):
    return subprocess.run([LEAT, *map(str, arguments)], input=data, capture_output=True, timeout=60 * PATIENCE)


def must(*arguments, data=b""):
    done = leat(*arguments, data=data)
    check(done.returncode == 0, f"leat {arguments} exited with {done.returncode}: {done.stderr}")
    return done.stdout


def lines(tag, count, width=100):
    return b"".join(f"{tag}-{i}".ljust(width, ".").encode() + b"\n" for i in range(count))


def append(node, data, log="default"):
    must("append", "--socket", node.socket, "--log", log, "--quiet", data=data)
    return data


def tail(node, log="default"):
    return leat("tail", "--socket", node.socket, "--log", log, "--lines")


def wait_for_records(node, data, log="default"):
    def holds():
        done = tail(node, log)
        return done.returncode == 0 and done.stdout == data
    wait_for(holds, f"node {node.id} to serve all {data.count(10)} records", every=0.1)


def segment_files(node, log=1):
    """Paths by base position, in ascending order."""
    paths = sorted(glob.glob(os.path.join(node.data, "w*", f"log-{log}.*", "*.segment")))
    return {int(os.path.basename(path).split(".")[0], 16): path for path in paths}


def inspect(node, what):
    return [json.loads(line) for line in must("inspect", node.data, what, "--json").splitlines()]


def journal_records(node):
    """The valid records of worker 0's journal, oldest first."""
    return [found for found in inspect(node, "--journal") if found["kind"] == "journal" and "at" in found]


def overwrite(path, offset, change, length):
    with open(path, "r+b") as file:
        file.seek(offset)
        data = change(file.read(length))
        file.seek(offset)
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def zero_journal_from(node, record):
    """Zeroes `record` and all newer ones. The ring must be on its first lap."""
    last = journal_records(node)[-1]
    overwrite(os.path.join(node.data, "w0", "journal"), record["at"], lambda old: bytes(len(old)),
              last["at"] + last["bytes"] - record["at"])
