# SPDX-License-Identifier: Apache-2.0
"""Documented limits at their exact boundaries, and documented exit codes."""
import ctypes
import json
import resource
import struct
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import folders  # noqa: F401
from cluster import BUILD, LEAT, Options, check, leat, library, run_tests, slow, wait_for

KIB, MIB = 1 << 10, 1 << 20
EINVAL, ETOOBIG, ECLOSED = -1, -3, -13
SMALL = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB"}


def objects(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def prefixed(sizes):
    """Records of these sizes, each with bytes that show a shift."""
    pattern = bytes(range(251))
    return b"".join(struct.pack("<I", size) + (pattern * (size // 251 + 1))[:size]
                    for size in sizes)


def appends(node, log, sizes, *options):
    """The records are appended and read back unchanged."""
    data = prefixed(sizes)
    result, = objects(leat(node, "append", "--log", log, "--length-prefix", "--json", *options,
                           data=data))
    check(result["appended"] == len(sizes), f"{sizes[:3]}: {result}")
    leat(node, "tail-position", log)
    back = leat(node, "tail", "--log", log, "--length-prefix", "--from", result["first_offset"])
    check(back.stdout == data, f"records of {sizes[:3]} bytes were changed")


def refuses(node, log, sizes, limit, *options):
    result, = objects(leat(node, "append", "--log", log, "--length-prefix", "--json", *options,
                           code=1, data=prefixed(sizes)))
    check((result["error"], result["appended"], result["unknown"]) == ("LEAT_ETOOBIG", 0, 0),
          f"{sizes[:3]}: {result}")
    check(str(limit) in result["text"], f"the limit is not named: {result}")


def records_and_batches(cluster):
    largest = 64 * KIB
    leader = cluster.start()
    for node in (leader, cluster.follower()):
        for options in ((), ("--batch", 1)):
            appends(node, 1, [0, largest - 8, largest - 7, largest - 1, largest], *options)
            refuses(node, 1, [largest + 1], largest, *options)
        appends(node, 1, [largest - 56, 8], "--batch", 2)
        refuses(node, 1, [largest - 56, 9], largest, "--batch", 2)
        refuses(node, 1, [largest, 0], largest, "--batch", 2)
        appends(node, 1, [16] * 1023 + [64], "--batch", 1024)
        refuses(node, 1, [16] * 1023 + [65], largest, "--batch", 1024)
        offset = objects(leat(node, "tail-position", 1, "--json"))[0]["next_offset"]
        appends(node, 1, [largest], "--batch", 1, "--if-offset", offset)
        leat(node, "append", "--length-prefix", "--batch", 1, "--if-offset", offset, code=1,
             data=prefixed([largest]))
    leat(leader, "append", "--batch", data=b"x\n" * 1024)
    check(b"1024" in leat(leader, "append", "--batch", code=1, data=b"x\n" * 1025).stderr,
          "the most records of a batch are not named")
    cluster.level()
    cluster.verify_digests()


def entries_beyond_the_default_ring(cluster):
    """The default ring has 8 MiB, and an open batch of unknown size takes a quarter of it."""
    node = cluster.start()
    appends(node, 1, [8 * MIB])
    appends(node, 1, [8 * MIB], "--batch", 1)
    appends(node, 1, [4 * MIB, 4 * MIB - 48], "--batch", 2)
    refuses(node, 1, [8 * MIB + 1], 8 * MIB)


def library_limits(cluster):
    node, lib, size = cluster.start(), library().lib, ctypes.c_size_t
    client = ctypes.c_void_p()

    def attach(**options):
        return lib.leat_attach(ctypes.byref(Options(node.socket.encode(), **options)),
                               ctypes.byref(client))

    def batch_takes(bytes_max, length):
        check(lib.leat_batch_begin(client, 1, 0, size(bytes_max)) == 0, "no batch was opened")
        error = lib.leat_batch_add(client, bytes(length), size(length))
        lib.leat_batch_abort(client)
        check(error in (0, ETOOBIG), f"leat_batch_add: {error}")
        return error == 0

    for wrong in ({"ring_bytes": 32 * KIB}, {"ring_bytes": 96 * KIB}, {"ring_bytes": 512 * MIB},
                  {"in_flight_max": 65537}):
        check(attach(**wrong) == EINVAL, f"{wrong} is accepted")
    check(attach(ring_bytes=64 * KIB, in_flight_max=65536) == 0, "the smallest ring is refused")
    try:
        whole, room = 64 * KIB - 32, ctypes.c_void_p()
        check(lib.leat_claim(client, 1, size(whole + 1), ctypes.byref(room)) == ETOOBIG,
              "a claim beyond the ring")
        check(lib.leat_claim(client, 1, size(whole), ctypes.byref(room)) == 0, "the whole ring")
        lib.leat_claim_abort(client)
        check(batch_takes(0, 16 * KIB) and not batch_takes(0, 16 * KIB + 1), "a quarter ring")
        check(batch_takes(whole, whole), "the room that a batch asks for is not given")
        check(lib.leat_batch_begin(client, 1, 1025, size(0)) == EINVAL, "1025 records")
    finally:
        lib.leat_detach(client)


def log_settings(cluster):
    node = cluster.start()
    small = ("--segment", "1MiB")
    leat(node, "log", "create", "n" * 47, *small, "--largest-entry", 1024,
         "--retention-bytes", "2MiB", "--allow", ",".join(f"user:{u}:read" for u in range(1, 5)))
    appends(node, "n" * 47, [1024], "--batch", 1)
    refuses(node, "n" * 47, [1025], 1024)
    leat(node, "log", "create", "quarter", *small, "--arena", "4MiB", "--largest-entry", 256 * KIB)
    appends(node, "quarter", [256 * KIB] * 5, "--batch", 1)
    for words, named in (
            (("n" * 48, *small), "47"), (("9lives", *small), "letter"),
            (("a", "--segment", "512KiB"), "1MiB"), (("a", "--segment", "2GiB"), "1GiB"),
            (("a", "--segment", "3MiB"), "power of two"),
            (("a", *small, "--arena", "1MiB"), "two segments"),
            (("a", *small, "--arena", "128GiB"), "64GiB"),
            (("a", *small, "--largest-entry", 1023), "1KiB"),
            (("a", *small, "--arena", "4MiB", "--largest-entry", 256 * KIB + 1), "quarter"),
            (("a", *small, "--retention-bytes", 2 * MIB - 1), "two segments"),
            (("a", *small, "--allow", ",".join(f"user:{u}:read" for u in range(1, 6))), "4")):
        said = leat(node, "log", "create", *words, code=2).stderr.decode()
        check(named in said, f"{words}: '{named}' is not in: {said}")
    said = leat(node, "log", "create", "a", *small, "--largest-entry", 256 * KIB, code=2).stderr
    most = int(said.split(b"maximum of ")[1].split()[0])
    leat(node, "log", "create", "a", *small, "--largest-entry", most + 1, code=2)
    leat(node, "log", "create", "a", *small, "--largest-entry", most)
    appends(node, "a", [most] * 6)
    leat(node, "log", "configure", "a", "--retention-bytes", 2 * MIB - 1, code=2)
    leat(node, "log", "configure", "a", "--retention-bytes", 2 * MIB)


def option_ranges(cluster):
    node = cluster.start()
    for option, low, high in (("--in-flight", 1, 65536), ("--batch", 1, 1024),
                              ("--size", 1, 256 * MIB)):
        for value, code in ((low - 1, 2), (low, 0), (high, 0), (high + 1, 2)):
            leat(node, "append", "--raw", option, value, code=code, data=b"x")
    for epoch, code in ((0, 2), (1, 0), (1, 1), (2**64 - 1, 2), (2**32 - 1, 0), (2**64 - 2, 0)):
        leat(node, "fence", 1, epoch, code=code)
    for epoch, code in ((2**32 - 1, 1), (2**64 - 3, 1), (2**64 - 2, 0), (2**64, 2)):
        leat(node, "append", "--writer-epoch", epoch, code=code, data=b"x\n")


def resuming_below_the_start(cluster):
    node = cluster.start()
    leat(node, "append", "--raw", "--size", 1000, data=bytes(4_000_000))
    leat(node, "log", "trim", 1, "--position", 2 * MIB)
    wait_for(lambda: node.now()["base"] == 2 * MIB, "the trim")
    first = objects(leat(node, "tail", "--count", 1, "--json"))[0]["offset"]
    check(first > 0, "nothing was trimmed")
    for start in ("start", first):
        done = leat(node, "tail", "--from", start, "--count", 1, "--json")
        check([o["offset"] for o in objects(done)] == [first] and not done.stderr, f"{done}")
    for start in (0, first - 1, "time:0"):
        for follow in ((), ("--follow",)):
            done = leat(node, "tail", "--from", start, "--count", 1, "--json", *follow, code=1)
            record, error = objects(done)
            check(record["offset"] == first and error["error"] == "LEAT_ETRIMMED", f"{error}")
            check(f"offset {first}".encode() in done.stderr, f"{done.stderr}")
    for start, code in ((first, 0), (first - 1, 1)):  # the reader of the pipe goes away
        with subprocess.Popen([LEAT, "tail", "--socket", node.socket, "--from", str(start)],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as tail:
            tail.stdout.read(1)
        check(tail.returncode == code, f"from {start} into a closed pipe: {tail.returncode}")


def exit_codes(cluster):
    leader = cluster.start()
    commands = (("append",), ("tail",), ("tail-position", 7), ("fence", 7, 1), ("log", "info", 7),
                ("log", "configure", 7, "--retention-age", "1h"), ("log", "allow", 7, "nobody"),
                ("log", "trim", 7, "--position", 0), ("log", "rm", 7, "--yes"), ("transfer", 7),
                ("session", "ls", 7), ("amnesia", "accept", 7), ("damage", "accept", 7))
    commands = [(*words, "--log", 7) if len(words) == 1 else words for words in commands]

    def all_end(node, code, error, *more):
        for words in commands:
            done = leat(node, *words, "--json", *more, code=code, data=b"x\n")
            check(objects(done)[-1]["error"] == error, f"{words}: {done.stdout}")
            check(done.stderr.startswith(b"leat: ") and done.stderr.count(b"\n") == 1,
                  f"{words}: {done.stderr}")

    all_end(leader, 1, "LEAT_ENOLOG")
    all_end(leader, 2, "LEAT_EINVAL", "--no-such-option")
    others = [node for node in cluster.nodes if node is not leader]
    for node in others:
        node.kill()
    leat(leader, "append", "--timeout", "0.1", code=4, data=b"x\n")
    leat(leader, "fence", 1, 5, "--timeout", "0.1", code=4)
    leat(leader, "log", "create", "late", "--timeout", "0.1", code=4)
    commands = commands[4:]  # the first four wait two seconds each for the node to start
    all_end(others[0], 3, "LEAT_ENONODE")


def a_full_node(cluster):
    node, native, clients = cluster.start(), ctypes.CDLL(f"{BUILD}/client/libleat.so.0"), []
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    why = ctypes.create_string_buffer(256)

    def attach(seconds=60):
        options, client = Options(node.socket.encode(), 64 * KIB, 64, seconds * 10 ** 9), ctypes.c_void_p()
        options.reserved[:2] = ctypes.addressof(why), len(why)
        if (rc := native.leat_attach(ctypes.byref(options), ctypes.byref(client))) == 0:
            clients.append(client)
        return rc

    def refusals():
        return node.answer()["control"]["refused_full"]
    leat(node, "service", "create", "s", "--segment", "4MiB")
    check([attach() for _ in range(256)] + [attach(2)] == [0] * 256 + [ECLOSED], f"{len(clients)} have attached")
    check(b"limit of 256 clients" in why.value, f"the reason: {why.value}")
    leat(node, "status")
    for code, *words in (1, "health"), (3, "append"), (1, "service", "call", "s", "a", "--timeout", "2"):
        done = leat(node, *words, code=code)
        check(b"limit of 256 clients" in done.stdout + done.stderr, f"{words}: {done}")
    with ThreadPoolExecutor() as pool:
        before, waiting = refusals(), pool.submit(attach)
        wait_for(lambda: refusals() > before, "the node to refuse the next client")
        native.leat_detach(clients.pop())
        check(waiting.result() == 0, f"it did not wait for the free place: {why.value}")
    for client in clients:
        native.leat_detach(client)


sys.exit(run_tests([
    ("records and batches at the largest entry", records_and_batches, SMALL),
    (slow("entries beyond the default ring"), entries_beyond_the_default_ring,
     {"count": 1, "segment": "32MiB", "arena": "128MiB", "window": "32MiB",
      "largest_entry": "8MiB"}),
    ("the library's limits", library_limits, {"count": 1, **SMALL}),
    ("a full node answers, and refuses with the reason", a_full_node, {"count": 1, "window": "4MiB"}),
    ("a log's settings", log_settings, {"count": 1}),
    (slow("ranges of options"), option_ranges, {"count": 1, **SMALL}),
    ("resuming below the start fails", resuming_below_the_start, {"count": 1, **SMALL}),
    ("exit codes", exit_codes, SMALL),
]))
