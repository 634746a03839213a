#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat doctor's checks for pinned, spinning workers.

Each test makes up /sys, /dev and parts of /proc in a namespace, which needs root. The host has the cores 0 to 7.
"""
import os
import sys
from typing import Any

import folders  # noqa: F401
from cluster import Cluster, check, read_file, run_tests, write_file
from members import settings
from test_setup import doctor, expect, init, sysfs

CPUS = "devices/system/cpu"
CLOCKS = "devices/system/clocksource/clocksource0"
CONTROLLER = "devices/pci0000:00/0000:00:17.0"
CHECKS = {"interrupts", "siblings", "idle_states", "numa_balance", "clock_source"}
PRIVATE = "\nfor place in /proc/irq /proc/sys/kernel /dev; do mount -t tmpfs none $place; done\n"


def spinning(cluster: Cluster) -> str:
    return str(init(cluster, "rack", "--hosts", "10.0.0.1", "--net", "pci", "--interface", "ffff:3b:00.0",
                    "--cores", "2,3")[0])


def examine(config: str, files: dict[str, str], script: str = "", links: dict[str, str] | None = None) -> Any:
    found = doctor(config, sysfs({f"{CPUS}/online": "0-7", **files}, links or {}) + PRIVATE + script)
    check(all(row["status"] != "error" for name in CHECKS for row in found.get(name, [])), f"an error: {found}")
    return found


def interrupt(number: int, name: str, allowed: str, used: str) -> str:
    return f"mkdir -p /proc/irq/{number}/{name}; echo {allowed} >/proc/irq/{number}/smp_affinity_list\n" \
           f"echo {used} >/proc/irq/{number}/effective_affinity_list\n"


def interrupts(cluster: Cluster) -> None:
    config = spinning(cluster)
    number = os.stat(cluster.dir).st_dev
    data = f"dev/block/{os.major(number)}:{os.minor(number)}"

    def found(disk: str, vectors: list[int], script: str, links: dict[str, str] | None = None) -> Any:
        files = {f"{disk}/size": "1", f"{CONTROLLER}/irq": "16", f"{CONTROLLER}/nvme/nvme0/cntlid": "1",
                 **{f"{CONTROLLER}/msi_irqs/{vector}": "msix" for vector in vectors}}
        return examine(config, files, script, {data: f"/sys/{disk}", **(links or {})})
    expect(examine(config, {}), "interrupts", "skipped")

    sata = f"{CONTROLLER}/ata1/host0/block/sda/sda1"
    expect(found(sata, [40], interrupt(40, "ahci", "0-7", "1") + interrupt(41, "eth0", "2", "2")), "interrupts", "ok")
    pinned = interrupt(40, "ahci", "3", "3")
    expect(found(sata, [40, 41], pinned), "interrupts", "warning", "core 3", "echo 0-1,4-7 >/proc/irq/40/")
    expect(found(sata, [40], pinned + "chmod 444 /proc/irq/40/smp_affinity_list"), "interrupts", "ok")
    expect(found(sata, [], interrupt(16, "ahci", "0-7", "2")), "interrupts", "warning", "/proc/irq/16/")
    volume = "devices/virtual/block/dm-0"
    expect(found(volume, [40], f"mkdir -p /sys/{sata}\n{pinned}", {f"{volume}/slaves/sda1": f"/sys/{sata}"}),
           "interrupts", "warning", "/proc/irq/40/")

    nvme, admin = f"{CONTROLLER}/nvme/nvme0/nvme0n1", interrupt(40, "nvme0q0", "0-7", "2")
    expect(found(nvme, [40, 41], admin + interrupt(41, "nvme0q3", "2", "2")), "interrupts", "ok")
    expect(found(nvme, [40, 41], admin + interrupt(41, "nvme0q1", "0-3", "1")), "interrupts", "ok")
    shared = admin + interrupt(41, "nvme0q1", "0-3", "3")
    expect(found(nvme, [40, 41], shared), "interrupts", "warning", "interrupt 41", "isolcpus=managed_irq,domain,2-3 ")
    expect(found(nvme, [40, 41], f"{shared}echo 0-3 >/sys/{CPUS}/isolated"), "interrupts", "ok")
    subsystem = "devices/virtual/nvme-subsystem/nvme-subsys0"
    expect(found(f"{subsystem}/nvme0n1", [40, 41], shared, {f"{subsystem}/nvme0": f"/sys/{CONTROLLER}/nvme/nvme0"}),
           "interrupts", "warning", "interrupt 41")

    write_file(config, read_file(config).replace("storage:\n", "storage:\n  poll_lcore: 4\n"))
    expect(found(sata, [40], interrupt(40, "ahci", "4", "4")), "interrupts", "warning", "submission thread on core 4",
           "echo 0-1,5-7 >")
    expect(examine(config, {f"{CPUS}/online": "0-3"}), "cores", "error", "core 4 is not online", "storage.poll_lcore")
    expect(examine(config, {f"{CPUS}/online": "0-2,4"}), "cores", "error", "core 3 is not online", "worker.lcores")


def siblings(cluster: Cluster) -> None:
    config = spinning(cluster)

    def found(of_two: str, of_three: str, isolated: str = "2-3") -> Any:
        return examine(config, {f"{CPUS}/cpu2/topology/thread_siblings_list": of_two, f"{CPUS}/cpu7/online": "1",
                                f"{CPUS}/cpu3/topology/thread_siblings_list": of_three, f"{CPUS}/isolated": isolated})
    expect(found("2", "3"), "siblings", "ok")
    expect(found("2,6", "3,7", "2-3,6-7"), "siblings", "ok")
    both = found("0,2", "3,7")
    expect(both, "siblings", "warning", "other tasks on core 0", "worker.lcores")
    expect(both, "siblings", "warning", "other tasks on core 7", f"echo 0 >/sys/{CPUS}/cpu7/online")
    pair = found("2-3", "2-3")
    expect(pair, "siblings", "warning", "the worker on core 3", "worker.lcores")
    check(len(pair["siblings"]) == 1, f"{pair['siblings']}")


def idle_states(cluster: Cluster) -> None:
    config = spinning(cluster)

    def found(core: int, limit: str = "0", disabled: str = "0", script: str = "") -> Any:
        home = f"{CPUS}/cpu{core}"
        return examine(config, {f"{home}/cpuidle/state0/latency": "10", f"{home}/cpuidle/state1/latency": "170",
                                f"{home}/cpuidle/state1/name": "C6", f"{home}/cpuidle/state1/disable": disabled,
                                f"{home}/power/pm_qos_resume_latency_us": limit}, script)
    for limit in "0", "170":
        expect(found(5, limit), "idle_states", "warning", "core 5", "C6", "170 us", "echo 10 | tee")
    held = r"printf '\2\0\0\0' >/dev/cpu_dma_latency"
    for shallow in found(5, "10"), found(5, "n/a"), found(5, disabled="1"), found(5, script=held), found(2):
        expect(shallow, "idle_states", "ok")


def balancing_and_clock(cluster: Cluster) -> None:
    config = spinning(cluster)

    def found(balancing: int, source: str, available: str) -> Any:
        return examine(config, {f"{CLOCKS}/current_clocksource": source, f"{CLOCKS}/available_clocksource": available},
                       f"echo {balancing} >/proc/sys/kernel/numa_balancing")
    for source in "tsc", "kvm-clock":
        tuned = found(0, source, source)
        expect(tuned, "numa_balance", "ok")
        expect(tuned, "clock_source", "ok", source)
    untuned = found(1, "hpet", "tsc hpet acpi_pm")
    expect(untuned, "numa_balance", "warning", "kernel.numa_balancing=0")
    expect(untuned, "clock_source", "warning", "hpet", "echo tsc >")
    expect(found(0, "hpet", "hpet acpi_pm"), "clock_source", "warning", "rejects the TSC")
    write_file(config, read_file(config).replace("lcores:", "idle: block\n  lcores:"))
    blocking = found(1, "hpet", "hpet")
    check("governor" in blocking and "flush" in blocking and not CHECKS & set(blocking), f"{blocking}")


TESTS = [
    ("doctor warns of the disk's interrupts that could leave a worker's core", interrupts, settings(1)),
    ("doctor warns of busy sibling threads", siblings, settings(1)),
    ("doctor warns of deep idle states", idle_states, settings(1)),
    ("doctor warns of NUMA balancing and a slow clock, if the workers spin", balancing_and_clock, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
