#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""TR1 and KF8: deleted records are deleted for every interface."""
import sys
from pathlib import Path

from wire import Record, gzipped, unbatch
from brokers import EARLIEST, check, equal, leat, nodes
from cluster import LEAT, Cluster, Node, must_run, slow
from gateways import run_gateway_tests
from members import ask, healthy, lead, refused, run, until
from promotions import following, found
from test_topics import records


def offsets(node: Node, *source: object) -> list[int]:
    return [row["offset"] for row in records(node, *source)]


def is_told(node: Node, source: tuple[object, ...], count: int) -> None:
    done = run(node, "tail", *source, code=1)
    check(b"trimmed" in done.stderr and b"old" not in done.stdout and done.stdout.count(b"new\n") == count,
          f"a reader below the start, {source}: {done.stderr}")


def every_reader_gets(node: Node, topic: str, expected: range, name: str) -> None:
    """`name` is that of a new consumer and group."""
    for source in ((f"{topic}.0",), (f"{topic}.0", "-n", 100), ("--topic", topic),
                   ("--topic", topic, "--consumer", name), ("--topic", topic, "--group", name)):
        equal((source, offsets(node, *source)), (source, list(expected)))
    for source in (f"{topic}.0", "--from", "-1h"), ("--topic", topic, "--from", "-1h"), ("--topic", topic, "--from", 1):
        is_told(node, source, len(expected))


def lines(old: int, new: int) -> list[bytes]:
    return [b"old\n"] * old + [b"new\n"] * new


def tr1_native_readers_get_no_record_that_kafka_has_deleted(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    partition, backup = brokers.topic(), Path(cluster.dir, "backup")
    topic = partition.topic
    batch = gzipped(*(Record(value, offset=i) for i, value in enumerate(lines(5, 3))))
    equal(partition.produce(batch).error, "OK")
    equal(offsets(node, "--topic", topic, "--consumer", "early", "--count", 2), [0, 1])
    run(node, "backup", backup)
    equal(partition.delete_before(5).start, 5)
    equal([each.value for each in unbatch(partition.fetch(5), 0)[0]], lines(0, 3))  # also none for clients to skip
    every_reader_gets(node, topic, range(5, 8), "late")
    equal(run(node, "tail", "--topic", topic, "--consumer", "early", code=1).stdout, b"new\n" * 3)

    run(node, "backup", backup)
    brokers.gateways[0].stop()
    for options, first in ((), 5), (("--until", "now"), 5), (("--run", 1), 0):
        run(node, "topic", "rm", topic, "--yes")
        for _ in range(2):
            run(node, "restore", backup, "--log", f"{topic}.0,{topic}.topic-1", *options)
        equal((options, offsets(node, "--topic", topic)), (options, list(range(first, 8))))
    run(node, "restore", backup, "--log", f"{topic}.0,{topic}.topic-1")  # it has every record already
    equal(offsets(node, "--topic", topic), [5, 6, 7])

    log = ask(node, "log", "info", f"{topic}.0")["log"]
    run(node, "log", "trim", log, "--offset", 5)
    node.stop()
    equal(must_run(LEAT, "replica", "export", str(log), node.data, "--values-only").stdout, "new\n" * 3)


def tr1_holds_for_a_compacted_topic(cluster: Cluster) -> None:
    node, backup = cluster.start(), Path(cluster.dir, "backup")
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB", "--compact", "--compact-lag", "0s",
        "--retention-age", "1d")
    run(node, "append", "--topic", "t", "--key-separator", "=",
        data=b"".join(b"%d=%s%s" % (i, b"." * 30000, value) for i, value in enumerate(lines(10, 70))))
    equal(ask(node, "topic", "compact", "t")["kept_records"], 80)
    until(lambda: ask(node, "log", "info", "t.0")["base"] > 0, "only the image to have the first records")
    brokers = leat(cluster)
    equal(brokers.leader("t").delete_before(10).start, 10)
    brokers.gateways[0].stop()
    for source in (), ("--consumer", "c"), ("--group", "g"):
        equal((source, offsets(node, "--topic", "t", *source)), (source, list(range(10, 80))))
    for start in 1, "-1h":
        is_told(node, ("--topic", "t", "--from", start), 70)
    run(node, "backup", backup)
    run(node, "topic", "rm", "t", "--yes")
    run(node, "restore", backup, "--topic", "t")
    equal(offsets(node, "--topic", "t"), list(range(10, 80)))
    run(node, "append", "--topic", "t", "--key", "last", data=b"new\n")
    equal(ask(node, "topic", "compact", "t")["kept_records"], 71)


def kf8_a_deletion_in_the_state_reaches_the_log(cluster: Cluster) -> None:
    """Below feature level 8 only kafka-state has it, as with release 0.6.0."""
    brokers, node = leat(cluster), cluster.nodes[0]
    (partition := brokers.topic()).append(*lines(5, 3))
    equal(partition.delete_before(4).start, 4)
    equal(partition.seek(EARLIEST).offset, 4)
    refused(node, "log", "trim", f"{partition.topic}.0", "--offset", 5, saying=["feature level 8"])
    run(node, "node", "upgrade")
    until(lambda: ask(node, "log", "info", f"{partition.topic}.0")["start_offset"], "the gateway to trim the log")
    equal(offsets(node, "--topic", partition.topic), [4, 5, 6, 7])
    run(node, "log", "trim", f"{partition.topic}.0", "--offset", 5)
    equal((partition.seek(EARLIEST).offset, partition.fetch(4).error), (5, "OFFSET_OUT_OF_RANGE"))


def tr1_outlasts_segments_restarts_and_a_promotion(cluster: Cluster) -> None:
    main, (one, two, three) = found(cluster), cluster.nodes
    run(one, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB")
    run(one, "append", "--topic", "t", data=b"".join(lines(5, 3)))
    lead(one, ask(one, "log", "info", "t.0")["log"])
    three.stop()
    run(two, "log", "trim", "t.0", "--offset", 5)
    run(one, "append", "--topic", "t", data=(b"." * 30000 + b"new\n") * 82)  # only BASE frames have the start then
    three.start()
    cluster.power_cycle()
    with following(main, 11) as standby:
        standby.catch_up()
        for node in cluster.nodes:
            healthy(node)
            every_reader_gets(node, "t", range(5, 90), f"c{node.id}")
        main.lose()
        standby.promote()
        every_reader_gets(standby.node, "t", range(5, 90), "promoted")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, settings) for test, settings in (
        (tr1_native_readers_get_no_record_that_kafka_has_deleted, nodes(1)),
        (tr1_holds_for_a_compacted_topic, nodes(1)),
        (kf8_a_deletion_in_the_state_reaches_the_log, nodes(1) | {"feature_level": 7}),
        (slow(tr1_outlasts_segments_restarts_and_a_promotion), nodes(3)))]))
