#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Can a standby take over? status, /health, the metrics and promote give one answer, and it is true."""
import contextlib
import fcntl
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import folders  # noqa: F401
import promotions
import tap
from cluster import Cluster, Node, check, run_tests, skip_unless_root, slow
from disks import Disk
from members import MIB, ask, create, run, settings, until
from objects import exchange
from promotions import Standby, directory_of, end, following, secure, standby, start_recovered
from sites import FRAMES, TIME_AT, Gate, Host, Server, found, issue, patched, sealed
from test_backup import append_mib, trim_all
from test_follow import flip
from test_owners import same
from test_promote import PROMOTE, lost_main, refuses, write, write_mib
from test_recover import records, recover, reports


def names(verdict: Any) -> list[str]:
    return [row["fault"] for row in verdict["faults"]]


def all_say(host: Host, *faults: str) -> None:
    """Waits for the follower, which learns of a fault up to a second after status."""
    def agrees() -> bool:
        status = host.status()
        code, _, health = exchange(host.metrics_port, "GET", "/health")
        metrics = exchange(host.metrics_port, "GET", "/metrics")[2].decode()
        return bool((code == 200) == (not faults) == ("\nleat_standby_ready 1\n" in metrics) and list(faults) ==
                    re.findall(r"^([a-z-]+): ", health.decode(), re.M) ==
                    re.findall(r'^leat_standby_fault{fault="(.*)"} 1', metrics, re.M) == names(status))
    try:
        until(agrees, f"all to name the faults {faults}", 20)
    except Exception as error:
        error.add_note(f"{exchange(host.metrics_port, 'GET', '/health')[2]!r}\n{host.status()['faults']}")
        raise
    same(host.status(code=5 if "damage" in faults else 1 if faults else 0)["ready"], not faults)


def sb13_all_show_one_verdict(cluster: Cluster) -> None:
    """The follower has no scrub, so it knows only of the damage that others find."""
    node = found(cluster)
    gate, host = Gate(server := Server(node)), Host(cluster)
    good = host.config.read_text().replace("storage: {", "storage: {scrub: 0, ")
    host.config.write_text(good)
    append_mib(node, "default", 1)
    row = host.follow(gate).catch_up()["default"]
    whole, files = host.content(row), sorted(host.dir.glob("log-1/*.segment"))
    all_say(host)

    issue(foreign := f"{cluster.dir}/foreign", cluster.uuid, 101)
    changed = good.replace("nodes: [", "nodes: [{id: 1, ip: 127.0.0.2}, ")
    host.config.write_text(re.sub(r"[^ ]*(/ca.crt|/node101.crt|/node101.key)", foreign + r"\1", changed))
    all_say(host, "host", "trust")
    host.config.write_text(re.sub(r"(id: 101, ip: )[\d.]+", r"\g<1>192.0.2.1", good))
    all_say(host, "host")
    check("no address of this host" in host.status()["faults"][0]["text"], "the address is not named")
    host.config.write_text(good)

    gate.on(FRAMES, lambda body: None)  # no repair succeeds
    for path in files:
        flip(path, 1000)
    all_say(host, "damage")
    host.kill()
    flip(host.dir / "cut", 100)
    same(names(host.status(code=5))[:2], ["damage", "stopped"])
    host.follow(server)
    until(lambda: host.metric("repairs_total") == len(files) == 2, "both repairs")
    all_say(host)
    check(host.content(row) == whole, "the repaired files")

    server.stop()
    host.kill()
    (host.dir / "cut").write_bytes(sealed(patched(host.stored(), TIME_AT, "<Q", time.time_ns() - 60 * 10**9)))
    host.follow(server)  # it gives the copy that time too
    all_say(host, "old")
    host.kill()
    flip(host.dir / "cut", 100)
    verdict = host.status(code=1)
    check(verdict["promotable"] and names(verdict) == ["stopped", "old"], verdict)
    same(names(standby(host, *PROMOTE)), ["stopped", "old"])


def sb18_a_host_notes_the_damage_that_it_would_pass_on(cluster: Cluster) -> None:
    """Nobody runs status before the repair."""
    node = found(cluster)
    first, second = Host(cluster), Host(cluster, 102)
    first.config.write_text(first.config.read_text().replace("storage: {", "storage: {scrub: 0, "))
    append_mib(node, "default", 1)
    first.follow(Server(node), options=("--interval", "50ms", "--listen", first.address, "--allow", 102)).catch_up()
    sealed_file, last = sorted(first.dir.glob("log-1/*.segment"))
    flip(sealed_file, 1000)
    second.follow(first).catch_up()
    last.unlink()
    run(node, "append", data=b"more\n")
    same(second.catch_up()["default"]["next_offset"], ask(node, "log", "info", "default")["next_offset"])
    same(first.metric("repairs_total"), 2)


