#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Tiered storage, with leat-keeper and SeaweedFS behind a proxy that injects faults (objects.py).

The short tests have fake_store.py in place of SeaweedFS.
"""
import json
import os
import pathlib
import select
import shutil
import socket
import subprocess
import sys

import folders  # noqa: F401
from cluster import IS_RACK, LEAT, PATIENCE, check, run_tests, slow
from fake_store import FakeStore
from members import MIB, add, ask, by_id, healthy, lead, placement, refused, replace, run, settings, spawn, until
from objects import CREDENTIALS, HOST, KEEPER, KEY_ID, SECRET, Keeper, Store, exchange, flipped
from replicas import lines, segment_files
from test_caches import LINE, append, check_partition_reader, check_seeks, create_topic, first_partition
from test_recover import lose, records, recover_all
from test_space import disks

SPARE_FILES = 2 * (4 if IS_RACK else 2)  # storage.segments_ahead prepared files, and as many trimmed ones
SOON = "--delete-after-s", 1


def tiered(node, *options, name="orders"):
    return ask(node, "log", "create", name, "--segment", "1MiB", "--local-bytes", "2MiB", *options)["log"]


def dropped(node, log, segment=MIB):
    """Waits until all is stored, and the node has only the files of its local bytes."""
    active = (ask(node, "tail-position", log)["position"] - 1) // segment * segment
    until(lambda: node.now(log)["stored_end"] == active == node.now(log)["local_start"] + segment,
          f"log {log} to be stored")
    until(lambda: len(segment_files(node, log)) <= 2 + SPARE_FILES, f"node {node.id} to drop files")


def doctor(node):
    done = subprocess.run([LEAT, "doctor", "--config", node.config], capture_output=True, text=True, check=False)
    return next(line for line in done.stdout.splitlines() if " store " in line)


def outage(node, log, store, keepers):
    """Appends go on, nothing is dropped, and every tool shows the backlog."""
    store.always, start = "down", node.now(log)["local_start"]
    data = append(node, log, 8, "outage")
    finding, = until(lambda: ask(node, "health", code=None)["backlog"], "health to show the backlog")
    keeper, leader = keepers[finding["leader"]], by_id(node.cluster, finding["leader"])
    check(finding["log"] == log and "uploads are behind" in doctor(leader), doctor(leader))
    until(lambda: keeper.metric("backlog_bytes") == leader.now(log)["unstored_bytes"] >= 7 * MIB, "the metric")
    check(exchange(keeper.port, "GET", "/health")[0] == 503 and node.now(log)["local_start"] <= start + MIB,
          "the keeper")
    store.always = None
    return data


def lost_object(nodes, log, store, data):
    """TS3: a reader stops there, and one that begins later is not hindered."""
    name = store.segments()[5]
    kept = store.request("GET", name)
    store.request("DELETE", name)
    for node in nodes:
        done = run(node, "tail", log, code=5)
        check(data.startswith(done.stdout) and 4 * MIB < len(done.stdout) < 5 * MIB,
              f"{len(done.stdout)}: {done.stderr}")
        check(node.will_say("is missing in the object store"), "the node's warning")
    check(run(nodes[0], "tail", log, "--from", 700).stdout == data[700 * LINE:], "the records behind the loss")
    until(lambda: ask(nodes[0], "health", code=None)["objects_lost"], "health to show the loss")
    store.request("PUT", name, flipped(kept))
    rejected = nodes[0].answer()["segment_cache"]["rejected"]
    until(lambda: run(nodes[0], "tail", log, code=5) and nodes[0].answer()["segment_cache"]["rejected"] > rejected,
          "a rejection")
    store.request("PUT", name, kept)
    for node in nodes:
        until(lambda: run(node, "tail", log, code=None).returncode == 0, "the object that was put back")


def whole_life(cluster):
    store, one = Store(), cluster.start()
    keepers = {node.id: Keeper(node, store, "--delete-after-s", 48) for node in cluster.nodes}
    log = tiered(one, "--replicas", 3)
    store.planned.update(PUT=["corrupt", "swallow", "500", "no reply", "throttle", "error in 200"],
                         GET=[None, "cut", "corrupt", "bare 404", "error in 200"], NOTE=["500"],
                         LIST=["cut", "error in 200"])
    data = append(one, log, 12)
    dropped(one, log)
    data += outage(one, log, store, keepers)
    for old in list(cluster.nodes):
        at = next(node for node in cluster.nodes if node is not old)
        dropped(at, log)
        new = replace(at, old)
        check(min(segment_files(new, log)) >= len(data) - 3 * MIB, "a rebuild copies only the local part")
        keepers.pop(old.id).stop()
        keepers[new.id] = Keeper(new, store, "--delete-after-s", 48)
        data += append(new, log, 1, f"node{new.id}")
    Keeper(add(new), store)
    check(placement(new, log)["replicas"] == [4, 5, 6] and len(data) > 20 * MIB, "every replica is new")
    lost_object(cluster.nodes, log, store, data)
    for node in cluster.nodes:
        store.planned["GET"] += ["corrupt", "cut", "down", "500", "bare 404", "error in 200", "corrupt"]
        check(records(node, log) == data, f"the records on node {node.id}")
        check_seeks(node, log, data, (3, 1000, 2300))
    check(not any(store.planned.values()), f"faults that did not happen: {store.planned}")
    healthy(new)


def topics_and_backups(cluster):
    store, one = Store(), cluster.start()
    Keeper(one, store)
    log = create_topic(one, "t", "--local-bytes", "2MiB")
    data = append(one, log, 10)
    dropped(one, log)
    check_partition_reader(one, "t", 150, len(data) // LINE)
    check(run(one, "tail", "--topic", "t", "--consumer", "c").stdout == data, "a consumer")
    backup = pathlib.Path(cluster.dir, "backup")
    run(one, "backup", backup)
    run(one, "topic", "rm", "t", "--yes")
    for name in store.names():
        store.request("DELETE", name)
    run(one, "restore", backup, "--topic", "t")
    log = first_partition(one, "t")["log"]
    dropped(one, log)
    check(records(one, log) == data, "a backup holds the stored records too")
    run(one, "topic", "configure", "t", "--local-bytes", 0)
    until(lambda: first_partition(one, "t")["local_bytes"] == 0, "the end of the uploads")
    data += append(one, log, 3, "local")
    one.power_cut()
    one.start()
    healthy(one)
    check(records(one, log) == data, "what was stored stays readable")
    for path in pathlib.Path(cluster.dir).rglob("*"):
        check(not path.is_file() or SECRET.encode() not in path.read_bytes(), f"{path} holds the secret")


def deletion(cluster):
    """TS3, TS4. Foreign objects push the notes onto a second page of the listing."""
    store, one = Store(), cluster.start()
    keeper, log = Keeper(one, store), tiered(one)
    data = append(one, log, 12)
    dropped(one, log)
    stored = store.segments()
    run(one, "log", "trim", log, "--position", 3 * MIB)
    keeper.stop()
    keeper = Keeper(one, store, "--delete-after-s", 3600)
    until(lambda: keeper.metric("sweeps_total"), "a sweep")
    keeper.stop()
    store.requests.clear()
    keeper = Keeper(one, store, "--read-only", *SOON)
    data += append(one, log, 2, "later")
    check(data.endswith(run(one, "tail", log).stdout), "a read-only keeper serves readers")
    until(lambda: one.now(log)["backlog"], "a backlog")
    keeper.stop()
    check({method for method, _ in store.requests} == {"GET"} and store.segments() == stored, "the store has changed")
    foreign = [f"{cluster.uuid}/notes/0-{i:04}" for i in range(1010)]
    for name in foreign:
        store.request("PUT", name, b"")
    Keeper(one, store, *SOON)
    until(lambda: store.segments()[0] == stored[3], "the trimmed objects to go")
    run(one, "log", "configure", log, "--retention-bytes", "8MiB")
    until(lambda: store.segments()[0] in stored[6:8], "retention by size")
    check(len(run(one, "tail", log).stdout) > 6 * MIB, "retention counts stored segments")
    run(one, "log", "rm", log, "--yes")
    until(lambda: store.names() == foreign, "the deleted log's objects to go")
    check(any("continuation-token" in path for _, path in store.requests), "no listing had a second page")


def age(cluster):
    store, one = Store(), cluster.start()
    Keeper(one, store, *SOON)
    log = tiered(one)
    append(one, log, 4, "old")
    began = ask(one, "tail", log, "-n", 1)["time_ns"]

    def seconds():
        run(one, "append", data=b"tick\n")
        return (ask(one, "tail", "-n", 1)["time_ns"] - began) // 10**9
    until(lambda: seconds() >= 4 * PATIENCE, "time to pass")
    young = append(one, log, 6, "young")
    dropped(one, log)
    run(one, "log", "configure", log, "--retention-age", f"{seconds()}s")
    until(lambda: one.now(log)["base"] >= 3 * MIB, "the old stored segments to expire")
    run(one, "log", "configure", log, "--retention-age", 0)
    check(run(one, "tail", log).stdout.endswith(young), "young stored segments have expired")


def check_two_histories(node, log, store, keeper, data):
    """The abandoned objects are neither read, overwritten nor deleted."""
    abandoned = {name: store.request("GET", name) for name in store.segments()[6:]}
    data += append(node, log, 8, "second")
    dropped(node, log)
    check(records(node, log) == data, "the records of the second history")
    run(node, "log", "trim", log, "--position", 11 * MIB)
    until(lambda: store.segments()[0] in abandoned, "the trimmed objects to go")
    keeper.sweeps(2)
    check(abandoned and all(store.request("GET", name) == kept for name, kept in abandoned.items()),
          "abandoned objects")


def forced_recovery(cluster):
    store = Store()
    cluster.start()
    one, two, _ = cluster.nodes
    keepers = [Keeper(node, store, *SOON) for node in cluster.nodes]
    log = tiered(one, "--replicas", 3)
    data = append(one, log, 6)
    dropped(one, log)
    lead(two, log)
    one.stop()
    append(two, log, 5, "lost")
    dropped(two, log)
    lose(cluster, 2, 3)
    recover_all([one], "2,3")
    check_two_histories(one, log, store, keepers[0], data)


def restored_directory(cluster):
    store, one = Store(), cluster.start()
    keeper, log = Keeper(one, store, *SOON), tiered(one)
    data = append(one, log, 6)
    dropped(one, log)
    one.stop()
    shutil.copytree(one.data, one.data + ".copy")
    one.start()
    healthy(one)
    append(one, log, 5, "lost")
    dropped(one, log)
    one.power_cut()
    shutil.rmtree(one.data)
    os.rename(one.data + ".copy", one.data)
    one.start()
    healthy(one)
    check_two_histories(one, log, store, keeper, data)


def another_store(cluster):
    """TS1: a keeper with a mistyped prefix does not divide a log between two stores."""
    store, other = Store(), Store()
    cluster.start()
    one, two, _ = cluster.nodes
    Keeper(one, store)
    wrong, log = Keeper(two, other), tiered(one)
    lead(one, log)
    data = append(one, log, 4)
    dropped(one, log)
    stored_end = one.now(log)["stored_end"]
    lead(two, log)
    until(lambda: ask(two, "health", code=None)["objects_lost"], "a sweep of the other store")
    data += append(two, log, 4, "later")
    until(lambda: wrong.metric("backlog_bytes") >= 3 * MIB, "a backlog")
    until(lambda: wrong.says("the same --store"), "the keeper's warning")
    check(not other.names() and two.now(log)["stored_end"] == stored_end,
          f"the other store has {other.names()}")
    wrong.stop()
    *_, lost, still_local = store.segments()
    for name in lost, still_local:
        store.request("DELETE", name)
    right = Keeper(two, store)
    dropped(two, log)
    until(lambda: right.says(f"ends at position {stored_end - MIB}"), f"the report of {lost}")
    lead(one, log)
    until(lambda: [row["leader"] for row in ask(one, "health", code=None)["objects_lost"]] == [one.id],
          "the next leader to know of the loss")
    run(one, "log", "trim", log, "--position", stored_end - MIB)
    check(data.endswith(rest := run(one, "tail", log).stdout) and len(rest) > 4 * MIB, "the records behind the loss")


def last_copy(cluster):
    """TS5: a sweep repairs a loss, and the check before a drop repairs what no sweep has seen."""
    store, one = FakeStore(), cluster.start()
    keeper = Keeper(one, store)
    log = ask(one, "log", "create", "orders", "--segment", "1MiB", "--local-bytes", "8MiB")["log"]
    data = append(one, log, 5)
    until(lambda: one.now(log)["stored_end"] >= 4 * MIB, "the uploads")
    keeper.stop()
    swept, lost, damaged, short = store.segments()[:4]
    stored = dict(store.objects)
    store.request("DELETE", swept)
    keeper = Keeper(one, store)
    until(lambda: keeper.metric("sweeps_total"), "a sweep")
    check(swept in store.names() and keeper.metric("lost_segments") == 0, "the sweep has repaired nothing")
    store.always = "denied"
    store.request("DELETE", lost)
    store.request("PUT", damaged, flipped(stored[damaged]))
    store.request("PUT", short, stored[short][:100])
    run(one, "log", "configure", log, "--local-bytes", "2MiB")
    until(lambda: keeper.says("AccessDenied"), "a check")
    check(one.now(log)["local_start"] == 0, "segments are dropped while the store cannot be read")
    store.always = None
    data += append(one, log, 1, "later")
    dropped(one, log)
    check(stored.items() <= store.objects.items() and records(one, log) == data, "the repaired objects")


def strict_stores(cluster):
    store, one = FakeStore(object_lock=True, google=True), cluster.start()
    keeper, small = Keeper(one, store, "--part-mib", 5), tiered(one)
    large = ask(one, "log", "create", "large", "--segment", "8MiB", "--local-bytes", "16MiB")["log"]
    for log, mib in (small, 2), (large, 9):
        append(one, log, mib)
        until(lambda: one.now(log)["stored_end"] or keeper.says("HTTP 400"), "an upload")
        check(not keeper.says("HTTP 400"), keeper.log.read_text())


def deletion_after_new_histories(cluster):
    """TS3: no keeper sees the last history ids. A log that a rollback has lost keeps its objects."""
    store, one = FakeStore(), cluster.start()
    keeper, log = Keeper(one, store), create_topic(one, "t", "--local-bytes", "2MiB")
    for which in log, "--all":
        append(one, log, 2)
        dropped(one, log)
        if which == "--all":
            keeper.stop()
        run(one, "log", "new-history", which)
    uuid = store.segments()[0].split("/")[1]
    rolled_back = {name.replace(uuid, "00000000" + uuid[8:]): data for name, data in store.objects.items()}
    store.objects.update(rolled_back)
    run(one, "topic", "rm", "t", "--yes")
    run(one, "log", "new-history", "--all")
    restart(one)
    Keeper(one, store, *SOON)
    until(lambda: not any("/notes/" in name for name in store.names()), "the sweeps")
    check(store.names() == sorted(name for name, data in rolled_back.items() if data), f"left: {store.names()}")


def drill(cluster):
    """SB10: the keeper has all rights, a trim to sweep, a deleted log and segments to upload."""
    store, one = FakeStore(), cluster.start()
    keeper, log, doomed = Keeper(one, store), tiered(one), tiered(one, name="doomed")
    data, _ = append(one, log, 4), append(one, doomed, 2)
    for each in log, doomed:
        dropped(one, each)
    keeper.stop()
    check(ask(one, "status")["drill"] is False, "a node without the file is a drill")
    pathlib.Path(one.data, "drill").touch()
    restart(one)
    stored = dict(store.objects)
    run(one, "log", "trim", log, "--position", MIB)
    run(one, "log", "rm", doomed, "--yes")
    data += append(one, log, 2, "drill")
    keeper = Keeper(one, store, *SOON)
    check(data.endswith(rest := run(one, "tail", log).stdout) and len(rest) > 4 * MIB, "the stored records")
    keeper.sweeps(3)
    check(store.objects == stored and not keeper.metric("tiered_logs"), f"the store has {store.names()}")
    check(ask(one, "status")["drill"] and b"\ndrill " in run(one, "status").stdout, "the status")
    refused(one, "backup", pathlib.Path(cluster.dir, "backup"), code=1, saying=["drill"])


def notes_of_the_old_site(cluster):
    """SB14: the old site notes a trim and a deletion, again and again. Those notes would ripen there."""
    store, one = FakeStore(), cluster.start()
    keeper, log = Keeper(one, store, *SOON), tiered(one)
    data = append(one, log, 4)
    dropped(one, log)
    segments = store.segments()
    of_log = next(name for name in store.names() if "/notes/" in name).rsplit(".", 3)[0]
    for end in 2 * MIB, 2**64 - 1:
        note = f"{of_log}.{0:016x}.{end:x}.1"
        store.request("PUT", note, b"")
        until(lambda: note not in store.names(), f"a sweep to remove {note}", 20)
    keeper.sweeps(1)
    check(store.segments() == segments and records(one, log) == data, f"left: {store.names()}")


def restart(node):
    """Empties its segment cache."""
    node.restart()
    node.answer()
    run(node, "tail-position", 1)


def backup_without_old_objects(cluster):
    """The manual's repair of a lost object keeps the records that are newer than the backup."""
    store, one, backup = Store(), cluster.start(), os.path.join(cluster.dir, "backup")
    Keeper(one, store)
    log = tiered(one)
    data = append(one, log, 6)
    dropped(one, log)
    run(one, "backup", backup)
    store.always = "down"
    restart(one)
    data += append(one, log, 1, "outage")
    check(b"object store" not in run(one, "backup", backup).stderr, "an untrimmed log needs no old object")
    run(one, "log", "trim", log, "--position", MIB)
    data += append(one, log, 1, "trimmed")
    check(b"oldest segment" in run(one, "backup", backup).stderr, "the warning")
    store.request("DELETE", store.segments()[1])
    store.always = None
    check(f"log {log} cannot be read".encode() in run(one, "tail", log, code=5).stderr, "the reader's error")
    data += append(one, log, 1, "lost")
    run(one, "backup", backup)
    run(one, "log", "rm", log, "--yes")
    run(one, "restore", backup, "--log", "orders")
    check(records(one, "orders") == data, "the restored records")


