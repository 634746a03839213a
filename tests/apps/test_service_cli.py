# SPDX-License-Identifier: Apache-2.0
"""leat service, and services in leat health and the metrics. adder.c is the service."""
import json
import os
import re
import subprocess
import sys
import urllib.request
from typing import Any

from test_service_guard import ADMIN, CALLER, USERS, create
from brokers import equal, nodes
from cluster import (BUILD, PATIENCE, Cluster, Node, as_user, check, must_run, read_file,
                     run_tests, skip_unless_root, slow)
from disks import Disks
from fake_store import FakeStore
from gateways import free_port
from members import MIB, ask, placement, refused, run, spawn, until
from objects import Keeper

ADDER = os.path.join(BUILD, "tests", "apps", "service_adder")
ALERTS = os.path.join(os.path.dirname(__file__), "..", "..", "deploy", "monitoring", "service-alerts.yml")


def info(node: Node) -> Any:
    return ask(node, "service", "info", "s")


def call(node: Node, *words: object, **options: Any) -> str:
    return str(run(node, "service", "call", "s", *words, **options).stdout.decode())


def serve(node: Node, *words: str, uid: int = 0) -> subprocess.Popen[bytes]:
    process = subprocess.Popen([*(as_user(uid) if uid else []), ADDER, "s", *words],
                               env={**os.environ, "LEAT_SOCKET": node.socket})
    node.cluster.helpers.append(process)
    until(lambda: any(row["pid"] == process.pid and row["role"] != "loading" for row in info(node)["processes"]),
          "the process to serve")
    return process


def stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    equal(process.wait(30 * PATIENCE), 0)


def replay(node: Node, *words: object, flaw: str = "", code: int = 0) -> Any:
    done = subprocess.run([os.path.join(BUILD, "tools", "leat"), "service", "replay", "s", "--json", "--socket",
                           node.socket, *map(str, words), "--", ADDER, "s", flaw, "2"], capture_output=True,
                          env={**os.environ, "TMPDIR": node.cluster.dir}, timeout=120 * PATIENCE, check=False)
    check(done.returncode == code, f"{done}")
    return json.loads(done.stdout)


def problem(node: Node, word: str) -> Any:
    found = until(lambda: [row for row in ask(node, "health", code=None)["services"] if row["problem"] == word], word)
    check(re.search(f"^{word} +service s: ", run(node, "health", code=1).stdout.decode(), re.M), "the line of health")
    return found[0]


def a_service_lives(cluster: Cluster) -> None:
    node = cluster.start()
    create(node, "s", "--retention-age", "1h", "--output-retention-bytes", "8MiB")
    run(node, "service", "configure", "s", "--snapshot-bytes", "1GiB", "--output-retention-age", "1m")
    wanted = {"state": "stopped", "retention_ns": 3600 * 10**9, "snapshot_bytes": 1 << 30,
              "output_retention_bytes": 8 * MIB, "output_retention_ns": 60 * 10**9}
    check(wanted.items() <= info(node).items(), f"{info(node)}")
    refused(node, "service", "snapshot", "s", saying=["no process"])
    old = serve(node)
    equal([call(node, 5), call(node, data=b"13\n2"), call(node, "--raw", data=b"1\n1")], ["5\n", "18\n20\n", "21"])
    refused(node, "service", "call", "s", data=b"x\n1\n", saying=["rejected: not a number"])
    refused(node, "service", "call", "s", data=b"1" * MIB, saying=["not sent"])
    snapshot = ask(node, "service", "snapshot", "s")["offset"]
    refused(node, "service", "upgrade", "s", 2, saying=[f"process {old.pid}"])
    new = serve(node, "", "2")
    stop(old)
    run(node, "service", "upgrade", "s", 2)
    equal(ask(node, "service", "call", "s", 1)["reply"], "22")
    check(re.search(rb"\ns +running +1 +2 ", run(node, "service", "ls").stdout), "the list")
    check(re.search(rb"%d +publisher" % new.pid, run(node, "service", "info", "s").stdout), "the process")
    until(lambda: (now := info(node))["offset"] == now["commands"], "the last command")
    stop(new)
    run(node, "health")

    before = info(node)
    equal(replay(node), {"commands": before["commands"], "first_offset": 0, "equal": before["outputs"], "trimmed": 0,
                         "unpublished": 0, "replayed_commands": 6})
    found = replay(node, flaw="differs", code=1)
    equal([found[part]["data"] for part in ("command", "published", "replayed")], ["13", "18", "19"])
    equal([replay(node, flaw=flaw, code=1)["offset"] for flaw in ("crashes", "fails")], [found["offset"]] * 2)
    equal(replay(node, "--from-snapshot", snapshot, flaw="differs")["first_offset"], snapshot)
    refused(node, "service", "replay", "s", "true", saying=["never opened"])
    equal(info(node), before)
    run(node, "service", "discard", "s", snapshot)
    equal(replay(node, "--from-snapshot", snapshot, code=1)["error"], "LEAT_ENOTFOUND")
    refused(node, "service", "rm", "s", saying=["--yes"], code=2)
    run(node, "service", "rm", "s", "-y")
    equal(run(node, "topic", "ls", "--names").stdout, b"")


