# SPDX-License-Identifier: Apache-2.0
"""Sends the same seeded commands to leat-kv and to redis-server, and compares the replies.

$LEAT_SEED chooses another seed. Errors are compared by their code. Times to live are long, and are compared
coarsely. Sets of keys are compared without their order. AUTH, BGSAVE, COMMAND and SENTINEL are left out: they
describe the server, and differ on purpose.
"""
import os
import random
import re
import subprocess
import sys

from gateways import check, free_port, run_gateway_tests, start_gateways, wait_for
from resp import Client, Error, encode, expect

SEED = int(os.environ.get("LEAT_SEED", "1"))
ROUNDS = 2500
ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
SCRIPTS = [
    "return redis.call(unpack(ARGV))", "return redis.pcall(unpack(ARGV))",
    "return {pcall(redis.call, 'incr', 'a') or 7}",
    "redis.setresp(3) return redis.call('hgetall', 'h')",
    "redis.setresp(3) return {true, false, redis.call('get', 'z')}",
    "redis.setresp(3) return {redis.call('smembers', 's').set.a or 0, redis.call('zrange', 'y', 0, 1, 'withscores')}",
    "redis.call('select', 1) return redis.call('incrby', 'a', 2^40)", "return redis.call('set', 'b', 0.1)",
    "return {1.9, -1.9, 'x', true, false, {ok = 'fine'}, {{}}, nil, 5}", "return {err = 'MINE text'}", "error('x')",
    "return redis.error_reply('MINE text')", "return redis.error_reply('word')", "return redis.status_reply('x')",
    "return {double = 1.5}", "return {map = {a = 1}}", "return {set = {a = true}}", "return redis.sha1hex(ARGV[1])",
    "x = 1", "return x", "return (", "return redis.call()", "return redis.call('get', {})", "return {KEYS, ARGV}",
    "return redis.call('eval', 'return 1', 0)", "#!lua flags=no-writes\nreturn redis.call('set', 'a', 1)",
    "return {bit.band(255, 60, 15), bit.bor(1, 6), bit.bxor(5, 1), bit.bnot(0), bit.lshift(1, 31), bit.rshift(-1, 28),"
    " bit.arshift(-256, 4), bit.tobit(2^32 + 5), bit.tohex(255), bit.tohex(255, -2)}",
    "local t = {3, 1, 2} table.sort(t) table.insert(t, 1, 9) table.remove(t, 2) table.sort(t, function(a, b)"
    " return a > b end) return {table.concat(t, '-'), table.maxn(t), ('ab'):rep(2):upper(), tostring(1e15),"
    " 'a' < 'B', 'a\\0b' < 'a\\0c', '0x10' + 1, unpack(t, 2)}",
    "return cjson.encode({1, {a = 'x/\\n\\1\"'}, {}, 0.1, true, cjson.null, {[2] = 1}, {[1.5] = 2}})",
    "return cjson.encode({[20] = 1})",
]
PATTERN_SCRIPT = """
local function try(f, ...)
    local results = {pcall(f, ...)}
    for i = 1, #results do results[i] = tostring(results[i]) end
    return results[1] == 'true' and results or 'error'
end
local s, p = ARGV[1], ARGV[2]
return {try(string.find, s, p, ARGV[4]), try(string.find, s, p, 1, true), try(string.match, s, p, ARGV[4]),
        try(string.gsub, s, p, ARGV[3]), try(string.gsub, s, p, {a = 1, b = false}, 2),
        try(string.gsub, s, p, string.upper),
        try(function() local t = {} for a in s:gmatch(p) do t[#t + 1] = a end return table.concat(t, '|') end)}"""
PATTERN_ITEMS = "a b . %a %d %W %s ( ) () * + - ? ^ $ [ab] [^a] [a-c%d] []] %b() %f[%w] %1 %( % [ 1 (a*) (.-)".split()
JSON_ITEMS = ['[', ']', '{"k":', '}', ',', '1', '-2.5e3', '"x"', r'"\u00e9\ud83d\ude00\n"', r'"\ud83d"', 'null',
              'true', ' ', '[]', '[1,[2]]', '{"k":[null]}', '"', ':']


