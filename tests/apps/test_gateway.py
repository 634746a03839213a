# SPDX-License-Identifier: Apache-2.0
"""What the gateways share, tested through leat-kv: options, users, TLS, grants, limits and metrics."""
import os
import pwd
import signal
import socket
import ssl
import subprocess
import sys

from gateways import PATIENCE, Gateway, certificate, check, program, run_gateway_tests, start_gateways, wait_for
from resp import Client, code_of, encode, expect
from cluster import LEAT, Grant, library, must_run, slow
from test_metrics import full_pipe, get

READ, APPEND = 1, 2


def refused(code, words, *arguments):
    done = subprocess.run([program("kv"), *arguments], input="", capture_output=True, text=True, timeout=60 * PATIENCE)
    check(done.returncode == code and words in done.stderr, f"{arguments}: {done.returncode} {done.stderr}")


def test_options(cluster):
    """Each refusal comes before the gateway listens."""
    cluster.start()
    node, (cert, key) = ("--config", cluster.nodes[0].config), certificate(cluster)
    refused(2, "unknown option --lisen (did you mean '--listen'?)", *node, "--lisen", "x")
    refused(2, "--listen is 'x'", *node, "--lis", "x")
    refused(2, "give a password", *node, "user", "add", "--", "-h")
    refused(2, "ADDRESS:PORT", *node, "--listen", "6379")
    refused(2, "from 1 to", *node, "--max-connections", "0")
    refused(2, "a duration from 100ms to 1h", *node, "--max-memory", "1G", "--unhealthy-ms", "5s", "--timeout-ms", "2h")
    refused(2, "needs TLS and users", *node, "--listen", ":0")
    refused(2, "cannot read --config", "--config", os.path.join(cluster.dir, "missing"))
    refused(2, "needs TLS and users", *node, "--listen", "0.0.0.0:0")
    refused(2, "user add", *node, "--listen", "0.0.0.0:0", "--tls-cert", cert, "--tls-key", key)
    refused(1, "cannot use --tls-cert", *node, "--listen", "127.0.0.1:0", "--tls-cert", key, "--tls-key", key)
    refused(2, "give a password", *node, "user", "add", "ann")
    refused(1, "not found", *node, "user", "remove", "ann")
    subprocess.run([LEAT, "append", "-q", "--socket", cluster.nodes[0].socket], input=b"precious\n", check=True)
    refused(1, "holds other records", *node, "--listen", "127.0.0.1:0", "--log", "default")
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as mute:  # a node that does not answer
        mute.bind(os.path.join(cluster.dir, "mute"))
        mute.listen()
        mute.settimeout(60 * PATIENCE)
        waiting = subprocess.Popen([program("kv"), "--socket", mute.getsockname()])
        cluster.helpers.append(waiting)
        with mute.accept()[0]:
            waiting.terminate()
            expect(waiting.wait(60 * PATIENCE), 0)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(os.path.join(cluster.dir, "notify"))
        manager.settimeout(60 * PATIENCE)
        os.environ["NOTIFY_SOCKET"] = manager.getsockname()
        gateway = Gateway(cluster.nodes[0], "kv").spawn()
        del os.environ["NOTIFY_SOCKET"]
        expect(manager.recv(100), b"READY=1")
    refused(1, "cannot listen", *node, "--listen", f"127.0.0.1:{gateway.ready().port}")
    for kind in "grpc", "sql":  # these are ready as soon as they have started
        late = Gateway(cluster.nodes[0], kind, "--metrics", f"127.0.0.1:{gateway.port}").spawn()
        code, late.process = late.process.wait(60 * PATIENCE), None
        check(code == 1 and "give --metrics" in late.said() and "ready at" not in late.said(), late.said())
    library().delete(cluster.nodes[0], Client(gateway.port).info("leat_log"))
    expect(gateway.process.wait(60 * PATIENCE), 1)
    check("cannot follow the log kv" in gateway.said(), gateway.said())
    gateway.process = None


def server_name_is_sent(cert, key):
    context, names = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    context.load_cert_chain(cert, key)
    context.sni_callback = lambda _socket, name, _context: names.append(name)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60 * PATIENCE)
        for host in "localhost", "127.0.0.1":
            with subprocess.Popen([LEAT, "lock", "--server", f"{host}:{server.getsockname()[1]}", "--tls-ca", cert, "l",
                                   "--", "true"], stderr=subprocess.DEVNULL):
                context.wrap_socket(server.accept()[0], server_side=True).close()
    expect(names, ["localhost", None])


