# SPDX-License-Identifier: Apache-2.0
"""leat-kv's scripts, hashes, databases, messages, eviction, connections and Sentinel commands, on one cluster."""
import hashlib
import socket
import struct
import subprocess
import sys

from gateways import PATIENCE, check, run_gateway_tests, start_gateways, wait_for
from resp import Client, agreed_master, code_of, encode, expect
from cluster import LEAT, Grant, library

ECHO, UPGRADE = 50, 52  # their codes in the log
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
# Its result depends on addresses, on the order of a table, on the garbage collector and on chance.
ERRATIC = """
local objects, weak, order = {}, setmetatable({}, {__mode = 'v'}), {}
for i = 1, 2000 do objects[{}], weak[i] = i, {} end
for _, i in pairs(objects) do order[#order + 1] = i end
for i in pairs(weak) do order[#order + 1] = i end
local seen = {table.concat(order, ','), tostring({}), tostring(type), math.random(1e9), redis.call('time'),
              redis.call('keys', '*'), redis.call('scan', 0), redis.call('publish', 'erratic', 'x')}
return redis.call('set', KEYS[1], redis.sha1hex(cjson.encode(seen)))"""
# Each exceeds a limit, in a way that counting instructions alone would miss.
RUNAWAYS = [
    "while true do pcall(function() while true do end end) end",
    "local s = 'x' while true do pcall(function() s = s .. s end) end",
    "return string.rep('x', 2^40)",
    "return string.find(string.rep('a', 5000), '.-.-.-.-.-.-b')",
    "local t = {} for i = 1, 1e5 do table.insert(t, 1, i) end",
    "local s = ('x'):rep(1e6) while true do local t = s .. 'y' end",
    "local s = ('x'):rep(1e6) local t = s .. 'y' while s < t do end",
    "local s = (' '):rep(1e6) .. '1' while s + 1 do end",
    "for i = 1, 100 do redis.call('setrange', 'grown' .. i, 1048575, 'x') end",
]


def scripts(first, second, third):
    name = hashlib.sha1(RELEASE.encode()).hexdigest()
    expect([code_of(first("EVALSHA", name, 1, "l", "me")), first("SCRIPT", "LOAD", RELEASE)], ["NOSCRIPT", name])
    expect(second.pipeline([("SET", "l", "me"), ("EVALSHA", name, 1, "l", "you"),
                            ("EVALSHA", name.upper(), 1, "l", "me"), ("SCRIPT", "EXISTS", name, "0" * 40)]),
           ["OK", 0, 1, [1, 0]])
    expect(first("EVAL_RO", "return tostring({})", 0), first("EVAL_RO", "return tostring({})", 0))
    second("SUBSCRIBE", "erratic")
    expect(first.pipeline([("MSET", *range(40)), ("EVAL", ERRATIC, 1, "a"), ("EVAL", ERRATIC, 1, "b")]), ["OK"] * 3)
    expect([second.read(), second.read(), second("RESET")], [["message", "erratic", "x"]] * 2 + ["RESET"])
    expect([second.dump(), third.dump()], [first.dump()] * 2)
    for word in "io os package require debug dofile loadfile load loadstring print coroutine newproxy".split():
        check("nonexistent global" in first("EVAL_RO", f"return {word}", 0), f"a script has {word}")
    expect(code_of(first("EVAL", b"\x1bLuaQ\0\1\4\x08\4\x08\0", 0)), "ERR")
    check("too complex" in first("EVAL_RO", "return ('a'):rep(1e5):match(('a?'):rep(1e5))", 0), "a deep pattern ran")
    endless = "local function f() return (('a'):gsub('a', f)) end return f()"
    check("stack overflow" in first("EVAL_RO", endless, 0), "a recursion through C functions did not end")
    expect(first.pipeline([("EVAL", "redis.call = nil string.len = nil", 0), ("EVAL", "return string.len('ab')", 0)]),
           [None, 2])
    expect([code_of(first("EVAL", "redis.call('set', 'kept', 1) error('late')", 0)), third("GET", "kept")],
           ["ERR", "1"])


def script_library(first, *_):
    """The results are those of Redis 7.0."""
    for source, result in (
            ("math.randomseed(redis.call('time')[1]) math.randomseed(1.7e12) return 1", 1),
            ("return {bit.rol(0x80000001, 4), bit.ror(24, 4), bit.rol(5, 32), bit.bswap(1)}",
             [24, -0x7fffffff, 5, 1 << 24]),
            ("return {{big_number = '12'}, {verbatim_string = {format = 'txt', string = 'hi'}}}", ["12", "hi"]),
            ("local keys = {} for i = 1, 7998 do keys[i] = i end return #redis.call('mget', unpack(keys))", 7998)):
        expect(first("EVAL", source, 0), result)


