# SPDX-License-Identifier: Apache-2.0
"""A pinned worker that spins: its system calls, its page faults, and who else may use its core."""
import collections
import contextlib
import glob
import os
import re
import subprocess
import sys

import folders  # noqa: F401
from cluster import (BUILD, LEAT, PATIENCE, Skip, check, must_run, read_file, run_tests, skip_unless_root, slow,
                     wait_for,
                     write_file)
from disks import MIB, Disk

EVENT_LOOP = os.path.join(BUILD, "tests", "system", "event_loop")
CORES = sorted(os.sched_getaffinity(0))
SEGMENT = 2 * MIB
SPINS = {"count": 1, "idle": "spin", "lcores": f"[{CORES[-1]}]", "scrub": "0", "segment": "2MiB", "arena": "16MiB"}
ROUNDS = 4
DOORBELL, LOG_LINE, DISK_CALLS = "write", "futex", {"io_uring_enter", "sched_yield"}


def start(cluster):
    skip_unless_root()
    if len(CORES) < 2:
        raise Skip("needs two cores")
    return cluster.start()


@contextlib.contextmanager
def calls_of(node):
    """Yields a function that counts the system calls of worker 0, which runs on the process's first thread."""
    path = os.path.join(node.cluster.dir, "calls")
    with subprocess.Popen(["strace", "-o", path, "-p", str(node.process.pid)], stderr=subprocess.PIPE) as tracer:
        try:
            check(b"attached" in tracer.stderr.readline(), "strace did not attach")
            yield lambda: collections.Counter(re.findall(r"^(\w+)\(", read_file(path), re.M))
        finally:
            tracer.terminate()


def faults_of(node):
    fields = read_file(f"/proc/{node.process.pid}/task/{node.process.pid}/stat").rpartition(")")[2].split()
    return int(fields[7]) + int(fields[9])


def check_faults(faults, work):
    """A fault that the work causes comes with each of its rounds. A single one can have another cause, such as
    a log's first commit, or a page that the kernel has moved."""
    check(faults < ROUNDS, f"the worker had {faults} page faults in {ROUNDS} rounds of {work}")


def leat(node, *words):
    return must_run(LEAT, *words, "--socket", node.socket, timeout=60 * PATIENCE)


def roll(ledger, node, count):
    """Lets the load fill so many segments."""
    goal = ledger.rows() + count * SEGMENT // 8000
    wait_for(lambda: ledger.rows() >= goal, f"{count} segments on node {node.id}", 60)


def rolls_stay_off_the_worker(cluster):
    """The first round of the arena and of the retention touches what later ones use again."""
    node = start(cluster)
    leat(node, "log", "configure", "1", "--retention-bytes", str(2 * SEGMENT))
    ledger = cluster.load(node, size=8000, inflight=1, rate=1000)
    roll(ledger, node, 4)
    with calls_of(node) as calls:
        faults, base = faults_of(node), node.now()["base"]
        roll(ledger, node, ROUNDS)
        faults, counted = faults_of(node) - faults, calls()
    check(node.now()["base"] > base, "no segment was trimmed")
    check(set(counted) <= DISK_CALLS | {DOORBELL, LOG_LINE}, f"the worker's calls: {counted}")
    check_faults(faults, "rolls and trims")
    ledger.stop()


def status_stays_off_the_worker(cluster):
    node = start(cluster)
    leat(node, "topic", "create", "orders", "--partitions", "100")
    questions = (["status"], ["status", "--log", "1"], ["health"], ["log", "ls"], ["node", "ls"])
    for words in questions:
        leat(node, *words)  # the program's own pages
    with calls_of(node) as calls:
        for words in questions:
            before = faults_of(node)
            for _ in range(ROUNDS):
                leat(node, *words)
            check_faults(faults_of(node) - before, " ".join(words))
        counted = calls()
    check(set(counted) <= DISK_CALLS | {LOG_LINE}, f"the worker's calls: {counted}")


def the_worker_wakes_event_loops(cluster):
    node = start(cluster)
    leat(node, "log", "create", "other")
    with calls_of(node) as calls:
        must_run(EVENT_LOOP, node.socket, "1", "2", timeout=60 * PATIENCE)
        check(calls()[DOORBELL] > 0, f"the worker rang no doorbell: {calls()}")


def others_keep_off_the_core(cluster):
    """XFS makes io_uring use threads of its own. A loop device makes every write late."""
    skip_unless_root()
    node = cluster.nodes[0]
    disk = Disk(cluster, node, 512 * MIB, "xfs")
    try:
        ledger = cluster.load(start(cluster), inflight=1, rate=200)
        with calls_of(node) as calls:
            wait_for(lambda: calls()["sched_yield"] > 0 and ledger.rows() >= 50, "a yield for a late write")
        for task in map(int, map(os.path.basename, glob.glob(f"/proc/{node.process.pid}/task/*"))):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                check((CORES[-1] in os.sched_getaffinity(task)) == (task == node.process.pid),
                      f"the cores of {read_file(f'/proc/{task}/comm')}: {os.sched_getaffinity(task)}")
        ledger.stop()
    finally:
        node.kill()
        disk.close()


def a_polled_disk_needs_no_call(cluster):
    node = cluster.nodes[0]
    text = read_file(node.config)
    write_file(node.config, text.replace("storage: {", f"storage: {{poll_lcore: {CORES[-1]}, "))
    done = subprocess.run([LEAT, "format", "--config", node.config], capture_output=True, text=True, check=False)
    check(done.returncode != 0 and "a core that no worker has" in done.stderr, f"{done}")
    write_file(node.config, text.replace("storage: {", f"storage: {{poll_lcore: {CORES[0]}, "))
    ledger = cluster.load(start(cluster), inflight=1, rate=200)
    wait_for(ledger.rows, "the first append")
    with calls_of(node) as calls:
        goal = ledger.rows() + 50
        wait_for(lambda: ledger.rows() >= goal, "appends")
        check(set(calls()) <= {DOORBELL, LOG_LINE}, f"the worker's calls: {calls()}")
    ledger.stop()
    node.stop()
    node.start()
    check(cluster.audit()["acknowledged"] >= 50, "the appends after a restart")


if __name__ == "__main__":
    os.environ.pop("LEAT_TEST_LIGHT", None)  # it may choose kernel UDP, which is polled by system calls
    sys.exit(run_tests([
        ("rolls and trims cost the worker no file system call and no page fault", rolls_stay_off_the_worker, SPINS),
        (slow("status costs the worker no file system call and no page fault"), status_stays_off_the_worker, SPINS),
        ("the worker wakes event loops", the_worker_wakes_event_loops, SPINS),
        (slow("other threads keep off the worker's core"), others_keep_off_the_core, SPINS),
        ("with storage.poll_lcore the worker makes no call for its disk", a_polled_disk_needs_no_call, SPINS),
    ]))