def stalled_partition(cluster):
    """With a wait of two seconds for each turn, the local partition would take ten minutes."""
    store, one = Store(), cluster.start()
    Keeper(one, store)
    log, local = create_topic(one, "t", "--local-bytes", "2MiB"), lines("local", 20000, 20)
    run(one, "topic", "grow", "t", "--partitions", 2)
    data = append(one, log, 6)
    run(one, "append", "--log", "t.1", data=local)
    dropped(one, log)
    store.always = "down"
    check(len(run(one, "tail", "--topic", "t", "-n", 1).stdout.splitlines()) == 2, "the last records are local")
    output = pathlib.Path(cluster.dir, "output")
    with open(output, "wb") as out:
        reader = spawn(one, "tail", "--topic", "t", out=out)
    until(lambda: output.read_bytes() == local, "the local partition")
    until(lambda: select.select([reader.stderr], [], [], 0)[0], "a word of the wait")
    check("waiting for" in reader.stderr.readline() and reader.poll() is None, "the reader waits")
    store.always = None
    check(reader.wait(60 * PATIENCE) == 0 and output.read_bytes() == local + data, "the stored partition")


def stalled_store(cluster):
    store, one = Store(), cluster.start()
    store.always = "stall"
    keeper = Keeper(one, store, "--store-timeout-s", 2)
    until(lambda: keeper.metric("store_failing"), "the keeper to notice")
    check(keeper.metric("store_failures_total") == 0, "it has noticed only when it gave up")
    store.always = None
    until(lambda: exchange(keeper.port, "GET", "/health")[0] == 200, "the keeper to recover")