def script_limits(first, second, third):
    first.pipeline([("FLUSHALL",), ("MSET", "a", 1, "b", 2), ("SET", "c", 3, "EX", 9000), ("HSET", "h", "f", 1)])
    state = [("LEAT.REVISION",), ("MGET", "a", "b", "c", "d"), ("PEXPIRETIME", "c"), ("HGETALL", "h"), ("DBSIZE",),
             ("LEAT.HOLDER", "undone")]
    before = first.pipeline(state)
    third("SUBSCRIBE", "undone")
    writes = ("redis.call('append', 'a', 'x') redis.call('del', 'b') redis.call('persist', 'c') "
              "redis.call('set', 'd', 1) redis.call('hset', 'h', 'g', 2) redis.call('leat.lock', 'undone', 9000) "
              "redis.call('publish', 'undone', 'early') redis.call('flushall') ")
    for runaway in RUNAWAYS:
        reply = first("EVAL", writes + runaway, 0)
        check("changed nothing" in str(reply), f"{runaway}: {reply}")
    expect([first.pipeline(state), second.pipeline(state)], [before] * 2)
    expect(second("LEAT.WATCH", "", before[0]), [before[0], []])
    first("PUBLISH", "undone", "late")
    expect(third.read(), ["message", "undone", "late"])


def hashes_and_databases(first, second, _):
    revision = first.pipeline([("FLUSHALL",), ("LEAT.REVISION",)])[1]
    expect(first.pipeline([("SELECT", 1), ("HSET", "k", "a", 1, "b", 2), ("HINCRBY", "k", "a", 5), ("HDEL", "k", "b")]),
           ["OK", 2, 6, 1])
    expect([second("SET", "k", "zero"), second("FLUSHDB"), second("SELECT", 1), second("HGETALL", "k"),
            code_of(second("GET", "k"))], ["OK", "OK", "OK", ["a", "6"], "WRONGTYPE"])
    expect([event[1:] for event in second("LEAT.WATCH", "", revision)[1]], [["hset", "k", None]] * 3)
    expect(first.pipeline([("MULTI",), ("SELECT", 2), ("SET", "k", 2), ("EXEC",), ("GET", "k")])[3:], [["OK"] * 2, "2"])
    second.pipeline([("SELECT", 3), ("SET", "b", 1)])
    first("WATCH", "c")
    expect([second("DEL", "b"), first.pipeline([("MULTI",), ("EXEC",)])[1]], [1, []])  # another database's key
    expect(first("HSET", "wide", *range(40000)), 20000)
    expect([code_of(first("HSET", "wide", "more", "x" * 900000)), first("HMGET", "wide", 0, 39998, "more")],
           ["ERR", ["1", "39999", None]])
    check("db1:keys=1," in first("INFO", "keyspace") and "# Server" not in first("INFO", "keyspace"), first("INFO"))
    expect([first("CONFIG", "GET", "DataBases"), first("INCRBYFLOAT", "f", "-1e-20")], [["databases", "16"], "0"])


def messages(first, second, third):
    first("PUBLISH", "news", "early")
    expect([second("SUBSCRIBE", "news"), third("HELLO", 3)["proto"], third("PSUBSCRIBE", "n*")],
           [["subscribe", "news", 1], 3, ["psubscribe", "n*", 1]])
    expect([code_of(second("GET", "k")), second("PING"), third("GET", "none")], ["ERR", ["pong", ""], None])
    first.pipeline([("PUBLISH", "news", i) for i in range(100)])
    expect([second.read() for _ in range(100)], [["message", "news", str(i)] for i in range(100)])
    expect([third.read() for _ in range(100)], [["pmessage", "n*", "news", str(i)] for i in range(100)])
    expect([second("UNSUBSCRIBE"), second("PUBSUB", "NUMSUB", "news")], [["unsubscribe", "news", 0], ["news", 0]])


def scan(*clients):
    clients[0].pipeline([("FLUSHALL",), ("MSET", *range(2000))])
    cursor, seen, calls = "0", [], 0
    while calls == 0 or cursor != "0":  # each call goes to the next gateway, while the table grows
        cursor, keys = clients[calls % 3]("SCAN", cursor, "COUNT", 100, "MATCH", "[0-9]*")
        clients[0]("MSET", *(f"x{calls}.{i}" for i in range(200)))
        seen, calls = seen + keys, calls + 1
    expect(sorted(map(int, seen)), list(range(0, 2000, 2)))
    expect(code_of(clients[0]("SCAN", 12345)), "ERR")