class Commands:
    """Each word of a form in capitals is literal. The others name a method here; [..] is optional, .. repeats."""
    FORMS = """
    GET key; SET key value [NX|XX] [GET] [expiry|KEEPTTL]; SETNX key value; SETEX key seconds value;
    PSETEX key millis value; GETSET key value; GETDEL key; GETEX key [fit_expiry|PERSIST]; MGET key..; MSET pair..;
    MSETNX pair..; APPEND key value; STRLEN key; GETRANGE key index index; SETRANGE key index value; INCR key; DECR key;
    INCRBY key number; DECRBY key number; INCRBYFLOAT key fraction; DEL key..; UNLINK key..; EXISTS key..; TOUCH key..;
    TYPE key; RENAME key key; RENAMENX key key; KEYS glob; SCAN 0 COUNT 1000 [match] [kind]; DBSIZE; PERSIST key;
    EXPIRE key seconds [NX|XX]; PEXPIRE key millis [NX|XX]; EXPIREAT key date [NX|XX|GT|LT] [XX|GT];
    PEXPIREAT key date_millis [NX|XX|GT|LT]; TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key;
    HSET key field_pair..; HMSET key field_pair..; HSETNX key field value; HDEL key field..; HGET key field;
    HMGET key field..; HEXISTS key field; HSTRLEN key field; HLEN key; HGETALL key; HKEYS key; HVALS key;
    HINCRBY key field number; HINCRBYFLOAT key field fraction; HSCAN key 0 [match]; PING [value]; ECHO value; TIME;
    SELECT database; PUBLISH key value"""
    SETS = """SADD set member..; SADD set member..; SREM set member..; SPOP set 0|99|-1; SCARD set; SMEMBERS set;
    SISMEMBER set member; SMISMEMBER set member..; SUNION set..; SINTER set..; SDIFF set..;
    SSCAN set 0 COUNT 1000 [match]; ZADD zset scored..; ZADD zset scored..; ZINCRBY zset scored; ZREM zset member..;
    ZADD zset [NX|XX] [GT|LT] [CH|INCR|XX] scored..; ZADD zset odd member; ZCARD zset; ZSCORE zset member;
    ZMSCORE zset member..; ZRANK zset member; ZREVRANK zset member; ZCOUNT zset bound bound; ZPOPMIN zset [index];
    ZPOPMAX zset [index]; ZRANGE zset index index [REV] [WITHSCORES|limit]; ZREVRANGE zset index index [WITHSCORES];
    ZRANGE zset bound bound BYSCORE [REV] [limit] [WITHSCORES]; ZRANGEBYSCORE zset bound bound [WITHSCORES] [limit];
    ZREVRANGEBYSCORE zset bound bound [limit] [WITHSCORES|REV]; ZREMRANGEBYRANK zset index index;
    ZREMRANGEBYSCORE zset bound bound; ZSCAN zset 0 [match]; SUNIONSTORE|SINTERSTORE|SDIFFSTORE set set.."""
    FORMS += ";" + SETS
    RARE = "FLUSHDB [ASYNC|SYNC|NOW]; FLUSHALL [ASYNC]; SCRIPT FLUSH [SYNC]; EXEC; DISCARD; UNWATCH"
    OUTSIDE = """CLIENT SETNAME key; CLIENT GETNAME; CONFIG GET MAXMEMORY-p*; CONFIG SET MAXMEMORY-POLICY policy;
    PUBSUB CHANNELS; PUBSUB NUMSUB key; PUBSUB NUMPAT; SCRIPT KILL; HELLO 4; INFO CLUSTER|NOTHING; ROLE"""

    def __init__(self, seed):
        self.random, self.names = random.Random(seed), []
        pick = self.pick = lambda *choices: self.random.choice(choices)
        self.words = {
            "key": lambda: [pick("a", "b", "c", "h", "g", "", "k\0\xff")],
            "set": lambda: [pick(*"sssttta")],
            "zset": lambda: [pick(*"yyyyyyb")],
            "member": lambda: [pick(*"abcdefghijklm", "ab", "", "\xff", "a\0", 7)],
            "scored": lambda: [pick(0, 1, 1, 2, -3, 0.1, 2.5, "1e20", 1767225600123, "inf", "-inf"),
                               *self.expand("member")],
            "odd": lambda: [pick("", " 1", "1 ", "nan", "1e999", "1e-999", "5e-324", "0x10", "+.5", "(1")],
            "bound": lambda: [pick("", "(") + pick("-inf", "+inf", *"012", "0.1", "1e20", *self.expand("odd"))],
            "limit": lambda: self.expand("LIMIT index index"),
            "field": lambda: [pick(*"fgijklmnopq", "")],
            "value": lambda: [pick("", "x", "0", "17", "-3", "007", "1.5", " 1", "a\r\nb", str(2**63 - 1))],
            "number": lambda: [pick(1, -5, 2**63 - 1, 2**63, "x", "1.0", 0)],
            "fraction": lambda: [pick(1, 0.25, "-1e-20", "1e3", "x", "nan", -7.5)],
            "index": lambda: [pick(0, 1, 3, -1, -2, -100, 20, "x")],
            "seconds": lambda: [pick(10**6, 2 * 10**6, 10**6, 0, -1, "x", 2**62)],
            "millis": lambda: [pick(10**9, 3 * 10**9, 0, -1, "x")],
            "date": lambda: [pick(5 * 10**9, 6 * 10**9, 1)],
            "date_millis": lambda: [pick(5 * 10**12, 7 * 10**12, 1)],
            "expiry": lambda: pick(self.expand("EX seconds"), self.expand("PX millis"), self.expand("fit_expiry")),
            "fit_expiry": lambda: pick(["EX", 10**6], ["PX", 10**9], self.expand("EXAT date"), ["PXAT", 5 * 10**12]),
            "pair": lambda: self.expand("key value"),
            "field_pair": lambda: self.expand("field value"),
            "glob": lambda: [pick("*", "?", "[a-c]", "[^a]", "k*", "\\a", "[fg]*")],
            "match": lambda: self.expand("MATCH glob"),
            "kind": lambda: ["TYPE", pick("string", "hash", "set", "zset", "list")],
            "database": lambda: [pick(0, 0, 0, 1, 15, 16, "x")],
            "policy": lambda: [pick("noeviction", "allkeys-lru", "volatile-ttl", "none")],
        }

    def expand(self, form):
        words = []
        for word in form.split():
            if word.startswith("["):
                word = self.pick(word[1:-1], "")
            for _ in range(self.pick(1, 1, 2, 3, 9) if word.endswith("..") else bool(word)):
                chosen = self.pick(*word.rstrip(".").split("|"))
                words += self.words[chosen]() if chosen in self.words else [chosen]
        return words

    def of(self, forms):
        return self.expand(self.pick(*forms.split(";")))

    def plain(self):
        words = self.of(self.RARE if self.random.random() < 0.01 else self.FORMS)
        return words[:-1] if len(words) > 1 and words[0] != "SPOP" and self.random.random() < 0.02 else words

    def script(self):
        def joined(items, most):
            return "".join(self.random.choices(items, k=self.random.randint(0, most)))
        kind, inner = self.random.random(), self.of(self.FORMS)
        if kind < 0.3:
            return ["EVAL", PATTERN_SCRIPT, 0, joined("aabb1 ()c", 9), joined(PATTERN_ITEMS, 5),
                    self.pick("x", "%0%1", "%2", "%%"), self.pick(1, 2, -2, 0, 30)]
        if kind < 0.4:
            return ["EVAL", "return cjson.encode(cjson.decode(ARGV[1]))", 0, joined(JSON_ITEMS, 4)]
        source = self.pick(*SCRIPTS[:2] * 12, *SCRIPTS)
        if inner[0] in INEXACT:
            inner = ["GET", "a"]
        name = self.random.choice(self.names or ["0" * 40])
        return self.pick(*[["EVAL", source, 0, *inner]] * 3, ["EVAL_RO", source, 0, *inner], ["SCRIPT", "LOAD", source],
                         ["EVAL", source, self.pick(-1, 99, "x"), *inner], ["EVAL", "return {KEYS, ARGV}", 1, *inner],
                         ["EVALSHA", name, 0, *inner], ["EVALSHA_RO", name, 0, *inner], ["SCRIPT", "EXISTS", name, "x"])

    def some(self):
        count = self.random.randint(1, 20)
        return [self.script() if self.random.random() < 0.3 else self.plain() for _ in range(count)]


