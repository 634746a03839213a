# SPDX-License-Identifier: Apache-2.0
"""An operator's actions. Each runs under load, checks what its commands reported, and returns a description."""

import subjects
from cluster import LEAT, check, must_run
from disks import MIB
from links import cut as cut_links
from links import mend
from members import ask, by_id, forget, healthy, placement, run, states, until, view
from rack import NODES, restored_site
from test_health import problems
from test_recover import lose, recover_all


def log_names(node):
    return {row["name"] for row in view(node)["logs"]}


def take_backup(rack):
    """After a forced recovery, the directory may belong to another history. After a trim, it may have a gap."""
    done = run(rack.home, "backup", rack.backup, code=None)
    has_gap = rack.has_trimmed and done.returncode == 5 and b"has a gap in 1 of" in done.stderr
    check(done.returncode == 0 or rack.has_recovered or has_gap, f"the backup: {done}")
    if done.returncode != 0:
        rack.backups += 1
        run(rack.home, "backup", rack.backup)
    rack.has_recovered = rack.has_trimmed = False
    must_run(LEAT, "backup", "--verify", rack.backup, text=False)


def backup(rack, _rng):
    promises = [subject.promise() for subject in rack.subjects]
    take_backup(rack)
    with restored_site(rack.backup) as site:
        for subject, promise in zip(rack.subjects, promises):
            subject.verify(site, promise)
    return "into a new cluster"


def delete_subject(rack, subject):
    subject.delete()
    for node in rack.cluster.nodes:
        until(lambda: not log_names(node) & set(subject.logs), f"node {node.id} to forget the {subject.name}")


def restore(rack, rng):
    subject = rng.choice(rack.subjects)
    subject.stop()
    take_backup(rack)
    delete_subject(rack, subject)
    run(rack.home, "restore", rack.backup, *subject.selection)
    subject.reopen()
    subject.verify(rack.site, subject.promise())
    subject.start()
    return f"the {subject.name}"


def delete(rack, rng):
    subject = rng.choice(rack.subjects)
    subject.stop()
    delete_subject(rack, subject)
    subject.forget()
    subject.create()
    subject.start()
    return f"the {subject.name}"


def trim(rack, _rng):
    log, base = rack.subjects[0], subjects.base_of(rack.home, "events")
    until(lambda: ask(rack.home, "tail-position", "events")["position"] > base + MIB, "a full segment")
    log.stop()
    position = ask(rack.home, "tail-position", "events")["position"] // MIB * MIB
    kept = {int(row["data"].split()[0]) for row in subjects.records(rack.home, "events") if row["position"] >= position}
    log.acknowledged = log.acknowledged & kept
    log.start()
    run(rack.home, "log", "trim", "events", "--position", position)
    rack.has_trimmed = True
    until(lambda: subjects.base_of(rack.home, "events") == position, "the trim")
    return f"to position {position}"


def move(rack, rng):
    log = rng.choice(rack.logs(rng))
    to = sorted(node.id for node in rng.sample(rack.cluster.nodes, 3))
    run(rack.home, "log", "move", log, "--to", ",".join(map(str, to)), "--fewer-replicas")
    row = placement(rack.home, log)
    check(sorted(row["replicas"]) == to, f"the move to {to} has ended: {row}")
    check(all(by_id(rack.cluster, i).now(row["id"]) for i in to), f"a replica of {log} on each of {to}")
    return f"{log} to {to}"


def replace(rack, rng):
    old, is_dead = rng.choice(rack.others()), rng.random() < 0.5
    if is_dead:
        old.power_cut()
    new = rack.add_node("replace", old.id)
    check(old.id not in states(rack.home) and states(rack.home)[new.id] == "active", f"{states(rack.home)}")
    check(all(old.id not in row["replicas"] for row in view(rack.home)["logs"]), "the old node has replicas")
    forget(old)
    rack.discard(old)
    return f"{'dead' if is_dead else 'running'} node {old.id} by {new.id}"


def fill(rack, rng):
    """Health names the disk, the other replicas take the writes, and reads continue on the full node."""
    def while_full(condition, what):
        """A trim frees space, so the filler must take that too."""
        until(lambda: rack.disks[node].fill() or condition(), f"{what} of node {node.id}")

    # Only a node that needs a new segment notices, so it must have a log that grows.
    growing = placement(rack.home, "events")["replicas"]
    node = rng.choice([node for node in rack.others() if node.id in growing])
    while_full(lambda: run(rack.home, "health", code=None).returncode == 1, "health to fail for the disk")
    while_full(lambda: node.id in problems(rack.home).get("disk_full", []), "health to name the disk")
    rack.load_advances()
    run(node, "tail", "default")
    rack.disks[node].make_room()
    return f"node {node.id}"


def cut(rack, rng):
    pair = [node.id for node in rng.sample(rack.others(), 2)]
    cut_links(rack.cluster, pair)
    for _ in range(3):
        rack.load_advances()
    mend()
    return f"the link {pair}"


def recover(rack, rng):
    """Half of the nodes are lost under load. What their first node had read before then survives."""
    promises = [subject.promise() for subject in rack.subjects]
    for subject, promise in zip(rack.subjects, promises):
        subject.verify(rack.site, promise)
    lost = lose(rack.cluster, *sorted(node.id for node in rng.sample(rack.others(), NODES // 2)))
    for subject in rack.subjects:
        subject.stopping.set()
    for gateway in rack.site.gateways.values():
        gateway.kill()
    for node in lost:
        rack.discard(node)
    recover_all(rack.cluster.nodes, ",".join(str(node.id) for node in lost), "--accept-splits")
    rack.stop_load()
    rack.has_recovered = True
    rack.site.start_gateways()
    for subject, promise in zip(rack.subjects, promises):
        subject.fall_back(promise)
        subject.verify(rack.site, subject.promise())
        subject.start()
    for _ in lost:
        rack.add_node("add")
    healthy(rack.home)
    return f"from the loss of {[node.id for node in lost]}"


ACTIONS = {action.__name__: action for action in (backup, restore, recover, trim, move, replace, delete, fill, cut)}
