# SPDX-License-Identifier: Apache-2.0
"""A service of release 0.4.0 is upgraded under load: the nodes, each process, and then the format."""
import sys
import threading

from fixtures import HERE
from release_build import release_build, start_old
from cluster import must_run

sys.path.append(str(HERE.parent / "apps/service"))
from rig import Service, Tally, check, main, nodes, run, same, until  # noqa: E402
from members import healthy  # noqa: E402

RELEASE, TALLY = "03b9be44", "tests/apps/service/tally"


class Load(threading.Thread):
    """One session of the old library, which must get every reply, once and in order."""

    def __init__(self, caller):
        super().__init__(daemon=True)
        self.caller, self.count, self.goes_on = caller, 0, True
        self.start()

    def run(self):
        while self.goes_on:
            same(self.caller("call", "add 1 " + "x" * 2000), [str(self.count + 1)], "the reply")
            self.count += 1

    def advances(self):
        goal = self.count + 200
        until(lambda: self.count >= goal or not self.is_alive(), "the calls to go on")
        check(self.is_alive(), "a call has failed")


def a_service_is_upgraded_under_load(cluster):
    old = release_build(RELEASE, ("tools/leat", "tools/leatd", TALLY))
    current = cluster.nodes[0].program
    for node in cluster.nodes:
        start_old(old, node)
    cluster.leader()
    healthy(cluster.nodes[0])
    must_run(old / "tools/leat", "service", "create", "s", "--segment", "4MiB", "--retention-bytes", "8MiB",
             "--snapshot-bytes", "256KiB", "--socket", cluster.nodes[0].socket)
    service = Service(cluster, name="s")
    processes = [service.serve(node, language=old / TALLY) for node in cluster.nodes]
    load = Load(service.caller(within=Tally(cluster, old / TALLY, cluster.nodes[1])))
    for node in cluster.nodes:
        load.advances()
        node.stop()
        node.program = current
        node.start()
        healthy(node)
    service.refuses("upgrade", "--format", 2, saying="needs feature level 7")
    run(service.node, "node", "upgrade")
    for process in processes[:2]:
        load.advances()
        service.refuses("upgrade", "--format", 2, saying="uses libleat-service 0.4")
        process("stop")
        service.serve(process.node)
    load.advances()
    with processes[2].paused():
        service.do("upgrade", "--format", 2)  # it waits until the paused process counts as dead
        load.advances()
    check("LEAT_EVERSION" in processes[2].answer("ended"), "the old process does not stop")
    service.serve(processes[2].node)
    first = service.first_offset()
    until(lambda: service.first_offset() > first, "a trim in format 2", 120)
    same([row["session"] for row in service.do("sessions")["sessions"]], [load.caller.session], "the sessions")
    load.advances()
    load.goes_on = False
    load.join()
    same(service.events("total", load.count), [str(n + 1) for n in range(load.count)], "the events")
    same(service.do("info")["format"], 2, "the format")
    healthy(service.node)
    print(f"# {load.count} calls")


if __name__ == "__main__":
    main((a_service_is_upgraded_under_load, nodes(3)))
