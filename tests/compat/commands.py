# SPDX-License-Identifier: Apache-2.0
"""Runs `leat` and `leatd` command lines against three nodes and notes what a script may rely on."""
import json
import os
import shlex
import subprocess

from fixtures import leat
from cluster import LEAT, LEATD, PATIENCE, wait_for

SETTINGS = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB", "election": "[500ms, 1s]"}
STOP = "(stop the nodes)"

# The command lines that make_release.py records. Together they have every flag. The input follows
# " < ", with Python's escapes. $CONFIG, $SOCKET and $DATA are node 1's. $PEER is node 2's data directory.
LINES = [
    "leat --version", "leat --help", "leat help append", "leat log --help", "leat nonsense --json",
    "leatd --version", "leatd -V", "leatd --help", "leatd -h", "leatd", "leatd --config $CONFIG --check",
    "leatd -c $CONFIG --check", "leatd --config /dev/null", "leatd --config $CONFIG",
    "leat log create orders --segment 1MiB --arena 4MiB --largest-entry 2KiB --replicated --retention-bytes 1GiB"
    " --retention-age 24h --allow user:54321:append,everyone:read --timeout 30 --json",
    "leat log create orders --json", "leat log create bad --segment 3MiB --json",
    "leat --config $CONFIG log ls --names", "leat log ls --socket $SOCKET --json",
    "leat log configure orders --retention-bytes 2GiB --retention-age 0 --json",
    "leat log configure --log 2 --retention-age 1h", "leat log allow orders group:54322:read+trim --json",
    "leat log info orders --json", "leat log info --log orders --json", "leat log allow --log orders nobody",
    r"leat append --log orders --lines --ack replicated --in-flight 8 --timeout 30 --json < a\nb\n",
    r"leat append --log orders --batch --quiet - < c\nd\n\ne\n",
    r"leat append --log orders --batch 2 --if-offset 5 --json < f\ng\n",
    r"leat append --log orders --if-offset 0 --json < no\n",
    r"leat append --log orders --raw --size 2 --ack durable < hi\xff\xfe",
    r"leat append --log orders --length-prefix < \x01\x00\x00\x00j",
    "leat append --log orders --raw --json < " + "x" * 2049,
    "leat fence orders 3 --timeout 30 --json", "leat fence --log orders 3 --json",
    r"leat append --log orders --json < no\n", r"leat append --log orders --writer-epoch 3 --json < k\n",
    "leat append --log missing --json", "leat append --in-flight 0 --json",
    "leat tail-position orders --json", "leat tail-position --log orders --level replicated --json",
    "leat tail-position orders --ack durable",
    "leat tail --log orders --json", "leat tail --log orders --raw --from start --level durable",
    "leat tail --log orders --lines --from 7 --ack replicated", "leat tail --log orders --from end",
    "leat tail --log orders --length-prefix --from time:2000-01-01T00:00:00Z --count 2 --follow",
    "leat tail --log orders --from time:-24h --count 1",
    "leat status", "leat status --json", "leat status --log 1 --json", "leat status --watch 0.1 --log 99 --json",
    "leat session ls --log default --json", "leat counters --json --all", "leat counters",
    "leat log trim orders --position 0 --json", "leat log trim --log orders --offset 1 --json",
    "leat trim orders --keep-bytes 1MiB --json", "leat log trim orders --offset 999 --json",
    "leat amnesia accept orders --json", "leat damage accept --log orders --json",
    "leat transfer 1 --to 2 --json", "leat transfer --log 99 --json",
    "leat log rm orders --json", "leat log rm --log orders --yes --json", "leat log rm orders --yes --json",
    STOP,
    "leat status --json", "leat format --config $CONFIG --json", "leat format --config $CONFIG.new --json",
    "leat inspect $DATA --identity --logs --votes --journal --segments --frames --json", "leat inspect $DATA",
    "leat verify $DATA --json", "leat verify --log default --begin 0 --end 64 --digest --json $DATA $PEER",
    "leat verify $DATA/missing --json",
]

# Fields whose values are the same in every run. Of all others only the type is noted.
STABLE = {"error", "appended", "refused", "unknown", "first_offset", "last_offset", "data", "data_base64", "epoch",
          "done", "allowed", "equal", "name", "segment", "arena", "largest_entry", "retention_bytes", "retention_ns"}


def fields(value, path, key=""):
    """Such as 'logs[].role: str' and 'appended = 2'."""
    if isinstance(value, dict):
        return {field for name, item in value.items() for field in fields(item, f"{path}.{name}".lstrip("."), name)}
    if isinstance(value, list):
        return {f"{path}: list"} | {field for item in value for field in fields(item, f"{path}[]", key)}
    if key in STABLE:
        return {f"{path} = {json.dumps(value)}"}
    return {f"{path}: {'number' if type(value) in (int, float) else type(value).__name__}"}


def observe(node, line):
    command, _, data = line.partition(" < ")
    for name, value in (("$CONFIG", node.config), ("$SOCKET", node.socket), ("$DATA", node.data),
                        ("$PEER", node.cluster.nodes[1].data)):
        command = command.replace(name, value)
    words = shlex.split(command)
    done = subprocess.run([{"leat": LEAT, "leatd": LEATD}[words[0]], *words[1:]], capture_output=True,
                          input=data.encode().decode("unicode_escape").encode("latin-1"),
                          env={**os.environ, "LEAT_SOCKET": node.socket}, timeout=60 * PATIENCE)
    found = {f"exit code {done.returncode}"}
    if "--json" in words:
        for row in map(json.loads, done.stdout.splitlines()):
            found |= fields(row, row.get("kind", ""))
    elif words[1:2] == ["tail"] or "--names" in words:
        found.add(f"stdout {done.stdout}")
    return found


def run(cluster, lines):
    """Yields each line with what it showed. Node 1 leads logs 0 and 1, and log 1 has an open session."""
    cluster.start()
    node = cluster.nodes[0]
    with open(node.config, encoding="utf-8") as config, open(node.config + ".new", "w", encoding="utf-8") as new:
        new.write(config.read().replace(node.data, node.data + ".new"))
    for log in (0, 1):
        leat(node, "tail-position", log)
        if node.now(log)["role"] != "leader":
            leat(node, "transfer", log, "--to", 1)
    writer = subprocess.Popen([LEAT, "append", "--quiet", "--socket", node.socket], stdin=subprocess.PIPE, bufsize=0)
    cluster.helpers.append(writer)
    writer.stdin.write(b"open\n")
    wait_for(lambda: leat(node, "tail"), "the writer's record")
    for line in lines:
        if line == STOP:
            writer.communicate(timeout=60 * PATIENCE)
            cluster.level()
            cluster.verify_digests()
        yield line, set() if line == STOP else observe(node, line)
