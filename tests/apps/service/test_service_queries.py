# SPDX-License-Identifier: Apache-2.0
"""Queries on real nodes. tests/service_sim has their faults, and tests/bindings each language."""
import json
import os
import re
from pathlib import Path

from rig import WAIT_MS, Service, as_user, ask, check, main, nodes, python_binding, run, same, until
from cluster import skip_unless_root

QUERIES = 20_000
USER = 4001


def ends(service):
    """In bytes, so that a frame without a record counts too. NAME.ctl has only the processes' reports."""
    return [ask(service.node, "tail-position", f"{service.name}.{log}.0")["position"] for log in ("in", "out", "snap")]


def channel_bytes(driver):
    ranges = re.findall(r"^(\w+)-(\w+) .*leat-channel", Path(f"/proc/{driver.process.pid}/maps").read_text(), re.M)
    return sum(int(end, 16) - int(begin, 16) for begin, end in ranges)


def queries_append_nothing(cluster):
    service = Service(cluster)
    service.serve()
    service.append(b"add 7")
    service.has_totals([7])
    before = ends(service)
    asker = service.caller(options=["queries"])
    same(asker("queries", QUERIES, "offer", "total"), ["7"] * QUERIES, "the answers")
    same(len(asker("queries", 3, "offer", "echo", "x" * 1_000_000)), 3, "the large answers")
    asker.fails("EREJECTED", "query", "crash")
    same(service.query("total"), "7", "the tool's answer")
    check(0 < channel_bytes(asker) <= 256 << 10, f"the caller shares {channel_bytes(asker)} bytes")
    asker.finish()
    same(ends(service), before, "the logs' ends")


def a_standby_answers_with_every_call(cluster):
    service = Service(cluster)
    first, second, third = cluster.nodes
    service.serve(first)
    writer = service.caller(first, direct=True)
    writer("call", "add 1")
    standby, reader = service.serve(second), service.caller(second)
    for total in range(2, 50):
        same(writer("call", "add 1") + reader("query", "total"), [str(total)] * 2, "the reply and the answer")
    service.caller(third, options=["queries"]).refuses("ENOPROCESS", "query", "total", saying="no process")
    with standby.paused():
        reader.send("query", "total")
        standby.process.kill()
    same(reader.receive()[:3], ["error", "LEAT_ENOPROCESS", "no"], "a query whose process is killed")
    same(reader("call", "add 1"), ["50"], "the session after that")


def the_tool_explains_each_failure(cluster):
    service = Service(cluster)

    def fails(code, saying, *words):
        done = run(service.node, "service", *words, code=code)
        check(saying in done.stderr.decode(), f"{words}: {done.stderr}")
    fails(1, "no process of the service takes queries", "query", service.name, "total")
    old = service.serve(fault="unasked")
    fails(1, "has no query handler", "query", service.name, "total")
    process = service.serve()  # the node's two processes take turns, and a caller tries both
    same([service.query("who") for _ in range(4)], [str(os.getuid())] * 4, "the answers beside an old build")
    old("stop")
    done = run(service.node, "service", "query", service.name, "--json", data=b"total\necho \xff\n")
    same(list(map(json.loads, done.stdout.splitlines())), [{"reply": "0"}, {"reply_base64": "/w=="}], "the JSON")
    for verb in "call", "query":
        typed = "\ufeffecho a\r\necho b\rc \r\necho d"
        same(run(service.node, "service", verb, service.name, data=typed.encode()).stdout, b"a\nb\rc \nd\n", verb)
        same(run(service.node, "service", verb, service.name, "--raw", data=b"echo a\r\n").stdout, b"a\r\n", "--raw")
        said = run(service.node, "service", verb, service.name, data="total\r\n".encode("utf-16"), code=1).stderr
        check(b"is UTF-16" in said and b"was rejected" not in said, said)
        said = run(service.node, "service", verb, service.name, data=b"total\rtotal\r", code=1).stderr
        check(b"end with CR" in said, said)
    fails(1, "the query was rejected: unknown verb", "query", service.name, "nonsense")
    fails(1, "the answer has more than", "query", service.name, "zeros 2000000")
    said = run(service.node, "service", "call", service.name, data=b"x" * (2 ** 20 - 47), code=1).stderr
    check(b"was not sent: the limit is 1 MiB less 48 bytes" in said, said)
    fails(4, "too large: the limit is 1 MiB less 256 bytes", "call", service.name, "zeros 2000000")
    service.caller(options=["queries"]).refuses("ETOOBIG", "query", "zeros 2000000", saying="1 MiB less 256 bytes")
    fails(2, "need --gateways", "call", service.name, "a", "--user", "ann")
    fails(2, "--password-file", "query", service.name, "a", "--gateways", "127.0.0.1:1", "--user", "ann")
    with process.paused():
        fails(1, "no answer came in time", "query", service.name, "total", "--timeout", "1s")
    same(service.query("total"), "0", "the answer after a late one")


def a_query_needs_the_right_to_call_and_has_its_uid(cluster):
    skip_unless_root()
    os.chmod(cluster.dir, 0o777)
    service = Service(cluster)
    service.serve()
    leat = python_binding()

    def answer():
        try:
            with leat.attach(service.node.socket, timeout=WAIT_MS / 1000) as client:
                return client.service(service.name, queries_only=True).query(b"who").decode()
        except leat.Error as error:
            return error.name
    service.do("allow", f"user:{USER}:read")
    as_user(USER, lambda: same(answer(), "LEAT_EACCESS", "a reader's query"))
    service.do("allow", f"user:{USER}:call")
    as_user(USER, lambda: until(lambda: answer() == str(USER), "the caller's uid"))


if __name__ == "__main__":
    main((queries_append_nothing, nodes(1)), (a_standby_answers_with_every_call, nodes()),
         (the_tool_explains_each_failure, nodes(1)),
         (a_query_needs_the_right_to_call_and_has_its_uid, nodes(1, more=f"clients: {{uids: [{USER}]}}\n")))