def sb3_the_follower_keeps_the_room_of_a_promotion(cluster: Cluster) -> None:
    skip_unless_root("for a loop device")
    node = found(cluster)
    server, host = Server(node), Host(cluster)
    with contextlib.closing(Disk(cluster, Node(cluster, 101), 96 * MIB)) as disk:
        disk.fill(leave=42 * MIB)
        host.config.write_text(host.config.read_text().replace(disk.place, f"{disk.place}/data"))
        host.dir = Path(disk.place, "data.standby")
        append_mib(node, "default", 5)
        host.follow(server).catch_up()
        host.stop()
        append_mib(node, "default", 4)
        host.follow(server).is_delayed("free for a promotion")
        check(disk.left() > 34 * MIB and host.status()["promotable"], f"{disk.left()} bytes are left")
        run(node, "log", "trim", "default", "--position", 4 * MIB)
        same(host.catch_up()["default"]["start_position"], 4 * MIB)
        disk.fill(leave=20 * MIB)
        all_say(host, "room")
        disk.make_room()
        trim_all(node, "default")
        all_say(host)
        host.stop()


def sb19_hosts_that_distrust_each_other_are_not_joined(cluster: Cluster) -> None:
    main = promotions.found(cluster)
    data = write(cluster.nodes[0], "default", 5)
    with following(main, 11, 12) as site:
        site.catch_up()
        first, second = site.cluster.nodes
        issue(new := f"{cluster.dir}/new", cluster.uuid, 11, 12)
        end(site.followers[first])
        secure(first, new)
        site.follow(first)
        until(lambda: "not signed by a CA" in standby(first, "status", code=1)["text"], "the refusal")
        main.lose()
        check("trust" in names(standby(first, *PROMOTE)), "promote hides the fault")
        standby(second, *PROMOTE)
        paths = reports([first, second])
        for node, other in (first, second), (second, first):
            text = recover(node, "--lost", 1, *paths, "--yes", code=1)
            check(f"node {node.id} would refuse node {other.id}" in text, text)
        secure(second, new)  # the old CA's key may be lost with the main site
        start_recovered([first, second], [1])
        same(records(second, "default"), data)


@contextlib.contextmanager
def drill(site: Standby, *options: str) -> Iterator[list[Node]]:
    """Of all hosts, beside their copies."""
    nodes = [Node(site.cluster, host.id) for host in site.cluster.nodes]
    made = [standby(host, "promote", "--drill", host.data + ".drill", *options) for host in site.cluster.nodes]
    for node, each in zip(nodes, made):
        node.config, node.socket, node.data = each["config"], each["socket"], each["data_dir"]
    try:
        start_recovered(nodes, made[0]["lost"])
        yield nodes
    finally:
        for node in nodes:
            if node.process:
                node.end()
    for each in made:
        shutil.rmtree(Path(each["config"]).parent)
        shutil.rmtree(each["arena_dir"])


