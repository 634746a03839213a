# SPDX-License-Identifier: Apache-2.0
"""The lag of consumers and of both kinds of group, in leat group ls, the metrics and the dashboard."""
import os
import re
import subprocess
import sys
import urllib.request

from wire import ROOT
from brokers import equal, leat, nodes
from gateways import Gateway, free_port, run_gateway_tests
from cluster import BUILD, CALM, as_user, check, must_run, read_file, skip_unless_root, slow
from members import ask, move, run, until

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
SURVEY = os.path.join(BUILD, "tests", "apps", "kafka", "lag_survey")
ODD = 'a"b\\c'


def keeper(node):
    """Returns a function that scrapes it."""
    address = f"127.0.0.1:{free_port()}"
    node.cluster.helpers.append(subprocess.Popen(
        [os.path.join(BUILD, "apps", "keeper", "leat-keeper"), "--socket", node.socket, "--metrics", address],
        stderr=subprocess.DEVNULL))

    def scrape():
        try:
            with DIRECT.open(f"http://{address}/metrics") as answer:
                return answer.read().decode()
        except OSError:
            return ""
    return scrape


def named(prefix):
    folder = os.path.join(ROOT, "deploy", "monitoring")
    text = read_file(os.path.join(folder, "dashboard.json")) + read_file(os.path.join(folder, "lag-alerts.yml"))
    names = set(re.findall(prefix + r"_\w+", text))
    check(names, f"the dashboard has nothing of {prefix}")
    return names


def families(text):
    return set(re.findall(r"^# TYPE (\w+)", text, re.M))


def every_lag_is_shown_once(cluster):
    node = cluster.start()
    for topic, count, partitions in ("t", 10, 1), ("u", 4, 2):
        run(node, "topic", "create", topic, "--partitions", partitions, "--segment", "1MiB")
        run(node, "append", "--log", topic + ".0", data=b"x\n" * count)
    run(node, "append", "--log", "u.1", data=b"no offset is stored here\n")
    run(node, "tail", "--topic", "t", "--group", "own", "--count", 2)
    run(node, "tail", "--topic", "t", "--consumer", "one", "--count", 1)
    brokers = leat(cluster)
    commits = ("billing", "t", 3), ("billing", "u", 1), (ODD, "t", 10), ("x\n", "t", 5), ("x\t", "t", 6)
    for group, topic, offset in commits:
        brokers.leader(topic)
        equal(brokers.commit(group, topic, offset), "OK")

    def listed(*words):
        return sorted((row["kind"], row["name"][:7], row["topic"], row.get("lag"))
                      for row in ask(node, "group", "ls", *words)["groups"])
    rows = listed()
    equal(rows[:3] + rows[5:], [("kafka", ODD, "t", 0), ("kafka", "billing", "t", 7), ("kafka", "billing", "u", 3),
                                ("leat", "own", "t", 8)])
    equal(sorted((row[1][:3], row[3]) for row in rows[3:5]), [("x?~", 4), ("x?~", 5)])
    equal(listed("billing", "--topic", "u"), [("kafka", "billing", "u", 3)])
    for row in ask(node, "group", "ls")["groups"]:
        check({"name", "topic", "owner", "log", "members", "lag"} <= row.keys(), row)
    table = run(node, "group", "ls").stdout.decode()
    check(re.search(r"^billing +t .* 7  kafka$", table, re.M), table)
    until(lambda: {row["name"]: row["reader_lag_records"] for row in ask(node, "top", "--interval", "100ms")["rows"]
                   if row["kind"] == "topic"} == {"t": 9, "u": 3}, "the largest lags in leat top")

    expected = ['{kind="consumer",name="one",topic="t"} 9', '{kind="group",name="own",topic="t"} 8',
                r'{kind="kafka",name="a\"b\\c",topic="t"} 0', '{kind="kafka",name="billing",topic="t"} 7',
                '{kind="kafka",name="billing",topic="u"} 3']
    for seconds, rows_max, printed in (600, 7, "7 0 0"), (600, 3, "3 4 0"), (600, 1, "1 6 0"), (0, 7, "0 2 1"):
        equal(must_run(SURVEY, node.socket, str(seconds), str(rows_max)).stdout.strip(), printed)
    scrapes = [keeper(each) for each in cluster.nodes]

    def complete():
        texts = [scrape() for scrape in scrapes]
        found = sorted(re.findall(r"^leat_consumer_lag_records(.*)", "".join(texts), re.M))
        return all("leat_consumer_lag_unknown 0\n" in text for text in texts) and len(found) == 7 and (texts, found)
    texts, found = until(complete, "seven lags")
    equal(found[:5], expected)
    for text in texts:
        must_run("promtool", "check", "metrics", input=text)
    equal(named("leat_consumer") - families(texts[0]), set())
    equal(named("leat_kafka") - families(brokers.gateways[0].metrics_text()), set())


