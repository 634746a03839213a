#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Keys, topics, consumers, leat txn and the examples, on real nodes."""
import collections
import itertools
import json
import os
import signal
import subprocess
import sys
import threading

import folders  # noqa: F401
from cluster import BUILD, CALM, LEAT, PATIENCE, check, run_tests, skip_unless_root, slow, write_file
from members import ask, by_id, create, refused, run, settings, spawn, until

HERE = os.path.join(BUILD, "tests", "system")
SMALL = "--segment", "1MiB", "--arena", "2MiB"
OWNER, READER, STRANGER = 65531, 65530, 65529


def topic(node, name, partitions, *options, **more):
    return ask(node, "topic", "create", name, "--partitions", partitions, *SMALL, *options, **more)


def produce(node, name, numbers, keys=7, **more):
    data = "".join(f"k{number % keys}:v{number}\n" for number in numbers).encode()
    return ask(node, "append", "--topic", name, "--key-separator", ":", data=data, **more)


def records(node, *words, **more):
    return [json.loads(line) for line in run(node, "tail", *words, "--json", **more).stdout.splitlines()]


def numbers_of(found):
    return sorted(int(record["data"][1:]) for record in found)


def log_names(node):
    return set(run(node, "log", "ls", "--names").stdout.decode().split()[2:])


def check_key_order(found):
    """Each key is in one partition, in the order of its values. Offsets are dense."""
    partitions, values, offsets = collections.defaultdict(set), collections.defaultdict(list), collections.Counter()
    for record in found:
        partitions[record["key"]].add(record["partition"])
        values[record["key"]].append(int(record["data"][1:]))
        check(record["offset"] == offsets[record["partition"]], f"a gap before {record}")
        offsets[record["partition"]] += 1
    check(all(len(places) == 1 for places in partitions.values()), f"a key in two partitions: {partitions}")
    check(all(one == sorted(one) for one in values.values()), "the values of a key are out of order")


def program(node, name, *words):
    process = subprocess.Popen([os.path.join(HERE, name), *map(str, words)], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, env={**os.environ, "LEAT_SOCKET": node.socket})
    node.cluster.helpers.append(process)
    return process


def output_of(process):
    out, err = process.communicate(timeout=120 * PATIENCE)
    check(process.returncode == 0, f"{process.args}: exit {process.returncode}: {err}")
    return out


def library_calls(cluster):
    node = cluster.start()
    for case in "murmur", "messages", "bad_messages", "malformed", "turns", "rivals", "bounded":
        output_of(program(node, "topics", node.socket, case))


def keys_and_headers(cluster):
    node = cluster.start()
    topic(node, "orders", 12)
    done = ask(node, "append", "--topic", "orders", "--key-separator", ":", "--header", "by=ann",
               data=b"foobar:1:2\n21:3\nfoobar:4\n")
    check(done["partitions"] == [{"partition": 0, "appended": 1, "last_offset": 0},
                                 {"partition": 6, "appended": 2, "last_offset": 1}], f"Kafka's partitions: {done}")
    found = records(node, "--topic", "orders")
    check([(r["partition"], r["key"], r["data"]) for r in found] ==
          [(0, "21", "3\n"), (6, "foobar", "1:2\n"), (6, "foobar", "4\n")], f"{found}")
    check(all(r["headers"] == [{"name": "by", "value": "ann"}] for r in found), f"{found}")
    check(run(node, "tail", "--topic", "orders", "-n", 1, "--key-separator", "\\t").stdout == b"21\t3\nfoobar\t4\n",
          "-n")
    check(run(node, "tail", "orders.6").stdout == b"1:2\n4\n", "a partition is a log")

    run(node, "append", "--key-separator", "=", "--batch", data=b"\xff=a\n=b\n\nc=\n")
    run(node, "append", "--key", "d", "--if-offset", 3, data=b"e\n")
    run(node, "append", "--key", "d", "--if-offset", 3, data=b"f\n", code=1)
    found = records(node)
    check([r.get("key", r.get("key_base64")) for r in found] == ["/w==", "", "c", "d"], f"{found}")
    done = ask(node, "append", "--key-separator", ":", data=b"a:1\nnone\nb:2\n", code=1)
    check(done["appended"] == 1 and "line 2 has no --key-separator" in done["text"], f"{done}")
    refused(node, "append", "--key", "k", data=b"x" * 65530, saying=["with its key", "largest entry"])
    refused(node, "append", "--topic", "orders", "--batch", code=2, saying=["one log"])
    refused(node, "append", "--topic", "orders", "--key-separator", "", code=2, saying=["is empty"])
    refused(node, "append", "--topic", "order", saying=["did you mean 'orders'"])
    refused(node, "tail", "orders", saying=["is a topic", "--topic"])
    refused(node, "tail", "--topic", "default", saying=["is a log"])
    done = ask(node, "append", "--topic", "orders", data=(b"x" * 1015 + b"\n") * 40)
    check(sorted(row["appended"] for row in done["partitions"]) == [8, 16, 16], f"records without a key: {done}")
    node.stop()
    exported = subprocess.run([LEAT, "replica", "export", "1", node.data, "--values-only"], capture_output=True,
                              check=False)
    check(exported.stdout == b"a\nb\n\ne\n1\n", f"{exported}")


