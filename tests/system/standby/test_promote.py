#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat standby promote makes a cluster of a standby's cut (docs/internals/promotion.md)."""
import contextlib
import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import folders  # noqa: F401
from cluster import LEAT, Cluster, Node, check, must_run, run_tests, skip_unless_root, slow
from disks import Disk
from fake_store import FakeStore
from members import (MIB, Load, add_client, ask, audit, create, fill, healthy, refused, replicas, run, settings, states,
                     until)
from objects import HOST, Keeper
from promotions import (SMALL, Main, Standby, directory_of, end, following, found, is_empty, secure, segments, standby,
                        start_recovered)
from sites import issue, sealed
from test_encryption import section
from test_owners import same
from test_recover import records, recover, recover_all, reports

PROMOTE = "promote", "--main-is-off"
NUMBERS = itertools.count()


def write(node: Node, log: str, count: int, size: int = 1) -> bytes:
    data = b"".join(b"%-*d\n" % (size, number) for number in itertools.islice(NUMBERS, count))
    run(node, "append", "--log", log, data=data)
    return data


def write_mib(node: Node, log: str, mib: int) -> bytes:
    return write(node, log, 32 * mib, 32 << 10)


def refuses(node: Node, *words: object, saying: str, code: int = 1) -> None:
    text = standby(node, *words, code=code)["text"]
    check(saying in text, f"leat standby {words}: expected '{saying}' in: {text}")


def doctor_warns(node: Node) -> bool:
    done = subprocess.run([LEAT, "doctor", "--config", node.config], capture_output=True, text=True, check=False)
    return f"rm -r {directory_of(node)}" in done.stdout


def sb7_sb10_a_promotion_ends_at_the_cut_and_bans_the_old_site(cluster: Cluster) -> None:
    main, old = found(cluster), cluster.nodes[0]
    add_client(old, more=section(cluster, 2))
    create(old, "big")
    kept = write_mib(old, "big", 2)
    with following(main, 11, workers=2) as site:
        node, cut = site.node, directory_of(site.node) / "cut"
        site.catch_up()
        earlier = cut.read_bytes()
        refuses(node, *PROMOTE, saying="answers")
        write(old, "big", 20, 1000)
        site.catch_up()
        main.lose()
        end(site.followers[node])
        cut.write_bytes(earlier)  # as if the last round had not stored its cut
        site.follow(node)
        check(is_empty(node.data), "a refused promotion has written")

        same(standby(node, *PROMOTE)["lost"], [1, 2])
        until(lambda: site.followers[node].poll() is not None, "the following to end", 10)
        identity = Path(node.data, "identity").read_bytes()
        same(standby(node, *PROMOTE)["lost"], [1, 2])
        same(Path(node.data, "identity").read_bytes(), identity)
        node.start()
        until(lambda: node.ended("run 'leat recover' first"), "the node to refuse its start")
        node.process = None
        check("node 2 belongs to the old site" in recover(node, "--lost", 1, "--yes", code=1), "a client node is kept")
        recover_all([node], "1,2")
        same(list(states(node)), [11])
        check(records(node, "big") == kept, "the log does not end at the cut")
        same([path.stat().st_nlink for path in segments(node, "big")[:3]], [2, 2, 1])
        refuses(node, *PROMOTE, saying="is not empty")

        check(doctor_warns(node), "leat doctor does not mention the standby's directory")
        shutil.rmtree(directory_of(node))
        check(not doctor_warns(node), "leat doctor still warns")
        kept += write(node, "big", 3)
        node.restart()
        node.answer()
        check(records(node, "big") == kept, "the log has changed")