def trimmed_records_and_a_stopped_node(cluster):
    cluster.start()
    one, _, host = cluster.nodes
    for topic in "t", "u":
        run(one, "topic", "create", topic, "--partitions", 1, "--segment", "1MiB")
    move(one, "t.0", [host.id])
    run(host, "append", "--log", "t.0", data=(b"x" * 10000 + b"\n") * 250)
    run(host, "append", "--log", "u.0", data=b"x\n" * 3)
    run(host, "tail", "--topic", "t", "--group", "own", "--count", 1)
    run(host, "tail", "--topic", "t", "--consumer", "one", "--count", 1)
    run(host, "tail", "--topic", "u", "--consumer", "other", "--count", 1)
    brokers = leat(cluster)
    brokers.leader("t")
    equal(brokers.commit("billing", "t", 1), "OK")
    run(host, "log", "trim", "t.0", "--offset", 240)

    def kept():
        return run(host, "tail", "--log", "t.0", "--from", "start", code=None).stdout.count(b"\n")
    until(lambda: 0 < kept() < 100, "the trim")
    left = kept()
    trimmed = 249 - left

    def listed(node):
        rows = ask(node, "group", "ls")["groups"] + ask(node, "consumer", "ls", "one")["consumers"]
        return [(each.get("lag"), each.get("trimmed")) for row in rows for each in (row, *row["partitions"])]
    for node in host, one:  # the second has no replica
        until(lambda node=node: listed(node) == [(left, trimmed)] * 6, f"the lags on node {node.id}")
    check(f"were read: {trimmed} records" in run(host, "consumer", "ls").stdout.decode(), "the table")
    until(lambda: {row["name"]: row["reader_lag_records"] for row in ask(host, "top", "--interval", "100ms")["rows"]
                   if row["kind"] == "topic"} == {"t": left, "u": 2}, "the lags in leat top")
    scrapes = [keeper(node) for node in cluster.nodes]

    def values(name):
        text = "".join(scrape() for scrape in scrapes)
        return sorted(int(value) for value in re.findall(rf"^leat_{name}\S* (\d+)$", text, re.M))
    until(lambda: values("consumer_lag_records") == [2] + [left] * 3, "the lags")
    until(lambda: values("consumer_trimmed_records") == [0] + [trimmed] * 3, "the trimmed records")

    for gateway in brokers.gateways:
        gateway.stop()
    host.stop()
    until(lambda: sum(values("consumer_lag_unknown")) == 3, "three lags to be unknown")
    until(lambda: values("consumer_lag_records") == [2], "the lag of the other topic")
    until(lambda: "leat_keeper_node_up 0\n" in scrapes[2](), "the keeper to miss its node")
    check("leat_consumer_lag_records{" not in scrapes[2](), "a keeper without a node reports a lag")


def the_dashboard_names_what_gateways_have(cluster):
    node = cluster.start()
    for kind in "kv", "sql", "grpc":
        gateway = Gateway(node, kind, metrics=True).spawn().ready()
        equal(named("leat_" + kind) - families(gateway.metrics_text()), set())


def another_user_is_told(cluster):
    skip_unless_root()
    os.chmod(cluster.dir, 0o755)
    node = cluster.start()
    leat(cluster)
    done = run(node, "group", "ls", enter=as_user(1001))
    check(b"Kafka's groups are not listed" in done.stderr, done.stderr)


TESTS = [
    ("every lag is listed, and one keeper reports it", every_lag_is_shown_once, nodes() | CALM),
    (slow("trimmed records are no lag, and a stopped node makes it unknown"), trimmed_records_and_a_stopped_node,
     nodes() | CALM),
    ("the dashboard names metrics that the gateways have", the_dashboard_names_what_gateways_have, nodes(1)),
    ("a user who may not read kafka-state is told", another_user_is_told, nodes(1, more="clients: {uids: [1001]}\n")),
]

if __name__ == "__main__":
    sys.exit(run_gateway_tests(TESTS))
