#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures a standby site behind a long link. bench/README.md has the method.

  bench/compare/standby.py                     all parts
  bench/compare/standby.py --parts promotion --logs 1000

The part `cost` needs root. Nothing else should run meanwhile."""
import argparse
import contextlib
import json
import os
import random
import signal
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import disk
import pairs
from leat_stream import DEFAULT_LOG
from loads import Point, figures_of
from ramdisk import obstacle, ram_disks
from standby_sites import FIRST_STANDBY_ID, Main, Standby, cpu_s
from systems import Failed, NotUp
from workload import Figures, call, markdown, number, spread

SIZE, IN_FLIGHT = 288, 4096
LINK_FACTOR = 2  # the link's rate over that of the records' bytes
COPIED_MIN = 0.9  # bytes on the link for each appended one, in a row that counts
COPY_BYTES_PER_S = 1 << 30  # where the link is not measured
LOST_S_MAX, PROMOTION_S_MAX, RATE_MIN, P99_MAX = 2, {100: 5, 1000: 10}, 0.9, 1.2
ROWS = "rate", "steady", "rate-spin", "steady-spin"
IN_ALL = "**in all**"
USERS = "nodes", "servers", "follower", "link", "clients"


def verdict(seconds: float, bound: float | None) -> list[str]:
    return [f"at most {bound:g}", "yes" if seconds <= bound else "no"] if bound else ["", ""]


def load(options: argparse.Namespace, rate: int) -> Point:
    return Point(SIZE, max(IN_FLIGHT // options.clients, 1), rate, clients=options.clients)


@contextlib.contextmanager
def main_site(options: argparse.Namespace, directory: str, disks: Sequence[str] = (),
              spins: bool = False) -> Iterator[Main]:
    """Without `disks`, three nodes keep their data in the site's folder."""
    with tempfile.TemporaryDirectory(prefix="leat-standby-", dir=directory) as folder, \
            contextlib.closing(Main(options, folder, disks or [folder] * 3, spins)) as main:
        main.start()
        yield main


# ---- data lost at a kill ----

def ages_s(site: Standby, seconds: float) -> list[float]:
    ages, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        ages.append((time.time_ns() - site.cut_time_ns()) / 1e9)
        time.sleep(0.01)
    return ages


def loss(options: argparse.Namespace) -> str:
    with main_site(options, options.directory) as main, contextlib.closing(Standby(main, [main.folder])) as site:
        main.connect(LINK_FACTOR * options.rate * SIZE)
        site.follow()
        disk.wait_until_calm(main.folder, disk.CALM_S)
        site.catch_up()
        point, leader = load(options, options.rate), main.wait(main.leader, "a leader")
        main.begin("load", [os.path.join(main.build, "bench", "logbench"), "append", "--attach", main.socket(leader),
                            "--target", "default", "--size", SIZE, "--clients", point.clients,
                            "--inflight", point.inflight,
                            "--rate", point.rate, "--seconds", options.loss_seconds + 60, "--no-limits", "--quiet"])

        def appended() -> int:
            main.check_running()
            return int(main.log_at(leader).get("next_offset", 0))
        first = main.wait(appended, "the load")
        began = time.monotonic()
        ages = ages_s(site, options.loss_seconds + random.random())
        rate = (appended() - first) / (time.monotonic() - began)
        counts = [main.counted(name) for name in ("rounds", "attempts", "failed_attempts")]
        killed_ns = time.time_ns()
        with main.lost():
            list(site.promote())
        last = site.leat("tail", DEFAULT_LOG, "-n", 1, "--json", "--socket", site.socket(FIRST_STANDBY_ID))
    lost_s = (killed_ns - json.loads(last)["time_ns"]) / 1e9 if last else time.monotonic() - began
    worst_s = max(*ages, lost_s)
    judged = verdict(worst_s, LOST_S_MAX) if rate >= pairs.KEEPS_UP * options.rate else ["", "saturated"]
    return (markdown(["data lost", "s", "target", "met"],
                     [["at the median moment", number(statistics.median(ages)), "", ""],
                      ["at the kill", number(lost_s), "", ""], ["at the worst moment", number(worst_s), *judged]]) +
            f"\n\n{number(rate)} appends/s of {SIZE} B. "
            "{:g} rounds took {:g} attempts at a cut, and {:g} of those failed.".format(*counts))


# ---- from the promotion to the first append ----

def append_to_all(site: Main | Standby, count: int, size: int) -> None:
    """To each of the topic's logs, on average."""
    lines = "".join(f"{key}:{'x' * size}\n" for key in range(count))
    call(*site.tool("append", "--topic", "t", "--key-separator", ":", "--quiet",
                    "--socket", site.socket(site.numbers[0])), input=lines)


