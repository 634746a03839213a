# SPDX-License-Identifier: Apache-2.0
"""bench/compare.sh --set services: leat-sql beside MariaDB Galera, and leat-kv beside Redis and etcd."""
import csv
import getpass
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterable

from systems import Etcd, Failed, RedisAlways, free_ports, http_json, listens
from workload import Contender, Figures, Results, call, column, markdown, spread, verdict

INSERT, READ_WRITE = "oltp_insert", "oltp_read_write"
SET, STOCK_SET, LOCK = "SET", "SET by redis-benchmark", "lock and unlock"
SCRIPTS = "lock and release by scripts"
THREADS, CONNECTIONS, PIPELINE, VALUE_BYTES = 16, 50, 16, 64


class Service(Contender):
    def sysbench(self, port: int) -> Iterable[tuple[str, Figures]]:
        """All threads use one node. Each test has a new table of 10,000 rows."""
        call("mariadb", "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", "-e", "CREATE DATABASE sbtest")
        for test in INSERT, READ_WRITE:
            words = ["sysbench", test, "--mysql-host=127.0.0.1", f"--mysql-port={port}", "--mysql-user=root"]
            call(*words, "prepare")
            call(*words, f"--threads={THREADS}", f"--time={max(1, round(self.options.warm))}", "run")
            out = call(*words, f"--threads={THREADS}", f"--time={max(1, round(self.options.seconds))}", "run")
            call(*words, "cleanup")
            found = re.search(r"transactions: +\d+ +\(([\d.]+) per sec", out)
            if not found:
                raise Failed(f"{self.name}: sysbench reported no rate: {out[-300:]}")
            yield test, {"rate": float(found[1])}

    def drive(self, program: str, port: int, mode: str, inflight: int) -> Figures:
        seen = json.loads(call(os.path.join(self.build, "bench", "compare", program), "--address", f"127.0.0.1:{port}",
                               "--mode", mode, "--inflight", inflight, "--size", VALUE_BYTES,
                               "--warm", self.options.warm, "--seconds", self.options.seconds))
        if seen["errors"]:
            raise Failed(f"{self.name}: {seen['errors']} requests failed")
        return {"rate": seen["appends"] / seen["seconds"], "p50": seen["p50_us"]}

    def cache(self, port: int, waits: bool) -> Iterable[tuple[str, Figures]]:
        """redis-benchmark cannot send WAIT, so Redis does not wait for a replica under it."""
        suffix = "-wait" if waits else ""
        yield SCRIPTS, {"rate": self.drive("compare_cache", port, "script" + suffix, CONNECTIONS)["rate"]}
        figures = self.drive("compare_cache", port, "set" + suffix, CONNECTIONS * PIPELINE)
        yield SET, {"rate": figures["rate"]}
        out = call("redis-benchmark", "-h", "127.0.0.1", "-p", port, "-t", "set", "-c", CONNECTIONS, "-P", PIPELINE,
                   "-d", VALUE_BYTES, "-r", 100000, "-n", round(figures["rate"] * self.options.seconds), "--csv")
        yield STOCK_SET, {"rate": next(float(row[1]) for row in csv.reader(out.splitlines()) if row[:1] == ["SET"])}


class Galera(Service):
    name = "galera"
    durability = "all nodes have it in order, and the one that answers has flushed it; the others flush later"

    def is_synced(self, port: int) -> bool:
        done = subprocess.run(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", "-Ne",
                               "SHOW STATUS LIKE 'wsrep_local_state_comment'"], capture_output=True, check=False)
        return b"Synced" in done.stdout

    def rows(self) -> Iterable[tuple[str, Figures]]:
        ports = free_ports(12)
        data = [os.path.join(self.place(i + 1), "data") for i in range(3)]
        user = "mysql" if os.geteuid() == 0 else getpass.getuser()  # the state transfer does not work as root
        common = ["--no-defaults", f"--user={user}", "--innodb-log-file-size=96M"]
        os.chmod(self.folder, 0o755)
        for path in data:
            os.mkdir(path)
            shutil.chown(path, user)
        call("mariadb-install-db", *common, f"--datadir={data[0]}", "--skip-test-db",
             "--auth-root-authentication-method=normal")
        for i in range(3):
            group = (f"gmcast.listen_addr=tcp://127.0.0.1:{ports[3 + i]};ist.recv_addr=127.0.0.1:{ports[6 + i]};"
                     "gcs.fc_limit=256;gcache.size=64M")
            self.spawn(i + 1, "/usr/sbin/mariadbd", *common, f"--datadir={data[i]}", "--bind-address=127.0.0.1",
                       f"--port={ports[i]}", f"--socket={data[i]}/mysql.sock", "--binlog-format=ROW",
                       "--innodb-autoinc-lock-mode=2", "--innodb-flush-log-at-trx-commit=1",
                       "--innodb-buffer-pool-size=512M", "--wsrep-on", "--wsrep-slave-threads=4",
                       "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", f"--wsrep-provider-options={group}",
                       "--wsrep-sst-method=rsync", f"--wsrep-sst-receive-address=127.0.0.1:{ports[9 + i]}",
                       f"--wsrep-node-address=127.0.0.1:{ports[3 + i]}",
                       "--wsrep-cluster-address=gcomm://" + (f"127.0.0.1:{ports[3]}" if i else ""))
            self.wait(lambda port=ports[i]: listens(port) and self.is_synced(port), f"node {i + 1} to join")
        yield from self.sysbench(ports[0])


