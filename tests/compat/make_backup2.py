#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Records a backup of format 2, in tests/compat/backup2, with the build in $LEAT_BUILD.

It has two runs, plain records, and transactions whose records have keys and headers.
"""
from contextlib import closing
from pathlib import Path

from fixtures import leat, messages, record_backup
import members
from cluster import Cluster, check
from transactions import Client, instant


def main() -> None:
    with closing(Cluster(**members.settings(3))) as cluster:
        node, dest = cluster.start(), Path(cluster.dir, "backup")
        debits, credits_ = members.create(node, "debits", on=[1]), members.create(node, "credits", on=[2])
        client = Client(node)
        for number in range(4):
            client.call("append", debits, f"plain{number}")
            client.build([(credits_, f"note{number}")])
            client.call("message", debits, f"from{number}", f"debit{number}")
            client.call("message", credits_, f"to{number}", f"credit{number}")
            client.call("commit")
            if number % 2 == 1:
                leat(node, "backup", dest)
        logs = {log: messages(node, log) for log in ("debits", "credits")}
        first, second = sorted(rows[-1][0] for rows in logs.values())
        check(first < second, "the last transaction's parts have one timestamp")
        recorded = {"logs": logs, "until": instant(first), "ends": {"default": 0, "debits": 7, "credits": 6}}
        record_backup(dest, "backup2", recorded)


if __name__ == "__main__":
    main()