def promote_once(main: Main, stored: Path, logs: int) -> dict[str, tuple[float, float]]:
    """Returns the seconds of each step, and the CPU time of all hosts in it."""
    with contextlib.closing(Standby(main, [main.folder] * main.options.hosts)) as site:
        for host in site.numbers:
            call("cp", "--archive", "--sparse=always", stored, site.copy(host))
            site.follow(host)
        os.sync()
        disk.wait_until_calm(main.folder, disk.CALM_S)
        site.check_running()

        def clocks() -> tuple[float, float]:
            return time.monotonic(), sum(os.times()[2:4]) + cpu_s(site.nodes)

        def since(before: tuple[float, float]) -> tuple[float, float]:
            now = clocks()
            return now[0] - before[0], now[1] - before[1]
        took, began = {}, clocks()
        last = began
        for step in site.promote():
            took[step], last = since(last), clocks()
        call(*site.tool("append", "--log", f"t.{logs - 1}", "--socket", site.socket(FIRST_STANDBY_ID)), input="x\n")
        took["the first append"], took[IN_ALL], last = since(last), since(began), clocks()
        append_to_all(site, 16 * logs, 1)
        return took | {"then, appends to all logs": since(last)}


def promotions(options: argparse.Namespace, logs: int) -> list[list[str]]:
    with main_site(options, options.directory) as main:
        main.leat("topic", "create", "t", "--partitions", logs, "--timeout", 300, "--socket", main.socket(1))
        append_to_all(main, options.log_kib * logs, 1024)
        main.connect(COPY_BYTES_PER_S)
        with contextlib.closing(Standby(main, [main.folder])) as site:
            site.follow()
            site.catch_up()
            site.stop_following()
            stored = site.copy().rename(Path(main.folder, "stored"))
            with main.lost():
                main.close()
                runs = [promote_once(main, stored, logs) for _ in range(options.runs)]
    times = {step: list(zip(*(run[step] for run in runs))) for step in runs[0]}
    return [[f"{logs:,}", step, spread(seconds), number(statistics.median(cpu)),
             *verdict(statistics.median(seconds), PROMOTION_S_MAX.get(logs) if step == IN_ALL else None)]
            for step, (seconds, cpu) in times.items()]


def promotion(options: argparse.Namespace) -> str:
    return markdown(["logs", f"step, on {options.hosts} hosts", "s", "CPU time, s", "target", "met"],
                    [line for logs in options.logs for line in promotions(options, logs)])


# ---- what the main site pays ----

def window(main: Main, site: Standby, point: Point, is_followed: bool) -> Figures:
    """Adds each program's CPU time and the link's bytes, for each appended byte."""
    options, samples = main.options, list[Figures]()
    groups = {"nodes": main.nodes, "servers": main.servers, "link": [main.helpers["link"]],
              "follower": [site.follow()] if is_followed else []}
    if is_followed:
        site.catch_up()

    def sample() -> None:
        samples.append({"now": time.monotonic(), **{name: 1e9 * cpu_s(group) for name, group in groups.items()},
                        **{name: main.counted(name) for name in ("sent_bytes", "rounds", "failed_attempts")}})
    timers = [threading.Timer(after, sample) for after in (options.warm, options.warm + options.seconds)]
    seen: Figures = {}

    def run() -> Figures:
        for timer in timers:
            timer.daemon = True
            timer.start()
        seen.update(main.run(point, options.warm, options.seconds))
        return figures_of(seen)
    figures = pairs.watched(run, options.warm, options.seconds)
    for timer in timers:
        timer.join()
    main.check_running()
    site.stop_following()
    grown = {name: samples[1][name] - before for name, before in samples[0].items()}
    appended_bytes = figures["rate"] * SIZE * grown["now"]
    return {**figures, **grown, **{name: grown[name] / appended_bytes for name in (*groups, "sent_bytes")},
            "clients": 1e9 * seen["client_cpu_s"] / (seen["appends"] * SIZE)}


def cost_row(name: str, main: Main, site: Standby) -> pairs.Row:
    options = main.options
    point = load(options, options.rate if name.startswith("steady") else 0)
    rate = figures_of(main.run(point, options.warm, options.seconds))["rate"]  # and the log takes its first lap
    main.connect(LINK_FACTOR * SIZE * (point.rate or rate))
    windows: dict[str, list[Figures]] = {"a standby": [], "none": []}
    for pair in range(options.pairs):
        for side in list(windows)[::-1 if pair % 2 else 1]:
            windows[side].append(window(main, site, point, side != "none") | {"repeats": 0})
    return pairs.row_of(name, windows, ("p50", "p99", "p99.9") if point.rate else ("rate", "cpu"), point.rate)


