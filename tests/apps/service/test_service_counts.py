# SPDX-License-Identifier: Apache-2.0
"""What a call or a query of 64 bytes costs, with 4,096 in flight: log bytes, instructions and sleeps (echo.c).

cachegrind counts all of a program's instructions, except in echo.c's own loops. It would count `rep movsb` once for
each byte, so libc copies with vectors instead. The process is the publisher and takes one command at a time, which is
the most work."""
import json
import os
import re
import subprocess
from pathlib import Path

from mixed_runs import MixedRuns
from rig import BUILD, PATIENCE, Service, ask, check, main, nodes, same
from tap import slow

ECHO = Path(BUILD, "tests/apps/service/echo")
CALLS, BYTES, KEY_BYTES, SESSIONS = 100_000, 64, 8, 4096
REMOTE_BUDGETS = {"proxy": 260, "process": 900}
MEASURING_PERCENT = 2
VDSO_INSTRUCTIONS = 40  # of a reading of the clock, which is a system call under valgrind
COUNTING_INSTRUCTIONS = 5  # for each call, where the machine counts it and its rejection
OWN_FUNCTIONS = {"main", "serve", "apply", "act", "make_calls", "on_reply"}
LOADER = re.compile(r"_dl_|do_lookup_x|check_match")  # it links the libraries once, whatever the number of calls


def start(service, *words, under=()):
    process = subprocess.Popen([*under, ECHO, words[0], service.name, *map(str, words[1:])], stdout=subprocess.PIPE,
                               text=True, env={**os.environ, "LEAT_SOCKET": service.node.socket})
    service.cluster.helpers.append(process)
    return process


def serve(service, mode="single", under=()):
    process = start(service, "serve", mode, under=under)
    same(process.stdout.readline(), "serves\n", "the process's first line")
    return process


def call(service, route, *more, callers=1, in_flight=4096, calls=CALLS, length=BYTES, under=()):
    process = start(service, "call", route, callers, in_flight, calls, length, *more, under=under)
    report = process.communicate()[0]
    same(process.returncode, 0, "the callers' status")
    return json.loads(report)


def within(counts, budgets):
    print("#", ", ".join(f"{name} {count:.3f}" for name, count in counts.items()))
    check(all(0 < counts[name] <= budget for name, budget in budgets.items()), f"that exceeds {budgets}")


def log_bytes(service, *load):
    """The least of three loads, because a stall of the host sends direct replies through the log for a while."""
    def ends():
        service.call()
        return [ask(service.node, "tail-position", f"{service.name}.{log}.0")["position"] for log in ("in", "out")]
    positions = [ends()]
    for _ in range(3):
        call(service, *load)
        positions.append(ends())
    return [min(end - begin for begin, end in zip(log, log[1:])) / CALLS for log in zip(*positions)]


def a_call_logs_few_bytes(cluster):
    service = Service(cluster, segment="16MiB")
    serve(service)
    logged, direct = log_bytes(service, "logged"), log_bytes(service, "direct")
    within({"command": max(logged[0], direct[0]), "logged reply": logged[1], "direct reply": direct[1],
            "event's overhead": log_bytes(service, "direct", "events")[1] - BYTES - KEY_BYTES},
           {"command": 72, "logged reply": 82, "direct reply": 1, "event's overhead": 24})


def counting(cluster):
    """A command's prefix, and a function that gives the instructions of its last run, for each call."""
    path = Path(cluster.dir, "counts")

    def total():
        functions = re.findall(r"^fn=(.*)\n((?:\d+ \d+\n)+)", path.read_text("utf-8"), re.M)
        return sum(int(count) for function, lines in functions
                   if function.split(".")[0] not in OWN_FUNCTIONS and not LOADER.match(function)
                   for count in lines.split()[1::2]) / CALLS
    return ["env", "GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=0x10000000", "valgrind", "--log-file=/dev/null",
            "--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={path}"], total


def a_call_takes_few_instructions(cluster):
    (counter, total), counts = counting(cluster), {}
    for route in "logged", "direct", "query":
        service = Service(cluster)
        process = serve(service, under=counter)
        call(service, route)
        process.terminate()
        same(process.wait(), 0, "the process's status")
        counts[f"process, {route}"] = total()
        serve(service)
        call(service, route, under=counter)
        counts[f"caller, {route}"] = total()
    within(counts, {name: 450 if "caller" in name else 900 for name in counts} |
           {"process, query": 350, "caller, query": 600})


def remote_counts(cluster, sessions, calls=CALLS):
    (counter, total), service = counting(cluster), Service(cluster)
    process = serve(service, under=counter)
    subprocess.run([*counter, ECHO.with_name("remote_calls"), service.node.socket, service.name, str(sessions),
                    str(calls)], check=True, timeout=120 * PATIENCE)
    proxy = total()
    process.terminate()
    same(process.wait(), 0, "the process's status")
    return {"proxy": proxy, "process": total()}


def a_remote_call_takes_few_instructions(cluster):
    within(remote_counts(cluster, 1), REMOTE_BUDGETS)


def idle_remote_sessions_do_not_slow_a_call(cluster):
    idle, busy = (remote_counts(cluster, SESSIONS, calls) for calls in (0, CALLS))
    within({name: busy[name] - idle[name] for name in busy}, REMOTE_BUDGETS)


