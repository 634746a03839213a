# SPDX-License-Identifier: Apache-2.0
"""leat-kafka-compare where the source has deleted records. A second Leat stands in for Kafka."""
import subprocess
import sys
from contextlib import closing

from wire import ROOT, Record
from brokers import check, equal, leat, nodes
from cluster import CALM, Cluster
from gateways import run_gateway_tests
from programs import DEBIAN_PYTHON
from test_protocol import alter

# Each letter is a key, and a capital is its tombstone. The source deletes its first two records.
TOPICS = {"older": ("delete", "xyabc", "yabc"), "older-keys": ("compact,delete", "xyaBc", "xyac"),
          "repeated": ("delete", "xyabc", "ababc"), "undeleted": ("compact,delete", "xyabA", "ab"),
          "unpurged": ("compact", "xXab", "xab")}


def only_deleted_records_are_excused(cluster: Cluster) -> None:
    with closing(Cluster(**nodes(1) | CALM)) as source:
        old, new = leat(source), leat(cluster)
        for topic, (policy, *contents) in TOPICS.items():
            at_first = "compact,delete" if policy == "compact" else policy
            for side, keys in zip((old, new), contents, strict=True):
                equal(side.create(topic, cleanup_policy=at_first).error, "OK")
                side.leader(topic).append(*(Record(None if key.isupper() else b"v", key.lower().encode(), time=1)
                                            for key in keys))
            equal(old.leader(topic).delete_before(2).error, "OK")
            equal({alter(side, topic, "cleanup.policy", policy) for side in (old, new)}, {"OK"})
        done = subprocess.run([DEBIAN_PYTHON, ROOT + "/apps/kafka/compare.py", old.address, new.address],
                              capture_output=True, text=True, timeout=300, check=False)
    found = [line.split("/0: the records differ")[0] for line in done.stdout.splitlines()[:-1]]
    check((done.returncode, found) == (1, ["repeated", "undeleted", "unpurged"]), f"{done}")
    check("older-keys/0: Leat's first 2 records were not compared" in done.stderr, done.stderr)


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("only deleted records are excused", only_deleted_records_are_excused, nodes(1))]))
