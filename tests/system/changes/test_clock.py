# SPDX-License-Identifier: Apache-2.0
"""Wrong wall clocks, cluster time and retention by age. wallclock.c shifts one process's clock."""
import json
import os
import struct
import subprocess
import sys
import time

import folders  # noqa: F401
from cluster import LEAT, check, must_run, run_tests, slow, wait_for, write_file

DAY = 86400
YEAR = 365 * DAY
SLACK_NS = 60 * 10**9  # tells a right timestamp from one that is a day or a year off


class WallClock:
    """Of one node, from its next start on."""

    def __init__(self, node, shift=0):
        library = os.path.join(node.cluster.dir, "wallclock.so")
        if not os.path.exists(library):
            source = os.path.join(os.path.dirname(__file__), "../programs/wallclock.c")
            subprocess.run(["cc", "-D_GNU_SOURCE", "-shared", "-fPIC", source, "-o", library, "-ldl"], check=True)
        self.path = os.path.join(node.cluster.dir, f"shift{node.id}")
        write_file(self.path, struct.pack("q", shift), "wb")
        node.enter = ["env", f"LD_PRELOAD={library}", f"LEAT_WALL_SHIFT={self.path}"]

    def shift(self, seconds):
        with open(self.path, "r+b") as file:
            file.write(struct.pack("q", seconds))


def leat(node, *words, data=b""):
    return must_run(LEAT, *words, "--socket", node.socket, input=data, timeout=60, text=False).stdout


def create(node, name, age, segment="1MiB"):
    return json.loads(leat(node, "log", "create", name, "--segment", segment, "--retention-age", age, "--json"))["log"]


def lead(node, name, log):
    wait_for(lambda: subprocess.run([LEAT, "transfer", name, "--to", str(node.id), "--socket", node.socket],
                                    capture_output=True).returncode == 0 and node.now(log)["role"] == "leader",
             f"node {node.id} to lead {name}", every=0.1)


def fill(node, name):
    """Four segments."""
    leat(node, "append", "--log", name, "--raw", "--size", "1000", "--quiet", data=bytes(3_500_000))


def records(node, name, *options):
    return [json.loads(line) for line in leat(node, "tail", "--log", name, "--json", *options).splitlines()]


def is_empty(node, name):
    """A trim under the reader is an error, and not yet the end."""
    done = subprocess.run([LEAT, "tail", "--log", name, "--socket", node.socket], capture_output=True, timeout=60)
    return done.returncode == 0 and not done.stdout


def stamp_error_ns(node, name):
    """Appends a record; how far its timestamp is from the machine's clock."""
    offset = json.loads(leat(node, "tail-position", name, "--json"))["next_offset"]
    leat(node, "append", "--log", name, "--quiet", data=b"stamp\n")
    return records(node, name, "--from", str(offset))[0]["time_ns"] - time.time_ns()


def stamps_are_right(node, name):
    error_ns = stamp_error_ns(node, name)
    check(abs(error_ns) < SLACK_NS, f"a timestamp of node {node.id} is off by {error_ns / 1e9:.0f} s")


def retention_runs(node, name="canary"):
    """A record in a log with a short age is trimmed: the leader has applied retention since the call."""
    leat(node, "append", "--log", name, "--quiet", data=b"canary\n")
    wait_for(lambda: is_empty(node, name), f"retention to empty {name}", every=0.2)


def clock_jumps(cluster):
    node = cluster.nodes[0]
    clock = WallClock(node)
    cluster.start()
    week, canary = create(node, "week", "168h"), create(node, "canary", "200ms")
    fill(node, "week")
    lead(node, "week", week)
    lead(node, "canary", canary)
    clock.shift(YEAR)
    stamps_are_right(node, "week")
    retention_runs(node)
    wait_for(lambda: node.says("ahead of cluster time"), "the warning")
    clock.shift(0)
    wait_for(lambda: node.says("agrees with cluster time again"), "the all-clear")
    clock.shift(-YEAR)
    stamps_are_right(node, "week")
    clock.shift(0)
    restored = time.time_ns()

    def newest_after_append():
        leat(node, "append", "--log", "week", "--quiet", data=b"later\n")
        end = json.loads(leat(node, "tail-position", "week", "--json"))["next_offset"]
        return records(node, "week", "--from", str(end - 1))[0]
    # A single node may have followed its clock back. Its timestamps then stand still until its next reading.
    wait_for(lambda: newest_after_append()["time_ns"] > restored, "timestamps to advance again", every=0.1)
    since = time.time_ns()
    later = newest_after_append()
    found = records(node, "week", "--from", f"time:{since}")
    check(found and found[-1]["offset"] == later["offset"] and len(found) <= 3,
          f"a time seek finds {len(found)} records")
    cluster.level()
    check(all(other.now(week)["base"] == 0 for other in cluster.nodes), "fresh records were trimmed")


