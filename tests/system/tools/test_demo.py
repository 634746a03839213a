#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tools/demo.sh with short files, as root and as an unprivileged user, over both networks: it ends well,
or with one line of advice, and leaves no process, namespace or file behind."""
import os
import re
import shlex
import signal
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import BUILD, PATIENCE, check, must_run, run_tests, skip_unless_root, slow, wait_for, write_file

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
DEMO = os.path.join(ROOT, "tools", "demo.sh")
UNPRIVILEGED = 65534
PLACES = ("/dev/shm", "/run", "/run/netns", "/tmp", "/var/tmp")
OURS = re.compile(r"leat-demo|leat-cluster|leat-build|logbench|dpdk|rte_|^node[123]$|^netns$")


def files_left():
    names = set()
    for place in PLACES:
        if os.path.isdir(place):
            names |= {os.path.join(place, name) for name in os.listdir(place) if OURS.search(name)}
    return names


def processes_of(place):
    """Processes whose command line or environment names the demo's directory."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as line, open(f"/proc/{pid}/environ", "rb") as variables:
                if place.encode() in line.read() + variables.read() and int(pid) != os.getpid():
                    found.append(pid)
        except OSError:
            continue
    return found


class Demo:
    """A run of demo.sh in a directory of its own."""

    def __init__(self, cluster, text=b"", user=None, arguments=(), bench="--seconds 0.3", path=None, enter=(),
                 build=BUILD):
        self.before = files_left()
        self.dir = os.path.join(cluster.dir, "demo")
        self.file = os.path.join(cluster.dir, "text")
        os.makedirs(self.dir, exist_ok=True)
        os.chmod(cluster.dir, 0o755)
        write_file(self.file, text, "wb")
        arguments = [*enter, DEMO, self.file, *arguments]
        if user is not None:
            os.chown(self.dir, user, user)
            arguments = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *arguments]
        environment = {**os.environ, "LEAT_BUILD": os.path.abspath(build), "LEAT_DEMO_DIR": self.dir,
                       "LEAT_DEMO_BENCH": bench}
        if path:
            environment["PATH"] = f"{path}:{environment['PATH']}"
        self.process = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, text=True, env=environment,
                                        start_new_session=True)
        cluster.helpers.append(self.process)

    def finish(self, seconds=60):
        out, err = self.process.communicate(timeout=seconds * PATIENCE)
        return self.process.returncode, out, err

    def nothing_is_left(self):
        wait_for(lambda: not processes_of(self.dir), "the demo's processes to end", 5)
        check(os.listdir(self.dir) == [], f"left in its directory: {os.listdir(self.dir)}")
        left = files_left() - self.before  # or in use by another's demo, which ends
        wait_for(lambda: not any(map(os.path.exists, left)), f"{sorted(left)} to be removed", 90)

    def succeeds(self, text):
        code, out, err = self.finish()
        check(code == 0, f"exit {code}: {err.strip()} {out[-300:]}")
        check(out.count(f"{text} bytes, identical") == 3, f"not three identical copies: {out[-800:]}")
        check(re.search(r"SIGKILL.*pipelined rate +[1-9].*durable latency +p50.*replicated latency +p50", out, re.S),
              f"an incomplete table: {out[-800:]}")
        self.nothing_is_left()

    def fails(self, with_code, *words, by="demo.sh"):
        code, out, err = self.finish()
        check(code == with_code, f"exit {code}, not {with_code}: {err.strip()}")
        check(err.startswith(f"{by}: ") and err.count("\n") == 1, f"not one line: {err}")
        for word in words:
            check(word in err, f"'{word}' is missing: {err}")
        self.nothing_is_left()
        return out


# empty lines, bytes that are no text, and no newline at the end
ODD = b"\nfirst\n\n\n" + (b"long" * 500 + b"\n") * 200 + b"".join(b"line %d \xff\x00 with any bytes\r\n" % i for i in range(3000)) + b"\nlast"


def memif(cluster):
    Demo(cluster, ODD).succeeds(len(ODD))


def in_a_container(cluster):
    """The text fills the arenas, and logbench needs their memory afterwards."""
    skip_unless_root()
    text = (b"x" * 999 + b"\n") * 12000
    Demo(cluster, text, enter=["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs -o size=64m none /dev/shm; exec "$@"', "sh",
                               os.path.join(ROOT, "tests", "without_io_uring.py")]).succeeds(len(text))


def measured(cluster):
    """With all that it measures; the others show that it is measured."""
    Demo(cluster, ODD, bench="").succeeds(len(ODD))


def memif_unprivileged(cluster):
    """Of a file that grows what was there at first."""
    demo = Demo(cluster, ODD, user=UNPRIVILEGED, arguments=["--ack", "replicated"])
    check("three nodes" in demo.process.stdout.readline(), "it did not begin")
    write_file(demo.file, b" and more\n", "ab")
    demo.succeeds(len(ODD))


def af_packet(cluster):
    Demo(cluster, ODD, arguments=["--net", "af_packet"]).succeeds(len(ODD))


