# SPDX-License-Identifier: Apache-2.0
"""Real nodes for system tests: configured, formatted, started, killed, paused, power-cut, stopped.

A test is a function that takes a Cluster; run_tests() prints TAP. Waits are on conditions, with a bound
that fails the test. Every process is ended by its id, every file removed, whatever happens.
"""
import contextlib
import ctypes
import functools
import glob
import itertools
import json
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
import uuid

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))
sys.path += sorted(map(os.path.dirname, glob.glob(os.path.join(os.path.dirname(__file__), "*", "folders.py"))))
import tap
from tap import Skip, slow  # noqa: F401

BUILD = os.environ.get("LEAT_BUILD", os.path.join(os.path.dirname(__file__), "..", "..", "build"))
LEATD = os.path.join(os.environ.get("LEAT_NODES", BUILD), "tools", "leatd")  # of a sanitized build: tools/test.sh
LEAT = os.path.join(os.environ.get("LEAT_TOOLS", BUILD), "tools", "leat")  # with a planted bug
LEDGER = os.path.join(BUILD, "tests", "system", "ledger")
# sanitized nodes on two shared cores are several times slower: bounds, not conditions, grow
PATIENCE = float(os.environ.get("LEAT_TEST_PATIENCE", "1"))
# nodes that sleep when idle: several tests run side by side
IDLE = os.environ.get("LEAT_TEST_IDLE", "block")
IS_RACK = bool(os.environ.get("LEAT_TEST_RACK"))  # one pinned node that spins: tests/rack

CLUSTERS = itertools.count()
LIBC = ctypes.CDLL(None)
FAILED, FENCED = 1, 6  # exit codes of leatd (docs/operate/operations.md): it could not start; a write or flush failed
REPLACE = "replace the node"  # says one whose disk lost what it cannot do without
ENDED_BY = {signal.SIGKILL, signal.SIGTERM, signal.SIGINT, signal.SIGHUP}  # by tests; every other signal is a crash
CRIES = "assertion failed", "Assertion `", "PANIC in ", "Sanitizer", "runtime error: "  # of a program that is wrong
LEDGER_ROW = struct.Struct("<QIiQQQIIQ")  # ledger.c, struct ledger_row


class Failure(Exception):
    pass


slow_waits = []  # of the test that runs: for a failed one's report


def wait_for(condition, what, seconds=20.0, every=0.01):
    """Returns the first true value of condition(); fails after `seconds`. Of one that starts a process: seldom."""
    begin = time.monotonic()
    end = begin + seconds * PATIENCE
    while True:
        value = condition()
        waited = time.monotonic() - begin
        if value and waited > 2:
            slow_waits.append(f"{waited:.1f} s for {what}")
        if value:
            return value
        if time.monotonic() > end:
            raise Failure(f"not within {seconds} s: {what}")
        time.sleep(every)


# For tests in which nobody may campaign: the machine stands still for longer than the usual timeouts now and then.
CALM = {"election": "[1s, 2s]"}
PREVIOUS = {"feature_level": 7}  # a cluster that the previous release has founded


def pressure(what):
    """Seconds that some task of the machine has waited for `what` ("io", "cpu") since it started; 0 where it is not told."""
    try:
        with open(f"/proc/pressure/{what}", encoding="ascii") as file:
            return int(file.readline().rsplit("total=", 1)[1]) / 1e6
    except OSError:
        return 0.0


def check(condition, what):
    if not condition:
        raise Failure(what)


def must_run(*words, text=True, **options):
    """Runs a program that must exit with 0. The options and the result are those of subprocess.run()."""
    done = subprocess.run(words, capture_output=True, text=text, **options)
    check(done.returncode == 0, f"{words}: exit {done.returncode}: {done.stdout[-2000:]} {done.stderr[-2000:]}")
    return done


def leat(node, *words, code=0, data=b""):
    done = subprocess.run([LEAT, "--socket", node.socket, *map(str, words)], input=data,
                          capture_output=True, timeout=60 * PATIENCE)
    check(done.returncode == code,
          f"leat {words}: exit code {done.returncode}, not {code}: {done.stderr}")
    return done


def read_file(path, mode="r"):
    with open(path, mode, encoding=None if "b" in mode else "utf-8") as file:
        return file.read()