def wrong_from_the_start(shift):
    def test(cluster):
        """For longer than clock.step_after: one clock of three is never followed."""
        node = cluster.nodes[0]
        WallClock(node, shift)
        cluster.start()
        week, canary = create(node, "week", "168h"), create(node, "canary", "1500ms")
        lead(node, "week", week)
        lead(node, "canary", canary)
        fill(node, "week")
        retention_runs(node)
        stamps_are_right(node, "week")
        check(node.will_say("cluster time and is ignored"), "no warning")
        cluster.nodes[2].stop()  # one right clock and one wrong one are left
        node.restart(clean=False)
        lead(node, "week", week)
        stamps_are_right(node, "week")
        lead(cluster.nodes[1], "week", week)
        stamps_are_right(cluster.nodes[1], "week")
        check(len(records(cluster.nodes[1], "week")) == 3503, "fresh records were trimmed")
    return test


def single_node_starts_ahead(cluster):
    node = cluster.nodes[0]
    clock = WallClock(node)
    cluster.start()
    week = create(node, "week", "168h")
    create(node, "canary", "200ms")
    fill(node, "week")
    node.stop()
    clock.shift(YEAR)
    node.start()
    cluster.leader()
    wait_for(lambda: node.state(week), "the log")
    retention_runs(node)
    check(node.now(week)["base"] == 0, "fresh records were trimmed")
    node.stop()
    clock.shift(0)
    node.start()
    cluster.leader()
    stamps_are_right(node, "week")


def doubtful_timestamps_age_nothing(cluster):
    """Two nodes guess the time, and take the clock that is a day behind. Then all nodes restart."""
    def restart(nodes):
        for node in cluster.nodes:
            if node.process:
                node.stop()
        for node in nodes:
            node.start()
        cluster.leader()

    behind, right, _ = cluster.nodes
    clocks = [WallClock(node, -2 * DAY) for node in cluster.nodes]
    cluster.start()
    hour, canary = create(right, "hour", "1h"), create(right, "canary", "200ms")
    cluster.level()
    for node in cluster.nodes:
        node.stop()
    for clock, shift in zip(clocks, (-DAY, 0, 0)):
        clock.shift(shift)
    restart([behind, right])
    fill(right, "hour")
    check(stamp_error_ns(right, "hour") < -SLACK_NS, "the guess was not the earlier clock")
    restart(cluster.nodes)
    lead(right, "hour", hour)
    lead(right, "canary", canary)
    retention_runs(right)
    check(right.now(hour)["base"] == 0, "fresh records were trimmed")

    # Later timestamps that have expired take the doubtful ones with them.
    fill(right, "hour")
    for node in cluster.nodes:
        node.stop()
    for clock in clocks:
        clock.shift(DAY)
    restart(cluster.nodes)
    wait_for(lambda: right.state(hour) and right.now(hour)["base"] >= 6 << 20, "retention to go on")


def correction_is_followed(cluster):
    """All clocks were a year behind. Records from before the correction are not a year old."""
    clocks = [WallClock(node, -YEAR) for node in cluster.nodes]
    node = cluster.start()
    week = create(node, "week", "168h")
    create(node, "canary", "200ms")
    fill(node, "week")
    for clock in clocks:
        clock.shift(0)
    wait_for(lambda: abs(stamp_error_ns(node, "week")) < SLACK_NS, "timestamps to follow", every=0.2)
    retention_runs(node)
    check(node.now(week)["base"] == 0, "the step aged the records")
    wait_for(lambda: node.says("cluster time steps forward"), "the step to be logged")


