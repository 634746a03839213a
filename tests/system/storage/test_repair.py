#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Bits flip in sealed segments of a minority of the nodes, at rest and under running ones, and in all files of one at
rest: the scrub and the reads find it, peers' bytes repair it, readers are never given wrong ones, and at the end all replicas
are the same byte by byte."""
import glob
import os
import random
import subprocess
import sys

import folders  # noqa: F401
from cluster import FAILED, LEAT, LEDGER, REPLACE, Library, check, read_file, run_tests, slow, wait_for
from loads import audited, end_of
from tap import fresh_seed

SEGMENT = 1 << 20
HEADER = 48
RECORD, PAD, BASE = 1, 2, 4
RATE = 1e-6  # of bits
SMALL = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB", "scrub": "16MiB"}


def load(cluster, node, **options):
    return cluster.load(node, **{"ack": "mixed", "threads": 1, "rate": 3000, **options})


def fill(cluster, node, logs, count, **options):
    """`count` bytes more in each of the logs, by honest clients whose ledgers are kept."""
    begin = {log: wait_for(lambda: end_of(node, log), "status") for log in logs}
    ledgers = [load(cluster, node, log=log, **options) for log in logs]
    for log in logs:
        wait_for(lambda: end_of(node, log) >= begin[log] + count, f"{count} more bytes in log {log}", 60)
    for ledger in ledgers:
        result = ledger.stop()
        check(result["unknown"] == 0 and result["ok"] > 0, f"appends failed: {result}")


def segments(node, log):
    """The sealed ones: all of whose bytes are committed, by base."""
    files = {int(os.path.basename(path).split(".")[0], 16): path
             for path in glob.glob(os.path.join(node.data, "w*", f"log-{log}.*", "*.segment"))}
    return {base: path for base, path in files.items() if base + SEGMENT <= node.sealed_end[log]}


def remember(cluster, logs):
    """What is sealed by now; the newest sealed one is left alone, where recovery may begin."""
    cluster.level()
    for node in cluster.nodes:
        node.sealed_end = {log: end_of(node, log) // SEGMENT * SEGMENT - SEGMENT for log in logs}


def frames(path):
    """(place, type, length) of each frame of a segment file."""
    data = read_file(path, "rb")
    at = 0
    while at + HEADER <= SEGMENT:
        length = int.from_bytes(data[at:at + 4], "little")
        if length < HEADER:
            break
        yield at, data[at + 4], length
        at = at + length + 7 & ~7
        if SEGMENT - at < 80:
            break


def flip_all(path, bits):
    with open(path, "r+b", buffering=0) as file:
        for place, bit in (divmod(at, 8) for at in bits):
            byte = os.pread(file.fileno(), 1, place)[0]
            os.pwrite(file.fileno(), bytes((byte ^ 1 << bit,)), place)
        os.fsync(file.fileno())


def flip(path, place, bit):
    flip_all(path, [8 * place + bit])


def flip_kinds(node, logs, rng):
    """One bit in every kind of place. Returns how many."""
    wanted = {"base": (BASE, 100), "header": (RECORD, 24), "payload": (RECORD, HEADER + 40), "length": (RECORD, 1),
              "pad": (PAD, 16), "pad body": (PAD, HEADER + 8), "crc": (RECORD, 9), "chain": (RECORD, 13)}
    places = [(log, base, path) for log in logs for base, path in segments(node, log).items()]
    rng.shuffle(places)
    done = 0
    for log, base, path in places:
        if not wanted:
            break
        found = list(frames(path))
        rng.shuffle(found)
        for name, (kind, within) in list(wanted.items()):
            frame = next((f for f in found if f[1] == kind and f[2] > within), None)
            if frame:
                flip(path, frame[0] + within, rng.randrange(8))
                del wanted[name]
                done += 1
                break  # one a segment, so that each is found as itself
    check(not set(wanted) & {"base", "header", "payload", "length", "crc", "chain"},
          f"no place for a flip in {sorted(wanted)}: {len(places)} segments")
    return done


def rot(path, rng):
    """Bits of a whole file at RATE. Returns how many."""
    bits, at = [], int(rng.expovariate(RATE))
    while at < os.path.getsize(path) * 8:
        bits.append(at)
        at += 1 + int(rng.expovariate(RATE))
    flip_all(path, bits)
    return len(bits)


def flip_bits(node, logs, rng):
    """Bits of all sealed segments at RATE. Returns how many."""
    return sum(rot(path, rng) for log in logs for path in segments(node, log).values())


def verify(node):
    return subprocess.run([LEAT, "verify", node.data], capture_output=True, text=True, timeout=120)


def counted(node, logs, name):
    return sum((node.state(log) or {"counters": {name: 0}})["counters"][name] for log in logs)


def repaired(cluster, node, logs, damaged_paths):
    wait_for(lambda: counted(node, logs, "damages") > 0, f"node {node.id} to find damage", 60)

    left = dict(damaged_paths)

    def clean():  # what was found whole is not read again: this takes the nodes' cores
        while left and read(next(iter(left))) == left[next(iter(left))]:
            del left[next(iter(left))]
        return not left
    wait_for(clean, f"node {node.id}'s segments to be as they were", 80, every=0.2)
    check(counted(node, logs, "repairs") > 0, "no repair was counted")


def read(path):
    try:
        return hash(read_file(path, "rb"))
    except OSError:
        return None


def picture(node, logs):
    return {path: read(path) for log in logs for path in segments(node, log).values()}


def several(cluster, leader):
    library = Library()
    return [1] + [library.must_create(leader, f"more-{i}", segment_bytes=SEGMENT, arena_bytes=2 * SEGMENT,
                                      entry_bytes_max=64 << 10, accepts_replicated=1) for i in range(2)]


def read_everything(node, logs):
    """A reader of a node with damage is given what is right, or an error. Records carry a CRC of their own,
    and offsets are dense."""
    outcomes = []
    for log in logs:
        done = subprocess.run([LEDGER, "audit", "--socket", node.socket, "--log", str(log)], capture_output=True,
                              text=True, timeout=120)
        refused = done.returncode == 1 and "reading: " in done.stderr
        check(done.returncode == 0 or refused, f"a reader of log {log}: {done.stdout} {done.stderr}")
        outcomes.append(refused)
    return outcomes


def at_rest(cluster, victims):
    rng = random.Random(31)
    leader = cluster.start()
    logs = several(cluster, leader)
    fill(cluster, leader, logs, 5 * SEGMENT, size=20000)
    fill(cluster, leader, logs[:1], 2 * SEGMENT, size=300)
    remember(cluster, logs)
    pictures = {}
    for node in cluster.nodes[:victims]:
        node.stop()
        pictures[node] = picture(node, logs)
        check(verify(node).returncode == 0, "damaged before anything was done to it")
        flips = flip_kinds(node, logs, rng) + flip_bits(node, logs, rng)
        check(flips >= 8, f"only {flips} bits were flipped")
        done = verify(node)
        check(done.returncode == 5 and node.data in done.stderr, f"verify: {done.returncode} {done.stderr}")
    for node in pictures:
        node.start()
    leader = cluster.leader()
    fill(cluster, leader, logs, SEGMENT, size=5000)  # it serves while it is repaired
    for node, before in pictures.items():
        repaired(cluster, node, logs, before)
    settle(cluster)


def one_at_rest(cluster):
    at_rest(cluster, 1)


def two_at_rest(cluster):
    at_rest(cluster, 2)


def settle(cluster):
    audited(cluster)
    for node in cluster.running():
        check(not node.now()["damaged"], f"node {node.id} is damaged still")
    cluster.verify_digests()


def while_running(cluster):
    """Bits flip in the files of running nodes, between writes, again and again, while clients append and
    read; a read that meets damage before the scrub does is refused or right."""
    rng = random.Random(37)
    leader = cluster.start()
    logs = several(cluster, leader)
    fill(cluster, leader, logs, 4 * SEGMENT, size=20000)
    fill(cluster, leader, logs[:1], SEGMENT, size=300)
    remember(cluster, logs)
    ledgers = [load(cluster, leader, log=log, size=500, rate=300) for log in logs]  # well below what the scrub reads
    victims = [leader, next(n for n in cluster.nodes if n is not leader)][:(len(cluster.nodes) - 1) // 2]
    for round_number in range(2):
        pictures = {node: picture(node, logs) for node in victims}
        for node in victims:
            flips = flip_kinds(node, logs, rng) + flip_bits(node, logs, rng)
            check(flips >= 7, f"only {flips} bits were flipped")
        for node in victims:
            read_everything(node, logs)
            repaired(cluster, node, logs, pictures[node])
    for ledger in ledgers:
        wait_for(lambda: ledger.rows() > 500, "appends beside the repairs")
        result = ledger.stop()
        check(result["unknown"] == 0 and result["ok"] > 500, f"appends failed: {result}")
    settle(cluster)


def rot_everywhere(node, rng):
    """All files of a node's data but its identity: journal, votes, indexes, the copies of first frames, every segment."""
    hit = {}
    for folder, _, names in os.walk(node.data):
        for name in names:
            if name != "identity":
                kind = os.path.splitext(name)[1] or name
                hit[kind] = hit.get(kind, 0) + rot(os.path.join(folder, name), rng)
    return hit


