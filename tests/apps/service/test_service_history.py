# SPDX-License-Identifier: Apache-2.0
"""leat service history, and replay --history."""
import json
import os
import re
import struct

from mixed_runs import GATEWAY, OPEN_REMOTE, MixedRuns
from rig import (CALL, KEEPALIVE, PATIENCE, Service, as_user, check, library_environment, main, nodes, program,
                 run, same, until)
from members import on_terminal, spawn
from tap import slow

OTHER = 4242
HOSTILE = "é\x1b[2J\x9b\r\n9 \" -> \"x\\"


def history(service, *words):
    done = run(service.node, "service", "history", service.name, "--json", *words)
    return list(map(json.loads, done.stdout.splitlines()))


def replayed(service, *words, code=0):
    """The commands, and the summary."""
    enter = ["env", f"LD_LIBRARY_PATH={library_environment()['LD_LIBRARY_PATH']}", "sh", "-c",
             f'exec "$@" -- {program("c")} {service.name} 1', "sh"]
    done = run(service.node, "service", "replay", service.name, "--json", "--history", *words, code=code, enter=enter)
    *rows, summary = map(json.loads, done.stdout.splitlines())
    return rows, summary


def brief(rows):
    return [(row["command"], row["outcome"], row.get("reply")) for row in rows]


def it_filters(service, rows):
    offsets = [row["offset"] for row in rows]
    for words, places in ((("--rejected",), [1]), (("--match", "add"), [0, 2, 4]), (("--match", "no way"), [1]),
                          (("--session", rows[0]["session"]), [0, 1]), (("--user", "root"), [0, 1, 2, 3]),
                          (("--user", 4001), []), (("-n", 2), [4, 5]), (("-n", 0), []), (("-n", 99), range(6)),
                          (("-n", 1, "--match", "add", "--to", offsets[3]), [2]), (("--from", "end"), []),
                          (("--from", offsets[1], "--count", 2), [1, 2]), (("--from", offsets[3]), [3, 4, 5]),
                          (("--from", f"time:{rows[1]['time_ns']}", "--to", f"time:{rows[2]['time_ns']}"), [1, 2])):
        same(history(service, *words), [rows[place] for place in places], f"the commands with {words}")
    for words, saying in ((("--user", "no one"), "expected a uid"), (("--from", -3), "expected start, end"),
                          (("--from", 5, "--to", 4), "behind --from"), (("--from", 10 ** 6), "beyond the end"),
                          (("-f", "--to", 4), "at most one")):
        service.refuses("history", *words, saying=saying)
    service.refuses("replay", "--rejected", "true", saying="need --history")


def it_keeps_a_callers_bytes_in_their_line(service):
    service.call("echo " + HOSTILE)
    words = "service", "history", service.name, "-n", 1
    shown = 'é\\x1b[2J\\xc2\\x9b\\r\\n9 \\" -> \\"x\\\\'
    ending = re.escape(f'"echo {shown}" -> "{shown}"')
    for text in on_terminal(*words, "--socket", service.node.socket), run(service.node, *words).stdout:
        heading, line = text.decode().splitlines()
        check(heading.split()[:5] == ["OFFSET", "TIME", "UID", "SESSION", "OUTCOME"] and
              re.fullmatch(r" *\d+  \S+T\S+\.\d{6}Z +0 +\d+  reply +" + ending, line), f"the line: {line!r}")
    line = on_terminal(*words, "--json", "--socket", service.node.socket).decode()
    check(json.loads(line)["reply"] == HOSTILE and line[:-1].isprintable(), f"the object: {line!r}")


def it_lists_calls_and_replay_adds_direct_replies(cluster):
    service = Service(cluster)
    service.serve()
    logged, direct = service.caller(), service.caller(direct=True)
    logged("call", "add 5")
    logged.answer("call", "reject no way")
    service.append(kind=KEEPALIVE, session=logged.session, number=2)
    direct("call", "add 1")
    direct.answer("call", "reject unseen")
    service.append(b"add 2", key=b"k")
    service.append(b"emit \xff")
    rows = until(lambda: (rows := history(service))[-1]["outcome"] != "pending" and rows, "the last outcome")
    same(brief(rows[:5]), [("add 5", "reply", "5"), ("reject no way", "rejection", "no way"), ("add 1", "direct", None),
                           ("reject unseen", "direct", None), ("add 2", "reply", "8")], "the commands")
    times = {record.offset: record.time_ns for record in service.records("in")}
    same([(row["uid"], row["session"], row["time_ns"]) for row in rows],
         [(uid, session, times[row["offset"]]) for row, (uid, session) in
          zip(rows, [(0, logged.session)] * 2 + [(0, direct.session)] * 2 + [(None, 0)] * 2)], "the callers")
    same((rows[4]["key"], rows[5]["command_base64"], rows[5]["outcome"]), ("k", "ZW1pdCD/", "none"), "plain records")
    it_filters(service, rows)
    rows[2] |= {"outcome": "reply", "reply": "6"}
    rows[3] |= {"outcome": "rejection", "reply": "unseen"}
    found, summary = replayed(service)
    same((found, summary["replayed_commands"]), (rows, 6), "the replay")
    same(replayed(service, "--rejected", "--from", rows[2]["offset"])[0], [rows[3]], "a direct rejection")
    same(replayed(service, "--to", rows[4]["offset"], "-n", 3, "--count", 2)[0], rows[2:4], "what led to a command")
    same([replayed(service, *words)[0] for words in (("-n", 0), ("-n", 99))], [[], rows], "none, and more than all")
    check("replayed 6 commands" in service.replay(), "the replay's count")

    follower = spawn(service.node, "service", "history", service.name, "--json", "-f", "-n", 1, "--count", 2)
    same(json.loads(follower.stdout.readline()), rows[5], "the follower's first line")
    logged("call", "echo new")
    same(brief([json.loads(follower.communicate(timeout=60 * PATIENCE)[0])]), [("echo new", "reply", "new")],
         "its next one")
    it_keeps_a_callers_bytes_in_their_line(service)