def one_damaged_segment_leaves_the_rest(cluster: Cluster) -> None:
    """The main site is lost, and the standby has one host."""
    with lost_main(cluster) as (site, data):
        host, lines = site.node, data.splitlines(keepends=True)
        end(site.followers[host])
        first, middle, last = sorted(directory_of(host).glob("log-2/*.segment"))
        for path, at in (last, 40000), (last, None), (middle, None), (first, 100):
            whole = path.read_bytes()
            flip(path, at) if at else path.unlink()
            refuses(host, "promote", "--drill", host.data + ".drill", saying="add --accept-damage", code=5)
            with drill(site, "--accept-damage") as (node,):
                if path == last:
                    kept = records(node, "big")
                    check(data.startswith(kept) and len(data) - MIB // 4 < len(kept) < len(data), len(kept))
                    kept += write(node, "big", 3)
                    check(records(node, "big") == kept, "the shortened log takes no appends")
                else:
                    same(run(node, "tail", "big", "--from", len(lines) - 1).stdout, lines[-1])
                    done = run(node, "tail", "big", "--from", 0, "--timeout", 1, code=None)
                    check(done.returncode != 0 and data.startswith(done.stdout), "a reader skips the damage")
            path.write_bytes(whole)
        flip(next(directory_of(host).glob("log-0/*.segment")), 100)
        refuses(host, *PROMOTE, "--accept-damage", saying="without log 0", code=5)


def promote_reads_what_status_leaves(cluster: Cluster) -> None:
    main, old = promotions.found(cluster), cluster.nodes[0]
    run(old, "log", "create", "big", "--segment", "32MiB")
    for _ in range(10):
        append_mib(old, "big", 30)
    with following(main, 11) as site:
        site.catch_up()
        main.lose()
        end(site.followers[host := site.node])
        flip(min(directory_of(host).glob("log-2/*.segment")), MIB)
        verdict = standby(host, "status", code=1)
        check(verdict["promotable"] and verdict["cut"]["unread_bytes"] > 0, verdict)
        refuses(host, *PROMOTE, saying="add --accept-damage", code=5)
        check("damage" in names(standby(host, "status", code=5)), "the finding is forgotten")


def a_drill_needs_memory_and_a_disk_that_writes(cluster: Cluster) -> None:
    skip_unless_root("to mount file systems")
    with lost_main(cluster) as (site, _), contextlib.ExitStack() as stack:
        host, small, frozen = site.node, Path(cluster.dir, "small"), Path(cluster.dir, "frozen")
        for place, options in (small, ["-t", "tmpfs", "-o", "size=2M", "small"]), (frozen, ["-Br", frozen]):
            place.mkdir()
            subprocess.run(["mount", *options, place], check=True)
            stack.callback(subprocess.run, ["umount", place], check=True)
        good = Path(host.config).read_text()
        Path(host.config).write_text(re.sub(r"(arena_dir: )[^\s,}]+", rf"\1{small}/missing", good))
        same(standby(host, "status", code=1)["promotable"], False)
        refuses(host, "promote", "--drill", host.data + ".drill", saying="MiB of memory")
        Path(host.config).write_text(good.replace(host.data, f"{frozen}/data"))
        refuses(host, "status", "--dir", directory_of(host), saying="read-only file system")


def a_peer_supplies_what_a_damaged_host_lacks(cluster: Cluster) -> None:
    main, old = promotions.found(cluster), cluster.nodes[0]
    create(old, "small")
    data = {"default": write_mib(old, "default", 1), "small": write(old, "small", 5)}
    with following(main, 11, 12) as site:
        site.catch_up()
        main.lose()
        flip(sorted(directory_of(site.node).glob("log-1/*.segment"))[-1], 1000)
        flip(next(directory_of(site.node).glob("log-2/*.segment")), 100)  # nothing is left of this one
        with drill(site, "--accept-damage") as nodes:
            check(all(records(node, log) == data[log] for node in nodes for log in data), "records are lost")


class Faults:
    """Each fault returns its cure. The follower must cure damage by itself."""

    def __init__(self, site: Standby, draw: random.Random, disk: Disk | None) -> None:
        self.site, self.draw, self.disk = site, draw, disk
        self.all: list[Callable[[Node], Callable[[], object] | None]] = [
            self.flipped_segment, self.lost_segment, self.short_segment, self.flipped_file, self.dead_follower,
            self.frozen_follower, self.foreign_authority, self.small_memory, self.stray_file]
        self.all += [self.full_disk] if disk else []
        self.foreign = f"{site.cluster.dir}/foreign"
        issue(self.foreign, site.cluster.uuid, *(host.id for host in site.cluster.nodes))

    def segment(self, host: Node) -> tuple[Path, int]:
        """One of the cut's, and how much of it the cut has."""
        row = self.draw.choice(standby(host, "status", code=None)["cut"]["logs"])
        base = self.draw.randrange(row["start_position"], row["end_position"], MIB)
        return directory_of(host) / f"log-{row['log']}/{base:016x}.segment", min(MIB, row["end_position"] - base)

    def flipped_segment(self, host: Node) -> None:
        path, size = self.segment(host)
        with contextlib.suppress(FileNotFoundError, IndexError):  # after the other fault
            flip(path, self.draw.randrange(size))

    def lost_segment(self, host: Node) -> None:
        self.segment(host)[0].unlink(missing_ok=True)

    def short_segment(self, host: Node) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.truncate(self.segment(host)[0], self.draw.randrange(MIB))

    def flipped_file(self, host: Node) -> None:
        flip(directory_of(host) / self.draw.choice(["cut", "cut.copy", "state"]), self.draw.randrange(2000))

    def dead_follower(self, host: Node) -> Callable[[], object]:
        end(self.site.followers[host])
        return lambda: self.site.follow(host)

    def frozen_follower(self, host: Node) -> Callable[[], object]:
        follower = self.site.followers[host]
        pin = os.open(directory_of(host), os.O_RDONLY)
        fcntl.flock(pin, fcntl.LOCK_SH)  # or it could stop within a sweep, for which status waits
        follower.send_signal(signal.SIGSTOP)
        if follower.poll() is None:
            os.waitid(os.P_PID, follower.pid, os.WSTOPPED)
        os.close(pin)
        return lambda: follower.send_signal(signal.SIGCONT)

    def configure(self, host: Node, authority: str, **changes: object) -> Callable[[], object]:
        secure(host, authority, data=host.data, **changes)
        return lambda: secure(host, self.site.main.authority, data=host.data)

    def foreign_authority(self, host: Node) -> Callable[[], object]:
        return self.configure(host, self.foreign)

    def small_memory(self, host: Node) -> Callable[[], object]:
        return self.configure(host, self.site.main.authority, budget=f"{self.draw.randrange(3, 16)}MiB")

    def stray_file(self, host: Node) -> Callable[[], object]:
        Path(host.data).mkdir(exist_ok=True)
        Path(host.data, "notes").touch()
        return Path(host.data, "notes").unlink

    def full_disk(self, _: Node) -> Callable[[], object]:
        """About as much is left as a promotion needs."""
        assert self.disk
        self.disk.fill(leave=self.draw.randrange(34 * MIB, 39 * MIB))
        return self.disk.make_room


def random_faults(cluster: Cluster, seed: int, steps: int, ids: Sequence[int], has_disk: bool = False) -> None:
    """Each step appends, draws one or two faults, and cures them. The verdict is taken before and after the cure."""
    draw, main, old = random.Random(seed), promotions.found(cluster), cluster.nodes[0]
    create(old, "big")
    data, verdicts = {"default": write(old, "default", 5), "big": write_mib(old, "big", 1)}, []

    def is_good() -> bool:
        verdicts[:] = [standby(host, "status", code=None) for host in site.cluster.nodes]
        return all(verdict["ready"] for verdict in verdicts)

    def serves_the_cut() -> None:
        with drill(site) as nodes:
            for row in (row for verdict in verdicts for row in verdict["cut"]["logs"] if row["log"] != 0):
                for served in (records(node, row["name"]) for node in nodes):
                    count = served.count(b"\n")
                    check(data[row["name"]].startswith(served) and count >= row["next_offset"],
                          f"the drill serves {count} records of {row}")

    with following(main, *ids) as site, contextlib.ExitStack() as stack:
        disk = stack.enter_context(contextlib.closing(Disk(site.cluster, site.node, 96 * MIB))) if has_disk else None
        if disk:
            end(site.followers[site.node])
            site.node.data += "/data"
            secure(site.node, main.authority, data=site.node.data)
            site.follow(site.node)
            stack.callback(lambda: end(site.followers[site.node]))
        faults = Faults(site, draw, disk)
        site.catch_up()
        for step in range(steps):
            log = draw.choice(list(data))
            data[log] += write(old, log, draw.randrange(1, 20), draw.choice([10, 30000]))
            drawn = draw.sample(faults.all, draw.choice([1, 1, 2]))
            drawn.sort(key=lambda fault: fault == faults.dead_follower)  # it restarts with the cured configuration
            cures = [fault(draw.choice(site.cluster.nodes)) for fault in drawn]
            is_good_in_spite = is_good()
            print(f"# step {step}: {[fault.__name__ for fault in drawn]}: {[names(each) for each in verdicts]}")
            if is_good_in_spite:
                serves_the_cut()
            for cure in filter(None, cures):
                cure()
            until(is_good, "a good verdict after the cure")
            site.catch_up()  # both files of the cut are whole again
            check(is_good(), f"the verdict has not stayed good: {verdicts}")
            serves_the_cut()


TESTS = [
    ("sb13 all show one verdict", sb13_all_show_one_verdict, settings(1)),
    (slow("sb18 a host notes the damage that it would pass on"), sb18_a_host_notes_the_damage_that_it_would_pass_on,
     settings(1)),
    (slow("sb3 the follower keeps the room of a promotion"), sb3_the_follower_keeps_the_room_of_a_promotion,
     settings(1)),
    (slow("sb19 hosts that distrust each other are not joined"), sb19_hosts_that_distrust_each_other_are_not_joined,
     settings(1)),
    (slow("one damaged segment leaves the rest"), one_damaged_segment_leaves_the_rest, settings(1)),
    (slow("promote reads what status leaves"), promote_reads_what_status_leaves, settings(1)),
    (slow("a drill needs memory and a disk that writes"), a_drill_needs_memory_and_a_disk_that_writes, settings(1)),
    (slow("a peer supplies what a damaged host lacks"), a_peer_supplies_what_a_damaged_host_lacks, settings(1)),
    ("a good verdict holds after a few faults", lambda cluster: random_faults(cluster, 1, 2, [11]), settings(1)),
    (slow("a good verdict holds after random faults of one host"),
     lambda cluster: random_faults(cluster, tap.fresh_seed(), 16, [11], has_disk=os.geteuid() == 0), settings(1)),
    (slow("a good verdict holds after random faults of three hosts"),
     lambda cluster: random_faults(cluster, tap.fresh_seed(), 4, [11, 12, 13]), settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