def whole_directory(cluster):
    """Every run has other damage. The node refuses to start with the sentence for that, or gives nobody a wrong byte and
    is mended; nothing is lost either way."""
    seed = int(os.environ.get("LEAT_TEST_SEED") or fresh_seed())
    rng = random.Random(seed)
    leader = cluster.start()
    logs = several(cluster, leader)
    fill(cluster, leader, logs, 4 * SEGMENT, size=20000)
    fill(cluster, leader, logs[:1], SEGMENT // 2, size=300)
    cluster.level()
    victim = rng.choice(cluster.nodes)
    end = rng.choice((victim.stop, victim.kill, victim.power_cut))
    end()
    hit = rot_everywhere(victim, rng)
    print(f"# seed {seed}, node {victim.id} after {end.__name__}: bits flipped {hit}", flush=True)
    check(hit["journal"] > 100 and hit[".segment"] > 10, f"too few bits were flipped: {hit}")
    victim.start()
    refusal = wait_for(lambda: victim.ended(REPLACE) or victim.state(), "the damaged node to start or to refuse", 60)
    if victim.process.poll() is not None:
        print(f"# it refuses to start: {refusal}", flush=True)
        victim.kill(ended=[FAILED])
    else:
        read_everything(victim, logs)
    fill(cluster, cluster.leader(), logs, 2 * SEGMENT, size=20000)  # what was written last is sealed then
    if victim.process:
        is_mended(cluster, victim, logs)
        settle(cluster)
    else:
        cluster.level()
        cluster.audit()


def is_mended(cluster, victim, logs):
    """Each of its sealed segments is as another node has it."""
    remember(cluster, logs)
    other = next(node for node in cluster.running() if node is not victim)
    left = {(log, base): path for log in logs for base, path in segments(other, log).items()}
    check(len(left) > 4 * len(logs), f"only {len(left)} segments are sealed")

    def same():
        for log, base in list(left):
            mine = segments(victim, log).get(base)
            if mine and read(mine) == read(left[log, base]):
                del left[log, base]
        return not left
    wait_for(same, f"node {victim.id}'s segments to be as node {other.id}'s", 80, every=0.2)


def catching_up(cluster, disk_only=False):
    """A follower comes back and catches up from the disk of a leader with damage."""
    rng = random.Random(41)
    leader = cluster.start()
    follower = cluster.follower()
    fill(cluster, leader, [1], SEGMENT, size=20000)
    follower.kill()
    behind = end_of(leader) // SEGMENT * SEGMENT
    fill(cluster, leader, [1], 7 * SEGMENT, size=20000)
    leader.sealed_end = {1: end_of(leader) // SEGMENT * SEGMENT - SEGMENT}
    below = leader.sealed_end[1] - (2 * SEGMENT if disk_only else 0)  # what is above may come from the arena
    hit = {base: path for base, path in segments(leader, 1).items() if behind + SEGMENT <= base < below}
    check(len(hit) >= 3, f"{len(hit)} segments to catch up from")
    before = {path: read(path) for path in hit.values()}
    for path in hit.values():
        flip(path, rng.randrange(SEGMENT // 4, SEGMENT), rng.randrange(8))
    follower.start()
    wait_for(lambda: end_of(follower) == end_of(leader), "the follower to catch up", 60)
    if disk_only:  # what nobody needed stays as it is; another leader may have taken over meanwhile
        check(leader.now()["counters"]["repairs"] > 0 or leader.now()["role"] != "leader", "nothing was repaired")
        return
    wait_for(lambda: all(read(path) == good for path, good in before.items()), "the leader's disk to be repaired", 60, every=0.2)
    settle(cluster)


def catching_up_unscrubbed(cluster):
    """The same with the scrub off: what the follower refuses makes the leader look."""
    catching_up(cluster, disk_only=True)


def met_by_a_reader(cluster):
    """With the scrub off a reader of a follower is the first to meet damage: it tells the node, and is given what is
    right when that is repaired, at once; from the middle of a segment and from the segment's BASE frame."""
    leader = cluster.start()
    fill(cluster, leader, [1], 7 * SEGMENT, size=20000)
    remember(cluster, [1])
    follower = cluster.follower()
    paths = [path for _, path in sorted(segments(follower, 1).items())]
    for path, place in (paths[1], SEGMENT // 2), (paths[2], 60):
        good, before = read(path), counted(follower, [1], "repairs")
        flip(path, place, 3)
        done = subprocess.run([LEAT, "tail", "--log", "1", "--from", "1", "--count", "500", "--json", "--socket", follower.socket],
                              capture_output=True, timeout=60)
        check(done.returncode == 0 and len(done.stdout.splitlines()) == 500, f"the reader: {done.returncode} {done.stderr}")
        check(read(path) == good, "the segment is not as it was")
        # the reader may be served before the node's next pass; and while it waited for the repair it may have made the
        # node look once more, and find the damage again
        wait_for(lambda: counted(follower, [1], "damages") == counted(follower, [1], "repairs") > before,
                 "damage and repair to be counted")
    check(follower.will_say("damaged between") and follower.will_say("is repaired"), "the node does not say so")
    settle(cluster)


def where_recovery_begins(cluster):
    """Bits of the segments that recovery begins in flip while the node is down."""
    for within in (100, SEGMENT // 2):
        leader = cluster.leader() if cluster.running() else cluster.start()
        fill(cluster, leader, [1], 3 * SEGMENT, size=20000)
        follower = cluster.follower()
        cluster.level()
        end = end_of(follower)
        follower.stop()
        follower.sealed_end = {1: end}
        hit = {path: base for base, path in segments(follower, 1).items() if base >= (end // SEGMENT - 2) * SEGMENT}
        sealed = {path: read(path) for path, base in hit.items() if base + SEGMENT <= end}
        for path in hit:
            flip(path, within, 3)
        follower.start()
        wait_for(follower.state, "the damaged node to answer")
        fill(cluster, leader, [1], SEGMENT, size=20000)
        wait_for(lambda: not follower.now()["damaged"], "the repair", 60)
        # what is below where recovery began is the scrub's; it mends it in its turn
        wait_for(lambda: all(read(path) == good for path, good in sealed.items()), "the scrub to repair the rest", 60, every=0.2)
    settle(cluster)


TESTS = [
    (slow("one of three, at rest"), one_at_rest, SMALL),
    (slow("two of five, at rest"), two_at_rest, {"count": 5, **SMALL}),
    (slow("one of three, running"), while_running, SMALL),
    (slow("two of five, running"), while_running, {"count": 5, **SMALL}),
    (slow("one of three, all of its files at rest"), whole_directory, SMALL),
    (slow("a follower catches up from damage"), catching_up, SMALL),
    (slow("a follower catches up from damage, no scrub"), catching_up_unscrubbed, {**SMALL, "scrub": "0"}),
    ("a reader is the first to meet damage, no scrub", met_by_a_reader, {**SMALL, "scrub": "0"}),
    (slow("where recovery begins"), where_recovery_begins, SMALL),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
