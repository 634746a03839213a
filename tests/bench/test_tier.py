# SPDX-License-Identifier: Apache-2.0
"""logbench tier. It runs alone, because the keeper uploads at a low priority."""
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "system"))
from cluster import BUILD, check, run_tests  # noqa: E402
from objects import BUCKET, CREDENTIALS, HOST, Store  # noqa: E402


def benchmark(cluster):
    store = Store()
    env = {**os.environ, **CREDENTIALS, "LEAT_STORE": f"http://{HOST}:{store.port}/{BUCKET}/{store.prefix}"}
    done = subprocess.run([os.path.join(BUILD, "bench", "logbench"), "tier", "--runs", "1", "--seconds", "1", "--json",
                           "--idle", "block", "--directory", cluster.dir], env=env, capture_output=True, check=False)
    check(done.returncode == 0 and json.loads(done.stdout)["read_ratio"] > 0 and not store.names(), f"{done}")


sys.exit(run_tests([("logbench tier reports, and deletes its objects", benchmark, {"count": 1})]))