def write_file(path, content, mode="w"):
    with open(path, mode, encoding=None if "b" in mode else "utf-8") as file:
        file.write(content)


def as_user(uid):
    return ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"]


class Node:
    def __init__(self, cluster, node_id):
        self.cluster, self.id = cluster, node_id
        self.socket = os.path.join(cluster.dir, f"node{node_id}.sock")
        self.config = os.path.join(cluster.dir, f"node{node_id}.yaml")
        self.data = os.path.join(cluster.dir, f"data{node_id}")
        self.log = os.path.join(cluster.dir, f"node{node_id}.log")
        self.arena = os.path.join(cluster.arena, f"node{node_id}")
        self.process, self.enter, self.program = None, [], LEATD  # enter: what leatd is started through
        self.formatter = LEAT

    def format(self):
        """For the newest feature level, as users get it. The setting feature_level makes it a founder of 0.6.0."""
        level, is_own = self.cluster.settings.get("feature_level"), self.formatter == LEAT
        must_run(self.formatter, "format", "--config", self.config,
                 *(("--feature-level", str(level)) if level and not is_own else ()))
        if level and is_own:  # without a founding record, the cluster is raised only to the floor
            check(level == 7, f"no cluster serves at feature level {level}")
            with open(os.path.join(self.data, "identity"), "r+b") as identity:
                identity.seek(104)
                identity.write(bytes(8))

    def start(self):
        check(self.process is None, f"node {self.id} runs already")
        with open(self.log, "ab") as log:
            self.log_began = log.tell()
            self.process = subprocess.Popen([*self.enter, self.program, "--config", self.config], stdout=log, stderr=log,
                                            preexec_fn=self.cluster.preexec)
        self.cluster.lives.append((self, self.process))

    def kill(self, ended=()):
        """A node that is gone already is a failure, but for those that may have ended with one of these exit codes."""
        gone = self.process.poll() is not None
        self.process.kill()
        code, self.process = self.process.wait(), None
        check(code in ended or not gone and code == -signal.SIGKILL,
              f"node {self.id} had ended with {code} when it was to be killed: {self.last_lines(5)}")

    def power_cut(self, ended=()):
        """The process and its memory are gone; the disk is as it is."""
        self.kill(ended)
        shutil.rmtree(self.arena, ignore_errors=True)

    def end(self):
        """For who cleans up, after a failure too: that the node was gone is left for is_sound() to say."""
        if self.process.poll() is not None:
            self.cluster.gone.append(self.obituary(self.process))
        self.process.kill()
        self.process.wait()
        self.process = None

    def obituary(self, process):
        return f"node {self.id} ended by itself with {process.returncode}: {self.last_lines(5)}"

    def ended(self, *sentences, code=FAILED):
        """None while it runs; then the line with which it ended, one of the documented ones. Any other end is a failure."""
        if self.process.poll() is None:
            return None
        with open(self.log, encoding="utf-8", errors="replace") as log:
            log.seek(self.log_began)
            said = [line.strip() for line in log if any(sentence in line for sentence in sentences)]
        check(self.process.returncode == code and said, self.obituary(self.process))
        return said[-1]

    def stop(self):
        """SIGTERM: a clean stop. One that was gone did not end with 0."""
        self.process.terminate()
        try:
            code = self.process.wait(30 * PATIENCE)
        except subprocess.TimeoutExpired:
            raise Failure(f"node {self.id} did not stop")
        self.process = None
        check(code == 0, f"node {self.id} stopped with {code}: {self.last_lines(5)}")

    def restart(self, clean=True):
        """Stops the node, or kills it, and starts it again. Its memory stays."""
        (self.stop if clean else self.kill)()
        self.start()

    def pause(self):
        """A thread that was in the kernel ends its call first, whenever it gets a core."""
        def stands():
            try:
                for task in glob.glob(f"/proc/{self.process.pid}/task/*/stat"):
                    with open(task, encoding="utf-8", errors="replace") as stat:
                        if stat.read().rsplit(")", 1)[1].split()[0] != "T":
                            return False
            except OSError:
                return False  # a thread that went
            return True
        check(self.process.poll() is None, f"node {self.id} is not there to be stopped: {self.last_lines(5)}")
        self.process.send_signal(signal.SIGSTOP)
        wait_for(stands, f"node {self.id} to stand")

    def go_on(self):
        self.process.send_signal(signal.SIGCONT)

    def status(self):
        """The node's state, or None while it cannot say."""
        if self.process is None or self.process.poll() is not None:
            return None
        text = library().status(self.socket)
        return json.loads(text) if text else None

    def is_founded(self):
        view = library().status(self.socket, "leat_cluster_status")
        return view is not None and not json.loads(view).get("founding")

    def told(self):
        """What it counts, but zeros and what it is made of: for a failed test's report."""
        if not self.status():
            return "nothing is told"
        done = subprocess.run([LEAT, "counters", "--socket", self.socket], capture_output=True, text=True, timeout=5)
        skipped = ("workers.", "catalogue", "logs.0.counters")
        return ", ".join(line for line in done.stdout.splitlines() if not line.startswith(skipped))

    def state(self, log=1):
        status = self.status()
        return next((s for s in status["logs"] if s["log"] == log), None) if status else None

    def answer(self):
        """The status of a node that is up: one that cannot say at once, on a machine that stands still, is asked again."""
        return wait_for(self.status, f"node {self.id} to answer")

    def now(self, log=1):
        """A log's state, likewise."""
        return wait_for(lambda: self.state(log), f"node {self.id} to say how log {log} is")

    def last_lines(self, count=3):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return " / ".join(line.strip() for line in log.readlines()[-count:])

    def lines_with(self, text):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return [line for line in log if text in line]

    def says(self, text):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return text in log.read()

    def will_say(self, *texts):
        """Waits for one of them. A thread of its own writes the log, so a line can come after its event is seen."""
        try:
            return wait_for(lambda: any(map(self.says, texts)), f"node {self.id} to log {texts}")
        except Failure:
            return False


