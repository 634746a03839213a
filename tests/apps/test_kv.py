# SPDX-License-Identifier: Apache-2.0
"""leat-kv's commands, through real gateways and nodes."""
import os
import signal
import subprocess
import sys
import threading

from gateways import PATIENCE, Gateway, check, run_gateway_tests, start_gateways, wait_for
from resp import Client, Error, code_of, encode, expect
from cluster import LEAT, library, read_file, slow

SHORT_LEASE = f"{int(4000 * PATIENCE)}ms"

# A command, and its reply or the code of its error.
STORY = [
    ("GET a", None), ("SET a 1", "OK"), ("SET a 2 NX", None), ("SET a 2 XX GET", "1"), ("SET b 1 XX", None),
    ("SET a 1 NX XX", "ERR"), ("SET a 1 EX 0", "ERR"), ("SET a 1 EX 9223372036854775807", "ERR"), ("GET", "ERR"),
    ("INCR a", 3), ("DECRBY a 5", -2), ("INCRBY a x", "ERR"), ("SET a 9223372036854775807", "OK"), ("INCR a", "ERR"),
    ("SET f 10.50", "OK"), ("INCRBYFLOAT f 0.1", "10.6"), ("INCR f", "ERR"), ("INCRBYFLOAT f inf", "ERR"),
    ("APPEND s abc", 3), ("SETRANGE s 5 z", 6), ("GET s", "abc\0\0z"), ("GETRANGE s 1 -4", "bc"), ("STRLEN s", 6),
    ("SETRANGE s 1048576 z", "ERR"), ("MSET x 1 y 2", "OK"), ("MSETNX y 3 z 3", 0), ("MGET x y z", ["1", "2", None]),
    ("MSET x 1 y", "ERR"), ("SETNX z 1", 1), ("GETSET z 2", "1"), ("GETDEL z", "2"), ("EXISTS x x z", 2),
    ("RENAME x z", "OK"), ("RENAMENX z y", 0), ("RENAME x y", "ERR"), ("TYPE z", "string"), ("TYPE x", "none"),
    ("TTL z", -1), ("TTL x", -2), ("EXPIREAT z 9000000000 XX", 0), ("EXPIREAT z 9000000000", 1),
    ("EXPIREAT z 8000000000 GT", 0), ("INCR z", 2), ("SET z 5 KEEPTTL", "OK"), ("EXPIRETIME z", 9000000000),
    ("GETEX z PERSIST", "5"), ("PERSIST z", 0), ("PEXPIRE z -1", 1), ("GET z", None), ("DEL a y nothing", 2),
    ("KEYS [e-g]", ["f"]), ("DBSIZE", 2), ("LPUSH l 1", "ERR"), ("SELECT 16", "ERR"), ("PING", "PONG"),
    ("EXEC", "ERR"), ("MULTI", "OK"), ("SET t 1", "QUEUED"), ("NOPE", "ERR"), ("EXEC", "EXECABORT"), ("GET t", None),
    ("MULTI", "OK"), ("INCR t", "QUEUED"), ("GET t", "QUEUED"), ("EXEC", [1, "1"]), ("FLUSHALL", "OK"), ("DBSIZE", 0),
]


def commands(first, second):
    for line, wanted in STORY:
        expect((line, code_of(first(*line.split()))), (line, wanted))
    replies = second.pipeline([line.split() for line, _ in STORY])
    expect([code_of(reply) for reply in replies], [reply for _, reply in STORY])
    for i in range(50):  # a read on another gateway sees the write that ended before it
        expect((first("SET", "k", i), second("GET", "k")), ("OK", str(i)))
    expect(second.pipeline([("GET", "k"), ("INCR", "k")] * 20),
           [item for i in range(49, 69) for item in (str(i), i + 1)])
    expect(second("HELLO", 3)["proto"], 3)
    second.send("GET", "nothing")
    expect(second.input.readline(), b"_\r\n")
    second.socket.sendall(b'set "a b" "\\x41\\n"\r\nget \'a b\'\n')
    expect((second.read(), second.read()), ("OK", "A\n"))


