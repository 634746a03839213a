#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""logbench call, echo, compare and report (TAP). Figures must add up; no speed is required.
Usage: test_calls.py short | slow | TEST..."""
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

TESTS_DIR = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS_DIR / "apps"), str(TESTS_DIR / "apps" / "service")]
from gateways import Gateway, certificate, run_gateway_tests  # noqa: E402
from cluster import Cluster  # noqa: E402
from pages import drawn, sections_of  # noqa: E402
from rig import BUILD, PATIENCE, Service, ask, check, nodes, same, until  # noqa: E402

LOGBENCH = Path(BUILD, "bench", "logbench")
HDR_JAR = "/usr/share/java/hdrhistogram.jar"
WAIT = 120 * PATIENCE
BRIEF = "--seconds", "0.5", "--warm", "0"
Json = dict[str, Any]


@contextlib.contextmanager
def started(cluster: Cluster, *words: object, **variables: str) -> Iterator[subprocess.Popen[str]]:
    """In a process group of its own, as a shell starts it."""
    with subprocess.Popen([LOGBENCH, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, cwd=cluster.dir, env=os.environ | variables,
                          start_new_session=True) as program:
        try:
            yield program
        finally:
            program.kill()


def bench(cluster: Cluster, *words: object, code: int = 0, saying: str = "", **variables: str) -> str:
    with started(cluster, *words, **variables) as program:
        out, err = program.communicate(timeout=WAIT)
    check(program.returncode == code and saying in err, f"{words}: exit {program.returncode}: {out} {err}")
    return out


def called(cluster: Cluster, *words: object, **options: Any) -> Json:
    return json.loads(bench(cluster, "call", "--json", *words, **options))


def written(cluster: Cluster, name: str, data: bytes) -> str:
    Path(cluster.dir, name).write_bytes(data)
    return name


def own_logs(cluster: Cluster) -> list[str]:
    """Those of logbench, also of its services."""
    return [row["name"] for row in ask(cluster.running()[0], "log", "ls")["logs"] if "logbench" in row["name"]]


def all_due(run: Json) -> int:
    return run["latency_us"]["count"] + run["rejected"] + run["errors"]


def commands_come_from_a_file(cluster: Cluster) -> None:
    service = Service(cluster)
    service.serve()
    where = "--attach", service.node.socket, "--service", service.name, *BRIEF
    typed = written(cluster, "typed", b"\xef\xbb\xbfadd 1\r\n\r\nreject no\x1b[2J\r\n\nadd 2")
    run = called(cluster, *where, "--commands", typed, "--rate", 300, "--sessions", 7, "--clients", 2)
    same((run["commands"], run["latency_us"]["count"], run["rejected"], run["errors"]), (3, 100, 50, 0), "the counts")
    same(run["first_rejection"], r"line 3: no\x1b[2J", "the reason")
    same(service.call("add 0"), "150", "the total")
    same(ask(service.node, "service", "sessions", service.name)["sessions"], [], "the sessions")
    in_hex = written(cluster, "hex", b"reject no".hex(" ").encode())
    out = bench(cluster, "call", *where, "--commands", in_hex, "--hex", "--rate", 20, code=1,
                saying="rejected every call")
    check(re.search(r"applied +0\n +rejected +10 ", out), out)


def bad_input_is_refused(cluster: Cluster) -> None:
    for data, more, saying in ((b"", (), "is empty"), (b"\xef\xbb\xbf\r\n\n", (), "is empty"),
                               ("a\n".encode("utf-16"), (), "UTF-16"), (b"00\n0g\n", ("--hex",), "in:2: expected"),
                               (b"a\rb\r", (), "end with CR"), (b"a\n \t\n", (), "in:2: the line has only blanks"),
                               (b"abc", ("--hex",), "in:1:"), (b"a\n" + b"b" * 2**20, (), "in:2: the command has")):
        bench(cluster, "call", "--local", 1, "--commands", written(cluster, "in", data), *more, code=1, saying=saying)
    for words, saying in (("--commands none", "cannot read none"), ("--commands .", "Is a directory"),
                          ("--commands -", "is empty"), ("--hdr none/x", "cannot write none/x.hgrm")):
        bench(cluster, "call", "--local", 1, *words.split(), code=1, saying=saying)
    for words, saying in (("call", "say where"), ("call --attach x --service s", "needs --commands"),
                          ("call --local 1 --service s --size 1", "only logbench's echo"),
                          ("call --gateways 127.0.0.1:1", "logbench echo"), ("call --local 1 --tls", "need --gateways"),
                          ("call --local 1 --gateways 127.0.0.1:1", "--local is not for"),
                          ("call --local 1 --sessions 4097", "1 to 4096"),
                          ("call --local 1 --ack durable", "not for"),
                          ("call --local 1 --sessions 1 --clients 2", "at least"),
                          ("call --local 1 --hex", "--commands"),
                          ("echo", "--attach"), ("compare a", "two files"), ("compare a b c", "two files")):
        bench(cluster, *words.split(), code=2, saying=saying)


def made_up(p50: float, rate: int = 0, **more: object) -> bytes:
    run = {"bench": "call", "rate": rate, "seconds": 2, "calls_per_s": 10, "timeline": {"calls": [0] * 10 + [2] * 10},
           "latency_us": {"count": 20, "p50": p50, "p99": 900}, "seconds_us": {"p50": [p50 - 5, p50 + 5]}}
    return json.dumps(run | more).encode() + b"\r\n"


def runs_are_compared(cluster: Cluster) -> None:
    def compared(a: bytes, b: bytes, *words: str, **options: Any) -> str:
        return bench(cluster, "compare", written(cluster, "a", a), written(cluster, "b", b), *words, **options)

    figures = json.loads(compared(made_up(100), made_up(108), "--json"))["figures"]
    same(figures["p50_us"]["verdict"], "within the spread", "seconds that overlap")
    same(figures["per_s"]["a"], {"value": 10, "low": 0, "high": 20}, "the rate")
    check("p99_us" not in figures, "20 calls have no p99")
    repeated = made_up(100) + made_up(104) + made_up(99), made_up(108) + made_up(112, errors=3)
    pair = json.loads(compared(*repeated, "--json"))
    same(pair["figures"]["p50_us"]["a"], {"value": 100, "low": 99, "high": 104}, "three runs")
    same((pair["figures"]["p50_us"]["verdict"], pair["b"]["errors"]), ("B is worse", 3), "the verdict")
    table = compared(*repeated)
    check(re.search(r"p50 us +100.0 +99.0 to 104.0 +110.0 +108.0 to 112.0 +\+10.0% +B is worse", table), table)
    check(re.search(r"failed +0 +3\n", table), table)
    check("B is" not in compared(made_up(100) * 2, made_up(101.5) * 2), "one bucket is no difference")
    pretty = b"\xef\xbb\xbf" + json.dumps(json.loads(made_up(50, 5)), indent=1).encode()
    check("B is better" in compared(made_up(1) + made_up(100, 5), pretty, saying="only a has"), "loads are matched")
    tails = [made_up(100, bench="tail", follow_us={"count": 20, "p50": p50}) * 2 for p50 in (200, 20000)]
    table = compared(*tails)
    check(re.search(r"append p50 us .* \+0.0%", table), table)
    check(re.search(r"read p50 us .* \+9900.0% +B is worse", table), table)
    compared(made_up(1, readers=2) + made_up(1, readers=3), made_up(1, readers=2), saying="only a has: call, 3 readers")
    compared(made_up(1, net="udp") + made_up(1, net="memif"), made_up(1), code=1,
             saying="a:2: this run differs in 'net'")
    compared(made_up(1, service="logbench-1") + made_up(1, service="logbench-2"), made_up(1))
    compared(made_up(1, 1) + made_up(1, 2), made_up(1, 3), code=1, saying="no load in common")
    for data, saying in ((b"", "b is empty"), (made_up(1) + b"call  an echo", "b:2: expected"),
                         (b'{"bench":"limits"}', "no latencies")):
        compared(made_up(1), data, code=1, saying=saying)


def gateways_take_a_thousand_sessions(cluster: Cluster) -> None:
    node = cluster.start()
    cert, key = certificate(cluster)
    gateway = Gateway(node, "grpc", "--tls-cert", cert, "--tls-key", key)
    gateway.user("add", "ann", "--uid", "4001", password="secret")
    gateway.spawn().ready()
    with started(cluster, "echo", "--attach", node.socket) as echo:
        assert echo.stdout
        where = ("--gateways", f"127.0.0.1:{gateway.port}", "--service", echo.stdout.readline().strip(), "--size", 8,
                 "--ca-file", cert, "--user", "ann", *BRIEF)
        run = called(cluster, *where, "--password-file", written(cluster, "password", b"secret\r\n"),
                     "--sessions", 1000, "--rate", 4000, LEAT_SOCKET=os.path.join(cluster.dir, "no-node"))
        same((all_due(run), run["errors"], run["tls"]), (2000, 0, True), "the calls")
        bench(cluster, "call", *where, code=1, saying="password", LEAT_PASSWORD="wrong")
        os.killpg(echo.pid, signal.SIGINT)
        same(echo.wait(WAIT), 0, "the echo's status")
    same(own_logs(cluster), [], "what is left")


def a_stall_is_not_hidden(cluster: Cluster) -> None:
    """The service stands still from the first call until logbench has ended."""
    service = Service(cluster)
    process = service.serve()
    with started(cluster, "call", "--attach", service.node.socket, "--service", service.name, "--json", "--rate", 100,
                 "--commands", written(cluster, "in", b"add 1"), "--in-flight", 1, "--timeout", 1, "--seconds", 3,
                 "--warm", 0) as program:
        until(lambda: process.total() > 0, "the first call")
        with process.paused():
            out, err = program.communicate(timeout=WAIT)
    run = json.loads(out)
    check(program.returncode == 1 and f"{run['errors']} calls failed" in err, err)
    same(all_due(run), 300, "the calls that were due")
    check(run["errors"] > 0 and run["errors_us"]["p50"] > 1e6, run)
    check(run["behind"] > 0 and run["latency_us"]["max"] > 1e6, run)
    slow = Service(cluster)  # it ends the calls of the warm-up late
    slow.serve(fault="slow")
    run = called(cluster, "--attach", slow.node.socket, "--service", slow.name, "--rate", 100, "--warm", 0.3,
                 "--seconds", 0.3, "--commands", written(cluster, "in", b"add 1\nreject no"))
    same((run["latency_us"]["count"], run["rejected"]), (15, 15), "the calls that were due after the warm-up")


def a_lost_session_fails_the_run(cluster: Cluster) -> None:
    service = Service(cluster)
    process = service.serve()
    with started(cluster, "call", "--attach", service.node.socket, "--service", service.name, "--rate", 50,
                 "--commands", written(cluster, "in", b"add 1"), "--seconds", "1h") as program:
        until(lambda: process.total() > 0, "the first call")
        service.do("close", str(service.do("sessions")["sessions"][0]["session"]))
        err = program.communicate(timeout=WAIT)[1]
    check(program.returncode == 1 and "1 of 1 sessions ended" in err, err)


def hdr_histogram_reads_the_files(cluster: Cluster) -> None:
    socket = cluster.start().socket
    for command in ("call", "--replies", "direct", "--html", "call.html"), ("append", "--no-limits"):
        run = json.loads(bench(cluster, *command, "--attach", socket, "--json", "--hdr", "out", "--rate", 1000,
                               "--clients", 2, "--seconds", 2.5, "--in-flight", 4096))
        same(run["behind"], 0, "what was never sent, although the window had room")
        subprocess.run(["java", "-cp", HDR_JAR, "org.HdrHistogram.HistogramLogProcessor", "-i", "out.hlog", "-o",
                        "java", "-outputValueUnitRatio", "1000"], cwd=cluster.dir, check=True, timeout=WAIT)
        same(len(re.findall(r"^ *\d.* I:", Path(cluster.dir, "java").read_text(), re.M)), 2, "the intervals")
        own, theirs = (re.findall(r"^ *[\d.]+ (0\.\d+) ", Path(cluster.dir, name).read_text(), re.M)[:50]
                       for name in ("out.hgrm", "java.hgrm"))
        same(own[:len(theirs)], theirs, "the percentiles, which the plotter takes from one file for all")
        for name in "out.hgrm", "java.hgrm":
            rows = [[float(cell) for cell in line.split()] for line in Path(cluster.dir, name).read_text().splitlines()
                    if re.match(r" *\d", line)]
            same(rows[-1][1:], [1, run["latency_us"]["count"]], f"the end of {name}")
            for key, fraction in ("p50", 0.5), ("max", 1):
                value = next(row[0] for row in rows if row[1] >= fraction)
                check(abs(value / run["latency_us"][key] - 1) < 0.035, f"{name}: {key} is {value}: {run['latency_us']}")
    curves, rows_of = drawn(os.path.join(cluster.dir, "call.html"))
    check(curves["rate"] == [25] and rows_of["measured"] == 4, f"the page: {curves} {rows_of}")


def a_private_cluster_is_removed(cluster: Cluster) -> None:
    place = Path(cluster.dir, "place")
    place.mkdir()
    for count in 1, 1, 1, 3:  # a lone node can lead before it has its feature level
        run = called(cluster, "--local", count, "--net", "udp", "--directory", place, "--in-flight", 4, "--sessions", 3,
                     *BRIEF)
        check(run["calls"] == sum(run["timeline"]["calls"]) and not os.listdir(place), run)
        check(run["calls"] <= run["latency_us"]["count"] <= run["calls"] + 12, run)


def report_words(cluster: Cluster, leader: object) -> tuple[object, ...]:
    node = next((node for node in cluster.nodes if node is not leader), cluster.nodes[0])
    return ("report", "--attach", node.socket, "--config", node.config, "--seconds", 0.1, "--warm", 0, "--no-limits",
            "--json")


def the_report_has_appends_and_calls(cluster: Cluster) -> None:
    """It runs on a follower's host too."""
    *rows, last = map(json.loads, bench(cluster, *report_words(cluster, cluster.start())).splitlines())
    loads = {(row.get("ack") or row["replies"], row["size"], row["inflight"], row["rate"]) for row in rows}
    same(len(loads), 34, "the loads")
    check(all(row[row["bench"] + "s"] > 0 and row["errors"] == 0 for row in rows), "a load did nothing")
    check(len(last["peers"]) == 2 and any(row["check"] == "node" for row in last["doctor"]["findings"]), last)
    same(own_logs(cluster), [], "what is left")
    sections = sections_of(os.path.join(cluster.dir, "logbench.html"))
    same([sections[name].count("<tr>") - 1 for name in ("alone", "offered", "measured", "doctor")],
         [6, 20, 10, len(last["doctor"]["findings"])], "the tables' rows")
    keys = [dict(re.findall(r'stroke="([^"]+)"[^>]*></line></svg>([^<]+)', sections[name]))
            for name in ("load_p50", "percentiles")]
    check(len(keys[0]) == 4 and keys[0].items() <= keys[1].items(), f"a colour has two meanings: {keys}")
    bench(cluster, "report", code=2, saying="needs --attach")