def large_objects(cluster):
    store, one = Store(), cluster.start()
    store.planned.update(POST=["500", None, None, "error in 200", "cut"], PUT=[None, "denied", "throttle", "stall"])
    keeper = Keeper(one, store, "--part-mib", 5, "--store-timeout-s", int(PATIENCE))
    log = ask(one, "log", "create", "large", "--segment", "8MiB", "--local-bytes", "16MiB")["log"]
    data = append(one, log, 33)
    dropped(one, log, 8 * MIB)
    check(records(one, log) == data and not any(store.planned.values()), f"{store.planned}")
    check(any(method == "DELETE" and "uploadId" in path for method, path in store.requests), "no upload was aborted")
    check(keeper.metric("store_throttles_total") == 1, "the throttled request")


def credentials_and_endpoint(cluster):
    """A file's credentials are read again. Neither a redirect nor a proxy of the environment is followed."""
    store, other, one = Store(), Store(), cluster.start()
    path = pathlib.Path(cluster.dir, "credentials")
    path.touch(0o600)
    path.write_text(f"AWS_ACCESS_KEY_ID={KEY_ID}\nAWS_SECRET_ACCESS_KEY=wrong\n")
    keeper = Keeper(one, store, "--credentials", path, env={"http_proxy": other.url, "ALL_PROXY": other.url})
    log = tiered(one)
    append(one, log, 3)
    until(lambda: keeper.says("SignatureDoesNotMatch"), "the refusal")
    store.always = "redirect"
    path.write_text(f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n")
    until(lambda: keeper.says("redirects are not followed"), "the redirect")
    store.always = None
    dropped(one, log)
    check(not other.requests and not any("elsewhere" in path for _, path in store.requests), "another endpoint")
    shown = keeper.log.read_text() + json.dumps(one.answer()) + exchange(keeper.port, "GET", "/metrics")[2].decode()
    check(SECRET not in shown and KEY_ID not in shown, "a credential is shown")


def saved_credentials(cluster):
    """A request shows the token, which is read like the secret. The options have units."""
    store, one, path = FakeStore(), cluster.start(), pathlib.Path(cluster.dir, "credentials")

    def save(form, number, head="", encoding="utf-8"):
        values = {"AWS_ACCESS_KEY_ID": f"id{number}", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "a#b;c=="}
        path.with_suffix(".new").touch(0o600)
        path.with_suffix(".new").write_bytes((head + "".join(map(form.format, values, values.values())))
                                             .encode(encoding))
        path.with_suffix(".new").rename(path)
    for form, head, encoding, saying in (("{}={}\r\n", "", "utf-16", "UTF-16"), ("{},{}\n", "", "utf-8", "NAME=VALUE"),
                                         ("{}={}\n", "[work]\n", "utf-8", "[default]")):
        save(form, 0, head, encoding)
        done = subprocess.run([KEEPER, "--socket", one.socket, "--store", store.url, "--credentials", path], env={},
                              capture_output=True, text=True, timeout=30 * PATIENCE, check=False)
        check(done.returncode == 2 and saying in done.stderr, f"{form!r}: {done.stderr}")
    save("{}={}\n", 0)
    Keeper(one, store, "--credentials", path, "--delete-after-s", "1s", "--interval-ms", "0.02s", "--part-mib", "1G")
    for number, (head, form) in enumerate([
            ("\ufeff", "{}={}\r\n\r\n"), ("", "export {}='{}';\n"), ("", "{}={}  # it's new\n"), ("", "SET {}={}\r"),
            ("", '$Env:{} = "{}" # "new"\n'), ("", "{0}={1}\n# export {0}=old\n"),
            ("\ufeff[default] # ours\n", "{} = {} ; new\n")], 1):
        save(form, number, head)
        until(lambda: f"Credential=id{number}/" in store.last_headers.get("Authorization", ""), repr(form))
        check(store.last_headers["x-amz-security-token"] == "a#b;c==", f"{form!r}: {store.last_headers}")


def https(cluster):
    path = os.path.join(cluster.dir, "store.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", path, "-out", path,
                    "-subj", "/CN=store", "-addext", f"subjectAltName=IP:{HOST}"], capture_output=True, check=True)
    store, one = Store(path), cluster.start()
    keeper, log = Keeper(one, store), tiered(one)
    data = append(one, log, 6)
    until(lambda: keeper.says("certificate"), "the refusal of an unknown certificate")
    keeper.stop()
    check(not store.requests, "a request went to an unknown server")
    Keeper(one, store, "--store-ca", path)
    dropped(one, log)
    check(records(one, log) == data, "the records")


