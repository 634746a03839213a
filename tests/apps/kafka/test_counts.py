# SPDX-License-Identifier: Apache-2.0
"""What a record and an idle Fetch cost. Callgrind counts the gateway's instructions."""
import re
import shutil
import sys
from pathlib import Path

from wire import ROOT
from brokers import Brokers, Partition, check, equal, leat, nodes
from cluster import Cluster, Skip, must_run
from gateways import Gateway, run_gateway_tests
from members import run, until
from test_compressed import put, size

sys.path.append(ROOT + "/bench/compare")
from kafka_client import RECORDS, count_records, events  # noqa: E402

# For each record: log bytes, instructions to produce, instructions to fetch.
BUDGETS = {"plain": (128, 1750, 1100), "zstd": (20, 1300, 100)}
BATCHES = 40
IDLE_PARTITIONS, IDLE_BYTES = 500, 200
# Callgrind would count each byte of a "rep movsb".
TUNABLES = "GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=0x7000000:glibc.cpu.x86_rep_stosb_threshold=0x7000000"


def instructions(gateway: Gateway) -> int:
    """Since the last call."""
    must_run("vgdb", f"--pid={gateway.process.pid}", "dump")
    dump, = Path(gateway.cluster.dir).glob("counts.*")
    total, = re.findall(r"^summary: (\d+)", dump.read_text(encoding="utf-8"), re.M)
    dump.unlink()
    return int(total)


def count_fetched(partition: Partition, offset: int) -> int:
    count: int = count_records(partition.fetch(offset).records)
    check(count > 0, f"no records at {offset}")
    return count


def records_keep_their_budgets(cluster: Cluster) -> None:
    if not shutil.which("valgrind"):
        raise Skip("it needs valgrind")
    gateway = Gateway(node := cluster.start(), "kafka", "--lease-ms", "100000")
    gateway.enter = ["env", TUNABLES, "valgrind", "--tool=callgrind", f"--callgrind-out-file={cluster.dir}/counts"]
    brokers, counts = Brokers(cluster, [gateway.start().port]), {}
    for codec in BUDGETS:
        partition, batches = brokers.topic(), [events(codec, seed) for seed in range(4)]
        offset = count_fetched(partition, put(partition, batches[0]))
        before = size(node, partition.topic)
        instructions(gateway)
        for i in range(BATCHES):
            end = put(partition, batches[i % len(batches)]) + RECORDS
        produced = instructions(gateway)
        while offset < end:
            offset += count_fetched(partition, offset)
        fetched = instructions(gateway)
        counts[codec] = [each / BATCHES / RECORDS for each in (size(node, partition.topic) - before, produced, fetched)]
        print("# {}: {:.1f} log bytes; {:.0f} instructions to produce, {:.0f} to fetch".format(codec, *counts[codec]))
    for codec, budgets in BUDGETS.items():
        check(all(0 < count <= most for count, most in zip(counts[codec], budgets)), f"{codec} exceeds {budgets}")


def an_idle_fetch_is_small(cluster: Cluster) -> None:
    brokers = leat(cluster)
    run(cluster.nodes[0], "topic", "create", "t", "--partitions", IDLE_PARTITIONS, "--segment", "1MiB")
    connection = brokers.leader("t").connection
    topics = [{"name": "t", "partitions": [{"index": i, "max_bytes": 1 << 20} for i in range(IDLE_PARTITIONS)]}]

    def opened() -> int:
        reply = connection("fetch", session_epoch=0, topics=topics)
        return int([each.error for each in reply.topics[0].partitions] == ["OK"] * IDLE_PARTITIONS and reply.session)
    fields = {"session": until(opened, "all owners"), "max_bytes": 1 << 20}
    connection.socket.sendall(request := connection.frame("fetch", session_epoch=1, **fields))
    total = len(request) + 4 + len(connection.take(int.from_bytes(connection.take(4), "big")))
    print(f"# an idle Fetch of {IDLE_PARTITIONS} partitions: {total} bytes")
    check(total <= IDLE_BYTES, f"it exceeds {IDLE_BYTES}")
    brokers.leader("t", 321).append(b"news")
    equal([each.index for each in connection("fetch", session_epoch=2, **fields).topics[0].partitions], [321])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("records keep their budgets", records_keep_their_budgets, nodes(1)),
                                ("an idle Fetch is small", an_idle_fetch_is_small, nodes(1))]))
