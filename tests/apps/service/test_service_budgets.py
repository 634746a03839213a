# SPDX-License-Identifier: Apache-2.0
"""What a snapshot costs in memory, and an idle service in log bytes."""
import json
import re
from pathlib import Path

from rig import Service, check, main, nodes, run, same
from cluster import slow, wait_for
from members import MIB

MEMORY_BUDGET = 64 * MIB
IDLE_BUDGET = 50 * 10 ** 6  # a day
DAY_NS = 86400 * 10 ** 9


def memory(process, field):
    return int(re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text("ascii"))[1]) * 1024


def file_bytes_in_memory(process):
    _, links, size = process.stdout.readline().split()
    same(links, "0", "the names of the snapshot's file")
    return int(size)


def a_snapshot_needs_little_memory(cluster, mebibytes=96):
    service = Service(cluster)
    writer = service.serve_flawed(mebibytes)
    service.call()
    before = memory(writer, "VmRSS")
    service.do("snapshot", "--timeout", "10m")
    taking = memory(writer, "VmHWM") - before + file_bytes_in_memory(writer)
    reader = service.serve_flawed(mebibytes)
    loading = memory(reader, "VmHWM") - before + file_bytes_in_memory(reader)
    print(f"# a snapshot of {mebibytes} MiB takes {taking / MIB:.0f} MiB to write and {loading / MIB:.0f} MiB to load")
    check(max(taking, loading) <= MEMORY_BUDGET, "that exceeds the budget")


def a_snapshot_of_1_gib_needs_no_more(cluster):
    a_snapshot_needs_little_memory(cluster, 1024)


def a_snapshot_goes_to_the_chosen_directory(cluster):
    service = Service(cluster)
    writer = service.serve_flawed(2, LEAT_SNAPSHOT_DIR="/dev/shm")
    service.call()
    service.snapshot()
    reader = service.serve_flawed(2, LEAT_SNAPSHOT_DIR="/nonexistent")
    same([file_bytes_in_memory(process) // MIB for process in (writer, reader)], [2, 0], "the files in memory")


def an_idle_service_writes_little(cluster):
    service = Service(cluster)
    for _ in range(3):
        service.serve()
    for _ in range(3):
        service.call("add 1")
        service.snapshot()
    service.beats(6)
    sizes = {suffix: len(service.records(suffix)) for suffix in ("in", "out", "snap")}
    first = service.records("ctl")[-1].offset

    def reports():  # 64 records include one whole record
        lines = run(service.node, "tail", f"{service.name}.ctl.0", "--from", first, "--json").stdout.splitlines()
        return len(lines) > 64 and (json.loads(lines[0]), json.loads(lines[64]))
    begin, end = wait_for(reports, "64 reports", 120, every=2)
    daily = (end["position"] - begin["position"]) * DAY_NS / (end["time_ns"] - begin["time_ns"])
    print(f"# an idle service with three processes writes {daily / 10 ** 6:.1f} MB a day")
    check(daily <= IDLE_BUDGET, "that exceeds the budget")
    same({suffix: len(service.records(suffix)) for suffix in sizes}, sizes, "the other logs")


if __name__ == "__main__":
    main(*((test, nodes(1)) for test in (a_snapshot_needs_little_memory, slow(a_snapshot_of_1_gib_needs_no_more),
                                         a_snapshot_goes_to_the_chosen_directory, slow(an_idle_service_writes_little))))
