# SPDX-License-Identifier: Apache-2.0
"""redis-py's Lock. See README.md."""
import sys
import time

import redis

journal, name, lease_ms, *ports = sys.argv[1:]
client = redis.Sentinel([("127.0.0.1", int(port)) for port in ports]).master_for("mymaster")
with open(journal, "ab", buffering=0) as out:
    while True:
        try:
            with client.lock("shared", timeout=int(lease_ms) / 1000, sleep=0.01) as lock:
                out.write(f"+{name}\n".encode())
                time.sleep(0.005)
                out.write(f"-{name}\n".encode())
                lock.reacquire()
        except redis.RedisError as error:
            print(repr(error), file=sys.stderr)
        time.sleep(0.02)
