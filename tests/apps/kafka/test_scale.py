# SPDX-License-Identifier: Apache-2.0
"""leat-kafka with tiered topics, and with a thousand partitions."""
import subprocess
import sys

from wire import Record, batch
from brokers import EARLIEST, Producer, equal, leat, nodes
from gateways import run_gateway_tests
from members import ask, run, until
from objects import Keeper, Store
from test_tiering import dropped


def tiered(cluster):
    """An aborted transaction spans all the stored segments. The partition's end does not need the store."""
    store, brokers, node = Store(), leat(cluster), cluster.nodes[0]
    Keeper(node, store)
    run(node, "topic", "create", "t", "--partitions", 1, "--segment", "1MiB", "--arena", "2MiB",
        "--local-bytes", "2MiB")
    partition, producer = brokers.leader("t"), Producer(brokers)
    producer.write(partition, Record(b"aborted", time=1))
    records = [Record(b"%50000d" % i, None, (), 1000 + i, i) for i in range(1, 401)]
    for record in records:
        partition.append(record)
    equal(producer.end(False), "OK")
    dropped(node, ask(node, "log", "info", "t.0")["log"])
    kept = store.request("GET", name := store.segments()[0])
    store.request("DELETE", name)
    store.always = "down"
    node.power_cut()
    node.start()
    brokers.gateways[0].kill()
    brokers.gateways[0].start()
    partition = brokers.leader("t")
    equal((partition.append(b"new"), partition.values(402)), (402, [b"new"]))
    store.always = None
    until(lambda: partition.fetch(0).error == "CORRUPT_MESSAGE", "the lost object to be reported")
    equal(partition.delete_before(0).error, "OK")
    done = subprocess.run(["kcat", "-b", brokers.address, "-C", "-e", "-t", "t"], capture_output=True, check=False,
                          timeout=60)
    equal((done.returncode, done.stdout, b"Invalid message" in done.stderr), (1, b"", True))
    store.request("PUT", name, kept)
    until(lambda: partition.fetch(0).records, "the object that was put back")
    equal((partition.seek(EARLIEST).offset, partition.seek(1100).offset), (0, 100))
    equal(brokers.kcat("-C", "-e", "-t", "t").split(), [*map(str, range(1, 401)), "new"])


def wide(cluster):
    brokers = leat(cluster)
    topic = brokers.topic(1000).topic
    until(lambda: brokers.gateways[0].metric("owned_partitions") == 1000, "every owner", 120)
    reply = brokers("produce", acks=-1, topics=[
        {"name": topic, "partitions": [{"index": i, "records": batch(b"%d" % i)} for i in range(1000)]}])
    equal({(each.error, each.offset) for each in reply.topics[0].partitions}, {("OK", 0)})
    equal(sorted(map(int, brokers.kcat("-G", "g", "-Xauto.offset.reset=earliest", "-e", topic).split())),
          list(range(1000)))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("consumers and seeks reach stored segments", tiered, {**nodes(1), "memory": ", segment_cache: 4MiB"}),
        ("a topic has a thousand partitions", wide, nodes(1))]))
