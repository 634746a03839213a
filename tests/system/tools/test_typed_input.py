#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Command lines and configurations as people type them. Each row gives its result or a clear error."""
import json
import os
import shlex
import subprocess
import sys
import time
from pathlib import Path

import folders  # noqa: F401
from cluster import LEAT, LEATD, PATIENCE, check, run_tests, slow, wait_for

MIB, GIB, MINUTE = 1 << 20, 1 << 30, 60 * 10**9
SMALL = "--segment 1M"


def start(node, line, **options):
    return subprocess.Popen([LEAT, *shlex.split(line)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, cwd=node.cluster.dir,
                            env={**os.environ, "LEAT_SOCKET": node.socket, "TZ": "UTC0", **options})


def leat(node, line, code=0, says=(), data=b"", **environment):
    """Returns stdout. stderr is one line that contains all of `says`, or empty if there is none."""
    process = start(node, line, **environment)
    out, err = (text.decode() for text in process.communicate(data, timeout=60 * PATIENCE))
    check(process.returncode == code, f"{line}: exit {process.returncode}, not {code}: {err}")
    check(err.count("\n") == (1 if says else 0), f"{line}: stderr is {err!r}")
    for words in says:
        check(words in err, f"{line}: '{words}' is missing: {err}")
    return out


def info(node, log):
    return json.loads(leat(node, f"log info {log} --json"))


def numbers(first, end):
    return "".join(f"{number}\n" for number in range(first, end))


def with_orders(cluster):
    """The log `orders` holds the lines 0 to 19."""
    node = cluster.start()
    leat(node, f"log create orders {SMALL}")
    leat(node, "append -q --log orders", data=numbers(0, 20).encode())
    return node


def amounts(cluster):
    node = with_orders(cluster)
    for text, size in (("10G", 10 * GIB), ("10GB", 10 * GIB), ("16M", 16 * MIB), ("16 MiB", 16 * MIB),
                       ("16mib", 16 * MIB),
                       ("1.5GiB", 1536 * MIB), ("1TiB", 1024 * GIB), ("4000000", 4000000), ("0", 0)):
        leat(node, f"log configure orders --retention-bytes '{text}'")
        check(info(node, "orders")["retention_bytes"] == size, text)
    for text, minutes in (("30m", 30), ("1h30m", 90), ("1.5h", 90), ("1h 30min", 90), ("0", 0), ("7d", 7 * 24 * 60)):
        said = leat(node, f"log configure orders --retention-age '{text}'")
        check(info(node, "orders")["retention_ns"] == minutes * MINUTE, text)
    check(said == "log orders: retention 7d\n", said)
    for line in ("append -q --timeout 5s", "append -q --timeout 5", "fence default 1 --timeout 1min"):
        leat(node, line)
    for option in ("--watch 2s", "--watch=50ms", "-w 0.5"):
        watcher = start(node, f"status {option} --json")
        cluster.helpers.append(watcher)
        check(json.loads(watcher.stdout.readline())["node"] == 1, option)
        watcher.terminate()
        check(watcher.wait(30) == 0, option)


def tails(cluster):
    node = with_orders(cluster)
    first = json.loads(leat(node, "tail orders --count 1 --json"))["time_ns"]
    later = first // 10**9 + 3600
    rows = [(options, 10, 20) for options in ("-n 10", "-n10", "-n -10", "-10", "--lines 10", "--lines=10", "--last 10",
                                              "--from -10", "--from=-10", "-n +11")]
    rows += [(f"--from '{when}'", 0, 20) for when in (
        "time:-10m", "time:-1d", "time:1h ago", "time:yesterday", "-1h", "START", f"time:{first // 10**9}",
        f"time:{first // 10**6}", f"time:{first // 10**3}", f"time:{first}",
        "time:" + time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(first // 10**9)))]
    rows += [("", 0, 20), ("-n 99", 0, 20), ("-n 0", 0, 0), ("-n +1", 0, 20), ("-n +0", 0, 20), ("-n +5", 4, 20),
             ("-n +99", 0, 0), ("-n 5 --count 2", 15, 17), ("--from 20", 0, 0), ("--lines --fr 18", 18, 20),
             ("--since -1h -f --count 3", 0, 3)]
    for options, begin, end in rows:
        check(leat(node, f"tail orders {options}") == numbers(begin, end), options)
    check(leat(node, "tail --log orders -n10") == numbers(10, 20), "--log")
    check(leat(node, "tail -n 3") == "", "an empty log")
    for when in (later, later * 10**3, later * 10**6):
        date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(later))
        check(leat(node, f"tail orders --from time:{when}", says=[f"no record from {date}"]) == "", str(when))
    check(leat(node, "tail orders --from time:22271225", says=["no record from 2227-12-25T00:00:00Z"]) == "", "a date")
    before = time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime())
    today = start(node, "tail --from time:today").communicate(timeout=60 * PATIENCE)[1].decode()
    check(before in today or time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime()) in today, today)
    check(leat(node, "tail orders --from 999", 1, ["--from 999 is beyond the end", "next offset is 20"]) == "", "999")
    leat(node, "tail orders --from 'time:2020-12-26 10:04:19'", says=["read as UTC", "10:04:19 local"], TZ="JST-9")
    in_tokyo = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(first // 10**9 + 9 * 3600))
    check(leat(node, f"tail orders --from '{in_tokyo} local'", TZ="JST-9") == numbers(0, 20), "local time")
    check("UTC" in leat(node, "tail --help"), "--help does not name the zone")

    for end, options in ((20, "-n 2 -f"), (21, "-fn2")):
        follower = start(node, f"tail orders {options} --count 3")
        cluster.helpers.append(follower)
        check(follower.stdout.readline().decode() == f"{end - 2}\n", options)
        leat(node, "append -q --log orders", data=b"%d\n" % end)
        check(follower.stdout.read().decode() == numbers(end - 1, end + 1) and follower.wait(30) == 0, options)


def trimmed_tails(cluster):
    node = cluster.start()
    leat(node, f"log create orders {SMALL}")
    leat(node, "append -q --log orders --raw --size 32K", data=bytes(MIB // 2))
    leat(node, "log trim orders --keep-bytes 1K", says=["warning", "whole segments of 1.0 MiB", "KiB remain"])
    leat(node, "append -q --log orders --raw --size 32K", data=bytes(7 * MIB // 2))
    leat(node, "log trim orders --keep-bytes 1M")
    wait_for(lambda: info(node, "orders")["base"] > 0, "the trim")

    def offsets(options):
        return [json.loads(line)["offset"] for line in leat(node, f"tail orders --json {options}").splitlines()]
    held = offsets("")
    check(held[0] > 0 and held[-1] == 127, str(held))
    for options, expected in (("-n 1000", held), ("-n 127", held), ("-n +1", held), ("-n +3", held[2:]),
                              ("-n 2", held[-2:])):
        check(offsets(options) == expected, options)


def line_endings(cluster):
    node = cluster.start()
    for ending in (b"\n", b"\r\n"):
        done = json.loads(leat(node, "append --batch --json", data=b"a\nb\n\nc\nd\n".replace(b"\n", ending)))
        check(done["appended"] == 4, str(done))
    leat(node, "append -q", data=b"e\r\n\r\n")
    check(leat(node, "tail") == "a\nb\nc\nd\na\r\nb\r\nc\r\nd\r\ne\r\n\r\n", "the records' bytes changed")
    node.stop()
    frames = [json.loads(line) for line in leat(node, f"inspect {node.data} --frames --json").splitlines()]
    batches = [frame["sequence"] for frame in frames
               if frame["type"] == "record" and frame["log"] == 1 and frame["offset"] < 8]
    check(batches == [1, 2] * 2, f"each input is two batches, in a frame each: {batches}")


def saved_lines(cluster):
    node = cluster.start()
    leat(node, "node upgrade --json")
    for text in "\ufeffann:1\r\nann:2\r\n\r\n", "\nann:3\n \t\n\ufeffann:4\n\n", "\ufeff":
        leat(node, "append -q --key-separator :", data=text.encode())
    leat(node, "txn -q", data="\ufeffdefault\t5\r\n\r\n".encode())
    leat(node, "append -q", data="\ufeff6\n".encode())
    for line in "append -q", "append -q --key-separator :", "txn -q":
        for text in "default\t:7\r\n", "\n7":
            leat(node, line, 1, ["UTF-16", "iconv"], text.encode("utf-16"))
        leat(node, line, 1, ["end with CR"], b"default\t:7\rdefault\t:8\r")
    for separator, text in (",", b'"ann",7\n'), (",", b'ann,"7"\n'), (":", b'"a:b":7\n'), (":", b'ann:"7\n8:9"\n'):
        leat(node, f"append -q --key-separator {separator}", 1, ["line 1 has a quoted field"], text)
    leat(node, "append -q --key-separator :", data=b'"ann":"7"\n')
    leat(node, "append -q", data=b"8\r9\n")
    found = [(row.get("key"), row["data"]) for row in map(json.loads, leat(node, "tail --json").splitlines())]
    check(found == [("ann", "1\r\n"), ("ann", "2\r\n"), ("ann", "3\n"), ("ann", "4\n"), (None, "5\r\n"),
                    (None, "\ufeff6\n"), ('"ann"', '"7"\n'), (None, "8\r9\n")], f"{found}")


def saved_bookmarks(cluster):
    node, place = with_orders(cluster), Path(cluster.dir, "place")
    leat(node, "tail orders --bookmark place --count 5")
    text = place.read_text()
    for saved in "\ufeff" + text, text.replace("\n", "\r\n"), text + "\n", text.replace("\n", " \t\n"), text.strip():
        place.write_bytes(saved.encode())
        check(leat(node, "tail orders --bookmark place --count 1") == "5\n", repr(saved))
    for saved, cause in ((b"", "is empty"), ("\ufeff\r\n".encode(), "is empty"), (text.encode("utf-16"), "UTF-16"),
                         (text.replace("\n", "\r").encode(), "end with CR")):
        place.write_bytes(saved)
        check(leat(node, "tail orders --bookmark place", 1, [cause]) == "" and place.read_bytes() == saved, cause)


REFUSED = [  # (command line, exit code, parts of the message)
    ("log configure orders --retention-age 1h 30min", 2, ["'30min'", "did you mean '--retention-age 1h30min'"]),
    ("log configure orders default --retention-age 24h", 2, ["'default'", "expected one LOG"]),
    ("log configure --log orders --log default --retention-age 24h", 2, ["'orders' and 'default'"]),
    ("log configure orders --retention-age 7 days", 2, ["a unit is missing", "'--retention-age 7days'"]),
    ("log configure orders --retention-age 6M", 2, ["'6M'", "months"]),
    ("log configure orders --retention-bytes 100", 2, ["--retention-bytes 100 is below the minimum of 2MiB"]),
    ("log create big --segment 1MiB --largest-entry 256KiB", 2,
     ["--largest-entry 256KiB", "167060 bytes", "--arena 4MiB"]),
    ("log create big --largest-entry 4MiB", 2, ["raft.window"]),
    ("log create x --retention-bytes 10 GiB", 2, ["'GiB'", "did you mean '--retention-bytes 10GiB'"]),
    ("log create x --segment 3M", 2, ["--segment is 3MiB", "a power of two"]),
    ("log create 9lives", 2, ["'9lives'", "a letter"]),
    ("log create orders", 1, ["'orders' exists"]),
    ("append orders", 1, ["'orders'", "--log", "stdin"]),
    ("append hello", 1, ["'hello'", "--log", "stdin"]),
    ("append orders hello", 2, ["'hello'", "--log"]),
    ("append --in-flight 0", 2, ["--in-flight is 0", "1 to 65536"]),
    ("append --quiet=no", 2, ["--quiet takes no value"]),
    ("append --timeout", 2, ["--timeout needs a value"]),
    ("apend", 2, ["did you mean 'append'"]),
    ("publish", 2, ["did you mean 'append'"]),
    ("cluster health", 2, ["did you mean 'health'"]),
    ("topic consume orders", 2, ["did you mean 'tail --topic TOPIC'"]),
    ("group seek billing --to start", 2, ["did you mean 'group reset'"]),
    ("acl list", 2, ["did you mean 'topic allow'"]),
    ("topic --list", 2, ["did you mean 'topic ls'"]),
    ("kafka-topics.sh --topic orders --describe", 2, ["did you mean 'topic info'"]),
    ("create orders", 2, ["did you mean 'log create'"]),
    ("log craete x", 2, ["did you mean 'log create'"]),
    ("tail --log Orders", 1, ["did you mean 'orders'"]),
    ("log info odrers", 1, ["did you mean 'orders'"]),
    ("tail 7", 1, ["no such log: 7"]),
    ("--follow tail", 2, ["before --follow"]),
    ("topic create x -p 3", 2, ["-p is not an option", "did you mean '--partitions'"]),
    ("topic create x -r3", 2, ["did you mean '--replicas'"]),
    ("topic create x -replicated", 2, ["did you mean '--replicated'"]),
    ("topic create x --replication-factor=3", 2, ["did you mean '--replicas'"]),
    ("topic create x -c retention.ms=1000", 2, ["options of their own", "--retention-age"]),
    ("tail orders -o start", 2, ["did you mean '--from'"]),
    ("log trim orders -o 5", 2, ["did you mean '--offset'"]),
    ("tail --folow", 2, ["did you mean '--follow'"]),
    ("tail -follow", 2, ["did you mean '--follow'"]),
    ("tail --log orders -x10", 2, ["-x10 is not an option"]),
    ("tail --l orders", 2, ["--l is ambiguous", "--log or"]),
    ("tail -n ten", 2, ["'ten'", "+N"]),
    ("tail -n 3 --from 1", 2, ["--from, -n"]),
    ("tail --from time:2026", 2, ["'time:2026'", "Unix time"]),
    ("tail orders --from 2026-12-26 10:00", 2, ["'10:00'", "quote"]),
    ("tail orders --log default", 2, ["'orders'"]),
]

# Complete command lines: one more operand is refused.
COMPLETE = ["append -", "tail orders", "tail-position orders", "fence orders 9", "log create x", "log ls",
            "log info orders",
            "log configure orders --retention-age 1h", "log allow orders everyone:read", "log trim orders --offset 0",
            "log rm orders -y", "status orders", "session ls orders", "session close orders 1", "counters",
            "transfer orders",
            "amnesia accept orders", "damage accept orders", "format --config node1.yaml", "inspect data1",
            "replica export orders data1", "replica rebuild orders data1"]


def refusals(cluster):
    node = with_orders(cluster)
    before = leat(node, "log ls --json")
    for line, code, says in REFUSED + [(f"{line} surplus", 2, ["'surplus'"]) for line in COMPLETE]:
        check(leat(node, line, code, says) == "", line)
    check(leat(node, "log ls --json") == before, "a refused command changed a log")
    leat(node, "append -q --log orders", 1,
         ["line 2 has 3000001 bytes", "(166912 bytes)", "--largest-entry", "1 appended"],
         data=b"fits\n" + b"x" * 3000000 + b"\nlast\n")
    for words, part in ((["node1.yaml"], "'node1.yaml'"), (["--confg", "x"], "did you mean '--config'"),
                        (["--config"], "needs a value"), (["-xc", "x"], "-x"), (["--check=1"], "takes no value")):
        done = subprocess.run([LEATD, *words], capture_output=True, text=True, timeout=30)
        check(done.returncode == 2 and part in done.stderr, f"leatd {words}: {done.stderr}")


def aliases_and_warnings(cluster):
    node = with_orders(cluster)
    for alias, line in (("log list", "log ls"), ("logs", "log ls"), ("version", "--version"),
                        ("--help tail", "tail --help"),
                        ("log show orders --help", "log info --help"), ("session list --help", "session ls --help")):
        check(leat(node, alias) == leat(node, line) != "", alias)
    leat(node, f"log add extra {SMALL} --allow user:1:read --allow everyone:read")
    check(len(info(node, "extra")["allowed"]) == 2, "--allow is not cumulative")
    leat(node, "log delete extra -y")
    check("extra" not in leat(node, "log ls --names"), "log delete")
    check(leat(node, "tail orders --count 9 --count 2", says=["warning", "using '2', not '9'"]) == numbers(0, 2),
          "--count")
    leat(node, "tail --log orders --log orders")
    for line, part in (("log ls --names --json", "--names"), ("append -q --if-offset 0 --in-flight 8", "--in-flight"),
                       (f"status --socket {node.socket} --config {node.config}", "--config"),
                       ("log allow orders nobody everyone:read", "'nobody'"), ("version now", "'now'")):
        leat(node, line, says=["warning", f"{part} has no effect"])
    table = leat(node, "status orders")
    check("END IN MEMORY  END ON DISK  REPLICATED END  DURABLE END  NEXT OFFSET" in table and "default" not in table,
          table)
    node.stop()
    leat(node, f"inspect data1 --socket {node.socket}", says=["--socket has no effect"])


def configurations(cluster):
    """tests/client/test_config.c checks the values. This checks that leatd gives the same verdicts."""
    node = cluster.nodes[0]
    for settings, part in (
            ({"replicated": "True", "more": "log: {level: INFO}\nsessions: {expire: 1h30m}\n"}, None),
            ({"replicated": "FALSE", "more": "log:\n  # level: info\n"}, None),
            ({"replicated": "yes", "segment": "16 MiB", "budget": "10GB"}, None),
            ({"data": "$HOME/leat"}, "not expanded"), ({"scrub": "10"}, "a unit"),
            ({"more": "quotas: {disk: 100}\n"}, "a unit"),
            ({"more": "log:\n\tlevel: info\n"}, "tab"), ({"more": "x:\n" + "- 1\n" * 300000}, "larger than 1MiB"),
            ({"more": "x:\n" + "- &a 1\n" * 100000}, "anchors"), ({"more": "x:\n" + "- " * 300000}, "nesting")):
        cluster.write_config(node, **settings)
        done = subprocess.run([LEATD, "--check", "--config", node.config], capture_output=True, text=True, timeout=30)
        check(done.returncode == (2 if part else 0) and (part or "") in done.stderr,
              f"{str(settings)[:80]}: {done.stderr}")


def without_quorum(cluster):
    cluster.start()
    node = cluster.nodes[0]
    leat(node, f"log create orders {SMALL}")
    for other in cluster.nodes[1:]:
        other.kill()
    cause = "no quorum: node 1 reaches 1 of 3 nodes and needs 2; start or reconnect nodes 2, 3"
    wait_for(lambda: cause in leat(node, "status") and all(log["leader"] == 0 for log in node.answer()["logs"]),
             "status to show it", every=0.1)
    rows = [("append --timeout 100ms", 4), ("log create x --timeout 100ms", 4), ("fence orders 1 --timeout 100ms", 4),
            ("tail orders", 1), ("tail later", 1), ("tail-position orders", 1), ("transfer orders", 1),
            ("log trim orders --position 0", 1),
            ("log configure orders --retention-age 1h", 4), ("log rm orders -y", 4), ("log allow orders nobody", 4)]
    running = [start(node, line) for line, _ in rows]  # side by side: some wait for ten seconds
    cluster.helpers += running
    for (line, code), process in zip(rows, running):
        err = process.communicate(b"x\n", timeout=60 * PATIENCE)[1].decode()
        check(process.returncode == code and cause in err, f"{line}: exit {process.returncode}: {err}")


TESTS = [
    ("sizes and durations", amounts, {"count": 1}),
    ("where tail starts", tails, {"count": 1}),
    (slow("the last records of a trimmed log"), trimmed_tails, {"count": 1}),
    ("CRLF separates batches", line_endings, {"count": 1}),
    ("keyed lines as editors save them", saved_lines, {"count": 1}),
    ("a bookmark file survives an editor", saved_bookmarks, {"count": 1}),
    (slow("refusals name the cause"), refusals, {"count": 1}),
    ("aliases and warnings", aliases_and_warnings, {"count": 1}),
    ("configurations", configurations, {"count": 1}),
    (slow("commands report a missing quorum"), without_quorum, {}),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