def sb9_sb13_status_fails_if_a_promotion_would(cluster: Cluster) -> None:
    main = found(cluster)
    run(cluster.nodes[0], "log", "create", "wide", "--segment", "1MiB", "--arena", "16MiB")
    with following(main, 11) as site:
        node, config = site.node, Path(site.node.config)
        site.catch_up()
        good = config.read_text()
        crowd = "".join(f"  - {{id: {each}, ip: 127.0.0.{each}}}\n" for each in range(101, 164))

        def fails(text: str, saying: str) -> None:
            config.write_text(text)
            done = subprocess.run([LEAT, "standby", "status", "--config", config], capture_output=True, text=True,
                                  check=False)
            check(done.returncode != 0 and saying in done.stdout + done.stderr, f"status, expected '{saying}': {done}")
            refuses(node, *PROMOTE, saying=saying)
        main.stop()
        fails(good.replace("nodes:\n", "nodes:\n  - {id: 1, ip: 127.0.0.1}\n"), "has used the ids up to 1")
        fails(good.replace("nodes:\n", "nodes:\n" + crowd), "at most 64")
        fails(good.replace("memory: {", "memory: {budget: 8MiB, "), "raise memory.budget")
        fails(good.replace("node11.crt", "node12.crt").replace("node11.key", "node12.key"), "node12.crt")
        issue(foreign := f"{cluster.dir}/foreign", cluster.uuid, 11)
        fails(good.replace(f"{cluster.dir}/node11.", f"{foreign}/node11."), "is not trusted by the CAs")
        with tempfile.TemporaryDirectory(dir="/dev/shm") as memory:
            Path(memory, "data.standby").symlink_to(directory_of(node))
            fails(good.replace(f"data_dir: {node.data}", f"data_dir: {memory}/data"), "is in memory")
        Path(node.data).mkdir()
        Path(node.data, "notes").touch()
        fails(good, "it holds notes")
        check(site.followers[node].poll() is None, "a refused promotion has ended the following")
        for words in ["promote"], [*PROMOTE, "--drill", "x"], [*PROMOTE, "more"]:
            standby(node, *words, code=2)
        refuses(node, *PROMOTE, "--dir", cluster.dir, saying="has no cut yet")
        refuses(node, "promote", "--drill", cluster.dir, saying="is not empty")
        refuses(node, "promote", "--drill", Path(node.data, "drill"), saying="lies in storage.data_dir")


def status_finds_the_damage_that_fails_a_promotion(cluster: Cluster) -> None:
    with lost_main(cluster) as (site, _):
        node = site.node
        end(site.followers[node])
        first, sealed, last = sorted(directory_of(node).glob("log-2/*.segment"))
        for path, at in (first, 100), (sealed, None), (last, 5000):
            whole = path.read_bytes()
            path.write_bytes(whole[:at] + b"damage" + whole[at + 6:] if at else b"")
            for words in ["status"], PROMOTE:
                refuses(node, *words, saying=str(path), code=5)
            path.write_bytes(whole)
        status = standby(node, "status", code=1)
        check(status["promotable"] and not status["promoted"], f"after the files are put back: {status}")


def sb7_a_drill_changes_nothing(cluster: Cluster) -> None:
    main, old, store = found(cluster), cluster.nodes[0], FakeStore()
    Keeper(old, store)
    run(old, "log", "create", "tiered", "--local-bytes", "2MiB", *SMALL)
    create(old, "big")
    tiered, big = write_mib(old, "tiered", 5), write_mib(old, "big", 3)
    until(lambda: old.now(2)["unstored_bytes"] == 0 and not segments(old, "tiered")[0].name.startswith("0" * 16),
          "the uploads")
    with following(main, 11) as site:
        site.catch_up()
        sealed = {path: path.read_bytes() for path in sorted(directory_of(site.node).glob("log-3/*.segment"))[:3]}
        objects, load, info = dict(store.objects), Load([old], rate=200), ask(old, "log", "info", "big")
        with site.drill() as node:
            check(is_empty(site.node.data), "the drill has used the real data directory")
            keeper = Keeper(node, store)
            check(records(node, "tiered") == tiered and records(node, "big") == big, "the drill lacks records")
            run(node, "log", "configure", "big", "--retention-bytes", "2MiB")
            write_mib(node, "big", 6)
            write_mib(node, "tiered", 2)
            until(lambda: ask(node, "log", "info", "big")["base"] >= 4 * MIB, "the drill's trim")
            run(node, "log", "rm", "tiered", "--yes")
            load.advances()
            check(not doctor_warns(node), "leat doctor wants a drill's standby deleted")
            refuses(site.node, "promote", "--drill", Path(node.config).parent, saying="is not empty")
            keeper.stop()
        load.stop()
        check(store.objects == objects, "the drill has changed the store")
        check(all(path.read_bytes() == data for path, data in sealed.items()), "the drill has changed the standby")
        same(states(old), {1: "active"})
        same(ask(old, "log", "info", "big"), info)
        check(records(old, "tiered") == tiered and records(old, "big") == big, "the drill has changed the main site")
        big += write(old, "big", 5)
        site.catch_up()
        main.stop()
        site.promote()
        site.cluster.ledgers = cluster.ledgers
        audit(site.node, 1)
        check(records(site.node, "big") == big, "the promotion has a drill's records, or lacks the main site's")


