# SPDX-License-Identifier: Apache-2.0
"""One process's trouble stays with it (SC1 to SC6), on real nodes. tests/service_sim has the rules' corners."""
import contextlib

from rig import WAIT_MS, Service, check, main, nodes, python_binding, run, same, until
from cluster import skip_unless_root, slow
from disks import Disk
from members import MIB, healthy, refused, spawn

SECONDS = WAIT_MS / 1000


def seniors(service):
    return [row["pid"] for row in service.do("info")["processes"] if row["senior"]]


def sc2_a_wrong_build_stops_alone(cluster):
    service = Service(cluster)
    first, _ = service.serve_flawed(), service.serve_flawed()
    same(service.call(), "1", "the reply")
    wrong = service.start_flawed("misspells")
    check("only this process stops" in wrong.communicate(timeout=SECONDS)[1] and wrong.returncode == 1, "its end")
    service.is_unhealthy("differed", f"process {wrong.pid}", '"1."')
    same(service.call(), "2", "the reply")
    check("trims go on" in service.do("resume")["text"], "what resume says")
    same(seniors(service), [first.pid], "the senior")
    healthy(service.node)


def sc3_a_fatal_snapshot_spares_the_last_process(cluster):
    service = Service(cluster)
    first, second = service.serve_flawed("dies-writing"), service.serve_flawed("dies-writing")
    service.call()
    service.refuses("snapshot", saying="died while writing the snapshot")
    dead, = (process for process in (first, second) if process.poll() is not None)
    service.is_unhealthy("bad-snapshot", f"process {dead.pid}")
    service.refuses("snapshot", saying="--force")
    same(service.call(), "2", "the reply")
    service.serve_flawed()
    (second if dead is first else first).terminate()
    until(lambda: service.do("info")["process_count"] == 1, "the flawed process to go")
    service.do("snapshot", "--force")
    healthy(service.node)


def sc3_a_suspect_snapshot_is_loaded_last(cluster):
    service = Service(cluster)
    service.serve_flawed()
    service.call()
    offset = service.snapshot()
    same(service.start_flawed("dies-loading").wait(SECONDS), -9, "the exit code")
    service.is_unhealthy(f"died while loading the snapshot at offset {offset}")
    service.serve_flawed("dies-loading")
    same([row["suspect"] for row in service.do("info")["snapshots"]], [True], "whether the snapshot is suspect")
    service.do("discard", offset)
    healthy(service.node)


def sc3_sigterm_casts_no_suspicion(cluster):
    service = Service(cluster)
    writer = service.serve_flawed("hangs-writing")
    spawn(service.node, "service", "snapshot", service.name)
    writer.stdout.readline()
    writer.terminate()
    same((writer.wait(SECONDS), service.do("info")["process_count"]), (-15, 0), "the exit code and the processes")
    service.serve_flawed()
    service.snapshot()
    reader = service.start_flawed("hangs-loading")
    reader.stdout.readline()
    reader.terminate()
    same((reader.wait(SECONDS), service.do("info")["process_count"]), (-15, 1), "the exit code and the processes")
    healthy(service.node)


def sc3_a_backup_during_a_snapshot_shows_no_death(cluster):
    service = Service(cluster)
    process = service.serve(fault="stuck")
    spawn(service.node, "service", "snapshot", service.name)
    until(lambda: service.control()["taker"], "the snapshot to begin")
    service.beats(1)
    run(service.node, "backup", f"{cluster.dir}/backup", "--service", service.name)
    service.do("rm", "--yes")
    process.kill()
    run(service.node, "restore", f"{cluster.dir}/backup")
    service.serve()
    until(lambda: service.do("info")["process_count"] == 1, "the old process to count as dead")
    service.snapshot()
    healthy(service.node)


def sc5_a_snapshot_is_due_by_age(cluster):
    service = Service(cluster, "--snapshot-age", "1s")
    service.serve_flawed()
    service.call()
    until(lambda: service.control()["snapshots"], "a snapshot")


def sc6_a_forced_trim_frees_a_full_disk(cluster):
    skip_unless_root()
    disk = Disk(cluster, cluster.nodes[0], 300 * MIB)
    with contextlib.closing(disk):
        service = Service(cluster, "--snapshot-bytes", "1GiB")
        service.serve_flawed()
        trim = "log", "trim", f"{service.name}.in.0", "--force"
        with python_binding().attach(service.node.socket, timeout=SECONDS) as client:
            offsets = []
            with client.service(service.name) as caller:
                for _ in range(2):
                    refused(service.node, *trim, "--position", 1, saying=["two usable snapshots"])
                    for _ in range(80):
                        caller.call(bytes(900000))
                    offsets.append(service.snapshot())
            disk.fill()
            with contextlib.suppress(python_binding().Error), client.service(service.name, timeout=3) as caller:
                for _ in range(100):
                    caller.call(bytes(900000))
        service.is_unhealthy("disk-full")
        refused(service.node, *trim, "--keep-bytes", 1, saying=[f"only up to offset {offsets[0]}"])
        check(0 < service.first_offset() < offsets[0], "the first command that is kept")
        run(service.node, *trim, "--offset", offsets[0] - 1)
        check(int(service.call()) > 160, "the reply")
        service.serve_flawed()


def an_overdue_timer_is_unhealthy(cluster):
    service = Service(cluster)
    process = service.serve_flawed()
    service.append(b"timer 3000")
    until(lambda: service.do("info")["processes"][0]["timers"] == 1, "the timer's report")
    process.kill()
    service.is_unhealthy("no process runs, and a timer has been due")
    offset = service.append(b"a")
    service.refuses("skip", offset, saying="--timer ID or --command")
    service.do("skip", offset, "--command")
    service.serve_flawed()
    same(service.call(), "2", "the reply")


def an_operator_lists_and_closes_sessions(cluster):
    service = Service(cluster)
    service.refuses("sessions", saying="no process serves")
    service.serve()
    same(service.do("sessions"), {"sessions": []}, "the sessions")
    ann, bob = service.caller(), service.caller(label="b\x1b[2Job", session_ms=60000)
    ann("call", "add 1")
    service.snapshot()
    service.serve()  # it lists them from the snapshot
    rows = {row["session"]: row for row in service.do("sessions")["sessions"]}
    same({session: (row["label"], row["calls"], row["uid"], row["timeout_ns"]) for session, row in rows.items()},
         {ann.session: ("ann", 1, 0, 3600 * 10 ** 9), bob.session: ("b\x1b[2Job", 0, 0, 60 * 10 ** 9)}, "the sessions")
    check(b'"b\\x1b[2Job"' in run(service.node, "service", "sessions", service.name).stdout, "a label's escapes")
    service.do("close", ann.session)
    check("an operator has closed it" in " ".join(ann.answer("call", "add 10")), "what the caller learns")
    service.refuses("close", ann.session, saying="no open session")
    same(bob("call", "add 1"), ["2"], "the reply")
    service.replay()


if __name__ == "__main__":
    main(*((test, nodes(1)) for test in (
        slow(sc2_a_wrong_build_stops_alone), slow(sc3_a_fatal_snapshot_spares_the_last_process),
        slow(sc3_a_suspect_snapshot_is_loaded_last), slow(sc3_a_backup_during_a_snapshot_shows_no_death),
        sc3_sigterm_casts_no_suspicion, sc5_a_snapshot_is_due_by_age, slow(sc6_a_forced_trim_frees_a_full_disk),
        slow(an_overdue_timer_is_unhealthy), an_operator_lists_and_closes_sessions)))