def full_disks(cluster):
    """TS2: no TIER frame can become durable until files are dropped."""
    store = Store()
    with disks(cluster, cluster.nodes, 100) as disk_of:
        one, store.always = cluster.start(), "down"
        for node in cluster.nodes:
            Keeper(node, store)
        log = tiered(one, "--replicas", 3)
        data = append(one, log, 16)
        for disk in disk_of.values():
            disk.fill()
        run(one, "append", "--log", log, "--timeout", "1s", data=data, code=None)
        until(lambda: len(ask(one, "health", code=None)["disk_full"]) >= 2, "full disks")
        store.always = None
        until(lambda: all(len(segment_files(node, log)) <= 8 for node in cluster.nodes), "the nodes to drop files")
        healthy(one)
        later = append(one, log, 4, "later")
        for node in cluster.nodes:
            read = records(node, log)
            check(read.startswith(data) and read.endswith(later), f"the records on node {node.id}")


def local_cluster(cluster):
    """leat cluster up gives the credentials only to the keeper, and fails if that does not start."""
    folder = pathlib.Path(cluster.dir, "local")

    def command(*words, **env):
        return subprocess.run([LEAT, "cluster", *words, "--dir", folder], env={**os.environ, **CREDENTIALS, **env},
                              capture_output=True, text=True, timeout=90 * PATIENCE, check=False)

    def has_secret(name):
        pid = (folder / f"{name}.pid").read_text().split()[0]
        return SECRET.encode() in pathlib.Path(f"/proc/{pid}/environ").read_bytes()
    with socket.create_server((HOST, 0)) as unused:
        try:
            done = command("up", "--nodes", "1", "--net", "udp", LEAT_STORE="s3://bucket")
            check(done.returncode == 1 and "--store is not valid" in done.stderr, f"{done}")
            done = command("up", LEAT_STORE=f"http://{HOST}:{unused.getsockname()[1]}/b")
            check(done.returncode == 0 and has_secret("node1.keeper") and not has_secret("node1"), f"{done}")
        finally:
            command("down", "--purge")


