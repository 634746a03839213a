# SPDX-License-Identifier: Apache-2.0
"""django-redis and limits, through several gateways at once. Usage: caches.py PORT..."""
import sys
from concurrent.futures import ThreadPoolExecutor

import django
import limits
from django.conf import settings
from django.core.cache import caches

ports = sys.argv[1:]
settings.configure(CACHES={name: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://127.0.0.1:{port}/1"}
                           for name, port in zip(["default", *ports], ports[:1] + ports)})
django.setup()
cache = caches["default"]
cache.set("visits", 0)
with ThreadPoolExecutor(6) as pool:
    counts = list(pool.map(lambda port: caches[port].incr("visits"), ports * 100))
assert sorted(counts) == list(range(1, 100 * len(ports) + 1))
assert cache.add("page", {"a": [1]}, 9000) and not cache.add("page", 2) and cache.get_or_set("page", 3) == {"a": [1]}
assert 8000 < cache.ttl("page") <= 9000 and cache.persist("page") and cache.touch("page", 9000)
cache.set_many({f"row{i}": "x" * 20000 for i in range(100)})  # a transaction of 2 MB
assert len(caches[ports[-1]].get_many([f"row{i}" for i in range(100)])) == 100 == cache.delete_pattern("row*")
with cache.lock("job", timeout=9000):
    assert not caches[ports[-1]].lock("job").acquire(blocking=False)
assert sorted(cache.keys("*")) == ["page", "visits"]
cache.clear()
assert cache.get("page") is None

for strategy in limits.strategies.FixedWindowRateLimiter, limits.strategies.SlidingWindowCounterRateLimiter:
    limiters = [strategy(limits.storage.storage_from_string(f"redis://127.0.0.1:{port}")) for port in ports]
    limit = limits.parse("50/year")
    with ThreadPoolExecutor(6) as pool:
        assert sum(pool.map(lambda limiter: limiter.hit(limit, strategy.__name__), limiters * 40)) == 50
    assert limiters[0].get_window_stats(limit, strategy.__name__).remaining == 0
    assert limiters[1].storage.reset() > 0 and limiters[0].test(limit, strategy.__name__)
