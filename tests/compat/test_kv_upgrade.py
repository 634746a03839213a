# SPDX-License-Identifier: Apache-2.0
"""leat-kv's released gateways are upgraded one at a time. Both versions take seeded commands, and stay equal."""
import sys

from fixtures import HERE, leat
from release_build import release_build

sys.path.insert(0, str(HERE.parent / "apps"))
from gateways import Gateway, check, program, run_gateway_tests, wait_for  # noqa: E402
from resp import Client, agreed_master, expect  # noqa: E402
from test_kv_oracle import Commands  # noqa: E402

# Scripts that take a lock, as Redisson and node's redlock do. The policy oldest-write keeps such keys.
TAKES = ["redis.call('hincrby', KEYS[1], 'me', 1) redis.call('pexpire', KEYS[1], 9e6)",
         "redis.call('set', KEYS[1], 'me', 'px', 9e6)", "redis.call('setex', KEYS[1], 9000, 'me')",
         "redis.call('setnx', KEYS[1], 'me') redis.call('getex', KEYS[1], 'ex', 9000)"]


def old_gateway(node, *options):
    gateway = Gateway(node, "kv", *options)
    gateway.program = str(release_build(["apps/kv/leat-kv"]) / "apps/kv/leat-kv")
    return gateway


def state_of(client):
    client("SELECT", 0)
    keys = sorted(client("KEYS", "*"))
    return [keys, *client.pipeline([("LEAT.REVISION",), ("LEAT.HOLDER", "none"),
                                    *((name, key) for key in keys for name in ("GET", "PEXPIRETIME"))]),
            *map(client.info, ("used_memory", "evicted_keys", "expired_keys", "leat_locks"))]


def load(generator, gateways, followers=()):
    """The budget is tight, so keys are evicted or writes are refused."""
    clients, pick = [Client(gateway.port) for gateway in gateways], generator.pick
    for _ in range(150):
        key = f"k{generator.random.randrange(200)}"
        commands = [*generator.some(), ("APPEND", key, "x" * pick(1, 3000)), ("SETRANGE", key + "r", 900, "y"),
                    ("SET", key + "p", "z" * 900, *pick(["NX", "EX", 90000], ["PX", 1], [])),
                    ("LEAT.LOCK", key, pick(1, 1, 9000000)), ("INCRBYFLOAT", "zero", "-1e-20")]
        pick(*clients).pipeline(pick(commands, [("WATCH", key), ("MULTI",), *commands[-6:], ("EXEC",)]))
    clients += [Client(gateway.port) for gateway in followers]
    wait_for(lambda: len({str(state_of(client)) for client in clients}) == 1, "all gateways to have the same state")
    check(clients[0].info("evicted_keys") > 0 and clients[0].info("expired_keys") > 0, clients[0]("INFO"))


def trim_at_snapshot_of(gateway):
    client = Client(gateway.port)
    client.pipeline([("GETSET", "filler", "x" * 100000)] * 12)  # a segment of refused writes
    end = leat(gateway.node, "tail-position", "kv")[0]["position"] >> 20 << 20
    client("BGSAVE")
    wait_for(lambda: leat(gateway.node, "log", "info", "kv")[0]["base"] >= end, "a trim", every=0.1)


def restart(gateway, to=None):
    gateway.stop()
    gateway.program = to or gateway.program
    check(Client(gateway.start().port).info("leat_restores") > 0, "the gateway did not load a snapshot")


def test_one_at_a_time(cluster):
    leat(cluster.start(), "log", "create", "kv", "--segment", "1MiB")
    gateways, generator = [old_gateway(node, "--max-memory", "64KiB").start() for node in cluster.nodes], Commands(1)
    late, follower = old_gateway(cluster.nodes[0]).start(), Gateway(cluster.nodes[1], "kv").start()
    old = Client(late.port)
    old.pipeline([("EVAL", take, 1, f"lock{number}") for number, take in enumerate(TAKES)])
    load(generator, gateways, [follower])
    evicted = old.info("evicted_keys")
    for count, gateway in enumerate(gateways, 1):
        trim_at_snapshot_of(late)
        restart(gateway, to=program("kv"))
        agreed_master([*gateways[:count], follower])
        trim_at_snapshot_of(gateway)
        restart(late)
        load(generator, [*gateways, late], [follower])
    old = Client(late.port)
    expect([old.info("evicted_keys"), old("CONFIG", "GET", "maxmemory-policy", "leat-fork-guard")],
           [evicted, ["maxmemory-policy", "noeviction", "leat-fork-guard", "yes"]])


def test_a_chosen_policy_stays(cluster):
    node = cluster.start()
    old, new = Client(old_gateway(node).start().port), Client(Gateway(node, "kv").start().port)
    expect([old("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu"), new("INCR", "n"), old("INCR", "n")], ["OK", 1, 2])
    expect(old("CONFIG", "SET", "leat-fork-guard", "no"), "OK")
    expect([new("GET", "n"), new("INCR", "n"), old("GET", "n")], ["2", 3, "3"])
    expect(old("CONFIG", "GET", "maxmemory-policy", "leat-fork-guard")[1::2], ["allkeys-lfu", "yes"])


sys.exit(run_gateway_tests([
    ("gateways of 0.6.0 are upgraded one at a time", test_one_at_a_time, {}),
    ("a policy that was chosen in 0.6.0 stays", test_a_chosen_policy_stays, {"count": 1}),
]))