def future_timestamps_expire(cluster):
    """A clock that is ahead for long is followed. Log time stays there, and retention goes on."""
    node = cluster.nodes[0]
    clock = WallClock(node, YEAR)
    cluster.start()
    create(node, "canary", "500ms")
    leat(node, "log", "configure", "canary", "--retention-age", "0")
    fill(node, "canary")
    node.stop()
    clock.shift(0)
    node.start()
    cluster.leader()
    leat(node, "log", "configure", "canary", "--retention-age", "500ms")
    retention_runs(node)


def quiet_log_is_trimmed(cluster):
    """Its segment is larger than the replication window."""
    node = cluster.start()
    log = create(node, "quiet", "1s", segment="16MiB")
    leat(node, "append", "--log", "quiet", "--quiet", data=b"one\ntwo\n")
    for other in cluster.nodes:
        wait_for(lambda: other.now(log)["base"] == 16 << 20, f"node {other.id} to trim")
        check(is_empty(other, "quiet"), f"node {other.id} still serves records")
    wait_for(lambda: any(other.says("exceed its age of 1000 ms") for other in cluster.nodes), "the reason")
    leat(node, "log", "configure", "quiet", "--retention-age", "0")
    cluster.level()
    for other in cluster.nodes:
        other.power_cut()
    for other in cluster.nodes:
        other.start()
    cluster.leader()
    node.answer()  # the other two can elect a leader while it starts
    leat(node, "append", "--log", "quiet", "--quiet", data=b"three\n")
    check([record["offset"] for record in records(node, "quiet")] == [2], "offsets do not go on")
    cluster.level()
    cluster.verify_digests()


def every_trim_is_logged(cluster):
    node = cluster.start()
    leat(node, "log", "create", "kept", "--segment", "1MiB")
    fill(node, "kept")
    fill(node, "kept")
    for position in (1 << 20, 2 << 20):
        leat(node, "log", "trim", "kept", "--position", str(position))
    leat(node, "log", "configure", "kept", "--retention-bytes", "2MiB")
    wait_for(lambda: node.says("exceed its size of 2097152 bytes"), "the trim by size")
    check(len(node.lines_with("trimmed to position 1048576, by the operator")) == 1 and
          len(node.lines_with("trimmed to position 2097152, by the operator")) == 1, node.last_lines(10))


def stamps_follow_submissions(cluster):
    """The leader loses its core after each reading of the clock. Each record holds a time before its submission."""
    WallClock(cluster.nodes[0])
    cluster.nodes[0].enter.append("LEAT_WALL_PAUSE=1")
    cluster.start()
    lead(cluster.nodes[0], "default", 1)
    writers = [subprocess.Popen([LEAT, "append", "--quiet", "--socket", node.socket], stdin=subprocess.PIPE, bufsize=0)
               for node in cluster.nodes[:2]]
    cluster.helpers.extend(writers)
    for _ in range(300):
        for writer in writers:
            writer.stdin.write(b"%d\n" % time.time_ns())
        time.sleep(0.0005)  # paces the load
    for writer in writers:
        writer.stdin.close()
        check(writer.wait(60) == 0, "an append failed")
    stored = records(cluster.nodes[0], "default")
    early = [record for record in stored if record["time_ns"] < int(record["data"])]
    check(len(stored) == 600 and not early, f"{len(early)} of {len(stored)} records are early: {early[:3]}")


if __name__ == "__main__":
    QUICK = {"more": "clock: {step_after: 1s}"}
    sys.exit(run_tests([
        ("the leader's clock jumps both ways", clock_jumps, {}),
        (slow("a single node's clock jumps both ways"), clock_jumps, {"count": 1}),
        (slow("one clock of three is ahead from the start"), wrong_from_the_start(YEAR), QUICK),
        (slow("one clock of three is behind from the start"), wrong_from_the_start(-YEAR), QUICK),
        (slow("a single node starts with its clock ahead"), single_node_starts_ahead, {"count": 1}),
        (slow("doubtful timestamps age nothing after a restart"), doubtful_timestamps_age_nothing, {}),
        (slow("a correction of all clocks is followed"), correction_is_followed, QUICK),
        (slow("a correction of a single node's clock is followed"), correction_is_followed, {"count": 1, **QUICK}),
        ("records with future timestamps expire", future_timestamps_expire, {"count": 1}),
        (slow("a quiet log is trimmed by age"), quiet_log_is_trimmed, {}),
        ("no record is stamped before its submission", stamps_follow_submissions, {}),
        ("every trim is logged with its reason", every_trim_is_logged, {"count": 1}),
    ]))
