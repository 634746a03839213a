#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat top: its snapshot, its terminal and its web page."""
import fcntl
import http.client
import json
import os
import re
import select
import signal
import struct
import subprocess
import sys
import tempfile
import termios

import folders  # noqa: F401
from cluster import LEAT, PATIENCE, check, must_run, run_tests, slow
from members import add_client, address, ask, by_id, create, move, placement, run, settings, until

SIZES = ("--segment", "4MiB", "--arena", "16MiB", "--timeout", 30 * PATIENCE)
FAST = ("--interval", "100ms")
HOSTILE, CLEANED = "<img src=x>\x1b]0;owned\x07\x9b", "<img src=x>?]0;owned???"


def rows(snapshot):
    return {row["name"]: row for row in snapshot.get("rows", [])}


def top(node):
    return ask(node, "top", *FAST)


def fetch(host, path="/snapshot.json", method="GET", **headers):
    connection = http.client.HTTPConnection(host, timeout=30 * PATIENCE)
    connection.request(method, path, headers=headers)
    response = connection.getresponse()
    return response.status, response.headers, response.read().decode()


def serve(node, *words):
    host = f"{address(node.cluster, node.id)}:8080"
    server = subprocess.Popen([LEAT, "top", "--listen", host, *FAST, *(words or ("--socket", node.socket))],
                              stdout=subprocess.PIPE, text=True)
    node.cluster.helpers.append(server)
    check(server.stdout.readline() == f"serving http://{host}/\n", "the address")
    return host


