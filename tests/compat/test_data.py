# SPDX-License-Identifier: Apache-2.0
"""Data directories of each release open with every record, and go on from there."""
import json
import os
import shutil
import sys
import tarfile
from functools import partial

from fixtures import (HERE, PREVIOUS, digest, leat, messages, raised, read_log, record, records, restorable, run,
                      set_boot_id, stored, unpack, unpack_backup, verify)
import members
import standby_data
import test_owners as owners
from cluster import Cluster, Node, check, run_tests, slow, wait_for
from objects import Keeper, Store
from test_backup import records as restored_records
from test_backup_cut import completions_restore
from test_recover import lose, recover_all
from test_tiering import dropped
from test_topics import numbers_of, produce

RELEASES = stored("clean.json", 7)
FLOOR, JOURNAL_BYTES = 7, 32 << 20


def check_records(node, log, expected, level):
    """Returns the next offset. Appends that were in flight may be there, in order and in whole batches."""
    rows = read_log(node, log)
    first, end = expected["first"], expected["first"] + len(rows)
    where = f"log {log} on node {node.id}"
    check(end >= expected[level], f"{where} ends at {end}, and {expected[level]} were acknowledged")
    check([(row["offset"], row["data"]) for row in rows] == [(n, record(log, n)) for n in range(first, end)],
          f"{where} has other records")
    check(digest(rows[:expected["count"]]) == expected["digest"], f"{where} has other positions or times")
    check(log != "batches" or (end - expected["count"]) % 5 == 0, f"{where} has part of a batch")
    return end


def unpack_nodes(cluster, fixture, ids=(), arenas=False, name="cluster"):
    manifest = json.loads((HERE / fixture / f"{name}.json").read_text(encoding="utf-8"))
    cluster.uuid, cluster.nodes = manifest["cluster"], [Node(cluster, i) for i in ids or manifest["nodes"]]
    unpack(cluster, HERE / fixture / f"{name}.tar.xz", arenas)
    return manifest


def start(cluster):
    for node in cluster.nodes:
        cluster.write_config(node)
        node.start()
    return cluster.nodes


def check_catalogue(node, recorded):
    """The raise gives each log a preferred leader, and log 0 its own replication factor."""
    catalogue, ids = leat(node, "log", "ls")[0]["logs"], [each.id for each in node.cluster.nodes]
    for old, new in zip(recorded, catalogue, strict=True):
        derived = ["preferred_leader", *["replication_factor"] * (old["log"] == 0)]
        expected = old | {"replicas": ids, "target": ids} | {key: new[key] for key in derived}
        check(expected.items() <= new.items(), f"{new} is not {expected}")


def all_start(cluster):
    for node in cluster.nodes:
        node.start()


def one_is_absent(cluster):
    cluster.nodes[1].start()
    cluster.nodes[2].start()


def killed_during_the_raise(cluster):
    """Two nodes run in turns, so the leader's raise waits for the other when both are killed. That leader then
    stays away."""
    def take_turns():
        for node in pair:
            node.go_on()
            node.answer()
            node.pause()
            if node.says("raising the feature level"):
                return node
        return None
    *pair, third = cluster.nodes
    for node in pair:
        node.start()
        node.answer()
        node.pause()
    leader = wait_for(take_turns, "the raise to begin", 60)
    for node in pair:
        node.kill()
    for node in *pair, third:
        if node is not leader:
            node.start()


def one_survives(cluster):
    lose(cluster, 2, 3)
    recover_all(cluster.nodes, "2,3")


