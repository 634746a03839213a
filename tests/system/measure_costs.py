#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the rest costs the appends, on three nodes of this host; one JSON object each.

measure_costs.py reader [PAIRS]       CPU of the leader, sleeping when idle, at 5,000 appends a second, with a reader
                                      that follows it and with one that follows another node instead, in turns of a quarter
                                      of a second; the difference with its 95 % interval. The leader has a core for itself,
                                      as on a server. All else shares the other, so one reader runs at all times: it
                                      slows the followers, whose longer batches make the leader cheaper
measure_costs.py scrub [PAIRS]        p50 of durable appends, one in flight, over 1 GiB of sealed log, with the scrub at
                                      50 MB/s and without, in turn
measure_costs.py busy-reader [PAIRS]  as reader, at 200,000 appends a second
measure_costs.py elections [SECONDS]  changes of leader under full load, default timeouts (default: 300 s)
"""
import glob
import json
import math
import os
import signal
import statistics
import subprocess
import sys
import time

from cluster import BUILD, LEAT, Cluster, Library, check, must_run, read_file, wait_for, write_file

LOGBENCH = os.path.join(BUILD, "bench", "logbench")
FULL = "50000000"  # bytes a second
SLICE_S = 0.25
Z_95 = 1.96


def load(node, *options):
    done = must_run(LOGBENCH, "append", "--attach", node.socket, "--json", "--no-limits", *options, timeout=900)
    return json.loads(done.stdout)


def rewrite(node, old, new):
    text = read_file(node.config)
    check(old in text, f"{old} is not in {node.config}")
    write_file(node.config, text.replace(old, new))


def interval(differences):
    """Mean and half width of the 95 % interval, for hundreds of them."""
    return statistics.mean(differences), Z_95 * statistics.stdev(differences) / math.sqrt(len(differences))


def processor_ns(process):
    """Of all its threads, as far as the kernel's scheduler knows it; /proc/PID/stat has hundredths of a second."""
    total = 0
    for times in glob.glob(f"/proc/{process.pid}/task/*/schedstat"):
        total += int(read_file(times).split()[0])
    return total


def settle(process, core):
    for thread in os.listdir(f"/proc/{process.pid}/task"):
        os.sched_setaffinity(int(thread), {core})


def reader(cluster, pairs, rate=5000):
    leader = cluster.start()
    with open(os.devnull, "wb") as null:
        tail, elsewhere = (subprocess.Popen([LEAT, "tail", "--socket", node.socket, "--follow", "--from", "end"], stdout=null)
                           for node in (leader, next(node for node in cluster.nodes if node is not leader)))
        appends = subprocess.Popen([LOGBENCH, "append", "--attach", leader.socket, "--no-limits", "--rate", str(rate),
                                    "--inflight", str(rate // 64), "--seconds", str(pairs + 60)], stdout=null, stderr=null)
    cluster.helpers += [tail, elsewhere, appends]
    for node in cluster.nodes:
        settle(node.process, 0 if node is leader else 1)
    for process in tail, elsewhere, appends:
        settle(process, 1)
    begin = leader.now()["durable"]
    wait_for(lambda: leader.now()["durable"] > begin + (1 << 20), "appends")

    def run(follows):
        tail.send_signal(signal.SIGCONT if follows else signal.SIGSTOP)
        elsewhere.send_signal(signal.SIGSTOP if follows else signal.SIGCONT)
        time.sleep(SLICE_S / 4)  # it catches up
        before, held = processor_ns(leader.process), leader.now()["durable"]
        time.sleep(SLICE_S)
        return (processor_ns(leader.process) - before) / (leader.now()["durable"] - held)

    spent = {True: [], False: []}  # ns a byte of log
    for pair in range(pairs):
        for follows in (True, False) if pair % 2 else (False, True):
            spent[follows].append(run(follows))
    check(all(process.poll() is None for process in (appends, tail, elsewhere)), "the appends or a reader ended early")
    check(cluster.find_leader() is leader, "another node leads")
    with open(f"/proc/{tail.pid}/io", encoding="ascii") as file:
        printed = int(dict(line.split(": ") for line in file)["wchar"])
    check(printed > (leader.now()["durable"] - begin) / 4, f"the reader did not follow: it printed {printed} bytes")
    for process in tail, elsewhere:
        process.send_signal(signal.SIGCONT)
    without = statistics.mean(spent[False])
    mean, half = interval([100 * (a - b) / without for a, b in zip(spent[True], spent[False])])
    return {"pairs": pairs, "ns_per_log_byte_with": round(statistics.mean(spent[True]), 1),
            "ns_per_log_byte_without": round(without, 1), "cost_percent": round(mean, 2),
            "interval_95": [round(mean - half, 2), round(mean + half, 2)]}


def busy_reader(cluster, pairs):
    return reader(cluster, pairs, 200000)


def scrub(cluster, pairs):
    leader = cluster.start()
    load(leader, "--size", "32768", "--inflight", "64", "--ack", "durable", "--seconds", "12")
    held = leader.now()["durable"]
    check(held > 1 << 30, f"only {held} bytes of log")
    p50, read = {FULL: [], "0": []}, 0
    last = "10MiB"
    for pair in range(pairs):
        for rate in (FULL, "0") if pair % 2 else ("0", FULL):
            for node in cluster.running():
                node.stop()
            for node in cluster.nodes:
                rewrite(node, f"scrub: {last}", f"scrub: {rate}")
                node.start()
            last = rate
            leader = cluster.leader()
            cluster.level()
            before = leader.answer()["disk"]["scrubbed_bytes"]
            p50[rate].append(load(leader, "--ack", "durable", "--seconds", "4")["latency_us"]["p50"])
            read += (leader.answer()["disk"]["scrubbed_bytes"] - before) if rate != "0" else 0
    with_, without = statistics.median(p50[FULL]), statistics.median(p50["0"])
    return {"p50_us_with": p50[FULL], "p50_us_without": p50["0"], "scrubbed_mib_at_leader": read >> 20,
            "cost_percent": round(100 * (with_ / without - 1), 1)}


def elections(cluster, seconds):
    leader = cluster.start()
    wait_for(lambda: all(log["leader"] for log in leader.answer()["logs"]), "every log led")
    error, why = Library().configure(leader, 1, retention_bytes=2 << 30)  # five minutes fill a disk
    check(error == 0, f"retention: {error} {why}")

    def counted():
        return sum(log["counters"]["elections"] for node in cluster.nodes for log in node.answer()["logs"])
    before, begin = counted(), time.monotonic()
    result = load(leader, "--ack", "replicated", "--inflight", "1024", "--seconds", str(seconds))
    return {"elections": counted() - before, "seconds": round(time.monotonic() - begin, 1),
            "appends_per_s": round(result["appends_per_s"]), "p50_us": result["latency_us"]["p50"],
            "max_us": result["latency_us"]["max"]}


def main():
    measures = {"reader": (reader, 400), "busy-reader": (busy_reader, 200), "scrub": (scrub, 5), "elections": (elections, 300)}
    if len(sys.argv) < 2 or sys.argv[1] not in measures:
        sys.exit(__doc__)
    measure, count = measures[sys.argv[1]]
    cluster = Cluster(3, idle="sleep" if measure in (reader, busy_reader) else "yield", segment="64MiB", arena="128MiB")
    try:
        print(json.dumps(measure(cluster, int(sys.argv[2]) if len(sys.argv) > 2 else count)))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
