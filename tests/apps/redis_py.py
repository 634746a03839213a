# SPDX-License-Identifier: Apache-2.0
"""redis-py against two gateways. Run by test_kv.py as: python3 redis_py.py PORT PORT"""
import sys
import threading

import redis

first, second = (redis.Redis("127.0.0.1", int(port), client_name="test") for port in sys.argv[1:])
assert first.ping() and first.set("py", b"\0\xff", nx=True, px=600000) and not second.set("py", "x", nx=True, px=1)
assert second.get("py") == b"\0\xff" and 0 < second.pttl("py") <= 660000
assert first.mset({f"py:{i}": i for i in range(500)})
assert set(second.scan_iter("py:*", 37)) == {b"py:%d" % i for i in range(500)}
assert first.pipeline().incr("n").incrbyfloat("f", 1.5).get("n").execute() == [1, 1.5, b"1"]
assert first.info()["redis_mode"] == "standalone"


def add_one(pipe):
    value = int(pipe.get("sum") or 0)
    pipe.multi()
    pipe.set("sum", value + 1)


def add_twenty(client):
    for _ in range(20):
        client.transaction(add_one, "sum")


threads = [threading.Thread(target=add_twenty, args=(client,)) for client in (first, second) * 2]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
assert first.get("sum") == b"80"