class Grant(ctypes.Structure):
    """struct leat_grant"""
    _fields_ = [("grantee", ctypes.c_uint32), ("id", ctypes.c_uint32), ("may", ctypes.c_uint32)]


EVERYONE_APPENDS = Grant(3, 0, 3)


class LogEntry(ctypes.Structure):
    """struct leat_log_entry"""
    _fields_ = [("name", ctypes.c_char * 48), ("log", ctypes.c_uint32), ("entry_bytes_max", ctypes.c_uint32),
                ("segment_bytes", ctypes.c_uint64), ("arena_bytes", ctypes.c_uint64),
                ("retention_bytes", ctypes.c_uint64), ("retention_ns", ctypes.c_uint64),
                ("created_ns", ctypes.c_uint64), ("owner_uid", ctypes.c_uint32),
                ("accepts_replicated", ctypes.c_int), ("grants", Grant * 4)]


class Options(ctypes.Structure):
    """struct leat_options"""
    _fields_ = [("socket", ctypes.c_char_p), ("ring_bytes", ctypes.c_size_t), ("in_flight_max", ctypes.c_uint32),
                ("attach_timeout_ns", ctypes.c_uint64), ("reserved", ctypes.c_uint64 * 4)]


class Library:
    """libleat.so, for what the tools do not do."""

    def __init__(self):
        self.lib = ctypes.CDLL(os.path.join(BUILD, "client", "libleat.so"))

    def status(self, socket, function="leat_status"):
        """None while the node cannot say. Asked so often that a process each time would take the cores from the nodes."""
        text = ctypes.c_void_p()
        if self.lib[function](socket.encode(), ctypes.byref(text)) != 0:
            return None
        try:
            return ctypes.string_at(text).decode()
        finally:
            LIBC.free(text)

    def create(self, node, name, seconds=30, **settings):
        """Returns (error, log id, explanation)."""
        entry = LogEntry(name=name.encode(), **settings)
        log, text = ctypes.c_uint32(), ctypes.create_string_buffer(256)
        error = self.lib.leat_log_create(node.socket.encode(), ctypes.byref(entry),
                                         ctypes.c_uint64(int(seconds * PATIENCE * 1e9)), ctypes.byref(log), text, 256)
        return error, log.value, text.value.decode()

    def must_create(self, node, name, **settings):
        error, log, why = self.create(node, name, **settings)
        check(error == 0, f"creating log {name}: {error} {why}")
        return log

    def delete(self, node, log):
        text = ctypes.create_string_buffer(256)
        return self.lib.leat_log_delete(node.socket.encode(), log, text, 256), text.value.decode()

    def configure(self, node, log, retention_bytes=0, retention_ns=0):
        text = ctypes.create_string_buffer(256)
        return self.lib.leat_log_configure(node.socket.encode(), log, ctypes.c_uint64(retention_bytes),
                                           ctypes.c_uint64(retention_ns), text, 256), text.value.decode()

    def allow(self, node, log, *grants):
        text = ctypes.create_string_buffer(256)
        error = self.lib.leat_log_allow(node.socket.encode(), log, (Grant * 4)(*grants), len(grants), text, 256)
        check(error == 0, f"allowing: {error} {text.value.decode()}")

    def logs(self, node):
        entries, count = (LogEntry * 1024)(), ctypes.c_size_t()
        error = self.lib.leat_logs(node.socket.encode(), entries, 1024, ctypes.byref(count))
        check(error == 0, f"leat_logs: {error}")
        return [entries[i] for i in range(count.value)]


