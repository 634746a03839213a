# SPDX-License-Identifier: Apache-2.0
"""The data of leat-kv, leat-sql and libleat-service in a release's fixture: how it is written, and what it holds.

Each service has commands, then a snapshot that trims them, then more commands.
"""
import datetime
import decimal
import os
import re
import subprocess
import sys
import urllib.request

from fixtures import HERE, leat

sys.path[:0] = [str(HERE.parent / "apps"), str(HERE.parent / "apps/sql")]
import members  # noqa: E402
from clients import connect, equal, error_of, new_database, rows  # noqa: E402
from gateways import PATIENCE, Gateway, check, program, wait_for  # noqa: E402
from resp import Client, code_of  # noqa: E402

SETTINGS = members.settings(1)
KINDS = "kv", "sql"
USER, PASSWORD = "ann", "an old password"
YEAR_2100_MS = 4102444800000
KEYS = {"text": "after", "binary": "\x00\xff\r\n", "count": "42", "expires": "late", "gone": None}
TABLES = ("CREATE TABLE people (id BIGINT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) NOT NULL UNIQUE, "
          "balance DECIMAL(10,2), born DATETIME, photo BLOB, kind ENUM('a','b') DEFAULT 'b')",
          "CREATE INDEX by_born ON people (born)", "CREATE TABLE filler (id INT PRIMARY KEY, text LONGTEXT)")
PEOPLE = [(1, "Zoë", decimal.Decimal("13.50"), datetime.datetime(1990, 1, 2, 3, 4, 5), b"\x00\xff", "a"),
          (3, "cy", None, None, None, "b")]


def gateways(node, *options, metrics=False):
    return [gateway.ready() for gateway in [Gateway(node, kind, *options, metrics=metrics).spawn() for kind in KINDS]]


def count(counter, node, *words):
    done = subprocess.run([counter, "counter", *map(str, words)], env={**os.environ, "LEAT_SOCKET": node.socket},
                          capture_output=True, text=True, timeout=60 * PATIENCE)
    check(done.returncode == 0, f"counter {words}: {done.stderr}")
    return int(done.stdout)


def is_trimmed(node, name):
    return leat(node, "log", "info", name)[0]["base"] > 0


def fill_until_trimmed(node, name, step):
    """Each step gets another text. A snapshot follows in the second segment."""
    for turn in range(100):
        info = leat(node, "log", "info", name)[0]
        if info["memory"] > info["segment"] + (3 << 20):
            break
        for letter in "abcdefghij":
            step(f"{letter}{turn:02}." * 25000)
    wait_for(lambda: is_trimmed(node, name), f"a snapshot to trim log {name}", every=0.1)


def write_kv(node, kv):
    client = Client(kv.port)
    client.pipeline([("SET", "text", "before"), ("SET", "binary", KEYS["binary"]), ("INCRBY", "count", 40),
                     ("SET", "expires", "late", "PXAT", YEAR_2100_MS), ("SET", "gone", "soon")])
    fill_until_trimmed(node, "kv", lambda text: equal(client("SET", "filler", text), "OK"))
    client.pipeline([("MULTI",), ("SET", "text", "after"), ("INCRBY", "count", 2), ("EXEC",),
                     ("DEL", "gone", "filler")])


def write_sql(node, sql):
    connection = new_database(sql, *TABLES)
    rows(connection, "INSERT INTO people (name, balance, born, photo, kind) VALUES (%s, 10, %s, %s, 'a')",
         *PEOPLE[0][1:2], *PEOPLE[0][3:5])
    rows(connection, "INSERT INTO people (name) VALUES ('bo')")
    fill_until_trimmed(node, "sql.db", lambda text: rows(connection, "REPLACE INTO filler VALUES (1, %s)", text))
    for statement in ("BEGIN", "UPDATE people SET balance = balance + 3.5 WHERE id = 1",
                      "INSERT INTO people (name) VALUES ('cy')", "DELETE FROM people WHERE name = 'bo'", "COMMIT"):
        rows(connection, statement)
    sql.user("add", USER, "--uid", "0", password=PASSWORD)  # of both gateways