def eviction(first, second, third):
    value, hot = "x" * 1000, [f"hot{i}" for i in range(10)]

    def fill(policy, *options):
        """Returns the replies to the writes, and the keys that are left."""
        first("FLUSHALL")
        expect(first("CONFIG", "SET", "maxmemory", "128kb", "maxmemory-policy", policy), "OK")
        first.pipeline([("SET", "lasting", value), *(("SET", key, value, "EX", 90000) for key in hot)])
        replies = []
        for turn in range(15):
            second.pipeline([("MGET", *hot)] * 4)
            second("DEL", "nothing")  # the reads are in the log before it
            replies += first.pipeline([("SET", f"k{turn}.{i}", value, *options) for i in range(20)])
        keys = sorted(first("KEYS", "*"))
        expect([sorted(second("KEYS", "*")), sorted(third("KEYS", "*"))], [keys] * 2)
        check(first.info("used_memory") <= 128 << 10, first("INFO"))
        check(isinstance(third("LEAT.LOCK", policy + str(options), 1), int), f"{policy} refused a lock")
        return set(map(code_of, replies)), set(keys)
    for policy in "allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu", "volatile-ttl":
        replies, keys = fill(policy, "NX", "EX", 9000)
        check(replies == {"OK"} and keys >= {*hot, "k14.19"}, f"{policy}: {replies} {sorted(keys)}")
        check("lasting" in keys or policy.startswith("allkeys"), f"{policy} evicted a key without an expiry")
    expect([fill("allkeys-random")[0], fill("volatile-random")[0]], [{"OK"}, {"OK", "OOM"}])
    replies, keys = fill("noeviction", "EX", 9000)
    check(replies == {"OK", "OOM"} and keys >= {*hot, "lasting", "k0.0"}, f"noeviction: {replies} {sorted(keys)}")
    expect([first("SET", "k0.0", "y" * 1000), code_of(first("CONFIG", "SET", "maxmemory-policy", "lru"))],
           ["OK", "ERR"])
    first("CONFIG", "SET", "maxmemory", "256mb")


def full_cache_stops_nothing_halfway(first, second, _):
    value = "x" * 5000

    def transaction(*commands):
        return code_of(first.pipeline([("MULTI",), *commands, ("EXEC",)])[-1])
    for policy, options in ("noeviction", ()), ("volatile-lru", ()), ("volatile-ttl", ()):
        first.pipeline([("FLUSHALL",), ("CONFIG", "SET", "maxmemory", "128kb", "maxmemory-policy", policy),
                        ("SET", "stock", 100, *options)])
        expect(code_of(first.pipeline([("SET", i, value, *options) for i in range(30)])[-1]), "OOM")
        order = "SET", "order", value, *options
        expect(transaction(("DEL", "stock"), order), "EXECABORT")
        for call in "call", "pcall":
            expect(code_of(first("EVAL", f"redis.call('del', 'stock') redis.{call}(unpack(ARGV))", 0, *order)), "OOM")
        expect(first("EVAL", "return redis.pcall(unpack(ARGV)).err:sub(1, 3)", 0, *order), "OOM")
        expect(second("MGET", "stock", "order"), ["100", None])
        expect(transaction(("DEL", 0)), [1])
        expect(transaction(order, ("SET", "receipt", value, *options)), ["OK", "OK"])  # only one has room
        expect([second("EXISTS", "order", "receipt"), transaction(("SET", "more", 1))], [2, "EXECABORT"])
        token, = transaction(("LEAT.LOCK", policy, 9000000))
        expect(transaction(("LEAT.UNLOCK", policy, token)), [1])
    first("CONFIG", "SET", "maxmemory", "256mb")


def connections(first, second, third):
    value = "v" * 10000
    first("SET", "page", value)
    expect(first.pipeline([("SET", "page", value, "GET")] * 1200), [value] * 1200)  # it writes all, and then reads
    parts = [("SET", f"part{i}", str(i) * (1 << 20)) for i in range(3)]
    expect(first.pipeline([("MULTI",), *parts, ("STRLEN", "part2"), ("EXEC",), ("GET", "none")])[-2:],
           [["OK"] * 3 + [1 << 20], None])
    expect(second("GET", "part1"), parts[1][2])
    second.socket.sendall(b"*-1\r\n*0\r\n" + (encode("INCR", "half") + encode("GET", "half") + encode("PING")) * 2)
    second.socket.shutdown(socket.SHUT_WR)
    expect([second.read() for _ in range(6)] + [second.is_closed()], [1, "1", "PONG", 2, "2", "PONG", True])
    third.socket.sendall((encode("INCR", "gone") + encode("PING")) * 20)
    third.close()
    wait_for(lambda: first("GET", "gone") == "20", "the commands of a client that did not read")


