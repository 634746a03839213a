# SPDX-License-Identifier: Apache-2.0
"""Runs of the logbench that is the program's first argument: to their end, or looked at and stalled meanwhile.
Whoever imports it finds the other tests' modules, and these find that build."""
import contextlib
import glob
import json
import os
import re
import signal
import subprocess
import sys
import time

LOGBENCH = sys.argv[1]
os.environ["LEAT_BUILD"] = os.path.dirname(os.path.dirname(os.path.abspath(LOGBENCH)))
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
sys.path.insert(0, os.path.join(HERE, "..", "system"))
from cluster import Failure, wait_for  # noqa: E402

MEMORY = ["--ack", "replicated"]  # no disk is waited for: those that tests share stand still for half a second now and then


def check(condition, text):
    if not condition:
        raise AssertionError(text)


OTHERS = set(glob.glob("/dev/shm/logbench-*"))  # of a run that was killed before, say


def memory_left(before):
    """What is new in /dev/shm and stays. Another logbench on this host removes its own."""
    new = set(glob.glob("/dev/shm/logbench-*")) - before
    with contextlib.suppress(Failure):
        wait_for(lambda: not any(map(os.path.exists, new)), "other runs to end", 30)
    return sorted(filter(os.path.exists, new))


def left_behind(folder):
    return os.listdir(folder) + memory_left(OTHERS)


def run(folder, *words, code=(0,)):
    """The nodes sleep where they find nothing: the cores are other tests' too."""
    if words and words[0] not in ("limits", "report") and "--attach" not in words and "--idle" not in words:
        words = (*words, "--idle", "sleep")
    before = set(glob.glob("/dev/shm/logbench-*"))
    done = subprocess.run([LOGBENCH, *words, "--directory", folder, "--quiet"], capture_output=True, text=True, timeout=240)
    check(done.returncode in code, f"{words}: exit {done.returncode}: {done.stderr}")
    check(not os.listdir(folder), f"{words} left {os.listdir(folder)}")
    check(not memory_left(before), f"{words} left memory")
    return done


def measured(folder, *words):
    return json.loads(run(folder, *words, "--json").stdout)


def nodes_of(program):
    """The node processes of a logbench that runs, by number."""
    found = {}
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                parent = int(file.read().rsplit(")", 1)[1].split()[1])
            with open(os.path.dirname(path) + "/cmdline", encoding="utf-8", errors="replace") as file:
                node = re.search(r"leatd\0--config\0.*/node(\d+)\.yaml", file.read())
        except (OSError, IndexError):
            continue  # it went
        if parent == program.pid and node:
            found[int(node.group(1))] = int(os.path.basename(os.path.dirname(path)))
    return found


@contextlib.contextmanager
def started(folder, *words):
    """A logbench on three nodes that is ended with the block, whatever happens in it."""
    local = [] if words[0] == "scale" else ["--local", "3"]  # which has three by itself
    program = subprocess.Popen([LOGBENCH, *words, *local, *MEMORY, "--idle", "sleep", "--no-limits", "--json", "--directory", folder, "--quiet"],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        yield program
    finally:
        if program.poll() is None:
            program.terminate()
            program.communicate(timeout=60)


def followers_of(program):
    """The two that do not lead (logbench has the first node lead)."""
    followers = [pid for number, pid in nodes_of(program).items() if number != 1]
    check(len(followers) == 2, f"of {program.pid}: {followers}")
    return followers


def signal_all(pids, number):
    for pid in pids:
        os.kill(pid, number)


def stalled(folder, begin, length, *words, command="append"):
    """A load on three nodes, of which two are stopped `begin` seconds after appends began, for so long."""
    with started(folder, command, *words) as program:
        wait_for(lambda: threads_append(program), "appends to begin", 60)
        begin += time.monotonic()
        followers = followers_of(program)
        time.sleep(max(0, begin - time.monotonic()))
        signal_all(followers, signal.SIGSTOP)
        end = time.monotonic() + length
        while program.poll() is None and time.monotonic() < end:  # one that ends wakes and ends them itself
            time.sleep(0.01)
        signal_all(nodes_of(program).values(), signal.SIGCONT)
        out, err = program.communicate(timeout=120)
    check(program.returncode == 0 and not os.listdir(folder), f"{words}: exit {program.returncode}: {err}")
    return {**json.loads(out), "said": err}


def threads_append(program):
    """The clients are threads of their own, and are there from when the cluster is."""
    try:
        return len(os.listdir(f"/proc/{program.pid}/task")) > 1
    except OSError:
        return False


def waits_in(program, call):
    """The first thread of the program, which waits in a system call."""
    try:
        with open(f"/proc/{program.pid}/syscall", encoding="utf-8") as file:
            return file.read().split()[0] == str(call)
    except OSError:
        return False