def interrupted_changes_complete(cluster: Cluster) -> None:
    node = cluster.start()

    def drop(*parts: str) -> None:
        for log in (f"s.{part}.{end}" for part in parts for end in ("0", "topic-1")):
            run(node, "log", "rm", log, "-y", "--force")
    for words in (["a b"], ["n" * 245], ["s", "--segment", "1MiB"], ["s", "--replicas", "3"],
                  ["s", "--size-limit", "1MiB"], ["s", "--allow", "everyone:serve"], ["s", "--allow", "user:0:trim"]):
        refused(node, "service", "create", *words, saying=["expected"], code=2)
    create(node)
    refused(node, "service", "create", "s", "--segment", "4MiB", saying=["exists already"])
    drop("snap", "ctl")
    problem(node, "incomplete")
    refused(node, "service", "create", "s", saying=["another service"])
    create(node)
    run(node, "health")
    drop("in", "out")
    refused(node, "service", "create", "s", "--segment", "4MiB", saying=["leat service rm"])
    run(node, "topic", "create", "s.out", "--partitions", 1)
    run(node, "service", "rm", "s", "-y")
    refused(node, "service", "create", "s", saying=["ordinary topic"])
    refused(node, "service", "rm", "s", "-y", saying=["no service"])
    equal(run(node, "topic", "ls", "--names").stdout, b"s.out\n")
    create(node, "9" * 244)
    equal([(row["name"], row["state"]) for row in ask(node, "service", "ls")["services"]], [("9" * 244, "stopped")])


def faults_are_shown_and_mended(cluster: Cluster) -> None:
    node, address = cluster.start(), f"127.0.0.1:{free_port()}"
    create(node)
    cluster.helpers.append(subprocess.Popen([os.path.join(BUILD, "apps", "keeper", "leat-keeper"), "--socket",
                                             node.socket, "--metrics", address], stderr=subprocess.DEVNULL))
    first = serve(node, "fails")
    caller = spawn(node, "service", "call", "s", 13)
    equal(first.wait(30 * PATIENCE), 1)
    problem(node, "unserved")
    run(node, "service", "skip", "s", offset := problem(node, "failed")["offset"])
    serve(node, "unsaved")
    equal((caller.wait(60 * PATIENCE), info(node)["skipped"], call(node, 13)), (1, [{"offset": offset}], "13\n"))

    def scrape() -> str:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics") as answer:
            return str(answer.read().decode())
    speed = (r'commands_total{service="s",process="\w{16}"} [1-9]', r'busy_ratio{service="s"} [01]',
             r'handler_seconds{service="s"} \d', r'latency_p99_seconds{service="s"} \d')
    until(lambda: all(re.search("\nleat_service_" + line, scrape()) for line in speed), "the speed in the metrics")
    wrong = serve(node, "differs")
    check(f"process {wrong.pid}" in problem(node, "halted")["text"], "the process is not named")
    metrics = scrape()
    for line in 'diverged{service="s"} 1', 'processes{service="s"} 2', 'problem{service="s",problem="halted"} 1':
        check(f"leat_service_{line}\n" in metrics, metrics)
    equal([name for name in re.findall(r"leat_\w+", read_file(ALERTS)) if name + "{" not in metrics], [])
    drawn = re.findall(r"leat_service_\w+", read_file(os.path.join(os.path.dirname(ALERTS), "dashboard.json")))
    check(drawn and all(name + "{" in metrics for name in drawn), f"the dashboard's metrics: {drawn}")
    must_run("promtool", "check", "metrics", input=metrics)
    refused(node, "service", "resume", "s", saying=["halted"])
    stop(wrong)
    run(node, "service", "resume", "s")
    run(node, "health")
    refused(node, "service", "snapshot", "s", saying=["cannot use the file"])
    problem(node, "bad-snapshot")