def sb10_no_node_of_a_drill_lacks_the_mark(cluster: Cluster) -> None:
    with following(found(cluster), 11) as site:
        site.catch_up()
        with site.drill() as node:
            for words in ["add", "127.0.0.12"], ["add", "127.0.0.12", "--client"], ["replace", 11, "127.0.0.12"]:
                refused(node, "node", *words, saying=["a drill takes no new node"])
            same(list(states(node)), [11])
            node.stop()
            shutil.rmtree(node.data)
            shutil.rmtree(Path(site.node.arena, "drill"))
            node.format()
            node.start()
            node.answer()
            check(ask(node, "status")["drill"], "a node that is formatted again is no drill")


def switch(site: Standby, ledgers: list[object]) -> None:
    """Writes to the main site, and then moves to the standby as the manual says."""
    old = site.main.cluster
    old.ledgers = site.cluster.ledgers = ledgers
    Load(old.nodes[:1], (1, 2)).stop()
    site.catch_up()
    site.main.stop()
    plan = site.promote()
    healthy(site.node)
    same({tuple(row["replicas"]) for row in plan.values()}, {tuple(node.id for node in site.cluster.nodes)})
    for node, log in itertools.product(site.cluster.nodes, (1, 2)):
        audit(node, log)


def sb9_a_switch_and_a_failback_lose_nothing(cluster: Cluster) -> None:
    main, ledgers = found(cluster), list[object]()
    fill(cluster.nodes[0], create(cluster.nodes[0], "big"), 2)
    ledgers += cluster.ledgers
    run(cluster.nodes[0], "log", "create", "window", "--retention-bytes", "2MiB", *SMALL)
    write_mib(cluster.nodes[0], "window", 5)
    until(lambda: ask(cluster.nodes[0], "log", "info", "window")["base"] > 0, "the trim")
    with following(main, 11, 12, 13) as away:
        switch(away, ledgers)
        with following(Main(away.cluster, main.authority), 14, 15, 16) as home:
            switch(home, ledgers)
            same(list(states(home.node)), [14, 15, 16])
            for path in Path(cluster.nodes[0].data).glob("w0/log-*/genesis"):
                same(Path(home.node.data, "w0", path.parent.name, path.name).read_bytes(), path.read_bytes())
            home.cluster.verify_digests()


def sb16_stopped_nodes_tell_changes_from_elections(cluster: Cluster) -> None:
    """What switch.yml compares."""
    main, old = found(cluster), cluster.nodes[0]
    for name in "fenced", "trimmed":
        create(old, name)
    write_mib(old, "trimmed", 2)
    write(old, "default", 5)
    with following(main, 11) as site:
        site.catch_up()
        end(site.followers[site.node])
        ends = {row["name"]: row["end_position"] for row in standby(site.node, "status", code=1)["cut"]["logs"]}

    def changed() -> set[str]:
        main.stop()
        plans = [recover(node, "--lost", ",".join(map(str, {1, 2, 3} - {node.id})), "--dry-run", "--json")
                 for node in cluster.nodes]
        for node in cluster.nodes:
            node.start()
        old.answer()
        healthy(old)
        return {row["name"] for plan in plans for row in json.loads(plan)["logs"]
                if row["changed_position"] > ends[row["name"]]}
    for _ in range(2):  # the second time, every log has had an election
        check(not (names := changed()), f"elections count as changes of {names}")
    run(old, "fence", "fenced", 7)
    run(old, "log", "trim", "trimmed", "--position", MIB)
    run(old, "log", "allow", "default", "everyone:read")
    check((names := changed()) == {"catalogue", "fenced", "trimmed"}, f"the changed logs: {names}")