def administration(cluster):
    node = cluster.start()
    for words, saying in ((["t"], "--partitions is missing"), (["t", "--partitions", 1025], "1 to 1024"),
                          (["a/b", "--partitions", 1], "expected 1 to 249 letters"),
                          (["t" * 250, "--partitions", 1], "at most 249"),
                          (["t", "--partitions", 2, "--replicas", 3], "1 node"),
                          (["t", "--partitions", 2, "--segment", "3MiB"], "a power of two")):
        refused(node, "topic", "create", *words, code=2, saying=[saying])
    refused(node, "topic", "create", "t", "--partitions", 1000, saying=["memory.budget"])
    check(not log_names(node), f"a refused topic left {log_names(node)}")
    create(node, "t.1")
    refused(node, "topic", "create", "t", "--partitions", 2, saying=["'t.1'", "name of a partition"])
    run(node, "log", "rm", "t.1", "--force")

    topic(node, "t", 3, "--retention-age", "1h")
    refused(node, "topic", "create", "t", "--partitions", 3, saying=["exists already"])
    refused(node, "topic", "create", "t", "--partitions", 4, saying=["with 3 partitions"])
    refused(node, "topic", "configure", "t", "--partitions", 4, code=2, saying=["cannot be changed"])
    run(node, "topic", "configure", "t", "--retention-bytes", "8MiB")
    rows = [row for row in ask(node, "log", "ls")["logs"] if row["name"] in ("t.0", "t.1", "t.2")]
    check([(row["retention_bytes"], row["retention_ns"]) for row in rows] == [(8 << 20, 3600 * 10**9)] * 3, f"{rows}")
    check(run(node, "topic", "ls").stdout.split()[5:] == b"t 3 0 8MiB 1h complete".split(), "topic ls")

    run(node, "log", "rm", "t.2", "--yes")  # as after an interrupted create
    check(not ask(node, "topic", "ls")["topics"][0]["complete"], "it counts as complete")
    check(b"1 are missing" in run(node, "topic", "info", "t").stdout, "topic info")
    refused(node, "append", "--topic", "t", data=b"x\n", saying=["incomplete"])
    refused(node, "tail", "--topic", "t", saying=["incomplete"])
    check(topic(node, "t", 3)["complete"] and ask(node, "log", "info", "t.2")["retention_bytes"] == 8 << 20,
          "completed")
    run(node, "tail", "--topic", "t", "--consumer", "c")
    run(node, "log", "rm", "t.0", "--yes")  # as after an interrupted rm
    refused(node, "topic", "create", "t", "--partitions", 3, saying=["partly deleted"])
    refused(node, "topic", "rm", "t", code=2, saying=["--yes"])
    run(node, "topic", "rm", "t", "--yes")
    check(not log_names(node), f"topic rm left {log_names(node)}")
    refused(node, "topic", "rm", "t", "--yes", saying=["no topic"])