def test_users(cluster):
    cert, key = certificate(cluster)
    gateways = start_gateways(cluster, "kv", "--tls-cert", cert, "--tls-key", key)
    anonymous = Client(gateways[1].port, cert)
    expect(anonymous("SET", "big", "x" * 500000), "OK")
    log = anonymous.info("leat_log")
    gateways[0].user("add", "ann", "--uid", "54321", password="secret zero")
    gateways[2].user("add", "ann", password="secret one")  # she keeps her uid
    wait_for(lambda: code_of(anonymous("GET", "k")) == "NOAUTH", "anonymous access to end")
    gateways[0].user("add", "default", "--uid", str(os.geteuid()), password="secret two")
    refused(1, "remove all users first", "--config", cluster.nodes[0].config, "user", "allow-anonymous")
    expect(gateways[1].user("list"), f"ann 54321\ndefault {os.geteuid()}\n")
    stored = subprocess.run([LEAT, "tail", "gateway-users", "--from", "0", "--socket", cluster.nodes[0].socket],
                            capture_output=True, check=True, timeout=60 * PATIENCE).stdout
    check(b"ann" in stored and b"secret" not in stored, "the users' log holds a password")
    tries = [("AUTH", "ann", "secret two"), ("AUTH", "bob", "secret one"), ("AUTH", "ann", ""), ("PING",), ("INFO",),
             ("AUTH", "ann", "secret one"), ("AUTH", "ann", "wrong"), ("PING",), ("GET", "k"), ("SET", "k", 1)]
    ann = Client(gateways[1].port, cert)
    expect([code_of(reply) for reply in ann.pipeline(tries)],
           ["WRONGPASS"] * 3 + ["NOAUTH"] * 2 + ["OK", "WRONGPASS", "PONG", "NOPERM", "NOPERM"])
    root = Client(gateways[2].port, cert)
    expect(root("HELLO", 3, "AUTH", "default", "secret two")["proto"], 3)
    expect(root.pipeline([("GET", "big")] * 8), ["x" * 500000] * 8)
    for grants, replies in ([Grant(1, 54321, READ)], [None, "NOPERM"]), ([Grant(1, 54321, APPEND)], [None, 0]), \
            ([Grant(1, 54322, APPEND)], ["NOPERM", "NOPERM"]), ([Grant(3, 0, APPEND)], [None, 0]):
        library().allow(cluster.nodes[0], log, *grants)
        wait_for(lambda: [code_of(ann("GET", "k")), code_of(ann("DEL", "k"))] == replies, f"the replies {replies}")
    expect(code_of(ann("CONFIG", "SET", "maxmemory", "1mb")), "NOPERM")
    lock = [LEAT, "lock", "--server", f"127.0.0.1:{gateways[0].port}", "--user", "ann"]
    for trust, password, code in ((["--tls-ca", cert], "secret one", 0), (["--tls-ca", cert], "no", 1),
                                  (["--tls"], "secret one", 3)):
        done = subprocess.run([*lock, *trust, "l", "--", "true"], env={**os.environ, "LEAT_KV_PASSWORD": password},
                              capture_output=True, text=True, timeout=60 * PATIENCE)
        check(done.returncode == code, f"leat lock {trust}: {done.returncode} {done.stderr}")
    done = subprocess.run(["redis-cli", "-p", str(gateways[0].port), "--tls", "--cacert", cert, "strlen", "big"],
                          env={**os.environ, "REDISCLI_AUTH": "secret two"}, capture_output=True, text=True,
                          timeout=60 * PATIENCE)
    expect(done.stdout, "500000\n")
    server_name_is_sent(cert, key)
    clear = Client(gateways[0].port)
    clear.send("AUTH", "secret two")
    check(b"OK" not in clear.input.read(), "a connection without TLS was served")
    gateways[2].user("remove", "ann")
    wait_for(lambda: code_of(ann("GET", "k")) == "NOAUTH", "the removed user's access to end")
    expect([root("RESET"), code_of(root("GET", "k"))], ["RESET", "NOAUTH"])


def change_during_a_prompt(gateway, *words):
    """Runs a `user` command while `user add ann` waits for its password, and returns the latter's exit code."""
    terminal, slave = os.openpty()
    with subprocess.Popen([program("kv"), "user", "add", "ann", "--config", gateway.node.config], stdin=slave,
                          stderr=subprocess.PIPE) as waiting:
        said = b""
        while not said.endswith(b"Password: "):  # under ASan, its warning about swapcontext() comes first
            said += (byte := waiting.stderr.read(1))
            check(byte, f"no prompt: {said}")
        gateway.user(*words, password="other")
        os.write(terminal, b"secret\n")
        code = waiting.wait(60 * PATIENCE)
    os.close(terminal)
    os.close(slave)
    return code