def sb9_a_host_with_an_older_cut_catches_up(cluster: Cluster) -> None:
    main, old = found(cluster), cluster.nodes[0]
    create(old, "gone")
    data = write(old, "default", 5)
    with following(main, 11, 12, 13) as site:
        site.catch_up()
        end(site.followers[site.node])
        run(old, "log", "rm", "gone", "--yes")
        create(old, "new")
        data, new = data + write_mib(old, "default", 2), write(old, "new", 5)
        site.catch_up(*site.cluster.nodes[1:])
        main.lose()
        same({name: row["replicas"] for name, row in site.promote().items()},
             dict.fromkeys(("catalogue", "default", "new"), [12, 13]))
        until(lambda: replicas(site.node) == dict.fromkeys(("default", "new"), [11, 12, 13]), "three replicas")
        check((records(site.node, "default"), records(site.node, "new")) == (data, new), "node 11 lacks records")


def sb15_a_recovery_needs_every_host_and_no_drill(cluster: Cluster) -> None:
    main = found(cluster)
    data = write(cluster.nodes[0], "default", 5)
    with following(main, 11, 12, 13) as site:
        site.catch_up()
        main.lose()
        first, second, third = site.cluster.nodes
        drill, stale = Node(site.cluster, third.id), Path(site.cluster.dir, "drill.report")
        drill.config = standby(third, "promote", "--drill", Path(site.cluster.dir, "drill"))["config"]
        recover(drill, "--report", stale)
        for node in first, second:
            standby(node, *PROMOTE)
        paths = reports([first, second])
        for node, given, saying in [(first, [], "node 12 of the standby has no report"),
                                    (first, paths, "node 13 of the standby has no report"),
                                    (first, [*paths, stale], "drill.report is the report of a drill"),
                                    (drill, paths, "node11.report is not the report of a drill")]:
            text = recover(node, "--lost", 1, *given, "--yes", code=1)
            check(saying in text, f"expected '{saying}' in: {text}")
        text = recover(first, "--lost", "1,13,1213", *paths, "--yes", code=1)
        check("--lost has node 1213, but the standby's ids end at 13" in text, text)
        start_recovered([first, second], [1, 2, 13])  # the main site may have added node 2 after the cut
        same(records(first, "default"), data)


def sb15_hosts_with_different_histories_are_not_joined(cluster: Cluster) -> None:
    """Host 11 has the longer log, but the main site has lost its records, and acknowledged others."""
    main, old = found(cluster), cluster.nodes[0]
    healthy(old)
    old.stop()
    write(cluster.nodes[1], "default", 500)
    with following(main, 11, 12) as site:
        stale, fresh = site.cluster.nodes
        site.catch_up()
        end(*site.followers.values())
        for node in cluster.nodes[1:]:
            node.power_cut()
        recover_all([old], "2,3")
        data = write(old, "default", 5)
        shutil.rmtree(directory_of(fresh))
        site.follow(fresh)
        site.catch_up(fresh)
        main.lose()
        for node in stale, fresh:
            standby(node, *PROMOTE)
        text = recover(fresh, "--lost", "1,2,3", *reports([stale]), "--yes", code=1)
        check("nodes 11 and 12 have different histories" in text, text)
        start_recovered([fresh], [1, 11])
        same(records(fresh, "default"), data)


def a_standby_host_is_not_formatted(cluster: Cluster) -> None:
    with lost_main(cluster) as (site, _):
        done = subprocess.run([LEAT, "format", "--config", site.node.config], capture_output=True, text=True,
                              check=False)
        check(done.returncode == 1 and "leat standby promote" in done.stderr and is_empty(site.node.data), f"{done}")
        standby(site.node, *PROMOTE)
        refuses(site.node, "status", saying="was promoted already")