def concurrent_creates(cluster):
    cluster.start()
    one = cluster.nodes[0]
    counts = [2, 3, 3]
    rivals = [spawn(node, "topic", "create", "t", "--partitions", count, *SMALL)
              for node, count in zip(cluster.nodes, counts)]
    said = [rival.communicate(timeout=90 * PATIENCE)[1] for rival in rivals]
    won = {count for count, rival in zip(counts, rivals) if rival.returncode == 0}
    check(len(won) == 1 and all(not text or "exists already" in text for text in said), f"{won} {said}")
    count = won.pop()
    until(lambda: log_names(one) == {f"t.topic-{count}", *(f"t.{i}" for i in range(count))},
          "one topic and no other log")

    creating = spawn(one, "topic", "create", "cut", "--partitions", 8, *SMALL)
    until(lambda: "cut.0" in log_names(one), "the first partition")
    creating.send_signal(signal.SIGINT)
    creating.wait()
    run(cluster.nodes[1], "topic", "create", "cut", "--partitions", 8, code=None)  # 1 if the first one was quick
    done = ask(cluster.nodes[1], "topic", "info", "cut")
    check(done["complete"] and len({name for name in log_names(cluster.nodes[1]) if "cut" in name}) == 9, f"{done}")


def consumers(cluster):
    node = cluster.start()
    name = "a-topic-with-a-rather-long-name"
    topic(node, name, 3)
    produce(node, name, range(100))
    tail = "--topic", name, "--consumer"
    first = records(node, *tail, "billing", "--count", 30)
    check(records(node, *tail, "late", "--from", "end") == [], "--from end")
    produce(node, name, range(100, 110))
    lags = {row["name"]: (row["topic"], row["lag"]) for row in ask(node, "consumer", "ls")["consumers"]}
    check(lags == {"billing": (name, 80), "late": (name, 10)}, f"{lags}")
    check(run(node, "consumer", "ls", "late").stdout.split()[5:] == [b"late", b"topic", name.encode(), b"0", b"10"],
          "the table")
    node.restart(clean=False)
    cluster.leader()
    check(numbers_of(first + records(node, *tail, "billing")) == list(range(110)), "resuming")
    check(records(node, *tail, "billing") == [], "nothing is left")
    check(numbers_of(records(node, *tail, "late", "--from", "start")) == list(range(100, 110)),
          "--from is for new ones")

    follower = spawn(node, "tail", *tail, "billing", "-f")
    produce(node, name, [110])
    check(follower.stdout.readline() == "v110\n", "following")
    until(lambda: ask(node, "consumer", "ls", "billing")["consumers"][0]["lag"] == 0, "a commit while it follows")
    follower.send_signal(signal.SIGSTOP)
    produce(node, name, [111])
    check(numbers_of(records(node, *tail, "billing")) == [111], "a second process")
    follower.send_signal(signal.SIGCONT)
    check("another process" in follower.communicate(timeout=60 * PATIENCE)[1] and follower.returncode == 1, "the rival")

    with open("/dev/full", "wb") as full:
        check(spawn(node, "tail", *tail, "late", out=full).wait(60 * PATIENCE) == 1, "a full disk")
    check(numbers_of(records(node, *tail, "late")) == [110, 111], "what was not written counts as read")
    refused(node, "tail", *tail, "a.b", code=2, saying=["expected a letter"])
    refused(node, "tail", *tail, "late", "-n", 1, code=2, saying=["last N"])

    for text in b"old\n", b"new\n":  # a log that is created again does not inherit the offsets
        create(node, "plain")
        run(node, "append", "--log", "plain", data=text)
        check([run(node, "tail", "plain", "--consumer", "late").stdout for _ in range(2)] == [text, b""], "a plain log")
        refused(node, "consumer", "rm", "late", code=2, saying=["2 consumers"])
        run(node, "log", "rm", "plain", "--yes")
    check(b"begins at offset 0" in run(node, "tail", "--consumer", "ahead", "--from", 5).stderr, "no explanation")
    run(node, "append", data=b"first\n")
    check(run(node, "tail", "--consumer", "ahead").stdout == b"first\n", "an offset beyond the end")
    run(node, "consumer", "rm", "late", "--topic", name)
    check(len(records(node, *tail, "late")) == 112, "a deleted consumer starts again")