def af_packet_unprivileged(cluster):
    """In user namespaces where the machine has them, else one clear line."""
    probe = subprocess.run(["setpriv", f"--reuid={UNPRIVILEGED}", f"--regid={UNPRIVILEGED}", "--clear-groups",
                            "unshare", "--user", "--map-root-user", "--net", "--mount", "true"],
                           capture_output=True)
    demo = Demo(cluster, ODD, user=UNPRIVILEGED, arguments=["--net", "af_packet"])
    if probe.returncode == 0:
        demo.succeeds(len(ODD))
    else:
        demo.fails(1, "namespaces", "memif")


def kept(cluster, *arguments, enter=()):
    """--keep with a single line: the commands that it prints work, and the one to end it leaves nothing."""
    demo = Demo(cluster, b"one line only", arguments=["--keep", *arguments], enter=enter)
    code, out, err = demo.finish()
    check(code == 0, f"exit {code}: {err}")
    check("identical" in out and "crc32c" in out and "p50" in out, f"an incomplete table: {out[-800:]}")
    commands = [line.strip() for line in out.split("goes on running", 1)[1].splitlines() if line.startswith("  ")]
    script = "\n".join([f"trap {shlex.quote(commands[-1])} EXIT", *commands[:-1]])
    read = must_run(*enter, "sh", "-ec", script, timeout=60 * PATIENCE).stdout
    check("one line only" in read and "hello\n" in read, f"the commands printed {read}")
    demo.nothing_is_left()
    return out


def kept_as_default(cluster):
    out = kept(cluster, enter=[os.path.join(ROOT, "tests", "without_io_uring.py"), "env", "-u", "LEAT_DEMO_DIR",
                               f"XDG_STATE_HOME={cluster.dir}"])
    check("--dir" not in out and "io_uring" in out, out)
    check(not os.path.exists(os.path.join(cluster.dir, "leat/cluster")), "the cluster's directory is left")


def kept_with_its_network(cluster):
    """The bridge between the nodes outlives the script that made it."""
    kept(cluster, "--net", "af_packet")


def interrupted(cluster):
    """Ctrl-C (to all of its processes), SIGTERM (to the script alone), at several places."""
    for number, (word, group) in enumerate((("three nodes", True), ("killed", False), ("measuring", True),
                                            ("measuring", False))):
        demo = Demo(cluster, ODD)
        seen = ""
        while word not in seen:
            line = demo.process.stdout.readline()
            check(line, f"ended before '{word}': {seen}")
            seen += line
        time.sleep(0.05 * number)
        if group:
            os.killpg(demo.process.pid, signal.SIGINT)
        else:
            demo.process.terminate()
        demo.fails(130 if group else 143, "interrupted", "nothing is left")


def wrong(cluster):
    Demo(cluster, b"").fails(2, "empty")
    Demo(cluster, b"x", arguments=["--net", "token-ring"]).fails(2, "memif or af_packet")
    Demo(cluster, b"x", arguments=["--ack"]).fails(2, "needs a value")
    Demo(cluster, b"x", arguments=["--nett", "memif"]).fails(2, "unknown option", "--help")
    Demo(cluster, b"x", arguments=["another"]).fails(2, "one FILE")
    out = Demo(cluster, b"x\n" + b"y" * (3 << 20)).fails(1, "line 2 of", "over 1 MiB", "shorter lines")
    check("three nodes" not in out, f"nodes were started for it: {out}")


def not_installable(cluster):
    """A package is missing, and apt-get cannot have it: one line that says so."""
    tools = os.path.join(cluster.dir, "tools")
    os.makedirs(tools)
    for name, does in (("dpkg-query", "exit 1"), ("sudo", 'exec "$@"'),
                       ("apt-get", 'echo "W: no network" >&2; echo "E: Unable to locate package" >&2; exit 100')):
        with open(os.path.join(tools, name), "w", encoding="utf-8") as script:
            script.write(f"#!/bin/sh\n{does}\n")
        os.chmod(script.name, 0o755)
    demo = Demo(cluster, b"x", path=tools, build=os.path.join(cluster.dir, "no-build"))  # a given build needs none
    demo.fails(1, "Unable to locate package", "apt-get install", by="deps.sh")


TESTS = [
    ("demo.sh over memif", memif, {}),
    (slow("demo.sh with a container's limits"), in_a_container, {}),
    (slow("demo.sh with all measurements"), measured, {}),
    (slow("demo.sh over memif, unprivileged, replicated"), memif_unprivileged, {}),
    (slow("demo.sh over af_packet"), af_packet, {}),
    (slow("demo.sh over af_packet, unprivileged"), af_packet_unprivileged, {}),
    (slow("demo.sh --keep"), kept, {}),
    (slow("demo.sh --keep makes the default cluster, without io_uring"), kept_as_default, {}),
    (slow("demo.sh --keep over af_packet"), kept_with_its_network, {}),
    (slow("demo.sh interrupted"), interrupted, {}),
    ("demo.sh refuses", wrong, {}),
    (slow("demo.sh without a package"), not_installable, {}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