def test_access(cluster):
    """The IPv4-mapped address is on the loopback interface, but the gateway counts it as beyond loopback."""
    cluster.start()
    node, beyond, nobody = cluster.nodes[0], ("--listen", "[::ffff:127.0.0.1]:0"), pwd.getpwnam("nobody")
    insecure = Gateway(node, "kv", *beyond, "--allow-insecure").start()
    log = Client(insecure.port).info("leat_log")
    insecure.user("add", "ann", "--uid", "54321", password="first")
    expect((change_during_a_prompt(insecure, "remove", "ann"), insecure.user("list")), (1, ""))
    expect(change_during_a_prompt(insecure, "add", "ann", "--uid", str(nobody.pw_uid)), 0)
    expect(insecure.user("list"), f"ann {nobody.pw_uid}\n")
    wait_for(lambda: code_of(Client(insecure.port)("AUTH", "ann", "secret")) == "OK", "the last password")
    guesser = Client(insecure.port)
    expect([code_of(guesser("AUTH", "ann", i)) for i in range(8)], ["WRONGPASS"] * 8)
    guesser.send("PING")
    check(guesser.is_closed(), "a connection could guess without end")
    cert, key = certificate(cluster)
    secure = Gateway(node, "kv", *beyond, "--tls-cert", cert, "--tls-key", key).start()
    ann = Client(secure.port, cert)
    expect(ann("AUTH", "ann", "secret"), "OK")
    certificate(cluster)  # replaces both files
    secure.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "reloaded the certificate" in secure.said(), "the reload")
    stranger = Client(secure.port, cert)
    for gid, reply in (nobody.pw_gid, "OK"), (54321, "NOPERM"):
        library().allow(node, log, Grant(2, gid, APPEND))
        wait_for(lambda: code_of(ann("SET", "k", 1)) == reply, f"{reply} with a grant for the group {gid}")
    secure.user("remove", "ann")
    expect([code_of(stranger("AUTH", "ann", "secret")), code_of(stranger("GET", "k")), code_of(ann("GET", "k"))],
           ["WRONGPASS", "NOAUTH", "NOAUTH"])
    anyone = Client(insecure.port)
    expect([code_of(anyone("AUTH", "ann", "secret")), code_of(anyone("GET", "k"))], ["WRONGPASS", "NOAUTH"])
    insecure.stop()
    expect(code_of(Client(insecure.start().port)("GET", "k")), "NOAUTH")
    secure.user("allow-anonymous")
    wait_for(lambda: Client(insecure.port)("GET", "k") == "1", "--allow-insecure to admit anyone again")
    expect(code_of(Client(secure.port, cert)("GET", "k")), "NOAUTH")


def bad_requests(port):
    for request in b"*1\r\n$3000000\r\n", b"*70000\r\n", b"*1\r\n$-1\r\n", b"*1\r\n+x\r\n", b"x" * 40000, b'get "a\r\n':
        client = Client(port)
        client.socket.sendall(encode("INCR", "before") + request)
        check(client.read() > 0 and client.read().startswith("ERR Protocol error") and client.is_closed(), request[:20])
        client.close()


def test_limits(cluster):
    gateway, = start_gateways(cluster, "kv", "--max-connections", "3", "--max-memory", "8MiB", metrics=True)
    bad_requests(gateway.port)
    client, slow, third = (Client(gateway.port) for _ in range(3))
    expect(third("CONFIG", "GET", "maxm*"), ["maxmemory", str(8 << 20), "maxmemory-policy", "noeviction"])
    expect(Client(gateway.port).read(), "ERR max number of clients reached")
    check("limit is" in client("SET", "k", "x" * 1500000), "a large value was not refused")
    check("at most" in client("SET", "k" * 20000, 1), "a large key was not refused")
    expect(client("SET", "k", "x" * 500000), "OK")
    check("exceeds" in client("MGET", *["k"] * 100), "a reply of 50 MB was not refused")
    sent = gateway.metric("sent_bytes_total")
    slow.socket.sendall(encode("GET", "k") * 200)  # 100 MB, which wait until the client reads
    wait_for(lambda: gateway.metric("sent_bytes_total") > sent, "the first replies")
    expect(client("INCR", "before"), 7)
    for _ in range(200):
        expect(len(slow.read()), 500000)
    records = gateway.metric("records_total")
    expect(client.pipeline([("INCR", "n")] * 10000)[-1], 10000)
    check(gateway.metric("records_total") - records < 1000, "commands were not batched")
    expect([gateway.metric(name) for name in ("connections", "connections_refused_total", "keys")], [3, 1, 3])
    must_run("promtool", "check", "metrics", input=gateway.metrics_text())
    cluster.nodes[0].kill()
    client.send("INCR", "n")
    slow.send("GET", "before")
    cluster.nodes[0].start()
    expect([client.read(), slow.read()], [10001, "7"])
    third("LEAT.LOCK", "l", 600000)
    third.send("LEAT.LOCK", "l", 1, "WAIT", 600000)
    wait_for(lambda: gateway.metric("waiters") == 1, "the waiter")
    third.close()
    wait_for(lambda: gateway.metric("waiters") == 0, "the waiter to leave")


def test_blocked_output(cluster):
    cluster.start()
    gateway = Gateway(cluster.nodes[0], "kv", metrics=True)
    gateway.enter = full_pipe(cluster)
    gateway.spawn()
    wait_for(lambda: get("127.0.0.1", "/health", port=gateway.metrics_port)[0] == 200, "a healthy gateway")
    gateway.process.terminate()
    expect(gateway.process.wait(60 * PATIENCE), 0)
    gateway.process = None


if __name__ == "__main__":
    sys.exit(run_gateway_tests([
        ("options, readiness and a deleted log", test_options, {"count": 1}),
        ("users, TLS and grants", test_users, {}),
        (slow("beyond loopback, groups, guessing and a new certificate"), test_access, {"count": 1}),
        ("limits, back-pressure, metrics and a node's restart", test_limits, {"count": 1}),
        ("a gateway starts and stops while nobody reads its output", test_blocked_output, {"count": 1}),
    ]))