def transactions(first, second):
    def commits(*interference):
        first("WATCH", "w")
        for words in interference:
            second(*words)
        return first.pipeline([("MULTI",), ("INCR", "commits"), ("EXEC",)])[2] is not None
    check(commits() and commits(("SET", "other", 1)), "an unchanged key aborted the transaction")
    check(not commits(("SET", "w", 1), ("DEL", "w")), "a key that came and went was not noticed")
    for change in ("SET", "w", 1), ("SET", "w", 1), ("DEL", "w"):
        check(not commits(change), f"{change} was not noticed")
    expect(second("GET", "commits"), "2")


def expiry(first, second):
    first("SET", "brief", 1, "PX", 30)
    wait_for(lambda: second("GET", "brief") is None, "the key to expire")
    expect(first("EXISTS", "brief"), 0)
    revision = first.pipeline([("MULTI",), ("SET", "unread", 1, "PX", 30), ("LEAT.REVISION",), ("EXEC",)])[3][1]
    expect(second("LEAT.WATCH", "unread", revision, "WAIT", 600000)[1], [[revision + 1, "expired", "unread", None]])


def eviction(first, second):
    first("FLUSHALL")
    expect(first("CONFIG", "SET", "maxmemory", "128kb"), "OK")
    token = first("LEAT.LOCK", "kept", 600000)
    fill = [("SET", f"e{i}", "x" * 1000, "EX", 9000) for i in range(400)]
    expect([first("SET", "balance", 100), code_of(first.pipeline(fill)[-1])], ["OK", "OOM"])
    expect([second("GET", "balance"), second.info("evicted_keys")], ["100", 0])
    expect([code_of(first("CONFIG", "SET", "maxmemory-policy", name)) for name in ("oldest-write", "allkeys-lru")],
           ["ERR", "OK"])
    expect([set(first.pipeline(fill)), second("GET", "e399")], [{"OK"}, "x" * 1000])
    expect(second("LEAT.HOLDER", "kept")[0], token)
    check(second.info("used_memory") <= 128 << 10 and second.info("evicted_keys") > 250, second("INFO"))
    expect(first.dump(), second.dump())
    expect(code_of(first("SET", "huge", "x" * (128 << 10))), "OOM")
    first("CONFIG", "SET", "maxmemory", "2mb")
    growth = [("SETRANGE", f"g{i}", (1 << 20) - 1, "x") for i in range(40)]
    count = first.pipeline([("MULTI",), *growth, ("DBSIZE",), ("EXEC",)])[-1][-1]
    check(count < 36, f"a transaction held {count} values of 1 MiB within a budget of 2 MiB")
    expect(sorted(second("KEYS", "*")), ["g39"])
    first("CONFIG", "SET", "maxmemory", "256mb")


def stock_clients(ports):
    def run(*arguments):
        done = subprocess.run(arguments, capture_output=True, text=True, timeout=120 * PATIENCE)
        check(done.returncode == 0 and not done.stderr, f"{arguments}: {done.stdout} {done.stderr}")
        return done.stdout
    expect(run("redis-cli", "-p", ports[0], "set", "cli", "hello"), "OK\n")
    expect(run("redis-cli", "-3", "-p", ports[1], "get", "cli"), "hello\n")
    run(sys.executable, os.path.join(os.path.dirname(os.path.abspath(__file__)), "redis_py.py"), *ports[:2])
    report = run("redis-benchmark", "-p", ports[0], "-t", "ping,set,get,incr,mset", "-n", "1600",
                 "-c", "10", "-P", "16", "--csv")
    expect(len(report.splitlines()), 7)
    expect(run("redis-cli", "-p", ports[2], "get", "counter:__rand_int__"), "1600\n")


def test_commands(cluster):
    gateways = start_gateways(cluster, "kv")
    for part in commands, transactions, expiry, eviction:
        part(Client(gateways[0].port), Client(gateways[1].port))
    stock_clients([str(gateway.port) for gateway in gateways])


