# SPDX-License-Identifier: Apache-2.0
"""The scenarios that every binding passes. Each takes a Stage. Those in SHORT share one cluster, and leave
it running; each in SLOW gets its own."""
import concurrent.futures
import os
import re
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import bookmarks
import delivery
from binding import (BRIEF, BUILD, PATIENCE, ROOT, SAMPLES, SMALL, Driver, Record, built, cached, check,
                     contents, dev, interface, library, library_environment, run, same, texts, wait_for)
from crossings import CROSSINGS


class Stage:
    """`spares` are drivers with closed clients. A Java runtime takes longer to start than most scenarios run."""

    def __init__(self, language, cluster, spares):
        self.language, self.cluster, self.spares, self.drivers = language, cluster, spares, []

    def driver(self, node=0):
        self.drivers.append(self.spares.pop() if self.spares else
                            Driver(self.cluster, built(self.language) / "driver", **BRIEF))
        self.drivers[-1].attach(self.cluster.nodes[node])
        return self.drivers[-1]

    def pass_on(self):
        for driver in self.drivers:
            driver("close")
        self.spares += self.drivers

    def finish(self):
        for driver in self.drivers + self.spares:
            driver.finish()


def logs_are_created_listed_and_deleted(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-log", "made")
    one.fails("EEXISTS", "create-log", "made")
    one.fails("EINVAL", "create-log", "no/name")
    same(two.number("append", "made", "durable", "-", Record(b"x")), 0, "an append through another node")
    check({"default", "made"} <= set(two("logs")), "the list of logs")
    same(sorted(one("placement", "made")[1:]), ["1", "2", "3"], "the replicas")
    wait_for(lambda: one("placement", "made")[0] in ("1", "2", "3"), "the leader to be known")
    one("delete-log", "made")
    one.fails("ENOLOG", "delete-log", "made")
    one.fails("ENOLOG", "end", "never")
    check("made" not in one("logs"), "a deleted log is listed")


def records_of_every_shape_come_back_equal(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-log", "shapes")
    for offset, record in enumerate(SAMPLES):
        level = "replicated" if offset % 2 else "durable"
        same(one.number("append", "shapes", level, "-", record), offset, "the offset")
    count = len(SAMPLES)
    same(one("pipeline", "shapes", "replicated", *SAMPLES), [str(count + i) for i in range(count)], "the offsets")
    same(one.number("batch", "shapes", "-", *SAMPLES), 3 * count - 1, "a batch's last offset")
    reads = two.read_all("log", "shapes")
    same(contents(reads), SAMPLES * 3, "the records")
    same([(read.offset, read.in_txn) for read in reads], [(i, False) for i in range(3 * count)], "the offsets")
    one.fails("ETOOBIG", "append", "shapes", "durable", "-", Record(bytes(2 << 20)))
    one.fails("ETOOBIG", "batch", "shapes", "-", *texts("", range(1025)))
    same(one("pipeline", "shapes", "durable", Record(b"a"), Record(bytes(2 << 20)), Record(b"b")),
         [str(3 * count), "no", str(3 * count + 1)], "a pipeline with a refused record")


def a_pipeline_longer_than_the_window_keeps_its_order(stage):
    one = stage.driver()
    one("create-log", "long")
    records = texts("r", range(10000))
    same(one("pipeline", "long", "durable", *records), list(map(str, range(10000))), "the offsets")
    same(contents(one.read_all("log", "long")), records, "the records")


def conditions_and_fences_refuse_with_details(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-log", "guarded")
    same(one.number("append", "guarded", "durable", 0, Record(b"a")), 0, "the offset")
    two.fails("ECONDITION", "append", "guarded", "durable", 0, Record(b"b"), detail=1)
    two.fails("ECONDITION", "batch", "guarded", 7, *texts("c", range(2)), detail=1)
    same(two.number("batch", "guarded", 1, *texts("c", range(2))), 2, "the offset")
    two("fence", "guarded", 2 ** 40)
    one.fails("EFENCEDOUT", "append", "guarded", "durable", "-", Record(b"d"), detail=2 ** 40)
    one.fails("EFENCEDOUT", "fence", "guarded", 5)
    same(two.number("append", "guarded", "durable", "-", Record(b"e")), 3, "the fencer's offset")
    same(one.number("end", "guarded"), 4, "the end")


def readers_start_anywhere_and_end_or_follow(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-log", "read")
    same(two.read_all("log", "read"), [], "an empty log")
    one("pipeline", "read", "durable", *texts("r", range(10)))
    same(contents(two.read_all("log", "read", 7)), texts("r", range(7, 10)), "from an offset")
    same(two.read_all("log", "read", 10) + two.read_all("log", "read", "end"), [], "from the end")
    two("open", "beyond", "log", "read", 99, "bounded")
    two.fails("EROLLBACK", "read", "beyond", 1)
    same(contents(two.read("beyond", 100)), texts("r", range(10)), "after an offset beyond the end")
    same(len(two.read_all("log", "read", "@1")), 10, "from an early time")
    same(two.read_all("log", "read", f"@{time.time_ns() + 10 ** 12}"), [], "from a late time")
    two("open", "bounded", "log", "read", 8, "bounded")
    two("open", "follower", "log", "read", "end", "follow")
    with two.timeout(20):
        same(two.read("follower", 1), [], "a follower at the tail")
    two.send("read", "follower", 3)
    one("pipeline", "read", "durable", *texts("r", range(10, 13)))
    same(contents(two.records()), texts("r", range(10, 13)), "what a follower waited for")
    same(contents(two.read("bounded", 100)), texts("r", range(8, 10)), "up to the end at its opening")


def old_records_are_read_from_files_and_a_trim_is_told(stage):
    one = stage.driver()
    log = library().must_create(stage.cluster.nodes[0], "files", segment_bytes=1 << 20)
    one("bench-append", "files", 6000, 1000, 256)
    same(one("bench-read", "files", 0, 6000)[1], "6000000", "the bytes")
    same([read.offset for read in one.read_all("log", "files", 5990)], list(range(5990, 6000)), "the offsets")
    same(library().configure(stage.cluster.nodes[0], log, retention_bytes=2 << 20)[0], 0, "setting the retention")

    def oldest():
        one("open", "old", "log", "files", 0, "bounded")
        answer = one.answer("read", "old", 1)
        return answer[:3] == ["error", "LEAT_ETRIMMED", "no"] or one("close-feed", "old")
    wait_for(oldest, "the trim", every=0.1)
    answer = one.answer("read", "old", 1)
    check(answer[1] == "LEAT_ETRIMMED" or int(answer[1].split("/")[1]) > 0, f"after the trim: {answer}"[:200])


def topics_route_by_key_and_grow(stage):
    one, two = stage.driver(0), stage.driver(1)
    one.fails("ENOTFOUND", "produce", "orders", Record(b"x"))
    one("create-topic", "orders", 3)
    one.fails("EEXISTS", "create-topic", "orders", 3)
    check("orders:3" in one("topics"), "the list of topics")
    two("open", "follower", "topic", "orders", "first", "follow")
    sent = []

    def produce(partitions):
        for number in range(12):
            record = Record(b"%d" % len(sent), b"key%d" % number if number else None)
            partition, offset = map(int, one("produce", "orders", record))
            if record.key:
                same(partition, library().lib.leat_key_partition(record.key, len(record.key), partitions), "the route")
            sent.append((partition, offset, False, record))
    produce(3)
    one("grow-topic", "orders", 5)
    produce(5)
    check(any(partition >= 3 for partition, *_ in sent), "no key maps to an added partition")
    same(sorted(two.read("follower", len(sent))), sorted(sent), "what a follower read")
    same(sorted(two.read_all("topic", "orders")), sorted(sent), "the topic")
    one("delete-topic", "orders")
    one.fails("ENOTFOUND", "delete-topic", "orders")


def transactions_append_all_or_nothing(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-log", "left")
    one("create-topic", "right", 2)
    one("commit", "-", "expect/left/0", *(f"log/left/{record}" for record in SAMPLES), f"topic/right/{SAMPLES[3]}")
    two.fails("ECONDITION", "commit", "-", "expect/left/0", f"topic/right/{SAMPLES[0]}", detail=len(SAMPLES))
    two.fails("ETOOBIG", "commit", "-", f"topic/right/{SAMPLES[0]}", f"log/left/{Record(bytes(2 << 20))}")
    same(two.read_all("log", "left"), [(0, i, True, record) for i, record in enumerate(SAMPLES)], "the log")
    same([read[2:] for read in two.read_all("topic", "right")], [(True, SAMPLES[3])], "the topic")


def a_group_resumes_at_its_commits_and_shares_partitions(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-topic", "work", 2)
    one("create-log", "done")
    records = [Record(b"%d" % i, b"k%d" % i) for i in range(20)]
    one("commit", "-", *(f"topic/work/{record}" for record in records))
    one("join", "m", "work", "crew", 60000)
    stored = contents(one.read("m", 5))
    one("commit-group", "m")
    one.read("m", 3)
    one("rewind", "m")
    copied = contents(one.read("m", 5))
    one("commit", "m", *(f"log/done/{record}" for record in copied))
    one.read("m", 2)
    one.fails("ECONDITION", "commit", "m", "expect/done/0", f"log/done/{records[0]}")
    one("close-feed", "m")
    two("join", "m", "work", "crew", 60000)
    same(sorted(stored + copied + contents(two.read("m", 10))), sorted(records), "what the members read")
    two("commit-group", "m")
    same(contents(two.read_all("log", "done")), copied, "the output")
    one("join", "n", "work", "crew", 60000)

    def shares():
        for driver, feed in ((one, "n"), (two, "m")):
            with driver.timeout(20):
                same(driver.read(feed, 1), [], "records after all were committed")
        return sorted([one("partitions", "n"), two("partitions", "m")]) == [["0"], ["1"]]
    wait_for(shares, "each member to have one partition")


def a_member_that_lost_its_lease_cannot_commit(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-topic", "leased", 1)
    one("produce", "leased", Record(b"job"))
    one("join", "m", "leased", "crew", 300)
    same(contents(one.read("m", 1)), [Record(b"job")], "the first member's record")
    two("join", "m", "leased", "crew", 60000)
    same(contents(two.read("m", 1)), [Record(b"job")], "its successor's record")
    one.fails("EREVOKED", "commit-group", "m")
    one.fails("EREVOKED", "renew", "m")


def a_transaction_that_spans_a_revocation_cannot_commit(stage):
    one, two = stage.driver(0), stage.driver(1)
    one("create-topic", "spanned", 1)
    one("create-log", "spans")
    one("produce", "spanned", Record(b"first"))
    for driver, lease_ms in (one, 300), (two, 60000):
        driver("join", "m", "spanned", "crew", lease_ms)
        same(contents(driver.read("m", 1)), [Record(b"first")], "each member's record")
    two("commit", "m", f"log/spans/{Record(b'first')}")
    two("close-feed", "m")
    two("produce", "spanned", Record(b"second"))
    one.fails("EREVOKED", "commit", "m", f"log/spans/{Record(b'first')}", "read/m/1", "read/m/1")
    same(contents(one.read("m", 1)), [Record(b"second")], "the record after the rewind")
    one("renew", "m")
    one("commit", "m", f"log/spans/{Record(b'second')}")
    same(contents(one.read_all("log", "spans")), [Record(b"first"), Record(b"second")], "the output")


def threads_share_a_client(stage):
    one = stage.driver()
    one("create-log", "shared")
    one("threads", "shared", 4, 50)
    values = contents(one.read_all("log", "shared"))
    for thread in range(4):
        same([record for record in values if record.value.startswith(b"%d-" % thread)], texts(f"{thread}-", range(50)),
             f"thread {thread}'s records")


def closed_handles_give_errors(stage):
    one = stage.driver()
    one("create-topic", "closing", 1)
    one("produce", "closing", Record(b"x"))
    one("append", "default", "durable", "-", Record(b"x"))
    for feed in "closed", "open":
        one("open", feed, "log", "default", "first", "follow")
    one("join", "member", "closing", "crew", 60000)
    one("close-feed", "closed")
    one("close-feed", "closed")
    one.fails("ECLOSED", "read", "closed", 1)
    one("close")
    one("close")
    for command in (("append", "default", "durable", "-", Record(b"x")), ("produce", "closing", Record(b"x")),
                    ("read", "open", 1), ("read", "member", 1), ("commit-group", "member"), ("end", "default"),
                    ("commit", "-", f"log/default/{Record(b'x')}"), ("create-log", "late"), ("logs",)):
        one.fails("ECLOSED", *command)
    one("close-feed", "open")
    one("attach", stage.cluster.nodes[0].socket)
    one("join", "member", "closing", "crew", 60000)
    same(one("partitions", "member"), ["0"], "the partitions after a member's client was closed")


def a_silent_node_gives_timeouts_and_unknown_outcomes(stage):
    one, node = stage.driver(), stage.cluster.nodes[0]
    one("create-log", "silent")
    one("commit", "-", f"log/silent/{Record(b'before')}")
    same(one.number("end", "silent"), 1, "the end")
    node.pause()
    try:
        with one.timeout(50):
            one.fails("EDEADLINE", "append", "silent", "durable", "-", Record(b"late"), outcome="unknown")
            same(one("pipeline", "silent", "durable", Record(b"later")), ["unknown"], "a pipelined append")
            one.fails("EDEADLINE", "commit", "-", f"log/silent/{Record(b'latest')}", outcome="unknown")
            one.fails("EDEADLINE", "create-log", "perhaps", outcome="unknown")
            one.fails("EAGAIN", "end", "silent")
            one.fails("EAGAIN", "open", "reader", "log", "silent", "first", "bounded")
    finally:
        node.go_on()
    one("append", "silent", "durable", "-", Record(b"after"))
    values = [record.value for record in contents(one.read_all("log", "silent"))]
    same(values, [value for value in (b"before", b"late", b"later", b"latest") if value in values] + [b"after"],
         "the records, of which none is repeated")


def the_bank_keeps_its_total(stage):
    one, nodes = stage.driver(), stage.cluster.nodes
    for name in "ann", "bob":
        one("create-log", name)
        one("append", name, "durable", "-", Record(b"100\n"))
    bank = built(stage.language) / "bank"
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda node, words: run(bank, *words, LEAT_SOCKET=node.socket), nodes,
                      [("ann", "bob", 30), ("bob", "ann", 5), ("ann", "bob", 1)]))
    same(run(bank, "bob", "ann", 2, LEAT_SOCKET=nodes[0].socket), "bob 124, ann 76\n", "the balances")
    refused = subprocess.run([bank, "ann", "bob", "77"], env={**library_environment(), "LEAT_SOCKET": nodes[0].socket},
                             capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    check(refused.returncode == 1 and "insufficient funds" in refused.stderr, f"an overdraft: {refused.stderr}")


def a_wrong_socket_is_named(stage):
    socket = os.path.join(stage.cluster.dir, "none.sock")
    done = subprocess.run([built(stage.language) / "bank", "ann", "bob", "1"], capture_output=True, text=True,
                          env={**library_environment(), "LEAT_SOCKET": socket}, timeout=60 * PATIENCE, check=False)
    check(done.returncode != 0 and f"{socket}: start leatd, or set LEAT_SOCKET" in done.stderr, done.stderr)


def its_own_tests_pass(stage):
    dev(stage.language, "test", LEAT_SOCKET=stage.cluster.nodes[0].socket)


def its_linters_pass(stage):
    cached(f"lint-{stage.language}", [built(stage.language).name, ROOT / ".flake8"],
           lambda _: dev(stage.language, "lint"))


def its_released_interface_is_kept(stage):
    released = {line for path in ROOT.glob(f"tests/compat/*/bindings/{stage.language}.txt")
                for line in path.read_text(encoding="utf-8").splitlines()}
    gone = released - set(interface(stage.language).splitlines())
    check(released and not gone, "gone or changed:\n" + "\n".join(sorted(gone)))


def audited_load(stage, fault):
    """Appends through a follower while `fault` runs. Every answer must agree with the log on every node."""
    cluster = stage.cluster
    own = cluster.follower()
    writer, follower = (stage.driver(own.id - 1) for _ in range(2))
    follower("open", "tail", "log", "default", "first", "follow")
    answers, stop = [], threading.Event()

    def load():
        while not stop.is_set():
            numbers = range(len(answers), len(answers) + 200)
            answers.extend(writer("pipeline", "default", "durable", *texts("", numbers)))
            time.sleep(0.002)

    def progress():
        seen = len(answers)
        wait_for(lambda: loading.done() or any(word.isdigit() for word in answers[seen + 400:]), "more appends", 60)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        loading = pool.submit(load)
        try:
            progress()
            followed = follower.read("tail", 100)
            fault(own)
            progress()
        finally:
            stop.set()
        loading.result()
    same({word for word in answers if not word.isdigit()} - {"?"}, set(), "failures within the timeout")
    for node in cluster.running():
        reads = stage.driver(node.id - 1).read_all("log", "default")
        same(contents(reads), texts("", range(len(answers))), f"the log on node {node.id}")
    check(all(word in ("?", str(offset)) for offset, word in enumerate(answers)), "an acknowledged offset is wrong")
    same(followed + follower.read("tail", len(reads) - 100), reads, "what a follower read through the fault")


def audited_load_survives_a_kill_of_the_leader(stage):
    def fault(own):
        leader = stage.cluster.leader()
        leader.kill()
        if leader is own:  # it has won an election meanwhile
            own.start()
        stage.cluster.leader()
    audited_load(stage, fault)


def audited_load_survives_a_restart_of_its_own_node(stage):
    def fault(own):
        for end in own.kill, own.stop, own.power_cut:
            end()
            own.start()
            own.answer()
    audited_load(stage, fault)


def nodes_that_poll_wake_it_too(stage):
    """They have no doorbells, and signal the descriptor in another way."""
    readers_start_anywhere_and_end_or_follow(stage)
    a_group_resumes_at_its_commits_and_shares_partitions(stage)
    threads_share_a_client(stage)


def usage(pid):
    anonymous = re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text(encoding="utf-8"))
    return int(anonymous[1]) << 10, len(os.listdir(f"/proc/{pid}/fd"))


def ten_million_records_leak_nothing(stage):
    one, node = stage.driver(), stage.cluster.nodes[0]
    library().must_create(node, "churn", retention_bytes=128 << 20)
    one("create-topic", "jobs", 2)

    def turn():
        start = one.number("end", "churn")
        one("bench-append", "churn", 500_000, 64, 4096)
        same(one("bench-read", "churn", start, 500_000)[1], str(64 * 500_000), "the bytes")
        one("join", "m", "jobs", "crew", 60000)
        for _ in range(20):
            one("commit", "-", f"topic/jobs/{SAMPLES[9]}")
            one.read("m", 1)
            one("commit-group", "m")
            one.read_all("log", "churn", "end")
        one("close")
        one("attach", node.socket)
        one("end", "churn")
        return usage(one.process.pid)
    warm = [turn() for _ in range(4)]
    later = [turn() for _ in range(20)]
    growth = min(memory for memory, _ in later[-4:]) - max(memory for memory, _ in warm)
    check(growth < 8 << 20, f"memory grew by {growth} bytes: {[memory >> 10 for memory, _ in warm + later]} KiB")
    check(min(count for _, count in later[-4:]) <= max(count for _, count in warm), f"descriptors: {warm + later}")


def page_example_runs(stage, source, *url):
    language = stage.language
    page = (ROOT / "docs/develop" / f"{language}.md").read_text(encoding="utf-8")
    with tempfile.TemporaryDirectory() as folder:
        example, target = Path(folder, "example.txt"), Path(folder, "installed")
        example.write_text(re.search(f"```{language}\n(.*?)```", page, re.S)[1], encoding="utf-8")
        target.mkdir()
        dev(stage.language, "install", source, target, example, *url)
        said = run(target / "example", cwd=target, LEAT_SOCKET=stage.cluster.nodes[0].socket)
    check("hello" in said, f"the example printed: {said}")
    same(contents(stage.driver().read_all("log", "default")), [Record(b"hello")], "the log")


def the_example_runs_from_a_built_package(stage):
    page_example_runs(stage, "package")


def the_example_runs_from_a_git_url(stage):
    """The repository holds the files that git tracks, as they are in this tree."""
    with tempfile.TemporaryDirectory() as folder:
        clone = Path(folder, "leat.git")
        clone.mkdir()
        run("sh", "-c", 'git ls-files -z | tar --null -T - --ignore-failed-read -c | tar -x -C "$0"', clone, cwd=ROOT)
        for words in ("init", "-b", "main"), ("config", "core.compression", "0"), ("add", "."), ("commit", "-m", "x"):
            run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words, cwd=clone)
        page_example_runs(stage, "git", f"file://{clone}")


def its_own_tests_have_no_data_race(stage):
    dev(stage.language, "race", LEAT_SOCKET=stage.cluster.nodes[0].socket)


def it_links_a_build_that_is_not_installed(stage):
    """With the variables of docs/start/install.md."""
    out = Path(stage.cluster.dir)
    dev(stage.language, "build", out=out, PKG_CONFIG_PATH=os.path.abspath(f"{BUILD}/meson-uninstalled"))
    check("libleat.so.0 => /" in run("ldd", out / "bank"), "the example finds libleat")


def a_build_without_libleat_says_how_to_install_it(stage):
    """Python and Java load it later, so their own tests check this."""
    said = dev(stage.language, "missing")
    check("ninja -C build install" in said, f"the build said: {said}")


SHORT = [its_linters_pass, its_released_interface_is_kept,
         logs_are_created_listed_and_deleted, records_of_every_shape_come_back_equal,
         a_pipeline_longer_than_the_window_keeps_its_order, conditions_and_fences_refuse_with_details,
         readers_start_anywhere_and_end_or_follow, old_records_are_read_from_files_and_a_trim_is_told,
         bookmarks.a_log_is_resumed_at_bookmarks, bookmarks.a_topic_is_resumed_at_bookmarks,
         topics_route_by_key_and_grow, transactions_append_all_or_nothing,
         a_group_resumes_at_its_commits_and_shares_partitions, a_member_that_lost_its_lease_cannot_commit,
         a_transaction_that_spans_a_revocation_cannot_commit,
         threads_share_a_client, closed_handles_give_errors, the_bank_keeps_its_total, its_own_tests_pass,
         *delivery.SHORT, a_silent_node_gives_timeouts_and_unknown_outcomes]
SLOW = [audited_load_survives_a_kill_of_the_leader, audited_load_survives_a_restart_of_its_own_node,
        ten_million_records_leak_nothing, the_example_runs_from_a_built_package, the_example_runs_from_a_git_url,
        nodes_that_poll_wake_it_too, a_wrong_socket_is_named, bookmarks.a_restore_takes_bookmarks_back_to_the_fork,
        *delivery.SLOW]
SETTINGS = {nodes_that_poll_wake_it_too: {"idle": "yield", **SMALL}, **CROSSINGS, **dict.fromkeys(
    (a_wrong_socket_is_named, ten_million_records_leak_nothing, the_example_runs_from_a_built_package,
     the_example_runs_from_a_git_url, a_build_without_libleat_says_how_to_install_it), {"count": 1}),
    bookmarks.a_restore_takes_bookmarks_back_to_the_fork: {"count": 1, "feature_level": 7}}
# Slow scenarios of one language.
OWN = {"go": [its_own_tests_have_no_data_race, a_build_without_libleat_says_how_to_install_it],
       "rust": [a_build_without_libleat_says_how_to_install_it, it_links_a_build_that_is_not_installed]}
