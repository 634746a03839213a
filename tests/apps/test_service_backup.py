# SPDX-License-Identifier: Apache-2.0
"""leat backup and leat restore carry a service whole."""
import contextlib
import functools
import glob
import os
import shutil
import subprocess
import sys
from typing import Any

from test_service_guard import ADMIN, CALLER, USERS, create
from test_service_cli import call, info, replay, serve, stop
from brokers import equal, nodes
from cluster import LEAT, Cluster, Node, as_user, check, run_tests, skip_unless_root, slow
from members import ask, placement, refused, run, until
from test_topics import records

LOAD = "import time\nwhile True: print(('1'.ljust(8000) + '\\n') * 20, end='', flush=True); time.sleep(0.02)"


def contents(node: Node, *parts: str) -> list[Any]:
    return [row | {"position": 0} for part in parts for row in records(node, "--log", f"s.{part}.0")]


def restore(node: Node, *words: object) -> None:
    run(node, "service", "rm", "s", "-y")
    run(node, "restore", *words)


def a_service_is_restored_whole(cluster: Cluster) -> None:
    skip_unless_root()
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    os.chmod(cluster.dir, 0o755)
    run(node, "service", "create", "s", "--segment", "4MiB", "--allow", f"user:{CALLER}:call", "--retention-age", "1d",
        "--size-limit", "64MiB", enter=as_user(ADMIN))
    process = serve(node)
    call(node, 13, enter=as_user(CALLER))
    run(node, "backup", dest, "--service", "s")
    run(node, "service", "snapshot", "s")
    call(node, 2, enter=as_user(ADMIN))
    stop(process)
    before = info(node), contents(node, "in", "out", "snap", "ctl")
    equal(len(ask(node, "backup", dest, "--log", "s.out.0")["logs"]), 8)
    node.stop()
    equal(replay(node, "--backup", dest)["equal"], before[0]["outputs"])
    equal(replay(node, "--backup", dest, flaw="differs", code=1)["replayed"]["data"], "14")
    equal(glob.glob(os.path.join(cluster.dir, "leat-replay-*")), [])
    with contextlib.closing(Cluster(**nodes(1))) as other:
        node = other.start()
        run(node, "restore", dest)
        equal((info(node), contents(node, "in", "out", "snap", "ctl")), before)
        refused(node, "append", "--topic", "s.out", data=b"x", saying=["belongs to a service"])
        serve(node)
        equal(call(node, 1), "16\n")


def format_6_restores(cluster: Cluster) -> None:
    node = cluster.start()
    shutil.unpack_archive(os.path.join(os.path.dirname(__file__), "../compat/backup6/service.tar.xz"), cluster.dir)
    run(node, "restore", os.path.join(cluster.dir, "backup"))
    state = info(node)
    equal(replay(node)["equal"], state["outputs"])
    replay(node, "--from-snapshot", state["snapshots"][0]["offset"])
    serve(node)
    equal(call(node, 1), "13\n")


def an_earlier_time_is_restored(cluster: Cluster) -> None:
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    create(node)
    process, times, snapshots = serve(node), [], []
    for _ in range(3):
        call(node, 1)
        times.append("%d.%09d" % divmod(contents(node, "in")[-1]["time_ns"], 10**9))
        snapshots.append(ask(node, "service", "snapshot", "s")["offset"])
    for kept in 1, 0:  # the second backup is that of a restored service
        stop(process)
        run(node, "backup", f"{dest}{kept}")
        restore(node, f"{dest}{kept}", "--service", "s", "--until", times[kept])
        run(node, "restore", f"{dest}{kept}", "--service", "s", "--until", times[kept])
        equal([row["offset"] for row in info(node)["snapshots"]], snapshots[:kept])
        process = serve(node)
        equal(call(node, 10), f"{11 + kept}\n")
        run(node, "health")
    run(node, "service", "rm", "s", "-y")
    create(node)
    refused(node, "restore", f"{dest}0", saying=["another service"])


def commands_that_were_not_copied(cluster: Cluster) -> None:
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    other = cluster.follower()
    create(node)
    run(node, "log", "move", "s.in.0", "--to", other.id, "--fewer-replicas")
    process = serve(node)
    call(node, 1)
    run(node, "backup", dest)
    call(node, 2)
    run(node, "service", "snapshot", "s")
    stop(process)
    other.stop()
    check(b"'s.in.0' was not copied" in run(node, "backup", dest, code=None).stderr, "the commands were copied")
    other.start()
    run(node, "service", "rm", "s", "-y")
    run(node, "restore", dest, "--service", "s", code=5)
    serve(node)
    equal((call(node, 10), info(node)["snapshots"]), ("11\n", []))


def backups_under_load(uid: int, cluster: Cluster) -> None:
    """An ordinary user's backup has neither a cut nor a hold."""
    skip_unless_root()
    node, dest = cluster.start(), os.path.join(cluster.dir, "backup")
    os.chmod(cluster.dir, 0o777)
    create(node, "s", "--retention-bytes", "4MiB", "--snapshot-bytes", "2MiB", "--allow", f"user:{CALLER}:read")
    processes = [serve(each) for each in cluster.nodes[:2]]
    source = subprocess.Popen([sys.executable, "-c", LOAD], stdout=subprocess.PIPE)
    writer = subprocess.Popen([LEAT, "append", "--topic", "s.in", "-q", "--socket", node.socket], stdin=source.stdout)
    cluster.helpers += [source, writer]
    logs, runs = [placement(node, f"s.{part}.0")["id"] for part in ("in", "snap")], 4
    for _ in range(runs):
        bases = {log: node.now(log)["base"] for log in logs}
        until(lambda bases=bases: all(node.now(log)["base"] > base for log, base in bases.items()), "trims")
        run(node, "backup", dest, "--service", "s", enter=as_user(uid))
    source.kill()
    writer.wait()
    for process in processes:
        stop(process)
    run(node, "backup", "--verify", dest)
    check(replay(node, "--backup", dest)["equal"] > 0, "nothing was compared")
    for number in range(1, runs + 1):
        restore(node, dest, "--run", number)
        state = info(node)
        check(state["outputs"] <= state["commands"], f"{state}")
        for snapshot in state["snapshots"][-2:]:
            replay(node, "--from-snapshot", snapshot["offset"])
        process = serve(node)
        equal(int(call(node, 1)), state["commands"] + 1)
        equal(info(node)["problems"], [])
        stop(process)


if __name__ == "__main__":
    sys.exit(run_tests([
        ("a service is restored whole", a_service_is_restored_whole, nodes(1, more=USERS)),
        ("backup format 6 restores", format_6_restores, nodes(1)),
        (slow("an earlier time is restored"), an_earlier_time_is_restored, nodes(1)),
        (slow("commands that were not copied"), commands_that_were_not_copied, nodes(3)),
        (slow("backups under load"), functools.partial(backups_under_load, 0), nodes(3)),
        (slow("backups without a cut"), functools.partial(backups_under_load, CALLER), nodes(3, more=USERS))]))