def coarse(unit):
    return lambda time: time if time < 0 else round(time / unit)


def date(time, unit=1):
    """The dates that commands name are exact. Earlier ones come from times to live."""
    return time if time < 0 or time >= 5 * 10**9 * unit else "soon"


INEXACT = {"KEYS": sorted, "SCAN": lambda reply: [reply[0], sorted(reply[1])], "TIME": len, "TTL": coarse(10**5),
           "PTTL": coarse(10**8), "EXPIRETIME": date, "PEXPIRETIME": lambda time: date(time, 1000),
           "ROLE": lambda reply: reply[::2]}
INEXACT |= dict.fromkeys(("SMEMBERS", "SUNION", "SINTER", "SDIFF", "SPOP"), sorted) | {"SSCAN": INEXACT["SCAN"]}


def normal(name, reply):
    if isinstance(reply, Error):
        return ("error", reply.code)
    if name in INEXACT and reply != "QUEUED":
        return INEXACT[name](reply)
    return [normal("", item) for item in reply] if isinstance(reply, list) else reply


def replies_of(client, commands):
    replies, queued = [], []
    for words, reply in zip(commands, client.pipeline(commands)):
        if words[0] == "EXEC" and isinstance(reply, list):
            reply = [normal(name, item) for name, item in zip(queued, reply)]
        queued = queued + [words[0]] if reply == "QUEUED" else [] if words[0] in ("EXEC", "DISCARD") else queued
        replies.append(normal(words[0], reply))
    return replies