def mixed_count(cluster, mode, calls):
    (counter, total), service = counting(cluster), Service(cluster)
    process = serve(service, mode, under=counter)
    with MixedRuns(service, 1000) as runs:
        for _ in range(calls // 1000):
            runs.call_each(bytes(BYTES))
    process.terminate()
    same(process.wait(), 0, "the process's status")
    return total() * CALLS


def a_call_among_1000_sessions_takes_few_instructions(cluster):
    """Each has one call in flight. Their opening is not counted."""
    opening, calls = mixed_count(cluster, "single", 0), 30_000
    within({mode: (mixed_count(cluster, mode, calls) - opening) / calls for mode in ("single", "runs")},
           {"single": 1200, "runs": 1200})


def measuring(cluster, load, calls):
    """For each call: the instructions that measure it (service/server/meter.h), and all of its process's."""
    path, counts = Path(cluster.dir, "calls"), []
    counter = [*counting(cluster)[0][:4], "--tool=callgrind", "--compress-strings=no", f"--callgrind-out-file={path}"]
    for work in (lambda _: None, load):  # the start is not counted
        service = Service(cluster)
        process = serve(service, under=counter)
        work(service)
        process.terminate()
        same(process.wait(), 0, "the process's status")
        text = path.read_text("utf-8")
        callees = re.findall(r"^cfn=meter_(begin|pass|rest|kind).*\ncalls=(\d+) .*\n\S+ (\d+)$", text, re.M)
        counts.append((sum(int(count) + int(times) * VDSO_INSTRUCTIONS * (name == "begin")
                           for name, times, count in callees), int(re.search(r"^summary: (\d+)", text, re.M)[1])))
    check(len(callees) >= 3, f"the meter's functions: {callees}")
    own, total = ((busy - idle) / calls for idle, busy in zip(*counts))
    return own + COUNTING_INSTRUCTIONS, total


def measuring_a_run_takes_few_instructions(cluster):
    own, total = measuring(cluster, lambda service: call(service, "direct", calls=20_000), 20_000)
    within({"measuring": own, "process": total, "percent": 100 * own / total}, {"percent": MEASURING_PERCENT})


def measuring_1000_sessions_takes_little(cluster):
    def load(service):
        with MixedRuns(service, 1000) as runs:
            for _ in range(20):
                runs.call_each(bytes(BYTES))
    own, total = measuring(cluster, load, 20_000)
    within({"measuring": own, "process": total, "percent": 100 * own / total}, {"percent": MEASURING_PERCENT})


def measuring_a_lone_call_takes_little(cluster):
    """With one in flight, each call is a slice of its own. The share is that of the process and the caller."""
    (counter, callers), calls = counting(cluster), 1000
    for route in "logged", "direct":
        own, total = measuring(
            cluster, lambda service, way=route: call(service, way, in_flight=1, calls=calls, under=counter), calls)
        caller = callers() * CALLS / calls
        within({"measuring": own, "process": total, "caller": caller, "percent": 100 * own / (total + caller)},
               {"percent": MEASURING_PERCENT})


def a_caller_among_128_sleeps_once_for_a_call(cluster):
    """With its background thread. It needs a quiet host, since a caller also wakes for an overdue reply."""
    service = Service(cluster)
    serve(service)
    report = call(service, "direct", callers=128, in_flight=1, calls=200)
    within({"sleeps": report["sleeps"] / (128 * 200)}, {"sleeps": 1.1})


def a_lone_caller_sleeps_once_for_a_call(cluster):
    """Its background thread must stay asleep. With logged replies, the append's result wakes the caller too."""
    service = Service(cluster)
    serve(service)
    budgets = {"direct": 1.1, "logged": 2.2}
    within({way: call(service, way, callers=1, in_flight=1, calls=2000)["sleeps"] / 2000 for way in budgets}, budgets)


def a_lone_caller_sets_few_timers(cluster):
    """Its client looks at the node every 10 ms, and sets its timer up to four times for each look."""
    service, path = Service(cluster), Path(cluster.dir, "calls")
    serve(service)
    report = call(service, "direct", in_flight=1, calls=500,
                  under=["strace", "-f", "--seccomp-bpf", "-e", "trace=timerfd_settime", "-o", path])
    looks = report["seconds"] / 0.01 + 10  # with those of the open and the close
    within({"timers for a look": path.read_text("utf-8").count("timerfd_settime(") / looks}, {"timers for a look": 4})


if __name__ == "__main__":
    main(*((test, nodes(1) | {"idle": "block"}) for test in (
        a_call_logs_few_bytes, slow(a_call_takes_few_instructions), a_remote_call_takes_few_instructions,
        slow(a_call_among_1000_sessions_takes_few_instructions), idle_remote_sessions_do_not_slow_a_call,
        a_caller_among_128_sleeps_once_for_a_call, a_lone_caller_sleeps_once_for_a_call,
        a_lone_caller_sets_few_timers, measuring_a_run_takes_few_instructions,
        measuring_1000_sessions_takes_little, measuring_a_lone_call_takes_little)))