def test_watch(cluster):
    gateways = start_gateways(cluster, "kv", "--history-bytes", "64KiB")
    writer, revision, seen = Client(gateways[0].port), 0, []
    thread = threading.Thread(target=lambda: [writer("MSET", f"w/{i}", i, "other", i) for i in range(100)])
    thread.start()
    while len(seen) < 100:  # each call on a new connection, to the next gateway
        revision, events = Client(gateways[revision % 3].port)("LEAT.WATCH", "w/", revision, "COUNT", 7, "WAIT", 600000)
        seen += [event[1:] for event in events]
    thread.join()
    expect(seen, [["set", f"w/{i}", str(i)] for i in range(100)])
    last = writer("LEAT.REVISION")
    expect(writer("LEAT.WATCH", "w/", revision, "WAIT", 20), [last, []])
    expect(code_of(writer("LEAT.WATCH", "w/", last + 1)), "ERR")
    writer.pipeline([("SET", "other", "x" * 1000)] * 100)
    expect(code_of(writer("LEAT.WATCH", "w/", revision)), "TRIMMED")
    expect([event[3] for event in writer("LEAT.WATCH", "", last + 60)[1]], ["x" * 1000] * 40)


def lock_command(gateway, *arguments, **options):
    process = subprocess.Popen([LEAT, "lock", "--server", f"127.0.0.1:{gateway.port}", *arguments], text=True,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
    gateway.cluster.helpers.append(process)
    return process


def leases(first, second):
    token = first("LEAT.LOCK", "l", 600000)
    expect(second.pipeline([("LEAT.LOCK", "l", 1), ("LEAT.LOCK", "l", 1, "WAIT", 20), ("LEAT.UNLOCK", "l", token + 1),
                            ("DEL", "l"), ("FLUSHALL",), ("LEAT.RENEW", "l", token, 600000)]),
           [None, None, 0, 0, "OK", 1])
    second.send("LEAT.LOCK", "l", 50, "WAIT", 600000)
    expect(first("LEAT.UNLOCK", "l", token), 1)
    tokens = [token, second.read(), first("LEAT.LOCK", "l", 600000, "WAIT", 600000)]  # the second lease expires
    tokens += first.pipeline([("LEAT.LOCK", "m", 1), ("LEAT.LOCK", "n", 1)])
    check(tokens == sorted(set(tokens)), f"tokens do not rise: {tokens}")
    expect(second("LEAT.RENEW", "l", tokens[1], 1000), 0)


def test_locks(cluster):
    gateways = start_gateways(cluster, "kv")
    leases(Client(gateways[0].port), Client(gateways[1].port))
    counter = os.path.join(cluster.dir, "counter")
    script = f'n=$(cat {counter} 2>/dev/null); sleep 0.05; echo $((n + 1)) > {counter}; exit 7'
    runs = [lock_command(gateway, "--lease", "10min", "job", "--", "sh", "-c", script) for gateway in gateways * 2]
    expect([run.wait(60 * PATIENCE) for run in runs], [7] * 6)
    expect(read_file(counter), "6\n")
    expect(lock_command(gateways[0], "--wait", "0", "l", "--", "true").wait(60 * PATIENCE), 75)
    expect(lock_command(gateways[0], "job", "--", os.path.join(cluster.dir, "missing")).wait(60 * PATIENCE), 127)
    expect(Client(gateways[0].port)("LEAT.HOLDER", "job"), None)


def test_descendants(cluster):
    """The worker is the command's grandchild. It ends by itself only when the test's pipe closes."""
    gateway, = start_gateways(cluster, "kv")
    client = Client(gateway.port)

    def holder(name, lease, trap=""):
        process = lock_command(gateway, "--lease", lease, name, "--",
                               "sh", "-c", f"sh -c '{trap} echo $$; read -r line'; true")
        return process, f"/proc/{int(process.stdout.readline())}"
    process, worker = holder("terminated", "10min")
    process.terminate()
    expect((process.wait(60 * PATIENCE), os.path.exists(worker), client("LEAT.HOLDER", "terminated")),
           (128 + signal.SIGTERM, False, None))
    process, worker = holder("killed", "10min")
    process.kill()
    wait_for(lambda: not os.path.exists(worker), "the worker of a killed leat lock to end")
    process, worker = holder("stopped", SHORT_LEASE, 'trap "" TERM;')
    process.send_signal(signal.SIGSTOP)
    try:
        wait_for(lambda: not os.path.exists(worker), "the worker of a stopped leat lock to end")
    finally:
        process.send_signal(signal.SIGCONT)
    expect(process.wait(60 * PATIENCE), 75)


def test_paused_holder(cluster):
    gateways = start_gateways(cluster, "kv")
    library().must_create(cluster.nodes[0], "guarded", segment_bytes=1 << 20)
    script = ('"$0" fence --socket "$1" guarded $LEAT_LOCK_TOKEN >/dev/null && echo $$; read -r line; '
              'echo $line | "$0" append --socket "$1" --log guarded --writer-epoch $LEAT_LOCK_TOKEN >&2; '
              'echo "append: $?"')

    def holder(index, lease):
        process = lock_command(gateways[index], "--lease", lease, "writer", "--",
                               "sh", "-c", script, LEAT, cluster.nodes[index].socket, start_new_session=True)
        return process, int(process.stdout.readline())
    old, shell = holder(0, SHORT_LEASE)
    os.killpg(old.pid, signal.SIGSTOP)
    try:
        new, _ = holder(1, "10min")
        expect((new.communicate("new\n", 60 * PATIENCE)[0], new.returncode), ("append: 0\n", 0))
        os.kill(shell, signal.SIGCONT)  # it writes before leat lock can stop it
        print("late", file=old.stdin, flush=True)
        out = old.stdout.readline()
    finally:
        os.killpg(old.pid, signal.SIGCONT)
    errors = old.communicate(timeout=60 * PATIENCE)[1]
    check(out != "append: 0\n" and "fenced this one out" in errors and old.returncode == 75,
          f"{old.returncode} {out} {errors}")
    expect(cli(cluster.nodes[0], "tail", "guarded", "--from", "0").stdout, "new\n")
    wide_epochs(cluster)


def cli(node, *arguments, text=""):
    return subprocess.run([LEAT, *map(str, arguments), "--socket", node.socket], input=text, capture_output=True,
                          text=True, timeout=60 * PATIENCE)


def wide_epochs(cluster):
    """Through every node, so that the epoch is also forwarded. Its low half alone would decide the other way."""
    for high, node in enumerate(cluster.nodes, 1):
        epoch = high << 60 | 5
        expect(cli(node, "fence", "guarded", epoch).returncode, 0)
        for attempt, is_taken in ((epoch, True), (epoch + (1 << 32) - 5, True), (epoch - (1 << 32) + 1, False),
                                  (6, False)):
            done = cli(node, "append", "--log", "guarded", "--writer-epoch", attempt, text="x\ny\n")
            check(done.returncode == 0 if is_taken else str(epoch) in done.stderr, f"epoch {attempt}: {done.stderr}")


def test_snapshots(cluster):
    cluster.start()
    log = library().must_create(cluster.nodes[0], "kv", segment_bytes=1 << 20)
    gateways = start_gateways(cluster, "kv", "--snapshot-bytes", "1MiB")
    writer, model = Client(gateways[0].port), {}
    token = writer("LEAT.LOCK", "held", 600000)
    writer("SET", "ttl", 1, "PXAT", 9 << 40)
    gateways[2].pause()

    def write_until(condition):
        def step():
            number = writer("INCR", "rounds")
            fresh = {f"k{(number * 97 + i * 13) % 1500}": f"{number}:{i}" * 200 for i in range(100)}
            gone = f"k{number * 31 % 1500}"
            replies = writer.pipeline([*(("SET", *pair) for pair in fresh.items()), ("DEL", gone)])
            check(not any(isinstance(reply, Error) for reply in replies), replies)
            model.update(fresh, rounds=str(number), ttl="1")
            model.pop(gone, None)
            return condition()
        wait_for(step, "the log to be trimmed", 120)
    write_until(lambda: all(node.now(log)["base"] > 4 << 20 for node in cluster.nodes))
    gateways[2].go_on()
    gateways[1].kill()
    gateways[1].start()
    revision = writer("LEAT.REVISION")
    for gateway in gateways:
        client = Client(gateway.port)
        expect(client.dump(), model)
        expect((client("LEAT.HOLDER", "held")[0], client("PEXPIRETIME", "ttl"), client("LEAT.REVISION")),
               (token, 9 << 40, revision))
        check(gateway is gateways[0] or client.info("leat_restores") > 0, "the gateway did not load a snapshot")
    cluster.power_cycle()
    expect(writer.dump(), model)
    check(writer("LEAT.LOCK", "next", 1) > token, "a token went back")
    expect(Client(Gateway(cluster.nodes[0], "kv").start().port).dump(), model)


def test_no_majority(cluster):
    cluster.start()
    gateway = Gateway(cluster.nodes[0], "kv", "--timeout-ms", str(int(1500 * PATIENCE)),
                      "--unhealthy-ms", str(int(3000 * PATIENCE))).start()
    reader, writer = Client(gateway.port), Client(gateway.port)
    wait_for(lambda: writer("SET", "j", 1) == "OK", "a write within the short timeout")
    for node in cluster.nodes[1:]:
        node.pause()
    reader.send("GET", "k")
    writer.socket.sendall(encode("INCR", "k") + encode("ECHO", "last"))
    expect([code_of(reader.read()), code_of(writer.read()), writer.read()], ["TRYAGAIN", "UNKNOWN", "last"])
    wait_for(lambda: code_of(reader("PING")) == "MASTERDOWN", "PING to fail")
    newcomer = Client(gateway.port)
    expect([code_of(newcomer("PING")), newcomer.socket.recv(1)], ["MASTERDOWN", b""])
    for node in cluster.nodes[1:]:
        node.go_on()
    wait_for(lambda: writer("SET", "j", 2) == "OK", "writes to work again")
    expect(reader("PING"), "PONG")
    value = Client(Gateway(cluster.nodes[1], "kv").start().port)("GET", "k")
    check(value in (None, "1"), f"after one unknown increment the value is {value}")


def test_move(cluster):
    gateways = start_gateways(cluster, "kv")
    clients = [Client(gateway.port) for gateway in gateways]
    total = 0
    for nodes in "2", "1,2,3":
        move = subprocess.Popen([LEAT, "log", "move", "kv", "--to", nodes, "--fewer-replicas",
                                 "--socket", cluster.nodes[1].socket], stdout=subprocess.DEVNULL)
        cluster.helpers.append(move)
        for is_over in iter(lambda: move.poll() is not None, None):
            for client in clients:
                reply = code_of(client("INCR", "n"))
                check(reply in (total + 1, "TRYAGAIN"), f"{reply} after {total}")
                total += reply != "TRYAGAIN"
            if is_over:
                break
        expect((move.returncode, [client("GET", "n") for client in clients]), (0, [str(total)] * 3))


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("commands, transactions, expiry, eviction and stock clients", test_commands, {}),
        ("a watch resumes on any gateway without gaps", test_watch, {}),
        ("locks, and leat lock", test_locks, {}),
        (slow("no descendant outlives leat lock's lease"), test_descendants, {"count": 1}),
        (slow("a paused holder's late write is rejected"), test_paused_holder, {}),
        ("snapshots under writes, trimming and rebuilding", test_snapshots, {}),
        (slow("gateways go on while their log moves"), test_move, {}),
        (slow("without a majority, nothing stale is served"), test_no_majority, {}),
    ]))