def subscriptions(port, generator_seed):
    """Returns everything that a subscriber and a publisher read."""
    generator, seen = Commands(generator_seed), []
    listener, publisher = Client(port), Client(port)
    listener("HELLO", generator.pick(2, 3))
    for _ in range(12):
        words = generator.of("SUBSCRIBE key..; PSUBSCRIBE glob; UNSUBSCRIBE key..; PUNSUBSCRIBE glob; STRLEN NONE")
        seen.append(sorted(map(str, read_until_ping(listener, words, ("PING", "end")))))
        seen += [publisher(*generator.expand("PUBLISH key value")), publisher("PUBSUB", "NUMPAT"),
                 sorted(publisher("PUBSUB", "CHANNELS"))]
    seen += [len(read_until_ping(listener, ("UNSUBSCRIBE",), ("PUNSUBSCRIBE",), ("PING", "end"))), listener("RESET"),
             listener("QUIT"), listener.is_closed()]
    publisher.close()
    return seen


def read_until_ping(client, *commands):
    client.socket.sendall(b"".join(encode(*words) for words in commands))
    replies = [client.read()]
    while replies[-1] not in ("end", ["pong", "end"]):
        replies.append(client.read())
    return [normal("", reply) for reply in replies]


def start_redis(cluster):
    port = free_port()
    cluster.helpers.append(subprocess.Popen(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "",
                                             "--dir", cluster.dir], stdout=subprocess.DEVNULL))

    def answers():
        try:
            return Client(port)("PING") == "PONG"
        except OSError:
            return False
    wait_for(answers, "redis-server")
    return port


def test_replies(cluster):
    gateways, redis_port, generator = start_gateways(cluster, "kv"), start_redis(cluster), Commands(SEED)
    sent, differences = set(), []
    pairs = [(Client(gateway.port), Client(redis_port)) for gateway in gateways]
    for client in pairs[0]:
        client("CONFIG", "SET", "maxmemory-policy", "noeviction")
    for client in pairs[2]:
        client("HELLO", 3)

    def compare(pair, commands):
        ours, theirs = (replies_of(client, commands) for client in pair)
        for words, one, other in zip(commands, ours, theirs):
            sent.update((words[0].lower(), "|".join(map(str, words[:2])).lower()))
            if one != other:
                differences.append(f"{commands if words[0] == 'EXEC' else words}: leat-kv {one}, Redis {other}")
            elif words[:2] == ["SCRIPT", "LOAD"] and isinstance(one, str) and one != "QUEUED":
                generator.names.append(one)
        check(not differences, f"seed {SEED}: {differences[:3]}")
    for _ in range(ROUNDS):
        pair, kind = generator.pick(*pairs), generator.random.random()
        if kind < 0.7:
            compare(pair, generator.some())
        elif kind < 0.75:
            compare(pair, [generator.of(Commands.OUTSIDE)] if pair is pairs[0] else [["DBSIZE"]])
        else:
            compare(pair, [generator.expand("WATCH key..")])
            compare(generator.pick(*pairs), [generator.of("SET key value; DEL key; HSET key field value; GET key")])
            compare(pair, [["MULTI"], *(words for words in generator.some()[:6] if words[0] not in ("EXEC", "DISCARD")),
                           [generator.pick("EXEC", "EXEC", "EXEC", "DISCARD")]])
    for seed in range(SEED, SEED + 40):
        for ours, theirs in zip(subscriptions(gateways[0].port, seed), subscriptions(redis_port, seed), strict=True):
            expect((seed, ours), (seed, theirs))
    with open(os.path.join(ROOT, "apps/kv/commands/commands.h"), encoding="ascii") as table:
        rows = re.findall(r'X\(\w+, \w+, "([^"]+)", [^)]*?(HIDDEN)?(?: \| ALONE)?\)', table.read())
    missing = {name for name, hidden in rows if not hidden and not name.startswith("leat.")} - sent
    check(len(rows) > 80 and not missing, f"commands that were not compared: {missing}")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([("seeded commands get the replies of Redis", test_replies, {})]))