def opens(archive, manifest, arenas, begin, cluster):
    """`begin` starts some nodes, which must serve without an operator. The others follow at the end."""
    unpack(cluster, archive, arenas)
    verify("verify", "--digest", *(node.data for node in cluster.nodes))
    if arenas:
        set_boot_id(cluster, os.environ["LEAT_BOOT_ID_PRELOAD"])
    begin(cluster)
    for node in cluster.running():
        check(members.view(raised(node))["feature_level"] == FLOOR, "the cluster cannot return to the previous release")
        leat(node, "tail-position", 0)
        check_catalogue(node, manifest["catalogue"])
    first, level = cluster.running()[0], "replicated" if arenas else "durable"
    for log, expected in manifest["logs"].items():
        ends = {check_records(node, log, expected, level) for node in cluster.running()}
        check(len(ends) == 1, f"log {log} ends at {ends}")
        end, epoch = ends.pop(), expected["epoch"]
        if epoch:
            refused, = leat(first, "append", "--log", log, "--writer-epoch", epoch - 1, code=1, data=b"stale\n")
            check(refused["error"] == "LEAT_EFENCEDOUT", f"{refused}")
        leat(first, "append", "--log", log, "--writer-epoch", epoch, "--if-offset", end,
             data=records(log, end, end + 1))
    created, = leat(first, "log", "create", "new", "--segment", "1MiB")
    check(created["log"] == manifest["last_log"] + 1, f"a deleted log's id is used again: {created}")
    leat(first, "append", "--log", "new", "--key", "k", data=b"keyed\n")
    for node in cluster.nodes:
        if node.process is None:
            node.start()
    for node in cluster.nodes:
        members.healthy(node)
        check([row["key"] for row in read_log(node, "new")] == ["k"], f"node {node.id} lacks the keyed record")
        check(not any(log["damaged"] for log in node.answer()["logs"]), f"node {node.id} found damage")
    cluster.level()
    cluster.verify_digests()


def replaces_a_node(release, cluster):
    """The release's data is opened over udp. The new node gets every log, and then has to lead."""
    manifest = json.loads((release / "clean.json").read_text(encoding="utf-8"))
    cluster.settings.update(manifest["settings"])
    unpack(cluster, release / "clean.tar.xz", arenas=False)
    one, _, three = start(cluster)
    cluster.leader()
    members.healthy(one)
    members.wipe(three)
    four = members.replace(one, three)
    check(members.replicas(one) == dict.fromkeys(manifest["logs"], [1, 2, 4]), f"{members.replicas(one)}")
    one.stop()
    for log, expected in manifest["logs"].items():
        end = check_records(four, log, expected, "durable")
        leat(four, "append", "--log", log, "--writer-epoch", expected["epoch"], "--if-offset", end,
             data=records(log, end, end + 1))
    one.start()
    members.conclude(cluster)


def wrapped_journal_opens(release, cluster):
    """The quiet log's tail was only in the journal, which had to repeat it before the ring came round."""
    def check_logs():
        for log, count in ends.items():
            read = run("--socket", node.socket, "tail", "--log", log).stdout
            ends[log] = read.count(b"\n")
            check(ends[log] >= count and read == records(log, 0, ends[log]), f"log {log}: {ends[log]} of {count}")
        check(not any(log["damaged"] for log in node.answer()["logs"]), "the node found damage")
    ends = unpack_nodes(cluster, release, name="journal")["acknowledged"]
    verify("verify", "--digest", cluster.nodes[0].data)
    node, = start(cluster)
    members.healthy(node)
    check_logs()
    while node.answer()["disk"]["journal_bytes"] < 1.25 * JOURNAL_BYTES:
        leat(node, "append", "--in-flight", 4, data=records("default", ends["default"], ends["default"] + 2000))
        ends["default"] += 2000
    cluster.power_cycle()
    members.healthy(node)
    check_logs()
    cluster.verify_digests()


def check_old_topics(node):
    """The consumer has read 30 of 40 records. Only the first of the three partitions of `half` was made."""
    check(members.ask(node, "log", "info", "t.tc.c")["label"]["kind"] == "consumer", "the conversion")
    check(numbers_of(leat(node, "tail", "--topic", "t", "--consumer", "c")) == list(range(30, 40)), "the offsets")
    leat(node, "topic", "create", "half", "--partitions", 3, "--segment", "1MiB")
    for name, first in ("t", 0), ("half", 40):
        leat(node, "topic", "grow", name, "--partitions", 4)
        produce(node, name, range(40, 60))
        found = numbers_of(leat(node, "tail", "--topic", name, "--group", "g"))
        check(found == list(range(first, 60)), f"a group of {name} reads {found}")
    check(numbers_of(leat(node, "tail", "--topic", "t", "--consumer", "c")) == list(range(40, 60)), "the consumer")


