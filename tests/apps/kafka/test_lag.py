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
from cluster import BUILD, CALM, as_user, check, must_run, read_file, skip_unless_root
from members import ask, run, until

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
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
    ("the dashboard names metrics that the gateways have", the_dashboard_names_what_gateways_have, nodes(1)),
    ("a user who may not read kafka-state is told", another_user_is_told, nodes(1, more="clients: {uids: [1001]}\n")),
]

if __name__ == "__main__":
    sys.exit(run_gateway_tests(TESTS))
