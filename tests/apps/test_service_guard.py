# SPDX-License-Identifier: Apache-2.0
"""What nodes and leat-kafka enforce on a service's topics (SV7, SV10, SV12). No process serves them here."""
import base64
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "kafka"))
from wire import Record, batch  # noqa: E402
from brokers import Producer, equal, leat, nodes  # noqa: E402
from cluster import Cluster, Node, as_user, check, run_tests, skip_unless_root, slow  # noqa: E402
from members import MIB, ask, lead, placement, refused, run, until  # noqa: E402
from test_topics import records  # noqa: E402

CALLER, ADMIN = 65531, 65532
USERS = f"clients: {{uids: [{CALLER}, {ADMIN}]}}\n"
TAG = "--header", "leat=" + "x" * 24
TAG_WITH_DEADLINE = "--header", "leat=" + "x" * 32
FORGED = 0x78, 0x78787878
OWN = ["belongs to a service"]


def create(node: Node, name: str = "s", *options: object) -> None:
    run(node, "service", "create", name, "--segment", "4MiB", *options)


def stamps(node: Node, count: int) -> list[tuple[int, ...]]:
    """The flags and users of the last commands."""
    headers = [row["headers"][0] for row in records(node, "--log", "s.in.0", "-n", count)]
    return [struct.unpack_from("<xBxxI", base64.b64decode(each.get("value_base64", "")) or each["value"].encode())
            for each in headers]


def tags_name_their_writer(cluster: Cluster) -> None:
    skip_unless_root()
    leader = cluster.start()
    os.chmod(cluster.dir, 0o755)
    create(leader)
    for topic in "s.in", "s.out":
        run(leader, "topic", "allow", topic, f"user:{CALLER}:append", f"user:{ADMIN}:admin")
    lead(leader, placement(leader, "s.in.0")["id"])
    for node in leader, cluster.follower():
        run(node, "tail-position", 0)
        for uid in 0, CALLER, ADMIN:
            for count, size, options in (1, 1, ()), (200, 9, ()), (1, 90000, ()), (99, 999, ("--batch",)):
                for tag in TAG, TAG_WITH_DEADLINE:
                    run(node, "append", "--log", "s.in.0", *tag, *options, data=(b"v" * size + b"\n") * count,
                        enter=as_user(uid))
                    equal(stamps(node, count), [(uid != CALLER, uid)] * count)
        run(node, "append", "--log", "s.in.0", "--key", "k", *TAG, data=b"plain")
        equal(stamps(node, 1), [FORGED])
        refused(node, "append", "--topic", "s.out", *TAG, data=b"x\n" * 99, enter=as_user(CALLER), saying=OWN)
        run(node, "append", "--topic", "s.out", *TAG, data=b"x", enter=as_user(ADMIN))
    equal(len(records(leader, "--topic", "s.out")), 2)


def foreign_changes_are_refused(cluster: Cluster) -> None:
    node = cluster.start()
    create(node)
    node.restart()
    cluster.leader()
    for topic in "s.in", "s.out", "s.snap", "s.ctl":
        log = topic + ".0"
        end = ask(node, "tail-position", log)["next_offset"]
        for words in (("topic", "grow", topic, "--partitions", 2), ("topic", "rm", topic, "-y"), ("fence", log, 1),
                      ("log", "rm", log, "-y"), ("log", "rm", topic + ".topic-1", "-y"), ("txn",),
                      ("log", "trim", log, "--position", 1, "--force")):
            refused(node, *words, data=f"default\tx\n{log}\tx\n".encode(), saying=OWN, code=None)
        for options in [(), ("--batch",), ("--header", "meat=" + "x" * 24), ("--header", "leat=x")] * (topic != "s.in"):
            refused(node, "append", "--log", log, *options, data=(b"x" * 60 + b"\n") * 99, saying=OWN)
        for limit in [("--retention-bytes", "1GiB"), ("--retention-age", "1h")] * (topic != "s.out"):
            refused(node, "topic", "configure", topic, *limit, saying=OWN, code=2)
            refused(node, "log", "configure", log, *limit, "--force", saying=OWN, code=2)
        equal(ask(node, "tail-position", log)["next_offset"], end)
    equal(records(node), [])
    run(node, "topic", "configure", "s.out", "--retention-age", "1h")
    run(node, "topic", "configure", "s.in", "--local-bytes", "8MiB")