def settings_without_a_store(cluster):
    one = cluster.start()
    refused(one, "log", "create", "small", "--local-bytes", "20MiB", code=2, saying=["20MiB", "32MiB"])
    log = tiered(one)
    refused(one, "log", "configure", log, "--local-bytes", "1MiB", code=None, saying=["two segments"])
    run(one, "topic", "create", "table", "--partitions", 1, "--compact")
    refused(one, "topic", "configure", "table", "--local-bytes", "1GiB", code=None, saying=["compacted"])
    check(b"no leat-keeper" in run(one, "log", "configure", log, "--local-bytes", "3MiB").stderr, "the warning")
    run(one, "log", "configure", log, "--retention-age", "1d")
    refused(one, "log", "configure", log, "--local-bytes", "4MiB", "--retention-bytes", 9, code=2, saying=["2MiB"])
    data = append(one, log, 5)
    check(ask(one, "log", "info", log)["local_bytes"] == 3 * MIB and records(one, log) == data, "nothing is dropped")
    check("no leat-keeper" in doctor(one), doctor(one))
    create_topic(one, "t", "--local-bytes", "2MiB")
    refused(one, "topic", "configure", "t", "--local-bytes", "4MiB", "--retention-bytes", 9, code=2, saying=["2MiB"])
    run(one, "topic", "grow", "t", "--partitions", 2)
    check(run(one, "topic", "info", "t", "--json").stdout.count(b'"local_bytes":2097152') == 2, "an added partition")
    with socket.create_server((HOST, 0)) as unused:
        host = f"{HOST}:{unused.getsockname()[1]}"
        for words, env, saying in [(["--read-only"], {}, "need --store"),
                                   (["--store", f"http://{host}/b"], {}, "is missing"),
                                   (["--store", f"http://{host}"], CREDENTIALS, "BUCKET"),
                                   (["--store", f"http://id:{SECRET}@{host}/b"], CREDENTIALS, "without credentials")]:
            done = subprocess.run([KEEPER, "--socket", one.socket, *words], env=env, capture_output=True, text=True,
                                  timeout=30 * PATIENCE, check=False)
            check(done.returncode == 2 and saying in done.stderr and SECRET not in done.stderr,
                  f"{words}: {done.stderr}")