def sb10_guards_that_cannot_tell_refuse(cluster: Cluster) -> None:
    with lost_main(cluster) as (site, _), socket.create_server((HOST, 0)) as alive:
        node, cut, off = site.node, directory_of(site.node) / "cut", site.main.addresses[0]
        end(site.followers[node])
        refuses(node, "follow", "--from", "::1:7600", saying="in brackets", code=2)
        cut.write_bytes(sealed(cut.read_bytes().replace(off.encode(), b"::1:7600".ljust(len(off), b"\0"))))
        refuses(node, *PROMOTE, saying="cannot tell whether the main site's server at '::1:7600' is off")
        refuses(node, *PROMOTE, "--from", f"{off},no..name", saying="server at no..name is off")  # asks no name server
        refuses(node, *PROMOTE, "--from", f"{off},{HOST}:{alive.getsockname()[1]}", saying="answers")

        directory_of(node).rename(aside := Path(node.data + ".aside"))
        directory_of(node).symlink_to(directory_of(node))  # it cannot be opened
        done = subprocess.run([LEAT, "format", "--config", node.config], capture_output=True, text=True, check=False)
        check(done.returncode == 1 and "cannot tell" in done.stderr and is_empty(node.data), f"{done}")
        directory_of(node).unlink()
        aside.rename(directory_of(node))
        same(standby(node, *PROMOTE, "--from", off)["lost"], [1])


def bytes_written(node: Node, place: Path) -> int:
    """By a drill's promotion and recovery. The shell's counter includes its children."""
    script = ('"$0" standby promote --config "$1" --drill "$2" && "$0" recover --config "$2/leat.yaml" --lost 1 --yes '
              '&& cat /proc/$$/io')
    done = subprocess.run(["sh", "-c", script, LEAT, node.config, place], capture_output=True, text=True, check=False)
    counted = re.findall(r"^wchar: (\d+)", done.stdout, re.M)
    check(counted, f"{done}")
    return int(counted[0])