def it_tells_calls_that_got_no_reply(cluster):
    service = Service(cluster)
    service.serve()
    logged, direct = service.caller(), service.caller(direct=True)
    direct("call", "echo")
    service.append(b"again", kind=CALL, session=direct.session, number=1)
    service.append(b"lost", kind=CALL, session=77, number=1)
    logged.answer("call", f"zeros {1 << 20}")
    service.append(b"echo late", kind=CALL, session=logged.session, number=2, deadline_ns=1)
    service.append(b"crash")
    same([row["outcome"] for row in history(service)[-5:]], ["ignored", "ignored", "too-big", "rejection", "pending"],
         "the rarer outcomes")
    same([row["outcome"] for row in replayed(service, code=1)[0][-2:]], ["too-big", "rejection"], "those of a replay")
    follower = spawn(service.node, "service", "history", service.name, "--json", "-f", "--match", "again")
    same(json.loads(follower.stdout.readline())["outcome"], "ignored", "the follower's line")
    service.do("rm", "--yes", "--force")
    check("was removed" in follower.communicate(timeout=60 * PATIENCE)[1] and follower.returncode == 1, "its end")


def a_remote_caller_has_its_own_uid(cluster):
    service = Service(cluster)
    service.serve()
    with MixedRuns(service, 1000) as runs:
        for _ in range(6):
            runs.call_each(b"echo a")
    session, user = next(iter(runs.users.items()))

    def claim():
        service.append(struct.pack("<QQII", GATEWAY, 0, 0, 1), kind=OPEN_REMOTE, session=session)
        service.append(b"forged", kind=CALL, session=session, number=7)
    if os.geteuid() == 0:
        os.chmod(cluster.dir, 0o755)
        service.do("allow", "everyone:call")
        as_user(OTHER, claim)
        service.call("echo")
        same([(row["uid"], row["outcome"]) for row in history(service, "--match", "forged")], [(OTHER, "ignored")],
             "another user's record")
    for rows, count in (history(service, "--match", "echo a"), 6000), (history(service, "--from", 6500), 500):
        same(sum(runs.users.get(row["session"]) == row["uid"] and row.get("reply") == "a" for row in rows), count,
             "the calls with the right uid")
    same(replayed(service, "--user", user)[0], history(service, "--user", user), "one user's calls")
    same(len(history(service, "--user", user, "-n", 5)), 5, "the last of them")


def void_output_is_no_reply(cluster):
    service = Service(cluster)
    service.void_output()
    service.serve()
    until(lambda: [row["outcome"] for row in history(service)] == ["reply", "none"], "the new output")
    reply = [output.value for output in service.outputs() if output.value.isdigit()][-1]
    same([history(service, *words)[0]["reply"] for words in ((), ("--from", history(service)[0]["offset"]))],
         [reply] * 2, "the reply that counts")


def a_snapshot_names_the_user_of_a_trimmed_opening(cluster):
    service = Service(cluster, "--output-retention-bytes", "8MiB")
    service.serve()
    with MixedRuns(service, 1) as runs:
        for _ in range(2):
            for _ in range(12):
                service.append(b"echo " + bytes(900_000))
            service.snapshot()
            runs.call_each(b"echo a")
    run(service.node, "log", "trim", f"{service.name}.in.0", "--keep-bytes", "1MiB", "--force", code=None)
    until(lambda: service.first_offset() > 0, "the trim")
    outcomes = until(lambda: (rows := history(service, "--match", "echo a"))[0]["outcome"] == "gone" and rows,
                     "the trim of the output")
    same([(row["uid"], row["outcome"]) for row in outcomes], [(1000, "gone"), (1000, "reply")], "the calls")


if __name__ == "__main__":
    main(*((test, nodes(1, more=f"clients: {{uids: [{OTHER}]}}\n")) for test in (
        it_lists_calls_and_replay_adds_direct_replies, slow(it_tells_calls_that_got_no_reply),
        slow(a_remote_caller_has_its_own_uid), slow(void_output_is_no_reply),
        slow(a_snapshot_names_the_user_of_a_trimmed_opening))))