TESTS = [
    ("settings are checked, and nothing is dropped without a store", settings_without_a_store, settings(1)),
    ("a lost or damaged object is uploaded again before its segment is dropped", last_copy, settings(1)),
    ("uploads meet the rules of Object Lock and of Google's store", strict_stores, settings(1)),
    ("a deleted topic leaves no objects after new history ids", deletion_after_new_histories, settings(1)),
    ("a drill's keeper only reads the store, and its node gives no cut", drill, settings(1)),
    (slow("a sweep removes the notes above its log's trim"), notes_of_the_old_site, settings(1)),
    ("credentials files are read as people save them", saved_credentials, settings(1)),
    (slow("a log of ten times its local bytes outlasts its replicas and the store's faults"), whole_life,
     {**settings(), "memory": ", segment_cache: 4MiB"}),
    (slow("topic readers and backups reach stored segments"), topics_and_backups, settings(1)),
    (slow("objects are deleted late, and never by a read-only keeper"), deletion, settings(1)),
    (slow("disks that an outage has filled get room when the store returns"), full_disks, settings()),
    (slow("the store's certificate is verified"), https, settings(1)),
    (slow("stored segments expire by age"), age, settings(1)),
    (slow("a forced recovery begins a new history"), forced_recovery, settings()),
    (slow("a restored data directory begins a new history"), restored_directory, settings(1)),
    (slow("a local cluster checks its keepers' store"), local_cluster, settings(0)),
    (slow("a keeper with another store uploads nothing, and a new leader knows of lost objects"), another_store,
     settings()),
    (slow("a backup continues without the oldest objects"), backup_without_old_objects, settings(1)),
    (slow("a partition that waits for the store holds no other back"), stalled_partition, settings(1)),
    (slow("a store that stalls counts as failing after one timeout"), stalled_store, settings(1)),
    (slow("large segments are uploaded in parts"), large_objects, settings(1)),
    (slow("credentials stay secret, and only the endpoint is contacted"), credentials_and_endpoint, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
