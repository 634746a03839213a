# SPDX-License-Identifier: Apache-2.0
"""The disk between two measurements: what a system left unwritten, and whether the disk is calm."""
import mmap
import os
import sys
import time

SECTOR_BYTES = 512
PROBE_PAUSE_S = 0.02
STALL_S = 0.04  # a host with a CPU quota stops the machine for about half of that
PATIENCE_S = 30
CALM_S, CALM_AFTER_DELETION_S = 1, 3


def written_bytes(folder: str) -> int | None:
    """By the folder's block device since boot. None if the file system has no single device."""
    device = os.stat(folder).st_dev
    try:
        with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat", encoding="ascii") as file:
            return int(file.read().split()[6]) * SECTOR_BYTES
    except FileNotFoundError:
        return None


def flush(folder: str) -> int | None:
    """Writes what the page cache still holds. Returns how many bytes that was."""
    before = written_bytes(folder)
    os.sync()
    after = written_bytes(folder)
    return None if before is None or after is None else after - before


def wait_until_calm(folder: str, calm_s: float) -> None:
    """Until small durable writes have met no stall for `calm_s`. `sync` waits neither for the discards that follow a
    deletion, nor for freed memory, which a virtual machine returns to its host two seconds later."""
    os.sync()
    path = os.path.join(folder, "calm-probe")
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DIRECT | os.O_DSYNC, 0o600)
    try:
        with mmap.mmap(-1, mmap.PAGESIZE) as block:
            began = calm_since = time.monotonic()
            while (now := time.monotonic()) - calm_since < calm_s:
                if now - began > calm_s + PATIENCE_S:
                    print(f"compare: the disk was not calm within {PATIENCE_S} s", file=sys.stderr, flush=True)
                    return
                os.pwrite(descriptor, block, 0)
                if time.monotonic() - now > STALL_S:
                    calm_since = time.monotonic()
                time.sleep(PROBE_PAUSE_S)
    finally:
        os.close(descriptor)
