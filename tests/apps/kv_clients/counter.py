# SPDX-License-Identifier: Apache-2.0
"""redis-py with its default settings. See README.md."""
import contextlib
import sys
import time

import redis

client = redis.Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]]).master_for("mymaster")
while True:
    with contextlib.suppress(redis.RedisError):
        print(client.incr("count"), flush=True)
    time.sleep(0.01)