@functools.cache
def library():
    return Library()


class Ledger:
    """Appends until stopped, or audits."""

    def __init__(self, cluster, run):
        self.path = os.path.join(cluster.dir, f"ledger-{run}")
        self.cluster, self.run, self.process, self.log = cluster, run, None, 1
        self.program = LEDGER

    def start(self, node, user=None, **options):
        """As another `user`, who is to be able to enter the cluster's directory."""
        self.log = options.get("log", 1)
        enter = []
        if user is not None:
            with open(self.path, "wb"):
                os.chown(self.path, user, user)
            enter = as_user(user)
        arguments = [*enter, self.program, "append", "--socket", node.socket, "--out", self.path, "--run", str(self.run)]
        for name, value in options.items():
            arguments += ["--" + name.replace("_", "-"), str(value)]
        self.process = subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.cluster.helpers.append(self.process)

    def rows(self):
        """How many appends were written down as ended so far (the file is buffered)."""
        return os.path.getsize(self.path) // LEDGER_ROW.size if os.path.exists(self.path) else 0

    def stop(self):
        """It makes its file when a signal can stop it: before that, one would end it without a word."""
        wait_for(lambda: self.process.poll() is not None or os.path.exists(self.path), f"ledger {self.run} to begin")
        if self.process.poll() is None:
            self.process.terminate()
        return self.finish()

    def finish(self, seconds=60):
        out, err = self.process.communicate(timeout=seconds * PATIENCE)
        check(self.process.returncode == 0, f"ledger {self.run}: {err.strip()} {out.strip()}")
        return json.loads(out)