def has_kept_up(row: pairs.Row) -> bool:
    """A standby that copies little would cost little."""
    return bool(statistics.mean(each["sent_bytes"] for each in row["sides"][0]["windows"]) >= COPIED_MIN)


def disk_bytes(options: argparse.Namespace) -> int:
    """With room for what a round holds beyond the retention."""
    return int(3 * options.retain_mib + 512) << 20


def cost(options: argparse.Namespace) -> str:
    rows = []
    with ram_disks(options.directory, 4, disk_bytes(options), 1 << 30) as (tmpfs, disks):
        for spins in False, True:
            if not (names := [name for name in options.rows if name.endswith("-spin") == spins]):
                continue
            with main_site(options, tmpfs, disks[:1 if spins else 3], spins) as main, \
                    contextlib.closing(Standby(main, disks[3:])) as site:
                main.leat("log", "configure", DEFAULT_LOG, "--retention-bytes", options.retain_mib << 20,
                          "--socket", main.socket(1))
                rows += [cost_row(name, main, site) for name in names]
    targets = {(row["row"], figure): bound for row in rows if has_kept_up(row)
               for figure, bound in (("rate", RATE_MIN), ("p99", P99_MAX))}
    notes = "".join(f" {row['row']} has no verdict: the standby fell behind." for row in rows if not has_kept_up(row))
    causes = [[row["row"], side["name"],
               *(number(statistics.median(each[name] for each in side["windows"])) for name in (*USERS, "sent_bytes")),
               *(f"{sum(each[name] for each in side['windows']):g}" for name in ("rounds", "failed_attempts"))]
              for row in rows for side in row["sides"]]
    return (pairs.report(rows, targets) + notes +
            "\n\nCPU time in ns, and bytes on the link, for each appended byte:\n\n" +
            markdown(["row", "with", *USERS, "bytes", "rounds", "failed attempts at a cut"], causes))


PARTS: dict[str, Callable[[argparse.Namespace], str]] = {"loss": loss, "promotion": promotion, "cost": cost}


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="[all]")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=ROWS, help="of cost [all]")
    parser.add_argument("--logs", nargs="+", type=int, default=list(PROMOTION_S_MAX), help="of promotion [100 1000]")
    numbers = {"round-trip-ms": (40, "of the link"), "clients": (16, "sessions that append"),
               "rate": (50_000, "appends a second, in loss and the steady rows"),
               "loss-seconds": (15.0, "of the load before the kill"), "hosts": (3, "that are promoted"),
               "log-kib": (64, "in each log that is promoted"), "runs": (3, "of each promotion"),
               "pairs": (5, "of each row of cost"), "seconds": (2.0, "of a window"), "warm": (1.0, "before a window"),
               "retain-mib": (512, "the log's retention in cost")}
    for name, (default, meaning) in numbers.items():
        parser.add_argument(f"--{name}", type=type(default), default=default, metavar="N",
                            help=f"{meaning} [{default:g}]")
    parser.add_argument("--pause", metavar="TIME", help="of the servers, such as 50ms [their default]")
    parser.add_argument("--build", default=str(Path(__file__).resolve().parents[2] / "build"),
                        help="the build directory [build]")
    parser.add_argument("--directory", default="/var/tmp", help="on a real disk [/var/tmp]")
    options = parser.parse_args()
    options.directory = os.path.abspath(options.directory)
    for name in numbers:
        if not 0 < getattr(options, name.replace("-", "_")) < float("inf"):
            parser.error(f"--{name} must be above 0")
    if options.hosts > 7 or not all(1 <= logs <= 1022 for logs in options.logs):
        parser.error("--hosts must be at most 7, and --logs 1 to 1022")
    for path in os.path.join(options.build, "bench", "logbench"), options.directory:
        if not os.path.exists(path):
            parser.error(f"{path} does not exist")
    if "cost" in options.parts and (reason := obstacle(4 * disk_bytes(options) + (1 << 30))):
        parser.error(f"{reason}: leave out the part cost")
    if "cost" in options.parts and len(os.sched_getaffinity(0)) < 2 and any("spin" in name for name in options.rows):
        parser.error("a spinning worker needs a second core: give --rows rate steady")
    return options


def run_parts() -> None:
    options = read_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        for name in options.parts:
            print(PARTS[name](options), end="\n\n", flush=True)
    except (Failed, NotUp) as error:
        sys.exit(f"standby.py: {error}")


if __name__ == "__main__":
    run_parts()