def old_topics_open(cluster):
    unpack_nodes(cluster, "topics")
    check_old_topics(raised(*start(cluster)))


def old_topics_restore(cluster):
    leat(node := cluster.start(), "restore", unpack_backup(cluster, "topics"))
    check_old_topics(node)


def continued_backup_restores(cluster):
    """Release 0.2.0 has made the second run, and dropped the labels and the runs' numbers from the manifest."""
    shutil.unpack_archive(HERE / "topics/continued.tar.xz", dest := f"{cluster.dir}/backup")
    members.refused(node := cluster.start(), "restore", dest, "--topic", "w", saying=["release 0.2.0"], code=5)
    for options, expected in (("--run", 1), [0]), ((), [0, 1]):
        leat(node, "restore", dest, "--log", "a,b", *options)
        owners.same([numbers_of(read_log(node, log)) for log in "ab"], [expected] * 2)


def standby_becomes_a_node(folder, cluster):
    cluster.uuid = json.loads((folder / "standby.json").read_text(encoding="utf-8"))["cluster"]
    standby_data.check_drill(cluster, folder / "standby.tar.xz")


def format9_opens(cluster):
    """Every node has another address than in the node table. The unfinished move continues, and the log
    that is crowded in one rack is spread."""
    manifest = unpack_nodes(cluster, "format9")
    verify("verify", "--digest", *(node.data for node in cluster.nodes))
    first = cluster.nodes[0]
    found = list(map(json.loads, run("inspect", first.data, "--logs", "--frames", "--json").stdout.splitlines()))
    check({"config", "cluster"} <= {row.get("type") for row in found}, "the fixture has no new frames")
    placements = {row["log"]: row for row in found if row["kind"] == "placement"}
    check(any(row["moving"] for row in placements.values()), "the fixture has no unfinished move")
    start(cluster)
    members.healthy(first)
    leat(first, "node", "wait")
    placed = {log: row["replicas"] for log, row in manifest["logs"].items()}
    check(placed["placed"] == [1, 4, 5], "the fixture has no log with two replicas in rack c")
    found = members.replicas(first)
    check(found in ({**placed, "placed": [1, 2, kept]} for kept in (4, 5)), f"{found}")
    nodes = members.view(first)["nodes"]
    check([row["id"] for row in nodes] == manifest["nodes"] and
          [row["id"] for row in nodes if row["drained"]] == manifest["drained"], f"{nodes}")
    for log, expected in manifest["logs"].items():
        end, = {check_records(node, log, expected, "durable") for node in cluster.nodes}
        leat(first, "append", "--log", log, "--if-offset", end, data=records(log, end, end + 1))
    check(members.add(first).id == manifest["nodes"][-1] + 1, "a node id is used again")
    members.conclude(cluster)


def format10_opens(cluster):
    """The undecided transaction commits. Log a reads its part from the segment before its newest BASE frame."""
    manifest = unpack_nodes(cluster, "format10", (1, 2, 3))
    verify("verify", "--digest", *(node.data for node in cluster.nodes))
    first = start(cluster)[0]
    members.healthy(first)
    fillers = ["." * manifest["filler_bytes"] + "\n"] * manifest["fillers"]
    for log, expected in ("a", ["first", *fillers, "held"]), ("b", ["first", "held"]):
        check([row["data"] for row in read_log(first, log)] == expected, f"log {log} has other records")
    rest = leat(first, "tail", "--topic", "orders", "--consumer", "billing")
    check([(row["key"], row["data"], len(row["headers"])) for row in rest] == [("ann", "two\n", 1)], f"{rest}")


def client_node_opens(cluster: Cluster) -> None:
    unpack_nodes(cluster, "client_node")
    _, client = start(cluster)
    members.until(lambda: members.run(client, "log", "ls", code=None).returncode == 0, "the client node to serve")
    check(client.will_say("to rejoin") and client.answer()["client"], "it has rejoined as a client node")
    check([row["data"] for row in read_log(client, "default")] == ["kept\n"], "the record")