class Cluster:
    def __init__(self, count=3, replicated=True, **settings):
        base = os.environ.get("LEAT_TEST_DIR", "/var/tmp")
        self.dir = tempfile.mkdtemp(prefix="leat-test-", dir=base)
        self.arena = os.path.join("/dev/shm", os.path.basename(self.dir) + ".arena")
        os.mkdir(self.arena, 0o700)
        self.helpers, self.ledgers, self.preexec = [], [], None
        self.lives, self.gone = [], []  # each (node, process) that there was; those that were found gone at the end
        self.uuid = str(uuid.uuid4())
        self.nodes = [Node(self, i + 1) for i in range(count)]
        light = os.environ.get("LEAT_TEST_LIGHT", "")  # defaults that halve the cost of a start
        if IS_RACK:
            check(count == 1, "a machine with two cores holds one node that spins")
            light = light.replace("udp", "")
            settings |= {"idle": "spin", "lcores": f"[{max(os.sched_getaffinity(0))}]", "election": "[5ms, 10ms]",
                         "more": "profile: rack\n" + settings.get("more", "")}
        if "udp" in light and not {"net", "addresses"} & set(settings):
            subnet = f"127.{os.getpid() >> 8 & 255 or 1}.{os.getpid() & 255}"
            port = 10000 + 16 * next(CLUSTERS)
            settings |= {"net": "{kind: udp}", "addresses": [f"ip: {subnet}.{n}, port: {port}" for n in range(1, 65)]}
        if "small" in light and not {"segment", "arena", "window", "largest_entry", "budget"} & set(settings):
            settings |= {"segment": "2MiB", "arena": "4MiB", "window": "1MiB"}
        self.settings = {"replicated": "true" if replicated else "false", **settings}
        for node in self.nodes:
            self.write_config(node)

    def write_config(self, node, **changes):
        settings = {**self.settings, **changes}
        memif = f"{{kind: memif, memif_dir: {os.path.join(self.dir, 'memif')}{', huge_pages: false' * IS_RACK}}}"
        addresses = settings.get("addresses", ["ip: 10.77.0.1"])
        net = settings.get("net", memif)
        is_local = "memif" in net or "udp" in net and all(re.search(r" (127\.|localhost)", text) for text in addresses)
        if not is_local and "cleartext" not in net:
            net = net.removesuffix("}") + ", cleartext: true}"
        with open(node.config, "w", encoding="utf-8") as out:
            out.write(f"cluster: {settings.get('cluster', self.uuid)}\nnode: {settings.get('node', node.id)}\n"
                      "nodes:\n")
            for other in self.nodes:
                address = settings["addresses"][other.id - 1] if "addresses" in settings else f"ip: 10.77.0.{other.id}"
                out.write(f"  - {{id: {other.id}, {address}}}\n")
            out.write(f"socket: {node.socket}\n"
                      f"net: {net}\n"
                      f"storage: {{data_dir: {settings.get('data', node.data)}, scrub: {settings.get('scrub', '10MiB')}, "
                      f"journal: {settings.get('journal', '32MiB')}}}\n"
                      f"memory: {{arena_dir: {node.arena}{settings.get('memory', '')}"
                      f"{', budget: ' + settings['budget'] if 'budget' in settings else ''}}}\n"
                      f"default_log: {{replicated: {settings['replicated']}, "
                      f"segment: {settings.get('segment', '16MiB')}, arena: {settings.get('arena', '32MiB')}, "
                      f"largest_entry: {settings.get('largest_entry', '256KiB')}}}\n"
                      f"worker: {{count: {settings.get('workers', 1)}, idle: {settings.get('idle', IDLE)}"
                      f"{', lcores: ' + settings['lcores'] if 'lcores' in settings else ''}"
                      f"{', trace: ' + settings['trace'] if 'trace' in settings else ''}}}\n"
                      f"raft: {{window: {settings.get('window', '4MiB')}, "
                      f"election_timeout: {settings.get('election', '[150ms, 300ms]')}}}\n"
                      f"{settings.get('more', '')}")

    def start(self):
        for node in self.nodes:
            node.format()
            node.start()
        try:
            leader = self.leader()  # two of three elect one while the third still makes its files
        except Failure as failure:
            raise Failure(f"{failure}: {[node.last_lines(5) for node in self.nodes]}") from None
        for node in self.nodes:
            node.answer()
        # Log 1 can elect its leader before log 0 has given the new cluster its feature level.
        wait_for(lambda: all(node.is_founded() for node in self.nodes), "the new cluster's feature level")
        return leader

    def running(self):
        return [node for node in self.nodes if node.process is not None]

    def find_leader(self, but=None):
        for node in self.running():
            state = node.state() if node is not but else None
            if state and state["role"] == "leader":
                return node
        return None

    def leader(self, but=None, seconds=60):
        """All may have just been started, on a disk that stands still for seconds."""
        return wait_for(lambda: self.find_leader(but), "a leader", seconds)

    def follower(self):
        leader = self.leader()
        return next(node for node in self.running() if node is not leader)

    def ledger(self):
        self.ledgers.append(Ledger(self, len(self.ledgers) + 1))
        return self.ledgers[-1]

    def load(self, node, **options):
        """A new ledger that appends through `node`."""
        ledger = self.ledger()
        ledger.start(node, **options)
        return ledger

    def power_cycle(self):
        """All nodes lose power before any starts again."""
        for node in self.nodes:
            node.power_cut()
        for node in self.nodes:
            node.start()

    def level(self):
        """Waits until all running nodes hold and have committed the same, all durable."""
        def level(states):
            return len({s["commit_durable"] for s in states}) == 1 and \
                all(s["durable"] == s["memory"] == s["commit_durable"] for s in states)

        def same():
            nodes = [node.status() for node in self.running()]
            if not all(nodes):
                return False
            logs = [{s["log"]: s for s in status["logs"]} for status in nodes]
            return all(l.keys() == logs[0].keys() for l in logs) and \
                all(level([l[log] for l in logs]) for log in logs[0] if log != 0)
        wait_for(same, "all replicas level", 60)

    def audit(self, *options):
        """Every ledger against every running node's log; returns the last audit."""
        result = None
        for log in sorted({ledger.log for ledger in self.ledgers}, reverse=True):  # log 1's is the last
            paths = [ledger.path for ledger in self.ledgers if ledger.log == log]
            for node in self.running():
                done = subprocess.run([LEDGER, "audit", "--socket", node.socket, "--log", str(log), *options, *paths],
                                      capture_output=True, text=True, timeout=120 * PATIENCE)
                check(done.returncode == 0,
                      f"audit of log {log} on node {node.id}: {done.stdout.strip()} {done.stderr.strip()}")
                result = json.loads(done.stdout)
        return result

    def verify_digests(self, nodes=None):
        """Stops every node clean and compares the replicas byte by byte."""
        for node in self.running():
            node.process.terminate()
        for node in self.running():
            node.stop()
        done = subprocess.run([LEAT, "verify", "--digest", *[n.data for n in (self.nodes if nodes is None else nodes)]],
                              capture_output=True, text=True, timeout=120 * PATIENCE)
        check(done.returncode == 0, f"verify: {done.stdout.strip()} {done.stderr.strip()}")

    def crashes(self):
        """Of all nodes in all of their lives, whoever ended or restarted them since."""
        crashed = [node.obituary(process) for node, process in self.lives
                   if (process.poll() or 0) < 0 and -process.returncode not in ENDED_BY]
        for path in sorted({node.log for node, _ in self.lives if os.path.exists(node.log)}):
            with open(path, encoding="utf-8", errors="replace") as log:
                crashed += [f"{os.path.basename(path)}: {line.strip()}" for line in log if any(cry in line for cry in CRIES)]
        return crashed

    def is_sound(self):
        """What every test demands at its end: no node crashed, or ended without the test's knowing."""
        gone = [node.obituary(node.process) for node in self.running() if node.process.poll() is not None]
        wrong = self.crashes() + self.gone + gone
        check(not wrong, "\n".join(wrong))

    def close(self):
        for helper in self.helpers:
            if helper.poll() is None:
                helper.kill()
                helper.wait()
        for node in self.nodes:
            if node.process is not None:
                node.process.send_signal(signal.SIGCONT)
                node.end()
        for place in (self.dir, self.arena, *[node.arena for node in self.nodes]):
            shutil.rmtree(place, ignore_errors=True)


