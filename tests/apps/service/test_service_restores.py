# SPDX-License-Identifier: Apache-2.0
"""The runs that libleat-service writes, in fixtures, in backups and through leat-kafka (SR1)."""
import hashlib
import json
import shutil
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from rig import Service, ask, check, main, nodes, run, same, until
from binding import ROOT
from cluster import Cluster, slow

sys.path += [str(ROOT / "tests/compat"), str(ROOT / "tests/apps/kafka")]
from brokers import leat  # noqa: E402
from fixtures import HERE, raised, unpack, unpack_backup  # noqa: E402
from test_topics import records  # noqa: E402

FOLDER, CALLS = HERE / "format14", 100
SETTINGS = nodes(1) | {"cluster": "0b7d54e2-91c6-4f3a-8d27-6a4e1c9f5b08"}
HALTED = {"cluster": json.loads((HERE / "halted/cluster.json").read_text())["cluster"]}


def digest(service: Service) -> str:
    """Of the commands and the output, as ordinary readers get them."""
    rows = [[row.get(field) for field in ("offset", "time_ns", "key", "headers", "data", "data_base64")]
            for part in ("in", "out") for row in records(service.node, "--log", f"{service.name}.{part}.0")]
    return hashlib.sha256(json.dumps(rows, sort_keys=True).encode()).hexdigest() + "\n"


def check_fixture(cluster: Cluster) -> None:
    service = Service(cluster, name="tally0")
    same(digest(service), (FOLDER / "records.sha256").read_text(), "the records")
    service.serve()
    same(service.call("add 1"), str(3 * CALLS + 1), "the total")
    until(lambda: service.control()["loaded"], "the snapshot to count as loaded")
    service.replay()


def storage_format_14_opens(cluster: Cluster) -> None:
    unpack(cluster, FOLDER / "cluster.tar.xz", arenas=False)
    cluster.nodes[0].start()
    cluster.leader()
    check_fixture(cluster)


def backup_format_7_restores(cluster: Cluster) -> None:
    shutil.unpack_archive(FOLDER / "backup.tar.xz", cluster.dir)
    run(cluster.start(), "restore", f"{cluster.dir}/backup")
    check_fixture(cluster)


def check_halted(cluster: Cluster) -> None:
    """It has added 1 and 2, and then answered with the clock. A further 10 has no output yet."""
    service = Service(cluster, name="tally0")
    service.start().becomes("halted").kill()
    info = service.do("info")
    same((info["state"], info["commands"]), ("halted", 11), "the service, which no process may change")
    service.do("resume", "--accept-loss")
    service.serve()
    until(lambda: service.do("info")["format"] == 2, "the raise")
    same(service.call("add 1"), "14", "the total")


def sv13_a_halted_service_of_format_1_opens(cluster: Cluster) -> None:
    unpack(cluster, HERE / "halted/cluster.tar.xz", arenas=False)
    cluster.nodes[0].start()
    raised(cluster.leader())
    check_halted(cluster)


def its_backup_restores(cluster: Cluster) -> None:
    """Also up to a time before the difference, which writes the last control record again."""
    run(node := cluster.start(), "restore", backup := unpack_backup(cluster, "halted"))
    until_ns = next(row["time_ns"] for row in records(node, "--log", "tally0.in.0") if row.get("data") == "add 2")
    check_halted(cluster)
    run(node, "service", "rm", "tally0", "--yes")
    run(node, "restore", backup, "--service", "tally0", "--until", "%d.%09d" % divmod(until_ns, 10**9))
    service = Service(cluster, name="tally0")
    service.serve()
    same(service.call("add 1"), "4", "the total")


def a_restored_service_has_no_process(cluster: Cluster) -> None:
    """The backup holds a process's report, which is still recent."""
    service = Service(cluster)
    process = service.serve()

    def state() -> str:
        return next(row["state"] for row in ask(service.node, "top", "--interval", "100ms")["rows"]
                    if row["name"] == service.name)
    until(lambda: state() == "ok", "leat top to see the process")
    run(service.node, "backup", f"{cluster.dir}/backup")
    process.kill()
    service.do("rm", "-y")
    run(service.node, "restore", f"{cluster.dir}/backup")
    same(service.do("info")["processes"], [], "the processes")
    check(state() != "ok", "leat top shows it as ok")
    service.serve()
    until(lambda: state() == "ok", "leat top to see the new process")


def contents(service: Service) -> list[list[tuple[object, ...]]]:
    return [[(each.offset, each.time_ns, each.key, each.headers, each.value) for each in service.records(part)]
            for part in ("in", "out")]


def sizes(service: Service) -> list[int]:
    return [ask(service.node, "tail-position", f"{service.name}.{part}.0")["position"] for part in ("in", "out")]


def backups_under_a_load_of_runs(cluster: Cluster) -> None:
    service, folder, stops = Service(cluster), f"{cluster.dir}/backup", threading.Event()
    processes = [service.serve(node) for node in cluster.nodes[:2]]

    def load(direct: bool) -> None:
        caller = service.caller(cluster.nodes[direct], direct=direct)
        while not stops.wait(0.05):  # the pause bounds the logs' size
            caller("pipeline", 200, "add 1")
        caller.kill()
    with ThreadPoolExecutor() as pool:
        loads = pool.map(load, (False, True))
        try:
            for _ in range(2):
                goal = processes[0].total() + 1000
                until(lambda: processes[0].total() >= goal, "more calls")
                service.snapshot()
                run(service.node, "backup", folder, "--service", service.name)
        finally:
            stops.set()
        list(loads)
    for process in processes:
        process("stop")
    run(service.node, "backup", folder, "--service", service.name)
    whole, whole_sizes = contents(service), sizes(service)
    check(whole_sizes[0] < 48 * len(whole[0]), f"{len(whole[0])} commands in {whole_sizes[0]} bytes are not in runs")
    for options in ("--run", 1), ("--run", 2), ("--until", whole[0][len(whole[0]) // 2][1]), ():
        service.do("rm", "-y")
        run(service.node, "restore", folder, *options)
        restored = contents(service)
        check(restored == [log[:len(part)] if options else log for log, part in zip(whole, restored)],
              f"the records differ after a restore with {options}")
        check(all(size <= most for size, most in zip(sizes(service), whole_sizes)), f"{sizes(service)}, {whole_sizes}")
        total, process = sum(record[-1] == b"add 1" for record in restored[0]), service.serve()
        same(service.call("add 1"), str(total + 1), "the total")
        service.has_totals(range(1, total + 2))
        process("stop")
        service.replay()
    brokers = leat(cluster)
    for part, log in zip(("in", "out"), contents(service)):
        lines = brokers.kcat("-C", "-t", f"{service.name}.{part}", "-e", "-f", "%o %k %S\n").splitlines()
        check(lines == [f"{offset} {(key or b'').decode()} {len(value)}" for offset, _, key, _, value in log],
              f"kcat reads other records from {part}")


if __name__ == "__main__":
    main((storage_format_14_opens, SETTINGS), (backup_format_7_restores, nodes(1)),
         (slow(sv13_a_halted_service_of_format_1_opens), nodes(1) | HALTED), (slow(its_backup_restores), nodes(1)),
         (a_restored_service_has_no_process, nodes(1)), (slow(backups_under_a_load_of_runs), nodes()))