def control_keeps_its_last_record(cluster: Cluster) -> None:
    node = cluster.start()
    create(node)
    run(node, "append", "--log", "s.ctl.0", *TAG, data=b"last")
    log = placement(node, "s.ctl.0")["id"]
    while ask(node, "tail-position", log)["position"] < 12 * MIB:  # of refusals
        run(node, "append", "--log", log, "--in-flight", 65536, data=b"x\n" * 60000, code=1)
    equal(records(node, "--log", log)[-1]["data"], "last")
    until(lambda: run(node, "append", "--log", log, *TAG, data=b"new") and node.now(log)["base"] > 0, "a trim")


def kafka_produces_only_plain_commands(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    create(node)
    commands, output, who = brokers.leader("s.in"), brokers.leader("s.out"), brokers.idempotent()
    values = [b"%d" % i for i in range(7000)]
    equal(commands.append(*values[:1024], sequence=0, **who), 0)  # as if a gateway had died after the first part
    run(node, "append", "--topic", "s.in", *TAG, data=b"native")
    for _ in range(2):
        commands.append(*values, sequence=0, **who)
    equal(commands.produce(batch(b"gap", sequence=7001, **who)).error, "OUT_OF_ORDER_SEQUENCE_NUMBER")
    equal(commands.append(*values), 7001)
    equal(commands.produce(batch(Record(b"v", None, ((b"leat", b"x" * 24),), 7))).error, "INVALID_RECORD")
    equal(output.produce(batch(b"v")).error, "INVALID_RECORD")
    producer = Producer(brokers)
    equal([producer.add(commands), producer.produce(commands, b"v")], ["TOPIC_AUTHORIZATION_FAILED", "INVALID_RECORD"])
    equal([each.delete_before(-1).error for each in (commands, output)], ["POLICY_VIOLATION"] * 2)
    check(brokers("delete_topics", topics=["s.in"], timeout_ms=30000).topics[0].error != "OK", "a topic is deleted")
    equal(commands.values(), [*values[:1024], b"native", *values[1024:], *values])
    run(node, "append", "--topic", "s.out", "--key", "k", *TAG, data=b"fill")
    equal(brokers.kcat("-C", "-t", "s.out", "-e", "-K", ":"), "k:fill\n")


def output_stays_beside_its_commands(cluster: Cluster) -> None:
    node = cluster.start()

    def places(topic: str) -> tuple[list[int], int]:
        row = placement(node, topic + ".0")
        return sorted(row["replicas"]), row["leader"]
    for name in "abc":
        create(node, name, "--replicas", 3)
    until(lambda: all(places(name + ".in") == places(name + ".out") for name in "abc"), "common leaders")
    run(node, "node", "drain", places("a.in")[1])
    until(lambda: all(places(name + ".in") == places(name + ".out") for name in "abc"), "the outputs to follow")


if __name__ == "__main__":
    sys.exit(run_tests([("SV7, SV10: tags name their writer", tags_name_their_writer, nodes(3, more=USERS)),
                        ("SV12: foreign changes are refused", foreign_changes_are_refused, nodes(1)),
                        ("SV12: Kafka produces only plain commands", kafka_produces_only_plain_commands, nodes(1)),
                        (slow("the control log keeps its last record"), control_keeps_its_last_record, nodes(1)),
                        (slow("the output stays beside its commands"), output_stays_beside_its_commands,
                         nodes(5, balance_after="1s"))]))
