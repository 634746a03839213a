# SPDX-License-Identifier: Apache-2.0
"""Disks in memory: ext4 on loop devices over touched pages. Needs root.

The mounts are in a namespace of this process, and a loop device ends with its mount. The kernel therefore removes
both even after SIGKILL, provided that the children were started through MORTAL, from the main thread."""
import contextlib
import ctypes
import mmap
import os
import tempfile
from collections.abc import Iterator

from systems import Failed
from workload import call

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
MORTAL = ("setpriv", "--pdeathsig", "KILL")


def obstacle(total_bytes: int) -> str | None:
    """Why this host cannot have such disks. `total_bytes` includes the nodes' memory."""
    if os.geteuid() != 0 or not os.access("/dev/loop-control", os.W_OK):
        return "RAM disks need root and loop devices"
    with open("/proc/meminfo", encoding="ascii") as file:
        free_bytes = next(int(line.split()[1]) << 10 for line in file if line.startswith("MemAvailable:"))
    if free_bytes < total_bytes:
        return f"RAM disks and nodes need {total_bytes >> 30} GiB, and {free_bytes >> 30} are available"
    return None


def enter_own_network(user: str) -> None:
    """Its devices and filters end with this process."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise Failed(f"{user} needs root for a network namespace: {os.strerror(ctypes.get_errno())}")
    call("ip", "link", "set", "lo", "up")


def mount_disk(image: str, folder: str, size_bytes: int) -> None:
    """Touches the pages last, because mkfs punches holes. A virtual machine's first touch costs more than a write."""
    with open(image, "w+b") as file:
        file.truncate(size_bytes)
        call("mkfs.ext4", "-q", "-m", 0, "-b", 4096, "-E", "lazy_itable_init=0,lazy_journal_init=0", image)
        mmap.mmap(file.fileno(), size_bytes, mmap.MAP_SHARED | mmap.MAP_POPULATE).close()
    if os.stat(image).st_blocks * 512 < size_bytes:
        raise Failed(f"no memory for a RAM disk of {size_bytes >> 20} MiB")
    call("mount", "--mkdir", "-o", "loop,noatime", image, folder)


@contextlib.contextmanager
def ram_disks(directory: str, count: int, size_bytes: int, nodes_bytes: int) -> Iterator[tuple[str, list[str]]]:
    """Yields a tmpfs for sockets, output and shared memory, and the disks' folders. All are below `directory`."""
    if reason := obstacle(count * size_bytes + nodes_bytes):
        raise Failed(reason)
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise Failed(f"RAM disks need a mount namespace: {os.strerror(ctypes.get_errno())}")
    call("mount", "--make-rprivate", "/")
    with contextlib.ExitStack() as stack:
        root = tempfile.mkdtemp(prefix="leat-ram-", dir=directory)
        stack.callback(os.rmdir, root)
        call("mount", "-t", "tmpfs", "-o", "mode=700", "none", root)
        stack.callback(call, "umount", "--lazy", root)  # with all mounts below it
        huge = ",huge=always" * os.path.exists("/sys/kernel/mm/transparent_hugepage")
        call("mount", "--mkdir", "-t", "tmpfs", "-o", "size=100%" + huge, "none", f"{root}/images")
        disks = [f"{root}/disk{i}" for i in range(count)]
        for i, folder in enumerate(disks):
            mount_disk(f"{root}/images/{i}", folder, size_bytes)
        yield root, disks