def a_stuck_process_and_a_loss(cluster: Cluster) -> None:
    node = cluster.start()
    create(node)
    wrong, stuck = serve(node, "differs"), serve(node, "hangs")
    equal(call(node, 13), "14\n")
    check(f"process {stuck.pid}" in problem(node, "lagging")["text"], "the process is not named")
    stop(wrong)
    stuck.kill()
    serve(node)
    problem(node, "halted")
    equal(ask(node, "service", "resume", "s", "--accept-loss")["void_begin"], info(node)["void_output"][0]["offset"])
    equal(call(node, 1), "14\n")


def tiered_commands_replay(cluster: Cluster) -> None:
    node = cluster.start()
    create(node)
    Keeper(node, FakeStore(cluster))
    run(node, "topic", "configure", "s.in", "--local-bytes", "8MiB")
    run(node, "append", "--topic", "s.in", data=(b"1".ljust(MIB // 4) + b"\n") * 80)
    until(lambda: node.now(placement(node, "s.in.0")["id"])["local_start"] >= 8 * MIB, "the node to drop segments")
    serve(node)
    equal((call(node, 1), replay(node)["first_offset"]), ("81\n", 0))


def users_have_rights_and_quotas(cluster: Cluster) -> None:
    skip_unless_root()
    node, owner, guest = cluster.start(), as_user(ADMIN), as_user(CALLER)
    os.chmod(cluster.dir, 0o755)
    words = "service", "create", "s", "--segment", "4MiB", "--size-limit"
    for limit in "0", "40MiB":
        refused(node, *words, limit, enter=owner, saying=["--size-limit", "quotas.disk"])
    equal(run(node, "topic", "ls", "--names").stdout, b"")
    run(node, *words, "8MiB", enter=owner)
    serve(node, "", "2", uid=ADMIN)
    run(node, "health", enter=guest)
    refused(node, "service", "call", "s", 1, enter=guest, saying=["leat service allow"])
    run(node, "service", "allow", "s", f"group:{CALLER}:call", enter=owner)
    equal(call(node, 1, enter=guest), "1\n")
    equal(ask(node, "service", "info", "s", enter=guest)["grants"], [f"group:{CALLER}:call"])
    for step in ("upgrade", "s", "2"), ("snapshot", "s"), ("rm", "s", "-y"), ("configure", "s", "--retention-age=1s"):
        run(node, "service", *step, enter=guest, code=1)
    run(node, "service", "allow", "s", f"user:{CALLER}:serve", enter=owner)
    run(node, "service", "upgrade", "s", 2, enter=guest)
    run(node, "append", "--topic", "s.in", "--timeout", 2, data=(b"1".ljust(MIB // 2) + b"\n") * 64, code=4)
    problem(node, "full")
    equal(replay(node)["first_offset"], 0)
    run(node, "service", "configure", "s", "--size-limit", "40MiB", enter=owner)
    call(node, 1)
    run(node, "health")


def a_full_disk_stalls_a_service(cluster: Cluster) -> None:
    skip_unless_root("and loop devices")
    with Disks(cluster, cluster.nodes, 200 * MIB) as disk_of:
        node = cluster.start()
        create(node, "s")
        serve(node)
        disk_of[node].fill()
        problem(node, "stalled")
        equal([info(node)["state"], ask(node, "service", "ls")["services"][0]["state"]], ["stalled"] * 2)
        check(b"service s: s.in is stalled" in run(node, "top", "--interval", "100ms").stdout, "top")
        disk_of[node].make_room()
        until(lambda: info(node)["state"] == "running", "the service to run")


if __name__ == "__main__":
    SETTINGS = nodes(1, more=USERS + "quotas: {disk: 185MiB}\n")
    sys.exit(run_tests([*((test.__name__.replace("_", " "), test, SETTINGS)
                          for test in (a_service_lives, interrupted_changes_complete, faults_are_shown_and_mended,
                                       slow(a_stuck_process_and_a_loss), slow(tiered_commands_replay),
                                       slow(a_full_disk_stalls_a_service))),
                        (slow("users have rights and quotas"), users_have_rights_and_quotas, SETTINGS)]))