def snapshot_folds_and_measures(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    run(one, "topic", "create", "orders", "--partitions", 2, *SIZES)
    run(one, "service", "create", "counter", *SIZES)
    log = ask(one, "log", "create", "busy", *SIZES)["log"]
    move(one, ask(one, "log", "create", "far", *SIZES)["log"], [2])
    run(one, "append", "--topic", "orders", data=b"x\n" * 10)
    run(one, "tail", "--topic", "orders", "--consumer", "billing", "--count", 3)
    until(lambda: rows(top(one))["orders"]["reader_lag_records"] == 7, "the consumer's lag")
    found = rows(top(one))
    check({name: row["kind"] for name, row in found.items()} ==
          {"default": "log", "busy": "log", "far": "log", "orders": "topic", "counter": "service"}, f"rows: {found}")
    check(found["orders"]["partitions"] == 2, f"partitions: {found}")
    until(lambda: rows(top(one))["far"]["records_per_second"] == 0, "the rate of a log without a replica here")

    cluster.load(one, log=log, threads=1, inflight=1, rate=200)

    def busy(leads):
        leader = placement(one, log)["leader"]
        row = top(next(node for node in cluster.nodes if (node.id == leader) == leads or not leader))["rows"][0]
        return row["name"] == "busy" and row["records_per_second"] and row["commit_ns"]
    until(lambda: busy(True), "the rate and the latency on the leader")
    until(lambda: busy(False), "the same on a follower")
    three.kill()
    until(lambda: {"problem": "down", "text": "node 3"} in top(two)["problems"], "the problem")
    text = run(two, "top", *FAST).stdout.decode()
    check(re.search(r"^ +3 down ", text, re.M) and re.search(r"^orders +topic ", text, re.M), text)
    run(three, "top", code=3)


def a_client_node_sees_all(cluster):
    one = cluster.start()
    client = add_client(one)
    run(one, "topic", "create", "orders", "--partitions", 4, *SIZES)
    run(one, "service", "create", "counter", *SIZES)
    busy = create(one, "busy")
    run(one, "append", "--topic", "orders", data=b"x\n" * 10)
    run(one, "tail", "--topic", "orders", "--consumer", "billing", "--count", 3)
    cluster.load(one, log=busy, threads=1, inflight=1, rate=200)
    host = serve(client)

    def shows(name, **wanted):
        def does():
            row = rows(json.loads(fetch(host)[2])).get(name)
            return row and not row["partial"] and all(
                row[key] if value is True else row[key] == value for key, value in wanted.items())
        until(does, f"{wanted} of {name}")
    shows("busy", records_per_second=True, bytes_per_second=True, commit_ns=True, replica_lag_bytes=0)
    shows("counter", state="stopped", records_per_second=0)
    shows("orders", reader_lag_records=7, records_per_second=0)
    run(one, "append", "--topic", "orders", data=b"x\n" * 5)
    shows("orders", reader_lag_records=12)
    run(one, "tail", "--topic", "orders", "--consumer", "billing", "--count", 4)
    shows("orders", reader_lag_records=8)
    copies = {log["name"] for log in client.answer()["logs"]}
    check(not any(re.fullmatch(r"busy|default|orders\.\d+", name) for name in copies), f"it has copied {copies}")

    def questions():
        return {log["name"]: log["counters"]["tail_questions"] for log in client.answer()["logs"]
                if log["log"] != 0 and not log["name"].startswith("counter")}

    def rests():
        before, seen = questions(), set()
        until(lambda: seen.add(fetch(host)[2]) or len(seen) > 2, "two refreshes")
        return any(before.values()) and questions() == before
    until(rests, "an idle consumer to be left alone")


def a_wide_topic_has_its_lag(cluster):
    node = cluster.start()
    run(node, "topic", "create", "wide", "--partitions", 257, "--segment", "1MiB", "--arena", "2MiB",
        "--timeout", 120 * PATIENCE)
    run(node, "append", "--topic", "wide", data=b"x\n" * 10)
    run(node, "tail", "--topic", "wide", "--group", "billing", "--count", 3)
    until(lambda: rows(top(node))["wide"]["reader_lag_records"] == 7, "the group's lag")


class Terminal:
    def __init__(self, cluster, path):
        self.master, self.slave = os.openpty()
        self.mode, self.seen = termios.tcgetattr(self.slave), b""
        fcntl.ioctl(self.slave, termios.TIOCSWINSZ, struct.pack("4H", 24, 200, 0, 0))
        environment = {name: value for name, value in os.environ.items() if name not in ("LINES", "COLUMNS")}
        self.process = subprocess.Popen([LEAT, "top", *FAST, "--socket", path], stdin=self.slave, stdout=self.slave,
                                        env={**environment, "TERM": "xterm"})
        cluster.helpers.append(self.process)

    def read(self):
        while select.select([self.master], [], [], 0)[0]:
            self.seen += os.read(self.master, 65536)
        return self.seen

    def shows(self, text):
        """Ctrl-L repaints the screen, of which ncurses otherwise sends only the changes."""
        self.seen = b""
        until(lambda: os.write(self.master, b"\x0c") and text.encode() in self.read(), f"{text} on the terminal")

    def resize(self, lines, columns):
        fcntl.ioctl(self.slave, termios.TIOCSWINSZ, struct.pack("4H", lines, columns, 0, 0))
        self.process.send_signal(signal.SIGWINCH)

    def is_restored(self):
        until(lambda: self.read() is not None and self.process.poll() is not None, "its end")
        until(lambda: b"\x1b[?1049l" in self.read(), "the normal screen")
        check(self.process.returncode == 0 and termios.tcgetattr(self.slave) == self.mode, "the terminal's mode")


def terminal_survives(cluster):
    node = cluster.start()
    create(node, "zebra")
    path = os.path.join(cluster.dir, HOSTILE)
    os.symlink(node.socket, path)
    terminal = Terminal(cluster, path)
    terminal.shows("zebra")
    terminal.resize(1, 1)
    terminal.shows("\x1b[2J")
    terminal.resize(4, 30)
    os.write(terminal.master, b"G")
    terminal.shows("zebra")
    terminal.resize(24, 4)
    terminal.shows("zeb~")
    terminal.resize(24, 200)
    node.stop()
    terminal.shows("<img src=x>?]0;owned")
    check(b"\x1b]" not in terminal.seen and b"\x07" not in terminal.seen and terminal.seen.isascii(),
          "a control character")
    node.start()
    terminal.shows("zebra")
    os.write(terminal.master, b"q")
    terminal.is_restored()
    for number in (signal.SIGTERM, signal.SIGHUP):
        terminal = Terminal(cluster, path)
        terminal.shows("zebra")
        terminal.process.send_signal(number)
        terminal.is_restored()


def rows_fit_in_80_columns(cluster):
    cluster.start()
    one = cluster.nodes[0]
    create(one, "a-log-with-a-rather-long-name")
    terminal = Terminal(cluster, one.socket)

    def has_line(pattern):
        """ncurses crosses blanks by moving the cursor."""
        def does():
            terminal.seen = b""
            terminal.shows("q quits")
            return re.search(pattern, re.sub(r"\x1b(\[[0-9;?]*[A-Za-z]|\(B)", " ", terminal.seen.decode()))
        until(does, f"{pattern} on the terminal")
    has_line("RECORDS/S +BYTES/S +COMMIT +REPL LAG +LAG +STATE +LEADERS")
    terminal.resize(24, 80)
    cluster.nodes[2].kill()
    has_line(r"RECORDS/S +COMMIT +LAG +STATE +LEADERS(?s:.*)a-log-with-a-\S*~ +log [-0 ]+ under-replicated +[12]\s")


def page_is_guarded(cluster):
    node = cluster.start()
    path = os.path.join(cluster.dir, HOSTILE)
    os.symlink(node.socket, path)
    host = serve(node, "--socket", path)
    until(lambda: "default" in rows(json.loads(fetch(host)[2])), "a snapshot")
    for file, kind in (("/", "text/html"), ("/page.css", "text/css"), ("/page.js", "text/javascript")):
        status, headers, body = fetch(host, file)
        check(status == 200 and body and headers["Content-Type"].startswith(kind), file)
        check("default-src 'none'" in headers["Content-Security-Policy"], file)
        check(headers["X-Content-Type-Options"] == "nosniff", file)
    for name, status in (("localhost:1", 200), ("[::1]", 200), ("evil.example", 403),
                         ("127.0.0.1.evil.example:80", 403), ("[", 403)):
        check(fetch(host, Host=name)[0] == status, f"Host: {name}")
    check([fetch(host, method=method)[0] for method in ("POST", "HEAD")] == [405, 405], "other methods")
    check(fetch(host, "/x")[0] == 404, "another path")
    check(b"cannot listen" in run(node, "top", "--listen", host, code=1).stderr, "a port in use")
    run(node, "top", "--listen", "nowhere", code=2)
    node.stop()
    until(lambda: CLEANED in json.loads(fetch(host)[2]).get("error", ""), "the error, without control characters")


def browse(host, *options):
    with tempfile.TemporaryDirectory(prefix="leat-test-browser-", dir="/dev/shm") as profile:
        return must_run("chromium", "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking",
                        "--disable-component-update", "--no-proxy-server",
                        *(["--no-sandbox"] if os.geteuid() == 0 else []),
                        f"--user-data-dir={profile}", "--virtual-time-budget=500", *(options or ["--dump-dom"]),
                        f"http://{host}/", timeout=120 * PATIENCE).stdout


def browser_follows_a_kill(cluster):
    cluster.start()
    log = create(cluster.nodes[0], "busy")
    leader = by_id(cluster, until(lambda: placement(cluster.nodes[0], log)["leader"], "a leader"))
    node = next(other for other in cluster.nodes if other is not leader)
    path = os.path.join(cluster.dir, HOSTILE)
    os.symlink(node.socket, path)
    host = serve(node, "--socket", path)
    load = cluster.load(node, log=log, threads=1, inflight=1, rate=200)

    def shows(*patterns):
        page = browse(host)
        check(not re.search("undefined|NaN|<img", page), f"the page is broken: {page}")
        return all(re.search(pattern, page) for pattern in patterns)
    rate = r'<td>busy</td>(?:(?!</tr>).)*?</svg></td><td class="number">[1-9]'
    until(lambda: shows(">healthy<", rate), "a rate on the page")
    leader.kill()
    until(lambda: shows(f"<b>down</b> node {leader.id}", rate), "the problem, and the rate under a new leader")
    load.stop()
    node.kill()
    until(lambda: shows(">reconnecting<", "&lt;img src=x&gt;"), "the loss of its own node")


if __name__ == "__main__":
    sys.exit(run_tests([
        ("the snapshot folds logs and measures them", snapshot_folds_and_measures,
         {**settings(), "segment": "4MiB", "arena": "16MiB", "window": "4MiB"}),
        (slow("a client node shows every figure, and copies no partition"), a_client_node_sees_all,
         {**settings(1, workers=2), "segment": "4MiB", "arena": "16MiB", "window": "4MiB"}),
        (slow("a topic of 257 partitions has its lag"), a_wide_topic_has_its_lag, settings(1)),
        ("the rows fit in 80 columns", rows_fit_in_80_columns, settings()),
        ("the terminal survives resizes and its node, and is restored", terminal_survives, settings(1)),
        ("the page is read-only and guarded", page_is_guarded, settings(1)),
        (slow("a browser follows a leader's kill"), browser_follows_a_kill, settings()),
    ]))