def further_grants_open(cluster: Cluster) -> None:
    grants = unpack_nodes(cluster, "grants")["grants"]
    node, = start(cluster)
    members.healthy(node)
    for log in "default", "t.0", "t.1":
        check(members.ask(node, "log", "info", log)["allowed"] == grants, f"the grants of {log}")


def founding_record_opens(cluster: Cluster) -> None:
    unpack_nodes(cluster, "founding")
    node, = start(cluster)
    node.answer()
    members.until(lambda: members.view(node)["feature_level"] == 7, "the floor, above its own level")


def check_format11(node, manifest, owner_epoch=0):
    owners.same(owners.values(node), "abc")
    owners.put(node, owners.record(owners.COMMIT), epoch=owner_epoch)
    owners.same(owners.values(node), "abcd")
    name, expected = manifest["topic"], [{**row, "position": 0} for row in manifest["records"]]
    info = leat(node, "topic", "info", name)[0]
    check((info["uuid"], info["partition_count"], info["compact"]) == (manifest["uuid"], 2, True), f"{info}")
    for options, first in ((), 0), (("--consumer", "billing"), 1), (("--group", "billing"), 1):
        rows = [{**row, "position": 0} for row in leat(node, "tail", "--topic", name, *options)]
        check(rows == expected[first:], f"{options}: {rows}")
    check(leat(node, "topic", "compact", name)[0]["kept_records"] == len(expected), "a compaction")


def start_format11(cluster):
    manifest = unpack_nodes(cluster, "format11", [1])
    node, = start(cluster)
    members.healthy(node)
    return node, manifest


def check_tiered(node, begin, end):
    read = run("--socket", node.socket, "tail", "--log", "tiered", "--from", begin).stdout
    check(read == records("tiered", begin, end), f"the tiered log has other records from offset {begin}")


def format11_opens(cluster):
    node, manifest = start_format11(cluster)
    tiered = manifest["tiered"]
    state = node.now(tiered["log"])
    check({key: state[key] for key in tiered["state"]} == tiered["state"], f"the tiered log: {state}")
    check(any(row["sparse"] for row in members.view(node)["logs"]), "the fixture has no sparse log")
    check_format11(node, manifest, owner_epoch=7)


def format11_tier_opens(cluster):
    """A keeper of this version reads the recorded objects, stores more, and deletes those that are trimmed."""
    store = Store()
    with tarfile.open(HERE / "format11/objects.tar.xz") as tar:
        for member in filter(tarfile.TarInfo.isfile, tar):
            store.request("PUT", os.path.normpath(member.name), tar.extractfile(member).read())
    node, manifest = start_format11(cluster)
    tiered, recorded = manifest["tiered"], store.segments()
    log, first, end = tiered["log"], tiered["first"], tiered["end"]
    Keeper(node, store, "--delete-after-s", 1)
    check(digest(read_log(node, log)) == tiered["digest"], "the tiered log has other records")
    leat(node, "append", "--log", log, data=records("tiered", end, end + 140))
    dropped(node, log)
    check_tiered(node, first, end + 140)
    members.until(lambda: store.segments()[:len(recorded) - 1] == recorded[1:], "only the trimmed object to go")


def backup4_restores(cluster):
    node = cluster.start()
    leat(node, "restore", unpack_backup(cluster, "format11"))
    manifest = json.loads((HERE / "format11/cluster.json").read_text(encoding="utf-8"))
    check_format11(node, manifest)
    check_tiered(node, manifest["tiered"]["first"], manifest["tiered"]["end"])


def split_is_found(cluster):
    """Release 0.2.0 has committed the last transaction in log x and aborted it in log y."""
    unpack_nodes(cluster, "split", range(1, 6))
    node = start(cluster)[4]
    members.until(lambda: members.run(node, "tail-position", "y", code=None).returncode == 0, "log y")
    report = leat(node, "verify", "--transactions", code=5)[0]
    found = [[(log["name"], log["decision"], log["records"], log.get("first_offset")) for log in split["logs"]]
             for split in report["split"]]
    check(found == [[("x", "committed", 1, 2), ("y", "aborted", 1, None)]], f"{report}")
    check(report["agreed"] > 64 and report["not_compared"] == 0, f"{report}")
    text = members.run(node, "verify", "--transactions", code=5).stdout.decode()
    check("(y): aborted, 1 record\n" in text and "transactions: 1 split" in text, text)