def write_counter(node, counter):
    """The filling is not the library's, so the library skips it."""
    leat(node, "log", "create", "counter", "--segment", "1MiB")
    count(counter, node, 5, 7)
    leat(node, "append", "--log", "counter", "--raw", "--size", 50000, data=b"x" * 1200000)
    end = leat(node, "tail-position", "counter")[0]["next_offset"]
    count(counter, node, "snapshot", 30)
    leat(node, "log", "trim", "counter", "--offset", end - 1, "--force")
    wait_for(lambda: is_trimmed(node, "counter"), "the trim of log counter")


def write_streams(node):
    leat(node, "topic", "create", "orders", "--partitions", 2, "--segment", "1MiB")
    leat(node, "append", "--topic", "orders", "--key", "ann", "--header", "h=1", data=b"one\ntwo\n")
    leat(node, "tail", "--topic", "orders", "--consumer", "billing", "--count", 1)
    leat(node, "log", "create", "ledger", "--segment", "1MiB")
    leat(node, "txn", data=b"default\tdebit\nledger\tcredit\n")


def interfaces(node, started):
    """The gateways' options, and the names of all metrics."""
    found = set()
    for gateway in started:
        usage = subprocess.run([program(gateway.kind), "--help"], capture_output=True, text=True, check=True).stdout
        found |= {f"leat-{gateway.kind} {option}" for option in re.findall(r"--[a-z-]+", usage)}
        found |= set(re.findall(r"^# TYPE (.*)$", gateway.metrics_text(), re.M))
    return found | set(re.findall(r"^# TYPE (.*)$", node_metrics(node), re.M))


def metrics_address(cluster):
    return f"{members.address(cluster, 1)}:9400"


def node_metrics(node):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{metrics_address(node.cluster)}/metrics", timeout=20 * PATIENCE) as reply:
        return reply.read().decode()


def configure(cluster):
    node = cluster.nodes[0]
    cluster.write_config(node, more=f"metrics: {{listen: '{metrics_address(cluster)}'}}\n")
    return node


def write(cluster, counter):
    """Leaves the node running, and returns the interfaces."""
    node = configure(cluster)
    cluster.start()
    kv, sql = started = gateways(node, "--snapshot-bytes", "1MiB", metrics=True)
    write_kv(node, kv)
    write_sql(node, sql)
    write_counter(node, counter)
    write_streams(node)
    started.append(Gateway(node, "kafka", metrics=True).start())
    found = interfaces(node, started)
    for gateway in started:
        gateway.stop()
    return found


def check_and_continue(node, kv, sql, counter):
    client = Client(kv.port)
    equal(code_of(client("GET", "text")), "NOAUTH")
    equal(client("AUTH", USER, PASSWORD), "OK")
    equal(dict(zip(KEYS, client("MGET", *KEYS))), KEYS)
    equal([client("DBSIZE"), client("PEXPIRETIME", "expires"), client("INCR", "count")], [4, YEAR_2100_MS, 43])
    equal([client("LEAT.UPGRADE"), client("EVAL", "return redis.call('decr', 'count')", 0)], [4, 42])
    equal([client("MGET", *KEYS), client("PEXPIRETIME", "expires")], [list(KEYS.values()), YEAR_2100_MS])
    equal(error_of(connect, sql), 1045)
    connection = connect(sql, user=USER, password=PASSWORD)
    equal(rows(connection, "SELECT * FROM people ORDER BY id"), PEOPLE)
    equal(error_of(rows, connection, "INSERT INTO people (name) VALUES ('cy')"), 1062)
    rows(connection, "INSERT INTO people (name) VALUES ('di')")
    equal(rows(connection, "SELECT name, kind FROM people WHERE id > 3"), [("di", "b")])
    equal(count(counter, node, 1), 43)
    rest = leat(node, "tail", "--topic", "orders", "--consumer", "billing")
    equal([(row["key"], row["data"], len(row["headers"])) for row in rest], [("ann", "two\n", 1)])
    equal([row["data"] for log in ("default", "ledger") for row in leat(node, "tail", log)], ["debit\n", "credit\n"])