def other_users(cluster):
    skip_unless_root("to be other users")
    os.chmod(cluster.dir, 0o755)
    node = cluster.start()
    owner, reader, stranger = ({"enter": ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups"]}
                               for uid in (OWNER, READER, STRANGER))
    keep = "--retention-bytes", "2MiB"
    topic(node, "t", 2, *keep, **owner)
    produce(node, "t", range(9), **owner)
    refused(node, "txn", data=b"t.0\tx\ndefault\tx\n", saying=["line 2", "'default'", "not granted"], **owner)
    check(ask(node, "tail", "--topic", "t", "--consumer", "c", code=1, **reader)["error"] == "LEAT_EACCESS", "reading")
    check(ask(node, "topic", "rm", "t", "--yes", code=1, **stranger)["error"] == "LEAT_EPERM", "deleting")
    run(node, "topic", "allow", "t", f"user:{READER}:read", f"user:{STRANGER}:read", **owner)
    check(len(records(node, "--topic", "t", "--consumer", "c", **reader)) == 9, "a reader's own consumer")
    check(produce(node, "t", [9], code=1, **reader)["error"] == "LEAT_EACCESS", "appending")
    refused(node, "tail", "--topic", "t", "--consumer", "c", saying=[f"belongs to user {READER}"], **stranger)
    check(ask(node, "consumer", "ls", **owner)["consumers"][0]["lag"] == 0, "the owner sees the lag")

    run(node, "log", "create", "t.topic-1", "--segment", "1MiB", *keep, **stranger)
    check([(row["partition_count"], row["owner"]) for row in ask(node, "topic", "ls")["topics"]] == [(2, OWNER)],
          "marker")
    run(node, "log", "rm", "t.1", "--yes", **owner)
    run(node, "log", "create", "t.1", "--segment", "1MiB", "--allow", "everyone:append", *keep, **stranger)
    refused(node, "append", "--topic", "t", data=b"x\n", saying=["incomplete"], **owner)
    refused(node, "topic", "create", "t", "--partitions", 2, saying=[f"of user {STRANGER}"], **owner)
    run(node, "topic", "rm", "t", "--yes", **owner)
    check(log_names(node) == {"t.1", "t.topic-1"}, f"only the stranger's logs stay: {log_names(node)}")


def txn_command(cluster):
    node = cluster.start()
    ann, bob = create(node, "ann"), create(node, "bob")
    done = ask(node, "txn", data=f"ann\t-5\n{bob}\t+5\tnote\nann\t\n".encode())
    check(done["logs"] == [{"log": ann, "name": "ann", "appended": 2, "first_offset": 0, "last_offset": 1},
                           {"log": bob, "name": "bob", "appended": 1, "first_offset": 0, "last_offset": 0}], f"{done}")
    for data, saying in ((b"", "empty"), (b"ann\t1\nbob 1\n", "line 2 has no tab"),
                         (b"ann\t1\n\nann\t2\n", "line 2 has no tab"),
                         (b"ann\t1\nbop\t1\n", "no log is named 'bop'"), (b"ann\t1\n99\t1\n", "'99'"),
                         (b"0\t1\n", "catalogue"), (b"ann\t1\n" * 1025, "at most 1024 records"),
                         (b"ann\t1\nbob\t" + b"x" * (1 << 20), "line 2: log 'bob': the transaction's records")):
        refused(node, "txn", data=data, saying=[saying, "nothing was appended"])
    refused(node, "txn", "--if-offset", "bob=0", data=b"ann\t1\n", saying=["'bob': its next offset is 1"])
    refused(node, "txn", "--if-offset", "bob", code=2, saying=["LOG=N"])
    run(node, "txn", "--if-offset", "bob=1", "--if-offset", "ann=2", data=b"ann\tlast")
    check([run(node, "tail", name).stdout for name in ("ann", "bob")] == [b"-5\n\nlast", b"+5\tnote\n"], "the records")
    listed = subprocess.run([LEAT, "--socket", node.socket, "txn", "ls", "--json"], capture_output=True, check=True)
    check(json.loads(listed.stdout) == {"transactions": []}, f"{listed}")


def undecided_transactions(cluster):
    cluster.start()
    one, _, three = cluster.nodes
    create(one, "here", on=[1])
    create(one, "away", on=[3])
    run(one, "txn", data=b"here\t1\naway\t1\n")
    three.kill()
    refused(one, "txn", "--if-offset", "here=1", "--timeout", 0.5, data=b"here\t2\naway\t2\n", code=4,
            saying=["or none"])

    def waiting():
        rows = ask(one, "txn", "ls")["transactions"]
        return rows and [(log["name"], log["leader"]) for log in rows[0]["waits_for"]] == [("away", 0)] and rows
    (row,) = until(waiting, "the transaction to wait for the log without a leader")
    check(row["state"] == "prepared" and [log["name"] for log in row["locks"]] == ["here"], f"{row}")
    check(b"waits for  away (no leader)" in run(one, "txn", "ls").stdout, "the text")
    done = ask(one, "txn", "--timeout", 1, data=b"here\t3\n", code=1)
    check(done["error"] == "LEAT_ECONFLICT" and "nothing was appended" in done["text"], f"{done}")

    path = os.path.join(cluster.dir, "input")
    write_file(path, b"here\t4\n", "wb")
    retrying = spawn(one, "txn", path, "--timeout", 60 * PATIENCE)
    run(one, "log", "rm", "away", "--force")
    check(retrying.wait(60 * PATIENCE) == 0, f"the retries: {retrying.stderr.read()}")
    check(run(one, "tail", "here").stdout == b"1\n4\n" and not ask(one, "txn", "ls")["transactions"], "it was aborted")


def examples(cluster):
    cluster.start()
    one, two, three = cluster.nodes
    accounts = "ann", "bob", "eve"
    for name in accounts:
        create(one, name)
        run(one, "append", "--log", name, data=b"100\n")
    topic(one, "words", 2)
    topic(one, "loud", 3)
    for node in two, three:
        until(lambda node=node: "loud.2" in log_names(node), "the catalogue")
    expected = dict.fromkeys(accounts, 100)
    transfers = []
    for amount, (source, target) in enumerate(itertools.permutations(accounts, 2), 1):
        transfers.append(program(cluster.nodes[amount % 3], "example_bank", source, target, amount))
        expected[source] -= amount
        expected[target] += amount
    for transfer in transfers:
        output_of(transfer)
    overdraft = program(one, "example_bank", "ann", "bob", 999)
    check(b"insufficient funds" in overdraft.communicate(timeout=60 * PATIENCE)[1], "an overdraft")
    until(lambda: {name: int(run(one, "tail", name, "-n", 1).stdout) for name in accounts} == expected, "the balances")

    def copied():
        return sum(row["next_offset"] for row in ask(one, "topic", "info", "loud")["partitions"])
    copies = [program(node, "example_exactly_once", "words", "loud", "shouter") for node in (one, two)]
    for turn in range(4):
        before = copied()
        produce(one, "words", range(turn * 1000, turn * 1000 + 1000))
        until(lambda before=before: copied() > before, "the copies to make progress")
        check(all(copy.poll() is None for copy in copies), "a copy has ended")
        copies[turn % 2].kill()
        copies[turn % 2] = program(cluster.nodes[turn % 2], "example_exactly_once", "words", "loud", "shouter")
        if turn == 1:
            three.kill()
    until(lambda: ask(one, "group", "ls")["groups"][0].get("lag") == 0 and copied() >= 4000, "all input")
    found = records(one, "--topic", "loud")
    check(numbers_of(found) == list(range(4000)) and all(r["data"][0] == "V" for r in found), f"{len(found)} records")
    check_key_order(found)


def feed(process, stop, sent):
    """Writes a hundred records at a time, and notes each hundred in `sent`."""
    for first in itertools.count(0, 100):
        if stop.is_set():
            break
        process.stdin.write("".join(f"k{n % 100}:v{n}\n" for n in range(first, first + 100)).encode())
        process.stdin.flush()
        sent.append(first)
        stop.wait(0.01)  # only limits the load
    process.stdin.close()


def one_node_dies(cluster):
    cluster.start()
    one = cluster.nodes[0]
    ask(one, "topic", "create", "orders", "--partitions", 12, "--replicas", 3)
    topic(one, "single", 5, "--replicas", 1)

    def partitions(name):
        return ask(one, "topic", "info", name)["partitions"]

    def led():
        rows = partitions("orders")
        return all(row["leader"] for row in rows) and {row["log"]: row["leader"] for row in rows}
    leaders = until(led, "a leader for each partition")
    check(set(leaders.values()) == {1, 2, 3, 4, 5}, f"the leaders are not spread: {leaders}")
    producer = subprocess.Popen([LEAT, "append", "--topic", "orders", "--key-separator", ":", "--json",
                                 "--timeout", "120", "--socket", one.socket],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    cluster.helpers.append(producer)
    stop, sent = threading.Event(), []
    feeder = threading.Thread(target=feed, args=(producer, stop, sent), daemon=True)
    feeder.start()

    def all_advance():
        before = [row.get("next_offset", 0) for row in partitions("orders")]
        until(lambda: all(row.get("next_offset", 0) > old for row, old in zip(partitions("orders"), before)),
              "progress")
    all_advance()
    check({row["worker"] for row in partitions("orders")} == {0, 1}, "the partitions are not spread over the workers")
    leaders = until(led, "a leader for each partition")
    terms = {log: by_id(cluster, leader).now(log)["term"] for log, leader in leaders.items()}
    singles = {row["partition"]: row["replicas"][0] for row in partitions("single")}
    victim = by_id(cluster, max(singles.values()))
    victim.kill()
    for partition, holder in singles.items():  # these can never fail over
        is_lost = holder == victim.id
        done = run(one, "append", "--log", f"single.{partition}", "--timeout", 0.2 if is_lost else 60,
                   data=b"x\n", code=None)
        check((done.returncode != 0) == is_lost, f"partition {partition} on node {holder}: {done}")
    until(lambda: victim.id not in (led() or {0: victim.id}).values(), "new leaders")
    all_advance()
    stop.set()
    feeder.join()
    done = json.loads(producer.stdout.read())
    check(producer.wait() == 0 and done["appended"] == 100 * len(sent), f"{done}")
    for log, leader in until(led, "the leaders").items():
        kept = (leader, by_id(cluster, leader).now(log)["term"]) == (leaders[log], terms[log])
        check(kept == (leaders[log] != victim.id),
              f"log {log}: led by {leaders[log]}, now by {leader}; {victim.id} died")
    found = records(one, "--topic", "orders")
    check(numbers_of(found) == list(range(100 * len(sent))), f"{len(found)} of {100 * len(sent)} records")
    check_key_order(found)


def backup_and_restore(cluster):
    node = cluster.start()
    topic(node, "t", 11)
    produce(node, "t", range(50))
    first = records(node, "--topic", "t", "--consumer", "c", "--count", 20)
    directory = os.path.join(cluster.dir, "backup")
    run(node, "backup", directory)
    run(node, "topic", "rm", "t", "--yes")
    run(node, "restore", directory)
    check_key_order(records(node, "--topic", "t"))
    check(numbers_of(first + records(node, "--topic", "t", "--consumer", "c")) == list(range(50)), "the consumer")


USERS = f"clients: {{uids: [{OWNER}, {READER}, {STRANGER}]}}\n"
TESTS = [
    ("the library's calls", library_calls, settings(1)),
    ("keys and headers, and what old programs see", keys_and_headers, settings(1)),
    ("topics are created, changed and deleted", administration, {**settings(1), "budget": "64MiB"}),
    (slow("concurrent and interrupted creates end in one topic"), concurrent_creates, settings()),
    ("consumers resume", consumers, settings(1)),
    ("other users cannot take a topic or a consumer", other_users, settings(1, more=USERS)),
    ("leat txn commits all or nothing", txn_command, settings(1)),
    (slow("leat txn ls shows what a transaction waits for"), undecided_transactions, settings()),
    (slow("the examples"), examples, settings()),
    (slow("a node's death interrupts only the partitions that it led"), one_node_dies,
     {**settings(5, workers=2), **CALM}),
    (slow("a backup holds a topic and its consumers"), backup_and_restore, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
