#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""metrics.listen, the files of deploy/monitoring, and what leatd tells systemd."""
import contextlib
import ctypes
import http.client
import json
import os
import re
import select
import signal
import socket
import subprocess
import sys
import urllib.parse

import folders  # noqa: F401
from cluster import BUILD, LEATD, PATIENCE, Options, check, library, must_run, run_tests, slow
from members import address, create, healthy, lead, run, settings, until

HERE = os.path.dirname(os.path.abspath(__file__))
MONITORING = os.path.join(HERE, "..", "..", "..", "deploy", "monitoring")
PORT = 9400


def get(host, path, method="GET", port=PORT):
    connection = http.client.HTTPConnection(host, port, timeout=30 * PATIENCE)
    try:
        connection.request(method, path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except ConnectionRefusedError:
        return None, ""
    finally:
        connection.close()


def start(cluster, **changes):
    hosts = {node.id: address(cluster, node.id) for node in cluster.nodes}
    for node in cluster.nodes:
        metrics = f"metrics: {{listen: '{hosts[node.id]}:{PORT}'}}\n"
        cluster.write_config(node, more=cluster.settings.get("more", "") + metrics, **changes)
    leader = cluster.start()
    healthy(leader)
    return leader, hosts


def samples(host):
    status, text = get(host, "/metrics")
    check(status == 200, f"/metrics: {status} {text}")
    return {name: float(value) for name, value in
            (line.rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#"))}


def promtool(*words, text=None):
    must_run("promtool", *words, input=text)


def dashboard_queries():
    with open(os.path.join(MONITORING, "dashboard.json"), encoding="utf-8") as file:
        return [target["expr"] for panel in json.load(file)["panels"] for target in panel.get("targets", [])]


def metrics_and_health(cluster):
    leader, hosts = start(cluster)
    host = hosts[leader.id]
    create(leader, "orders")
    lead(leader, 1)
    before = samples(host)
    run(leader, "append", data=b"12345\n" * 100)
    after = samples(host)

    def rise(name):
        return after[name] - before[name]
    appended = [rise(f'leat_log_appended_{unit}_total{{log="default"}}') for unit in ("records", "bytes")]
    check(appended == [100, 600], f"the appends: {appended}")
    for kind in ("commit", "disk_write"):
        name = f"leat_{kind}_duration_seconds"
        buckets = [value for key, value in after.items() if key.startswith(name + "_bucket")]
        check(rise(name + "_count") > 0 and rise(name + "_sum") > 0 and buckets == sorted(buckets) and
              buckets[0] < buckets[-2] <= buckets[-1] == after[name + "_count"], f"{name}: {buckets}")
    promtool("check", "metrics", text=get(host, "/metrics")[1])
    with open(os.path.join(MONITORING, "alerts.yml"), encoding="utf-8") as file:
        named = set(re.findall(r"leat_\w+", file.read() + " ".join(dashboard_queries())))
    # Those of other programs are checked in tests/apps/kafka/test_lag.py and tests/apps/test_service_cli.py.
    named = {name for name in named if not re.match("leat_(consumer|service|kafka|kv|sql|grpc)_", name)}
    check(len(named) > 20 and named <= {name.split("{")[0] for name in after}, f"metrics that are named: {named}")
    until(lambda: get(host, "/health") == (200, "ok\n"), "a healthy node")
    check(get(host, "/")[0] == 404 and get(host, "/metrics", "POST")[0] == 405, "other requests")
    others = [node for node in cluster.nodes if node is not leader]
    others[0].kill()
    run(leader, "append", data=b"x" * 5000)
    lag = f'leat_log_follower_lag_bytes{{log="default",follower="{others[0].id}"}}'
    until(lambda: samples(host)["leat_cluster_under_replicated_logs"] == 3, "under-replicated logs")
    check(samples(host)[lag] > 5000, "the dead follower's lag")
    check(samples(host)['leat_cluster_problems{problem="down"}'] == 1, "the dead follower's problem")
    status = run(leader, "status").stdout.decode()
    check(f"node {others[0].id}  DOWN" in status and "\nhealth down, " in status, status)
    others[1].kill()
    until(lambda: "log 1 (default) has no leader" in get(host, "/health")[1], "a node without a leader")
    check(get(host, "/health")[0] == 503, "its status")


def labels_and_refusals(cluster):
    node = cluster.nodes[0]
    node.data = os.path.join(cluster.dir, 'a"b\\c')
    _, hosts = start(cluster, data=f"'{node.data}'")
    text = get(hosts[1], "/metrics")[1]
    check(r'a\"b\\c"}' in text, f"an escaped label: {text}")
    promtool("check", "metrics", text=text)
    node.stop()
    with socket.create_server((hosts[1], PORT)):
        done = subprocess.run([LEATD, "-c", node.config], capture_output=True, text=True, timeout=60, check=False)
    check(done.returncode == 1 and "metrics.listen" in done.stderr and "in use" in done.stderr, done.stderr)
    for value, code in (("9400", 2), ("host:9400", 2), ("127.0.0.1:", 2), ("127.0.0.1:70000", 2), ("::1:9400", 2),
                        (":9400", 0), ("[::1]:9400", 0), ("localhost:9400", 0)):
        cluster.write_config(node, data=f"'{node.data}'", more=f"metrics: {{listen: '{value}'}}\n")
        done = subprocess.run([LEATD, "-c", node.config, "--check"], capture_output=True, text=True, check=False)
        check(done.returncode == code and (code == 0 or "ADDRESS:PORT" in done.stderr), f"{value}: {done.stderr}")


def rules(_):
    promtool("check", "config", os.path.join(MONITORING, "prometheus.yml"))
    promtool("test", "rules", os.path.join(HERE, "..", "alerts_test.yml"))


def systemd_is_told(cluster):
    node = cluster.nodes[0]
    node.format()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(os.path.join(cluster.dir, "notify"))
        manager.settimeout(60 * PATIENCE)
        env = {**os.environ, "NOTIFY_SOCKET": manager.getsockname(), "WATCHDOG_USEC": "200000"}
        process = subprocess.Popen([LEATD, "-c", node.config], stderr=subprocess.DEVNULL, env=env)
        cluster.helpers.append(process)
        check(manager.recv(256).startswith(b"READY=1"), "readiness comes first, and without a leader")
        run(node, "status")
        check([manager.recv(256) for _ in range(2)] == [b"WATCHDOG=1"] * 2, "the watchdog")
        process.send_signal(signal.SIGTERM)
        check(process.wait(60 * PATIENCE) == 0, "a clean stop")


def clients_hold_every_connection(cluster):
    node, lib, clients = cluster.nodes[0], library().lib, []
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(os.path.join(cluster.dir, "notify"))
        node.enter = ["env", f"NOTIFY_SOCKET={manager.getsockname()}", "WATCHDOG_USEC=200000"]
        host = start(cluster)[1][node.id]
        options = Options(node.socket.encode(), 64 << 10, 64, int(30e9 * PATIENCE))
        try:
            while len(clients) < 256:
                client = ctypes.c_void_p()
                check(lib.leat_attach(ctypes.byref(options), ctypes.byref(client)) == 0, f"client {len(clients)}")
                clients.append(client)
            options = Options(node.socket.encode(), 64 << 10, 64, 10 ** 9)
            check(lib.leat_attach(ctypes.byref(options), ctypes.byref(ctypes.c_void_p())) != 0, "the node is full")
            check([get(host, path)[0] for path in ("/metrics", "/health")] == [200, 200], "metrics and health")
            while select.select([manager], [], [], 0)[0]:
                manager.recv(256)
            manager.settimeout(30 * PATIENCE)
            check([manager.recv(256) for _ in range(3)] == [b"WATCHDOG=1"] * 3, "the watchdog")
        finally:
            for client in clients:
                lib.leat_detach(client)
    node.stop()


def full_pipe(cluster):
    """Returns a prefix that gives a program a full pipe for its output."""
    path = os.path.join(cluster.dir, "pipe")
    os.mkfifo(path)
    ends = os.open(path, os.O_RDWR | os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        while os.write(ends, bytes(4096)):
            pass
    sanitizer = f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:log_path={path}.asan"  # its warnings would block
    return ["env", sanitizer, "sh", "-c", f'exec "$@" >{path} 2>&1', "sh"]


def blocked_output(cluster):
    node = cluster.nodes[0]
    node.enter = full_pipe(cluster)
    host = start(cluster)[1][node.id]
    keeper = subprocess.Popen([*node.enter, os.path.join(BUILD, "apps/keeper/leat-keeper"), "--socket", node.socket,
                               "--metrics", f"{host}:{PORT + 1}"])
    cluster.helpers.append(keeper)
    run(node, "log", "create", "orders", "--segment", "1MiB")
    run(node, "append", "--log", "orders", data=(b"x" * 999 + b"\n") * 4000)
    check([get(host, path)[0] for path in ("/metrics", "/health")] == [200, 200], "metrics and health")
    until(lambda: get(host, "/health", port=PORT + 1)[0] == 200, "the keeper's first round")
    keeper.terminate()
    node.stop()
    check(keeper.wait(30 * PATIENCE) == 0, "the keeper does not stop")


def silent_connections(cluster):
    """If timeouts made room, they would close all sixteen, and leave fewer than the newest twelve."""
    host = start(cluster)[1][1]
    with contextlib.ExitStack() as stack:
        silent = []
        for _ in range(36):
            silent.append(stack.enter_context(socket.create_connection((host, PORT))))
            silent[-1].sendall(b"GET /hea")
            check(get(host, "/health")[0] == 200, "health")
        for connection in silent[-12:]:
            connection.sendall(b"lth HTTP/1.0\r\n\r\n")
            check(b" 200 " in connection.recv(100), "a slow client is not answered")


def prometheus_alerts(cluster):
    leader, hosts = start(cluster)
    config = os.path.join(cluster.dir, "prometheus.yml")
    with open(config, "w", encoding="utf-8") as file:
        json.dump({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                   "rule_files": [os.path.join(MONITORING, "alerts.yml")],
                   "scrape_configs": [{"job_name": "leat", "static_configs": [
                       {"targets": [f"{host}:{PORT}" for host in hosts.values()]}]}]}, file)
    own = address(cluster, 9)
    cluster.helpers.append(subprocess.Popen(
        ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={cluster.dir}/tsdb",
         f"--web.listen-address={own}:9090"], stderr=subprocess.DEVNULL))

    def query(expression):
        status, text = get(own, "/api/v1/query?" + urllib.parse.urlencode({"query": expression}), port=9090)
        check(status in (None, 200, 503), f"{expression}: {text}")
        return json.loads(text)["data"]["result"] if status == 200 else []
    until(lambda: len(query("up == 1")) == 3, "three scraped nodes")
    for expression in dashboard_queries():
        query(expression.replace("$job", "leat").replace("$__rate_interval", "1m"))
    down = 'ALERTS{alertname="LeatNodeDown",alertstate="firing"}'
    check(not query(down), "no node is down")
    leader.kill()
    firing = until(lambda: query(down), "the alert", 120)
    check([row["metric"]["instance"] for row in firing] == [f"{hosts[leader.id]}:{PORT}"], f"{firing}")


TESTS = [
    ("metrics and health follow the node", metrics_and_health, settings(workers=2)),
    ("labels are escaped, and a bad address is refused", labels_and_refusals, settings(1)),
    ("each alert fires for its fault", rules, settings(1)),
    ("systemd hears of readiness and liveness", systemd_is_told, settings(workers=2)),
    ("the watchdog and metrics work beside 256 clients", clients_hold_every_connection, settings(1)),
    ("a node and a keeper work and stop while nobody reads their output", blocked_output, settings(1)),
    ("silent connections keep no request out", silent_connections, settings(1)),
    (slow("Prometheus alerts when a node is killed"), prometheus_alerts, settings()),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
