# SPDX-License-Identifier: Apache-2.0
"""leat-kv's released gateways are upgraded one at a time. Both versions take seeded commands, and stay equal."""
import sys

from fixtures import HERE, leat
from release_build import release_build

sys.path.insert(0, str(HERE.parent / "apps"))
from gateways import PATIENCE, Gateway, check, program, run_gateway_tests, wait_for  # noqa: E402
from resp import Client, agreed_master, code_of, expect  # noqa: E402
from test_kv_oracle import Commands  # noqa: E402

NEW_COMMANDS = [("EVAL", "return 1", 0), ("HSET", "hash", "f", 1), ("SELECT", 1), ("PUBLISH", "c", "m"),
                ("SCRIPT", "LOAD", "return 1"), ("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")]


def old_gateway(node, *options, release="5ebc2217"):
    gateway = Gateway(node, "kv", *options)
    gateway.program = str(release_build(release, ["apps/kv/leat-kv"]) / "apps/kv/leat-kv")
    return gateway


def state_of(client):
    client("SELECT", 0)
    keys = sorted(client("KEYS", "*"))
    return [keys, *client.pipeline([("LEAT.REVISION",), ("LEAT.HOLDER", "none"),
                                    *((name, key) for key in keys for name in ("GET", "PEXPIRETIME"))]),
            *map(client.info, ("used_memory", "evicted_keys", "expired_keys", "leat_locks"))]


def load(generator, gateways):
    """The budget is tight, so keys are evicted and writes are refused."""
    clients, pick = [Client(gateway.port) for gateway in gateways], generator.pick
    for _ in range(150):
        key = f"k{generator.random.randrange(200)}"
        commands = [*generator.some(), ("APPEND", key, "x" * pick(1, 3000)), ("SETRANGE", key + "r", 900, "y"),
                    ("SET", key + "p", "z" * 900, *pick(["NX", "EX", 90000], ["PX", 1], [])),
                    ("LEAT.LOCK", key, pick(1, 1, 9000000)), ("INCRBYFLOAT", "zero", "-1e-20")]
        pick(*clients).pipeline(pick(commands, [("WATCH", key), ("MULTI",), *commands[-6:], ("EXEC",)]))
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
    late = old_gateway(cluster.nodes[0])
    load(generator, gateways)
    for count, gateway in enumerate(gateways, 1):
        trim_at_snapshot_of(gateways[-1])
        restart(gateway, to=program("kv"))
        agreed_master(gateways[:count])
        for reply in Client(gateway.port).pipeline(NEW_COMMANDS):
            check("LEAT.UPGRADE" in reply, reply)
        trim_at_snapshot_of(gateway)
        restart(gateways[-1])
        load(generator, gateways)
    first, second = (Client(gateway.port) for gateway in gateways[:2])
    before = state_of(first)
    late.start()
    expect([first("LEAT.UPGRADE"), first("LEAT.UPGRADE"), state_of(second)], [2, 2, before])
    expect(second.pipeline([("CONFIG", "SET", "maxmemory", "1mb"), *NEW_COMMANDS[:4]]), ["OK", 1, 1, "OK", 0])
    has_stopped(late)
    trim_at_snapshot_of(gateways[0])
    has_stopped(late.spawn())


def test_version_3(cluster):
    """A script may catch the error of a missing command, so both releases must give it the same one."""
    leat(cluster.start(), "log", "create", "kv", "--segment", "1MiB")
    gateways = [old_gateway(node, "--max-memory", "64KiB", release="2d2b54e3").start() for node in cluster.nodes]
    late, generator = old_gateway(cluster.nodes[0], release="2d2b54e3").start(), Commands(2)
    for gateway in gateways:
        trim_at_snapshot_of(late)
        restart(gateway, to=program("kv"))
        client = Client(gateway.port)
        check("LEAT.UPGRADE 3" in client("SADD", "set", 1), "a set was made beside an old gateway")
        load(generator, [*gateways, late])
        client("FLUSHALL")
        client("EVAL", "redis.call('set', 'caught', redis.pcall('zadd', 'z', 1, 1).err)", 0)
        expect(*(Client(each.port)("STRLEN", "caught") or each for each in (gateway, late)))
    fresh = Client(Gateway(cluster.nodes[0], "kv", "--log", "fresh").start().port)
    expect([fresh("INCR", "n"), fresh.info("leat_keyspace_version"), client("LEAT.UPGRADE")], [1, 2, 2])
    before = state_of(Client(late.port))
    expect([client("LEAT.UPGRADE", 3), state_of(client), Client(gateways[0].port)("SADD", "set", 1)], [3, before, 1])
    has_stopped(late)
    has_stopped(late.spawn())
    load(generator, gateways)


def has_stopped(gateway):
    expect(gateway.process.wait(60 * PATIENCE), 1)
    check("cannot follow the log" in gateway.said(), gateway.said())
    gateway.process = None


def test_unwritten(cluster):
    """The gateway of the first write decides the version."""
    cluster.start()
    node = cluster.nodes[0]
    old, new = old_gateway(node).start(), Gateway(node, "kv").start()
    expect([Client(old.port)("INCR", "n"), Client(new.port)("INCR", "n"), Client(old.port)("INCR", "n")], [1, 2, 3])
    expect(code_of(Client(new.port)("EVAL", "return 1", 0)), "ERR")
    old, new = old_gateway(node, "--log", "fresh").start(), Gateway(node, "kv", "--log", "fresh").start()
    expect(Client(new.port).pipeline([("INCR", "n"), ("EVAL", "return 1", 0)]), [1, 1])
    has_stopped(old)


sys.exit(run_gateway_tests([
    ("gateways of 0.2.0 are upgraded one at a time, and then the keyspace", test_one_at_a_time, {}),
    ("gateways of 2d2b54e3 are upgraded one at a time, and then the keyspace", test_version_3, {}),
    ("a keyspace that was never written", test_unwritten, {"count": 1}),
]))