def fill_to(node: Node, log: str, position: int) -> None:
    """The log then ends within a record of that position."""
    size = 32 << 10
    while (count := min((position - ask(node, "tail-position", log)["position"]) // size, 2048)) > 0:
        run(node, "append", "--log", log, "--raw", "--size", size, data=b"x" * size * -(-count // 2))


def the_bytes_of_a_promotion_do_not_grow_with_sealed_segments(cluster: Cluster) -> None:
    """LEAT_SEALED_MIB is the larger log's size (128), and needs twice that of disk. The budget is meant for 4096."""
    main, old, counts = found(cluster), cluster.nodes[0], []
    run(old, "log", "create", "big", "--segment", "4MiB", "--arena", "16MiB")
    with following(main, 11) as site:
        for mib in 32, int(os.environ.get("LEAT_SEALED_MIB", 128)):
            fill_to(old, "big", (mib + 2) * MIB)
            site.await_cut(time.time_ns(), seconds=60 + mib)
            counts.append(bytes_written(site.node, Path(site.cluster.dir, f"drill{mib}")))
            print(f"# with {mib} MiB of sealed segments, a promotion writes {counts[-1]} bytes")
    check(counts[1] <= 1.1 * counts[0], f"bytes written: {counts}")


def a_thousand_logs_are_promoted(cluster: Cluster) -> None:
    """Their last blocks fill several journal records, and most have no file."""
    main, old = found(cluster), cluster.nodes[0]
    run(old, "topic", "create", "t", "--partitions", 1024, *SMALL)
    lines = [b"%d:%-900d\n" % (number, number) for number in range(2000)]
    run(old, "append", "--topic", "t", "--key-separator", ":", data=b"".join(lines))
    with following(main, 11, workers=2) as site:
        site.catch_up()
        main.lose()
        secure(site.node, cluster.dir, workers=1)
        refuses(site.node, *PROMOTE, saying="more than 1024 logs")
        secure(site.node, cluster.dir, workers=1, journal="64MiB")
        counts = Path(site.cluster.dir, "flushes")
        standby(site.node, *PROMOTE, enter=["strace", "-f", "--seccomp-bpf", "-e", "trace=fsync", "-o", str(counts)])
        site.promote()
        flushes, writes = counts.read_text().count("fsync("), site.node.answer()["disk"]["journal_writes"]
        print(f"# {flushes} flushes in the promotion, and {writes} journal writes until the plan is applied")
        has_syncfs = must_run("stat", "-f", "-c", "%T", site.cluster.dir).stdout.strip() in ("ext2/ext3", "xfs")
        # The logs' elections share writes as the scheduler allows. A write for each log's frame would exceed this.
        check((flushes < 50 or not has_syncfs) and writes < 768, "the flushes or the writes grow with the logs")
        same(sorted(map(int, run(site.node, "tail", "--topic", "t", "--from", 0).stdout.split())), list(range(2000)))


def crash(node: Node, file_bytes: int) -> None:
    """The kernel ends the promotion when a file would grow beyond that."""
    same(standby(node, *PROMOTE, code=-25, enter=["prlimit", f"--fsize={file_bytes}", "--core=0"]), None)
    check(not Path(node.data, "identity").exists() and not is_empty(node.data), "the promotion was not interrupted")


@contextlib.contextmanager
def lost_main(cluster: Cluster) -> Iterator[tuple[Standby, bytes]]:
    """Yields a standby whose main site is lost, and the records of its log `big`."""
    main = found(cluster)
    create(cluster.nodes[0], "big")
    data = write_mib(cluster.nodes[0], "big", 2)
    with following(main, 11) as site:
        site.catch_up()
        main.lose()
        yield site, data


def a_failed_promotion_can_be_repeated(cluster: Cluster) -> None:
    with lost_main(cluster) as (site, data):
        node = site.node
        for file_bytes in 4096, MIB // 2, 4 * MIB:  # in the vote slots, a segment and the journal
            crash(node, file_bytes)
        node.start()
        until(lambda: node.ended("run 'leat standby promote' again"), "the node to refuse its start")
        node.process = None
        _, sealed, last = sorted(directory_of(node).glob("log-2/*.segment"))
        whole = last.read_bytes()
        last.write_bytes(whole[:5000] + b"damage" + whole[5006:])
        refuses(node, *PROMOTE, saying=f"{last} is damaged", code=5)
        last.write_bytes(whole)
        sealed.rename(aside := Path(site.cluster.dir, "aside"))
        refuses(node, *PROMOTE, saying=f"{sealed} is missing", code=5)
        aside.rename(sealed)
        site.promote()
        check(records(node, "big") == data, "the log has changed")

        node.stop()
        Path(node.data, "identity").unlink()
        refuses(node, *PROMOTE, saying="is not empty")  # it is not taken for an interrupted promotion


def a_peer_repairs_a_damaged_sealed_segment(cluster: Cluster) -> None:
    main = found(cluster)
    data = write_mib(cluster.nodes[0], "default", 3)
    with following(main, 11, 12, 13) as site:
        site.catch_up()
        node = site.node
        end(site.followers[node])
        with open(sorted(directory_of(node).glob("log-1/*.segment"))[1], "r+b") as file:
            file.seek(5000)
            file.write(b"damage")
        main.lose()  # or the follower would repair it
        site.follow(node)
        until(lambda: "is damaged" in str(standby(node, "status", code=None)), "the follower to find the damage")
        refuses(node, *PROMOTE, saying="is damaged", code=5)
        done = must_run(LEAT, "standby", *PROMOTE, "--accept-damage", "--config", node.config)
        check("is damaged" in done.stderr, "no warning")
        site.promote()
        until(lambda: run(node, "tail", "--from", 0, code=None).stdout == data, "the repair")


def a_host_with_an_older_cut_repairs_the_only_voter(cluster: Cluster) -> None:
    main = found(cluster)
    data = write_mib(cluster.nodes[0], "default", 3)
    with following(main, 11, 12, 13) as site:
        site.catch_up()
        node, *others = site.cluster.nodes
        end(*(site.followers[other] for other in others))
        data += write(cluster.nodes[0], "default", 5)
        site.catch_up(node)
        main.lose()
        with open(sorted(directory_of(node).glob("log-1/*.segment"))[1], "r+b") as file:
            file.seek(5000)
            file.write(b"damage")
        for each in site.cluster.nodes:
            standby(each, *PROMOTE, "--accept-damage")
        paths = reports(site.cluster.nodes)
        for each in site.cluster.nodes:
            recover(each, "--lost", "1,2,3", *paths, "--yes")
        node.start()
        until(lambda: node.says("log 1: configuration 2: voters 11,"), "the log's forced configuration")
        node.restart()
        until(lambda: node.says("no peer has a copy"), "the only voter to find the damage")
        for other in others:
            other.start()
        until(lambda: run(node, "tail", "--from", 0, code=None).stdout == data, "the repair")


def a_promotion_on_a_full_disk_can_be_repeated(cluster: Cluster) -> None:
    """The data directory is a file system of its own, so the sealed segments are copied."""
    skip_unless_root("for a loop device")
    with lost_main(cluster) as (site, data):
        node = site.node
        secure(node, cluster.dir, data=f"{node.data}/data")
        promote = *PROMOTE, "--dir", directory_of(node)
        with contextlib.closing(Disk(site.cluster, node, 96 * MIB)) as disk:
            disk.fill(leave=20 * MIB)
            refuses(node, *promote, saying="same file system")
            disk.make_room()
            standby(node, *promote, code=-25, enter=["prlimit", f"--fsize={4 * MIB}", "--core=0"])
            disk.fill()
            refuses(node, *promote, saying="no space for")
            check(is_empty(f"{node.data}/data"), "a failed promotion has left files")
            disk.make_room()
            standby(node, *promote)
            recover_all([node], "1")
            check(records(node, "big") == data, "the log has changed")
            node.stop()


TESTS = [
    (slow("sb7 sb10 a promotion ends at the cut and bans the old site"),
     sb7_sb10_a_promotion_ends_at_the_cut_and_bans_the_old_site, settings(1)),
    ("sb9 sb13 status fails if a promotion would", sb9_sb13_status_fails_if_a_promotion_would, settings(1)),
    ("status finds the damage that fails a promotion", status_finds_the_damage_that_fails_a_promotion, settings(1)),
    (slow("sb10 no node of a drill lacks the mark"), sb10_no_node_of_a_drill_lacks_the_mark, settings(1)),
    (slow("sb7 a drill changes nothing"), sb7_a_drill_changes_nothing, settings(1)),
    (slow("sb9 a switch and a failback lose nothing"), sb9_a_switch_and_a_failback_lose_nothing, settings(3)),
    ("sb16 stopped nodes tell changes from elections", sb16_stopped_nodes_tell_changes_from_elections, settings(3)),
    (slow("sb9 a host with an older cut catches up"), sb9_a_host_with_an_older_cut_catches_up, settings(3)),
    (slow("sb15 a recovery needs every host and no drill"), sb15_a_recovery_needs_every_host_and_no_drill, settings(1)),
    (slow("sb15 hosts with different histories are not joined"), sb15_hosts_with_different_histories_are_not_joined,
     settings(3)),
    ("sb10 guards that cannot tell refuse", sb10_guards_that_cannot_tell_refuse, settings(1)),
    (slow("a standby host is not formatted"), a_standby_host_is_not_formatted, settings(1)),
    (slow("the bytes of a promotion do not grow with sealed segments"),
     the_bytes_of_a_promotion_do_not_grow_with_sealed_segments, settings(1)),
    (slow("a thousand logs are promoted"), a_thousand_logs_are_promoted, settings(1, workers=2)),
    (slow("a failed promotion can be repeated"), a_failed_promotion_can_be_repeated, settings(1)),
    (slow("a peer repairs a damaged sealed segment"), a_peer_repairs_a_damaged_sealed_segment, settings(3)),
    (slow("a host with an older cut repairs the only voter"), a_host_with_an_older_cut_repairs_the_only_voter,
     settings(3)),
    (slow("a promotion on a full disk can be repeated"), a_promotion_on_a_full_disk_can_be_repeated, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