def format15_opens(cluster):
    def check_logs():
        for log in "early", "late":
            found = [row["offset"] for row in read_log(node, log)]
            check(found == list(range(3, 50)), f"log {log}: {found}")
    unpack(cluster, HERE / "format15" / "cluster.tar.xz", arenas=False)
    node, = start(cluster)
    members.healthy(node)
    check_logs()
    for log in "early", "late":
        leat(node, "log", "rm", log, "--yes")
    leat(node, "restore", unpack_backup(cluster, "format15"))
    check_logs()


def backup1_restores(cluster):
    node, dest = cluster.start(), unpack_backup(cluster, "backup1")
    logs = json.loads((HERE / "backup1" / "logs.json").read_text(encoding="utf-8"))
    restored = {row["name"] for row in leat(node, "restore", dest)[0]["logs"]}
    check(restored == set(logs) - {"deleted"}, f"{restored}")
    leat(node, "restore", dest, "--log", "deleted")
    for log, expected in logs.items():
        found = restorable(node, log)
        check(found == expected, f"log {log}: {found}")


def backup2_restores(cluster):
    node, dest = cluster.start(), unpack_backup(cluster, "backup2")
    recorded = json.loads((HERE / "backup2" / "logs.json").read_text(encoding="utf-8"))
    until = leat(node, "restore", dest, "--until", recorded["until"])[0]
    ends = {row["name"]: row["next_offset"] for row in until["logs"]}
    check(ends == recorded["ends"], f"--until between the two parts of a transaction: {ends}")
    leat(node, "restore", dest)
    for log, expected in recorded["logs"].items():
        found = messages(node, log)
        check(found == expected, f"log {log}: {found}")


def backup3_restores(cluster):
    node, dest = cluster.start(), unpack_backup(cluster, "backup3", has_gap=True)
    recorded = json.loads((HERE / "backup3" / "logs.json").read_text(encoding="utf-8"))
    leat(node, "restore", dest, "--until", recorded["early"][-1]["time_ns"])
    check(restored_records(node, "orders") == recorded["early"], "the span before the gap")
    members.run(node, "log", "rm", "orders", "--yes")
    members.refused(node, "restore", dest, code=5, saying=["has a gap"])
    found = [[row["offset"], row["time_ns"], len(row["data"])] for row in restored_records(node, "orders")]
    check(found == recorded["late"], f"the span behind the gap: {found}")
    check(members.run(node, "tail", "orders", "--consumer", "billing").stdout == b"fourth\n", "the consumer")


def purged_restores(cluster):
    node = cluster.start()
    leat(node, "restore", unpack_backup(cluster, "purged"), "--topic", "t")
    members.refused(node, "tail", "--topic", "t", "--consumer", "slow", saying=["start over"])
    row = members.ask(node, "tail", "--topic", "t", "--consumer", "within", "--count", 1)
    check(row["key"] == "second", f"a consumer within the image goes on at {row}")


def bookmarks_resume(cluster):
    def resumed(name, code):
        path = shutil.copy(HERE / "bookmarks" / name, cluster.dir)
        done = members.run(node, "tail", "--topic", "t", "--bookmark", path, "--json", code=code)
        return [row.get("data", row.get("rollback_offset")) for row in map(json.loads, done.stdout.splitlines())]
    unpack_nodes(cluster, "bookmarks")
    node, = start(cluster)
    members.healthy(node)
    owners.same([resumed("kept", 0), resumed("lost", 1)], [["new\n"], [2, "new\n"]])
    leat(node, "topic", "rm", "t", "--yes")
    leat(node, "restore", unpack_backup(cluster, "bookmarks"))
    owners.same([resumed("kept", 0), resumed("lost", 1)], [[], [2]])


