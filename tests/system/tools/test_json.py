#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every JSON output prints integers with all their digits."""
import glob
import json
import os
import sys

import folders  # noqa: F401
from cluster import check, library, read_file, run_tests
from members import run, settings, until

TWO_WEEKS_NS = 14 * 24 * 3600 * 10**9
# A double would print the first with an exponent, round the second to 15 digits, and not hold the others.
EPOCHS = 10**15, 1234567890123451, 2**53 + 1, 2**64 - 2


def integers(text):
    """Of all lines. Only a short fraction may be anything else."""
    found = set()

    def fraction(token):
        check(abs(float(token)) < 1e9, f"{token} in {text[:300]}")
    for line in text.splitlines():
        json.loads(line, parse_int=lambda token: found.add(int(token)), parse_float=fraction)
    return found


def shows(node, value, *commands):
    for command in commands:
        text = run(node, *command.split(), "--json").stdout.decode()
        check(value in integers(text) | {None}, f"leat {command} does not print {value}: {text[:2000]}")


def file_has(path, value):
    check(value in integers(read_file(path)), f"{path} does not have {value}")


def integers_are_exact(cluster):
    node, audit, backup = cluster.nodes[0], os.path.join(cluster.dir, "audit"), os.path.join(cluster.dir, "backup")
    cluster.write_config(node, more=f"log: {{audit: {audit}}}\n")
    cluster.start()
    run(node, "log", "create", "orders", "--segment", "1MiB", "--retention-age", "336h")
    run(node, "topic", "create", "events", "--partitions", 2, "--retention-age", "336h")
    shows(node, TWO_WEEKS_NS, "log info orders", "log ls", "status", "topic info events")
    check(TWO_WEEKS_NS in integers(library().status(node.socket)), "leat_status()")
    until(lambda: "topic create" in read_file(audit), "the audit's lines")
    file_has(audit, TWO_WEEKS_NS)
    run(node, "append", "--log", "orders", data=b"one\n")
    for epoch in EPOCHS:
        shows(node, epoch, f"fence orders {epoch}", "log info orders", "status", "status --log 2")
    shows(node, None, "node ls", "health", "counters --all", "tail orders", "tail-position orders", "topic ls",
          "session ls --log orders", "txn ls", f"backup {backup}", f"backup --verify {backup}")
    manifest = max(path for path in glob.glob(f"{backup}/manifest*") if os.path.isfile(path))
    file_has(manifest, TWO_WEEKS_NS)
    file_has(manifest, EPOCHS[-1])


TESTS = [
    ("integers are exact in commands, the status, the audit log and manifests", integers_are_exact, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