@contextlib.contextmanager
def watched(arguments):
    """A cluster that must end sound. A failure is given the state of its nodes."""
    with contextlib.closing(Cluster(**arguments)) as cluster:
        slow_waits.clear()
        waits = {what: pressure(what) for what in ("io", "cpu")}
        try:
            yield cluster
            cluster.is_sound()
        except Exception as error:
            waited = ", ".join(f"{pressure(what) - waits[what]:.1f} s for {what}" for what in waits)
            notes = [*cluster.crashes(), f"to {time.strftime('%H:%M:%S', time.gmtime())}; tasks waited {waited}; "
                                         f"slow waits: {'; '.join(slow_waits) or 'none'}"]
            for node in cluster.nodes:
                if os.path.exists(node.log):
                    ended = node.process.poll() if node.process else "not running"
                    notes.append(f"node {node.id} (exit {ended}): {node.last_lines(25)}\nnode {node.id}: {node.told()}")
            error.add_note("\n".join(notes))
            raise


def needs_root(purpose):
    """For run_tests(lacking=...)."""
    is_able = os.geteuid() == 0 and ("loop" not in purpose or os.path.exists("/dev/loop-control"))
    return None if is_able else f"needs root {purpose}"


def skip_unless_root(purpose=""):
    if lacking := needs_root(purpose):
        raise Skip(lacking.strip())


def run_tests(tests, lacking=None):
    """tests: (name, function(cluster), keyword arguments of Cluster). Prints TAP; exit code."""
    tests = tap.of_stage(tests)
    chosen = [t for t in tests if not sys.argv[1:] or any(word in t[0] for word in sys.argv[1:])]
    chosen = [t for t in chosen if not IS_RACK or t[2].get("count") == 1]
    signal.signal(signal.SIGINT, signal.default_int_handler)  # else children of a background job ignore it
    if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:  # under nohup; children inherit that, but not a handler
        signal.signal(signal.SIGHUP, lambda *_: None)
    return tap.run_tests(chosen, watched, lacking)