def backup5_restores(cluster):
    shutil.unpack_archive(HERE / "backup5" / "completions.tar.xz", cluster.dir)
    completions_restore(cluster.start(), cluster.dir + "/backup")


def arena4_opens(cluster: Cluster) -> None:
    manifest = unpack_nodes(cluster, "arena4", arenas=True)
    set_boot_id(cluster, os.environ["LEAT_BOOT_ID_PRELOAD"])
    node, = start(cluster)
    members.healthy(node)
    for log, recorded in manifest["digests"].items():
        members.until(partial(node.says, f"log {log}: recovered from memory and disk"), "the arena is kept")
        leat(node, "append", "--log", log, data=b"new\n")
        *old, new = read_log(node, log)
        check(digest(old) == recorded and new["data"] == "new\n", f"log {log} has other records")


def cases(release):
    """The short run opens each release once, and in each way once."""
    for name, arenas, begin, title, short in (
            ("clean", False, all_start, "stopped cleanly", RELEASES[:1]),
            ("killed", False, all_start, "killed, without its arenas", ()),
            ("killed", True, all_start, "killed, with its arenas", RELEASES[4:]),
            ("clean", False, one_is_absent, "with one node absent", ()),
            ("killed", True, one_is_absent, "killed, with one node absent", RELEASES[1:2]),
            ("clean", False, killed_during_the_raise, "killed during the raise", RELEASES[2:3]),
            ("clean", False, one_survives, "recovered from one node", RELEASES[3:4])):
        if begin is killed_during_the_raise and release not in RELEASES[:6]:
            continue  # from 0.6.0 on, a release's cluster has the floor
        manifest = json.loads((release / f"{name}.json").read_text(encoding="utf-8"))
        yield (slow(f"{release.name}, {title}", release not in short),
               partial(opens, release / f"{name}.tar.xz", manifest, arenas, begin), manifest["settings"])


sys.exit(run_tests([case for release in RELEASES for case in cases(release)] + [
    *((slow(f"{release.name} replaces a node"), partial(replaces_a_node, release), members.settings())
      for release in RELEASES),
    *((slow(f"{release.name} loses power with a full journal"), partial(wrapped_journal_opens, release), {"count": 0})
      for release in stored("journal.json", 3)),
    *((f"the standby of {name} becomes a node", partial(standby_becomes_a_node, folder), members.settings(0))
      for name, folder in ((PREVIOUS.name, PREVIOUS), ("feature level 4", HERE / "standby_level4"))),
    ("the topics of 0.2.0 are converted, and a half-made one is completed", old_topics_open, members.settings(0)),
    ("their backup restores", old_topics_restore, members.settings(1)),
    ("a backup that 0.2.0 has continued restores", continued_backup_restores, members.settings(1)),
    ("a transaction that 0.2.0 split is found", split_is_found, members.settings(0)),
    ("backup format 1 restores", backup1_restores, members.settings(1)),
    ("backup format 2 restores", backup2_restores, members.settings(1)),
    ("backup format 3 restores", backup3_restores, members.settings(1)),
    ("backup format 4 restores", backup4_restores, members.settings(1)),
    ("backup format 5 restores", backup5_restores, members.settings(1)),
    ("an image with a purged tombstone restores", purged_restores, members.settings(1)),
    ("stored bookmarks and a stored fork resume", bookmarks_resume, members.settings(0)),
    ("a founding record opens", founding_record_opens, members.settings(0)),
    ("arena version 4 opens", arena4_opens, members.settings(0)),
    ("storage format 11 opens", format11_opens, members.settings(0)),
    (slow("storage format 11's tiered log opens"), format11_tier_opens, members.settings(0)),
    ("32 grants of storage format 13 stay", further_grants_open, members.settings(0)),
    (slow("a client node of storage format 13 rejoins"), client_node_opens, members.settings(0)),
    ("storage format 15 opens, and backup format 8 restores", format15_opens,
     members.settings(1) | {"cluster": "5c1e9a40-7d2b-4f86-9b13-2e8a6d4c7f15"}),
    ("storage format 9 opens", format9_opens, members.settings(0, racks="abccc")),
    ("storage format 10 opens", format10_opens, members.settings(0))]))