def sentinel(gateways):
    """The gateways are asked in this order, so the first becomes the master."""
    client, address = Client(gateways[0].port), ["127.0.0.1", str(gateways[0].port)]
    expect([client("SENTINEL", "get-master-addr-by-name", name) for name in ("kv", "mymaster", "other")],
           [address, address, None])
    check(client("SENTINEL", "SENTINELS", "kv"), "the first question found no other gateway")
    expect(agreed_master(gateways).port, gateways[0].port)
    client = Client(gateways[1].port)
    expect([client("ROLE")[0], client("SENTINEL", "REPLICAS", "kv"), client("HELLO", 3)["role"]],
           ["master", [], "master"])
    fields = "name", "ip", "port", "flags", "num-other-sentinels"
    expect([[master[field] for field in fields] for master in client("SENTINEL", "MASTERS")],
           [[name, *address, "master", "2"] for name in ("kv", "mymaster")])
    expect(gateways[1].get("/health"), (200, "healthy\n"))


def append(gateway, log, kind, body):
    record = struct.pack("<4sIQQQ", b"LSv1", kind, 7, 0, 0) + body
    subprocess.run([LEAT, "append", "-q", "--log", log, "--raw", "--size", str(len(record)),
                    "--socket", gateway.node.socket], input=record, check=True, timeout=60 * PATIENCE)


def command(code, *arguments):
    texts = (struct.pack("<I", len(argument)) + argument for argument in arguments)
    return struct.pack("<HH", code, len(arguments)) + b"".join(texts)


def forged_records(gateways):
    """Four are malformed commands. The others are a record of no known kind, a manifest and a gateway's beat."""
    before = Client(gateways[0].port)("LEAT.REVISION")
    beat = struct.pack("<QIHH256s32s", 0, 3600000, 1, 1, b"127.0.0.1", b"")
    for kind, body in ((1, b"\xff" * 9), (1, struct.pack("<HHI", 1, 2, 1 << 30)), (1, b"\1"), (77, b""),
                       (1, command(UPGRADE, b"5", bytes(16))), (4, b"\1" * 216), (1, command(ECHO, beat))):
        append(gateways[0], "kv", kind, body)
    expect([(Client(gateway.port)("LEAT.REVISION"), gateway.metric("malformed_records_total")) for gateway in gateways],
           [(before, 4)] * 3)
    expect(agreed_master(gateways).port, gateways[0].port)


def later_version(gateways):
    """As a later release will raise the version."""
    append(gateways[0], "gateway-users", 1, b"a record that this release does not know")
    append(gateways[0], "kv", 1, command(UPGRADE, b"5", bytes(16)))
    for gateway in gateways:
        expect(gateway.process.wait(60 * PATIENCE), 1)
        gateway.process = None


def grants(gateway):
    root = Client(gateway.port)
    library().allow(gateway.node, root.info("leat_log"), Grant(1, 54321, 1))
    root("SET", "k", "v")
    gateway.user("add", "reader", "--uid", "54321", password="secret")
    reader = Client(gateway.port)
    expect([code_of(reader("SENTINEL", "MASTERS")), reader("AUTH", "reader", "secret")], ["NOAUTH", "OK"])
    wait_for(lambda: reader("GET", "k") == "v", "the grant")
    name = reader("SCRIPT", "LOAD", "return redis.call(unpack(ARGV))")
    expect([code_of(reader("EVALSHA", name, 0, *words)) for words in
            (("get", "k"), ("del", "k"), ("publish", "c", 1), ("config", "set", "maxmemory", 1), ("get", "k"))],
           ["v", "NOPERM", "NOPERM", "ERR", "v"])
    expect([code_of(reader(*words)) for words in (("LEAT.UPGRADE",), ("SCRIPT", "FLUSH"))], ["NOPERM"] * 2)


def test_features(cluster):
    gateways = start_gateways(cluster, "kv", "--unhealthy-ms", "3600000", metrics=True)
    for part in (scripts, script_library, script_limits, hashes_and_databases, messages, scan, eviction,
                 full_cache_stops_nothing_halfway, connections):
        clients = [Client(gateway.port) for gateway in gateways]
        part(*clients)
        for client in clients:
            client.close()
    sentinel(gateways)
    forged_records(gateways)
    gateways[0].stop()
    agreed_master(gateways[1:])  # long before its lease ends
    grants(gateways[1])
    later_version(gateways[1:])


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("scripts, hashes, messages, eviction, connections and Sentinel", test_features, {})]))
