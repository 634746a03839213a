# SPDX-License-Identifier: Apache-2.0
"""The faults and operator actions of a MixedRack. Each begins and ends under load, and returns a description."""
import contextlib
import shutil

import actions
from bookmark_readers import TOPICS, append_fillers, ends_at
from cluster import check
from fake_store import FakeStore
from links import cut, mend
from members import ask, by_id, placement, run, until, view
from mixed_rack import NODES, MixedRack
from promotions import start_recovered
from rack import Site, restored_site
from test_recover import lose

LOST_RECORDS = 3


def fault(victim_of, begin, end):
    def action(rack, rng):
        node = rng.choice(rack.others())
        getattr(victim_of(rack, node), begin)()
        rack.load_advances()
        getattr(victim_of(rack, node), end)()
        return f"at node {node.id}"
    return action


def remote_fault(begin, end):
    """One of the two gateways of the remote session."""
    def action(rack, _rng):
        getattr(rack.site.grpc[0], begin)()
        rack.load_advances()
        getattr(rack.site.grpc[0], end)()
        rack.site.grpc[1].pause()  # the session returns to the first
        rack.load_advances()
        rack.site.grpc[1].go_on()
        return "and a pause of the other"
    return action


def isolate(rack, rng):
    node = rng.choice(rack.others())
    cut(rack.cluster, *((node.id, other.id) for other in rack.cluster.nodes if other is not node))
    rack.load_advances()
    mend()
    return f"node {node.id}"


def pause_home(rack, _rng):
    """Until the others have new leaders, and its Kafka gateway has lost its lease."""
    rack.home.pause()
    rack.kafka.await_turns("without the first node", 3)
    until(lambda: rack.broker_of(rack.others()[0]).metric("brokers") < NODES, "the end of a lease")
    rack.home.go_on()
    return f"node {rack.home.id}"


def move(rack, rng):
    log = rng.choice(["events", "sql.db", "kv", "kafka-state", f"{rack.kafka.topic}.0", "table.0", "archive.0",
                      "tally.in.0", "tally.out.0", "direct.in.0", "direct.out.0", "remote.in.0", "remote.out.0",
                      "crowd.in.0", "crowd.out.0"])
    to = ",".join(str(node.id) for node in rng.sample([rack.home, *rack.others()], 3))
    run(rack.home, "log", "move", log, "--to", to, "--fewer-replicas")
    return f"{log} to {to}"


def backup(rack, _rng):
    def audit():
        with restored_site(rack.backup) as site:
            rack.resume(site, promises, FakeStore())
        shutil.rmtree(rack.backup)

    promises = rack.promises()
    actions.take_backup(rack)
    rack.after_load.append(audit)
    return "into a new cluster"


def drill(rack, _rng):
    """The copy is promoted under load, and audited afterwards. The follower goes on."""
    def audit():
        with running:
            site = Site(node)
            site.start_gateways()
            rack.resume(site, promises, rack.store)
            site.stop_gateways()
            rack.standby.cluster.is_sound()

    promises, running = rack.promises(), rack.cleanup.enter_context(contextlib.ExitStack())
    rack.standby.advances()
    node = running.enter_context(rack.standby.drill())
    rack.after_load.append(audit)
    return "at the standby"


def await_replicas(rack):
    """Every replica has on its disk what was committed before this call."""
    for row in view(rack.home)["logs"]:
        tail = ask(rack.home, "tail-position", row["id"])["position"]
        until(lambda: all(by_id(rack.cluster, i).now(row["id"])["durable"] >= tail
                          for i in placement(rack.home, row["id"])["replicas"]), f"every replica of {row['name']}")


def lose_read_records(rack, doomed):
    """The readers and the standby get records that only the doomed nodes have. Returns the ends before those."""
    for topic in TOPICS:
        run(rack.home, "log", "move", f"{topic}.0", "--fewer-replicas",
            "--to", ",".join(str(node.id) for node in (rack.home, *doomed)))
    rack.stop_programs()
    await_replicas(rack)
    ends = ends_at(rack.home)
    rack.home.stop()
    for topic in TOPICS:
        append_fillers(doomed[0], topic, "lost", LOST_RECORDS)
    check(ends_at(doomed[0]) == {topic: end + LOST_RECORDS for topic, end in ends.items()}, "the records to be lost")
    rack.readers.read(doomed[0])
    rack.standby.advances()
    return ends


def recover(rack, rng):
    """Two nodes are lost between two loads. They take only the records of `lose_read_records` with them, so the
    first load must pass its whole audit afterwards."""
    rack.end_load()
    client, doomed = rack.site.caller, rng.sample(rack.others(), 2)
    ends, rejoins = lose_read_records(rack, doomed), len(client.lines_with("to rejoin"))
    lost = sorted(node.id for node in lose(rack.cluster, *(node.id for node in doomed)))
    for node in rack.others():
        node.stop()
    start_recovered([rack.home, *rack.others()], lost, clients=[client], options=["--accept-splits"])
    until(lambda: len(client.lines_with("to rejoin")) > rejoins and run(client, "log", "ls", code=None).returncode == 0,
          "the client node to rejoin")
    rack.start_programs()
    rack.standby.begin_again()
    for node in doomed:
        rack.add_node("add")
        rack.discard(node)
    check(ends_at(rack.home) == ends, f"the topics should end at {ends}")
    rack.readers.audit_after_loss(client, ends)
    run(rack.home, "verify", "--transactions")
    rack.await_health()
    rack.audit()
    rack.begin_load()
    return f"from the loss of {lost}"


def crash_client(rack, _rng):
    """The gateway dies first. If it outlived a service's process, it would fail the queries which that had."""
    node = rack.site.caller
    rack.site.grpc[0].kill()
    for process in rack.servers[node].values():
        process.kill()
    node.power_cut()
    rack.kafka.await_turns("without the client node", 3)
    node.start()
    rack.load_advances()
    rack.servers[node] = rack.serve(node)
    rack.site.grpc[0].start()
    return f"{node.id}"


ACTIONS = {
    **{f"{name} of a {kind}": fault(victim_of, begin, end)
       for kind, victim_of in (("node", lambda rack, node: node), ("gateway", MixedRack.broker_of))
       for name, begin, end in (("kill", "kill", "start"), ("stop", "stop", "start"), ("pause", "pause", "go_on"))},
    "power cut": fault(lambda rack, node: node, "power_cut", "start"), "isolate": isolate, "pause": pause_home,
    "cut": actions.cut, "fill": actions.fill, "move": move, "replace": actions.replace, "backup": backup,
    "drill": drill, "crash of the client node": crash_client, "kill of leat-grpc": remote_fault("kill", "start")}