def ctrl_c_leaves_nothing(cluster: Cluster) -> None:
    """It comes as soon as the log or a part of the service exists, and again until logbench has ended."""
    node = cluster.start()
    for words, part in ((report_words(cluster, node), ""), (report_words(cluster, node), ".in.0"),
                        (("call", "--attach", node.socket, "--rate", 10, "--seconds", "1h"), ".ctl.0")):
        with started(cluster, *words) as program:
            until(lambda: any(name.endswith(part) for name in own_logs(cluster)), "logbench's log", WAIT)

            def has_ended() -> bool:
                os.killpg(program.pid, signal.SIGINT)
                return program.poll() is not None
            until(has_ended, "logbench to end", WAIT)
            err = program.communicate()[1]  # a busy machine also makes it repeat loads, and say so
            check(program.returncode == 1 and err.endswith("logbench: interrupted\n") and "left" not in err, err)
        same(own_logs(cluster), [], "what is left")
        same(list(Path(cluster.dir).glob("logbench*")), [], "the page")


def an_attached_run_has_its_own_log(cluster: Cluster) -> None:
    node = cluster.start()
    load = "--attach", node.socket, "--rate", 100, "--ack", "replicated"
    append = "append", "--no-limits"
    for words in append, ("tail",), (*append, "--partitions", 2):
        bench(cluster, *words, *load, *BRIEF)
    for words in ("tail",), (*append, "--partitions", 2):
        with started(cluster, *words, *load, "--seconds", "1h") as program:
            until(lambda: own_logs(cluster), "logbench's log", WAIT)
            program.terminate()
            same(program.communicate(timeout=WAIT)[1], "logbench: interrupted\n", "its last words")
    same((own_logs(cluster), ask(node, "tail-position", "default")["next_offset"]), ([], 0), "what is left")
    bench(cluster, *append, *load, "--target", "none", code=1, saying="the log none")
    named = "--attach", node.socket, "--rate", 100, "--target", "default"
    table = bench(cluster, *append, *named, *BRIEF)
    check(re.search(r"errors\n +[\d.]+ +[\d.]+ +- +- +[\d.]+ ", table), f"50 appends have no p99: {table}")
    end = ask(node, "tail-position", "default")["next_offset"]
    check(end > 0, "the named log has no records")
    with started(cluster, *append, *named, "--seconds", "1h"):
        until(lambda: ask(node, "tail-position", "default")["next_offset"] > end, "the other writer")
        run = json.loads(bench(cluster, "tail", *named, *BRIEF, "--json"))
    same(run["follow_us"]["count"], run["latency_us"]["count"] - run["behind"], "the reads beside another writer")
    same((run["profile"], run["replay"]["files"]["records_per_s"]), ("development", None), "the labels")


ONE = nodes(1) | {"idle": "block"}
STAGES = {"short": {commands_come_from_a_file: ONE, bad_input_is_refused: ONE, runs_are_compared: ONE,
                    an_attached_run_has_its_own_log: ONE},
          "slow": {gateways_take_a_thousand_sessions: ONE, a_stall_is_not_hidden: ONE,
                   a_lost_session_fails_the_run: ONE,
                   hdr_histogram_reads_the_files: ONE, a_private_cluster_is_removed: ONE, ctrl_c_leaves_nothing: ONE,
                   the_report_has_appends_and_calls: nodes(3) | {"idle": "block"}}}

if __name__ == "__main__":
    chosen = [(test.__name__, test, settings) for stage, tests in STAGES.items() for test, settings in tests.items()
              if {stage, test.__name__} & set(sys.argv[1:])]
    del sys.argv[1:]
    sys.exit(run_gateway_tests(chosen) if chosen else __doc__)