class Redis(Service, RedisAlways):
    name = "redis"

    def rows(self) -> Iterable[tuple[str, Figures]]:
        return self.cache(self.start(), waits=True)


class EtcdLock(Service, Etcd):
    def rows(self) -> Iterable[tuple[str, Figures]]:
        port = self.start()
        lease = http_json(port, "POST", "/v3/lease/grant", '{"TTL": 600}')["ID"]
        yield LOCK, {"p50": self.drive("compare_etcd_lock", port, lease, 1)["p50"]}


class Gateway(Service):
    kind = log = ""
    durability = "a majority has written it with O_DIRECT and flushed it, and the gateway has applied it"

    def leat(self, *words: object) -> str:
        return call(os.path.join(self.build, "tools", "leat"), *words)

    def start(self) -> list[dict[str, str]]:
        nodes: list[dict[str, str]] = json.loads(self.leat(
            "cluster", "up", "--dir", self.place(1), f"--{self.kind}-port", 0, "--json"))["nodes"]
        return nodes

    def port(self, node: dict[str, str]) -> int:
        return int(node[self.kind].split(":")[1])

    def close(self) -> None:
        if os.path.exists(os.path.join(self.place(1), "cluster.json")):
            self.leat("cluster", "down", "--purge", "--dir", self.place(1))


class LeatSql(Gateway):
    name, kind = "leat-sql", "sql"

    def rows(self) -> Iterable[tuple[str, Figures]]:
        return self.sysbench(self.port(self.start()[0]))


class LeatKv(Gateway):
    name, kind = "leat-kv", "kv"

    def rows(self) -> Iterable[tuple[str, Figures]]:
        """The clients use the leader's host, as they do with Redis and etcd."""
        nodes = self.start()
        leader = json.loads(self.leat("log", "info", "kv", "--json", "--socket", nodes[0]["socket"]))["leader"]
        port = self.port(nodes[leader - 1])
        yield LOCK, {"p50": self.drive("compare_cache", port, "lock", 1)["p50"]}
        yield from self.cache(port, waits=False)


KINDS: list[type[Contender]] = [LeatSql, Galera, LeatKv, Redis, EtcdLock]

# The row, its figure and unit, the two systems, and how many times better Leat is to be.
TARGETS = [(INSERT, "rate", "transactions/s", LeatSql, Galera, 2),
           (READ_WRITE, "rate", "transactions/s", LeatSql, Galera, 1.2),
           (SET, "rate", "commands/s", LeatKv, Redis, 2), (STOCK_SET, "rate", "commands/s", LeatKv, Redis, 0),
           (SCRIPTS, "rate", "pairs/s", LeatKv, Redis, 1), (LOCK, "p50", "p50 in us", LeatKv, EtcdLock, 3)]


def report(results: Results) -> str:
    rows = []
    for row, figure, unit, kind, peer, bound in TARGETS:
        ours, theirs = column(results, kind.name, row, figure), column(results, peer.name, row, figure)
        ratio, is_met = verdict(ours, theirs, bound, True) if figure == "rate" else verdict(theirs, ours, bound, True)
        if ours or theirs:
            rows.append([f"{row}, {unit}", spread(ours), f"{peer.name}: {spread(theirs)}", ratio,
                         *([str(bound), is_met] if bound else ["", ""])])
    return markdown(["measurement", "Leat", "peer", "times better", "target", "met"], rows)
