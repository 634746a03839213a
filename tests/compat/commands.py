# SPDX-License-Identifier: Apache-2.0
"""Runs `leat` and `leatd` command lines against three nodes and notes what a script may rely on."""
import json
import os
import re
import shlex
import subprocess

from fixtures import leat
from cluster import LEAT, LEATD, PATIENCE, check, wait_for

SETTINGS = {"segment": "1MiB", "arena": "2MiB", "window": "512KiB", "largest_entry": "64KiB", "election": "[500ms, 1s]"}
STOP = "(stop the nodes)"
SERVE = "(serve the service tally)"
OPEN = "(open a session of tally)"
STEPS = STOP, SERVE, OPEN

# A service needs a larger window than SETTINGS has, so these run on the cluster in $DIR/local.
SERVICE_LINES = [
    "leat service create tally --replicas 1 --segment 4MiB --arena 16MiB --retention-bytes 1GiB --retention-age 30d"
    " --snapshot-bytes 8MiB --output-retention-bytes 1GiB --output-retention-age 30d --size-limit 4GiB"
    " --allow user:54321:call --timeout 60 --json",
    "leat service configure tally --retention-age 0 --size-limit 0 --snapshot-age 1d --json",
    "leat service allow tally everyone:read user:54321:serve user:54322:invoke --json",
    SERVE,
    "leat service call tally 'add 5' --timeout 60 --json", "leat service call tally --raw < add 1",
    "leat service query tally total --timeout 60 --json", "leat service query tally --raw < echo a",
    "leat service query tally nonsense --json", "leat service events tally --from start --follow --count 2 --json",
    "leat service events tally --from end -f --count 0",
    "leat service events tally --bookmark $DIR/events.place --count 1 --json",
    "leat service history tally --from start --match 'add 5' --follow --count 1 --json",
    "leat service history tally --to 999 --user 54321 --session 1 --rejected --last 1 --json",
    "leat service history tally -n 1",
    "leat service call tally 'add 2' --gateways $GATEWAY --timeout 60 --json",
    "leat service query tally total --gateways $GATEWAY --timeout 60 --json",
    r"leat service call tally a --gateways $GATEWAY --user nobody --password-file /dev/stdin --json < wrong\n",
    "leat service query tally total --gateways $GATEWAY --tls --ca-file $DIR/certs/ca.crt --timeout 1 --json",
    "leat top --listen $GATEWAY",
    OPEN,
    "leat service sessions tally --timeout 60 --json", "leat service close tally $SESSION --timeout 60 --json",
    "leat service snapshot tally --force --json",
    "leat service snapshot tally --timeout 60 --json", "leat service upgrade tally 2 --force --timeout 60 --json",
    "leat service ls --json", "leat service ls --names", "leat service info tally --json",
    "leat service skip tally 999 --json", "leat service discard tally 999 --json",
    "leat service skip tally 999 --timer 1 --json", "leat service skip tally 999 --session 1 --json",
    "leat service skip tally 999 --command --json",
    "leat service resume tally --accept-loss --json", "leat service replay tally --json -- $TALLY tally 2",
    "leat service replay tally --from-snapshot 999 --json -- $TALLY tally 2",
    "leat service replay tally --history --from start --to 999 --match 'add 5' --count 1 --json -- $TALLY tally 2",
    "leat service replay tally --history --user 54321 --session 1 --rejected -n 1 --json -- $TALLY tally 2",
    "leat backup $DIR/tally --service tally --max-pause 2s --json",
    "leat service replay tally --backup $DIR/missing --json -- $TALLY tally 2", "leat service rm tally --yes --json",
    "leat restore $DIR/tally --service tally --run 1 --arena 16MiB --json", "leat service rm tally --yes",
]
# A server and a follower would run until they are stopped, so these get an address that is in use.
STANDBY_LINES = [
    "leat cluster up --dir $DIR/site --nodes 1 --net udp --standby --timeout 60 --json",
    "leat cluster status --dir $DIR/site --json",
    "leat standby serve --config $DIR/site/node1.yaml --allow 101:1,102 --listen $GATEWAY --pause 10ms --max-pause 1s"
    " --metrics $GATEWAY --json",
    "leat standby follow --config $DIR/site/node101.yaml --from $GATEWAY --dir $DIR/second --interval 1s"
    " --listen $GATEWAY --allow 102 --metrics $GATEWAY --json",
    "leat standby status --config $DIR/site/node101.yaml --wait --timeout 50 --json",
    "leat standby status --config $DIR/site/node101.yaml --dir $DIR/missing --json",
    "leat top --config $DIR/site/node1.yaml --standby $GATEWAY --interval 0.1 --json",
    "leat standby promote --config $DIR/site/node101.yaml --drill $DIR/drill --json",
    "leat standby promote --config $DIR/site/node101.yaml --main-is-off --dir $DIR/missing --json",
    "leat cluster down --dir $DIR/site --json",
    "leat standby promote --config $DIR/site/node101.yaml --main-is-off --json",
    "leat recover --config $DIR/site/node101.yaml --lost 1 --yes --json", "leat cluster down --dir $DIR/site --purge",
]
# The command lines that make_release.py records. Together they have every flag. The input follows
# " < ", with Python's escapes. $CONFIG, $SOCKET and $DATA are node 1's. $PEER is node 2's data directory,
# and $DIR one for any files. $TALLY is the release's test service. $GATEWAY is the address of leat-grpc in
# $DIR/local, and $SESSION an open session there.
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
    "leat tail orders --bookmark $DIR/place --count 2", "leat tail orders --bookmark $DIR/place --count 1 --json",
    "leat status", "leat status --json", "leat status --log 1 --json", "leat status --watch 0.1 --log 99 --json",
    "leat session ls --log default --json", "leat counters --json --all", "leat counters",
    "leat log trim orders --position 0 --json", "leat log trim --log orders --offset 1 --json",
    "leat trim orders --keep-bytes 1MiB --json", "leat log trim orders --offset 999 --json",
    "leat amnesia accept orders --json", "leat damage accept --log orders --json",
    "leat transfer 1 --to 2 --json", "leat transfer --log 99 --json",
    "leat log rm orders --json", "leat log rm --log orders --yes --json", "leat log rm orders --yes --json",
    "leat health --json", "leat node ls --json", "leat node upgrade --json", "leat doctor --help",
    "leat log create placed --replicas 3 --segment 1MiB --json", "leat log move placed --to 1,2,3 --timeout 30 --json",
    "leat log move placed --from 1 --to 9 --no-wait --json", "leat log move placed --cancel --json",
    "leat fence placed 18446744073709551614 --json", "leat log rm placed --force --json",
    "leat node drain 3 --timeout 30 --json", "leat node drain 3 --end --no-wait --json",
    "leat node add 10.77.0.9:7400 --rack r1 --id 9 --json", "leat node cancel 9 --json",
    "leat node replace 8 10.77.0.10 --rack r1 --id 10 --json", "leat node remove 8 --no-wait --timeout 30 --json",
    "leat node wait --timeout 30 --json",
    "leat topic create events --partitions 2 --replicas 3 --segment 1MiB --arena 2MiB --largest-entry 2KiB --replicated"
    " --retention-bytes 1GiB --retention-age 24h --allow everyone:read --timeout 30 --json",
    "leat topic configure events --retention-bytes 2GiB --retention-age 336h --json",
    "leat topic allow events user:54321:append --json", "leat topic ls --json", "leat topic ls --names",
    r"leat append --topic events --key ann --header a=1 --header b=2 --json < one\ntwo\n",
    r"leat append --topic events --key-separator : --json < ann:three\n", "leat topic info events --json",
    "leat tail --topic events --json", "leat tail --topic events --key-separator =",
    "leat tail --topic events --consumer billing --count 2", "leat tail --topic events --consumer billing",
    "leat consumer ls billing --topic events --partitions --json", "leat consumer ls --log default --json",
    "leat log create ledger --segment 1MiB",
    r"leat txn --if-offset ledger=0 --timeout 30 --json < default\tdebit\nledger\tcredit\n",
    r"leat txn --if-offset ledger=0 --json < default\tno\nledger\tno\n", r"leat txn --quiet - < ledger\tmore\n",
    "leat txn ls --json", "leat tail ledger --last 1", "leat tail ledger -n 2 --json",
    "leat session close default 00000000-0000-4000-8000-000000000000 --json",
    "leat backup $DIR/backup --log ledger --json", "leat backup --verify $DIR/backup --log ledger --json",
    "leat backup $DIR/locked --key-file $DIR/missing --json", "leat log rm ledger -y",
    "leat restore $DIR/backup --log ledger --until 2100-01-01T00:00:00Z --replicas 3 --no-retention --json",
    "leat tail ledger", "leat consumer rm billing --topic events --json", "leat topic rm events --yes --json",
    "leat log create rare --sparse --segment 1MiB --json", "leat log move rare --unpin --json",
    "leat log configure rare --retention-age 1h --force --json", "leat log trim rare --offset 0 --force --json",
    "leat log new-history rare --json", "leat log create stored --segment 1MiB --local-bytes 8MiB --json",
    "leat topic create archive --partitions 1 --segment 1MiB --local-bytes 8MiB --json",
    "leat topic create prices --partitions 1 --segment 1MiB --compact --compact-lag 0 --tombstone-age 1d --json",
    r"leat append --topic prices --key-separator : --null - --create-time 2027-01-01T00:00:00Z --json"
    r" < tea:1\ntea:2\nrice:-\n",
    "leat tail --topic prices --group shop --lease 5s --key-separator = --null gone",
    "leat group ls shop --topic prices --partitions --json", "leat group reset shop --topic prices --to start --json",
    "leat topic compact prices --accept-loss --memory 1MiB --rate 0 --timeout 30 --quiet --json",
    "leat tail --topic prices --json", "leat group rm shop --topic prices --force --json",
    "leat topic create clicks --partitions 1 --segment 1MiB",
    "leat topic grow clicks --partitions 2 --timeout 30 --json",
    "leat backup $DIR/clicks --topic clicks --json", "leat topic rm clicks --yes",
    "leat restore $DIR/clicks --topic clicks --json", "leat backup $DIR/shop --database shop --json",
    "leat restore $DIR/clicks --database shop --json", "leat verify --transactions --json",
    "leat topic create quotes --partitions 1 --segment 1MiB --compact --compact-within 1d --json",
    "leat node add 10.77.0.11:7400 --client --id 11 --json",
    "leat node upgrade --json", "leat top --interval 0.1 --json",
    "leat node cancel 11", "leat doctor --link 99 --seconds 0.1 --timeout 30 --config $CONFIG --json",
    "leat cert init --config $CONFIG --dir $DIR/certs --json",
    "leat cert issue 1 2 --dir $DIR/certs --ca $DIR/certs/ca.crt --ca-key $DIR/certs/ca.key --serial 7"
    " --config $CONFIG --json",
    "leat cert ls --dir $DIR/certs --json", "leat cert ls --json", "leat cert revoke 2 --serial 7 --json",
    "leat config init --hosts 10.77.0.1,10.77.0.2,10.77.0.3 --dir $DIR/hosts --net af_packet --interface eth9"
    " --racks a,b,c --mtu 9000 --cores 2,3 --data-dir /srv/leat --metrics :9400 --no-encrypt",
    "leat cluster up --dir $DIR/local --nodes 1 --net udp --grpc --grpc-port 0 --timeout 60 --json",
    "leat cluster status --dir $DIR/local --json",
    *(re.sub("^leat ", "leat --config $DIR/local/node1.yaml ", line) for line in SERVICE_LINES),
    *STANDBY_LINES,
    "leat cluster stop 1 --dir $DIR/local --json", "leat cluster start 1 --dir $DIR/local --timeout 60 --json",
    "leat cluster add --rack r2 --dir $DIR/local --timeout 60 --json",
    "leat --config $DIR/local/node1.yaml node prefer --rack r2 --json",
    "leat --config $DIR/local/node1.yaml node prefer --rack r2 --end --json",
    "leat cluster replace 2 --rack r2 --dir $DIR/local --timeout 60 --json",
    "leat cluster remove 3 --dir $DIR/local --timeout 60 --json --fewer-replicas",
    "leat cluster add --client --dir $DIR/local --timeout 60 --json", "leat cluster kill 1 --dir $DIR/local --json",
    "leat cluster down --dir $DIR/local --purge --json", "leat lock --help",
    "leat cluster up --dir $DIR/later --no-start --net udp --replicated --encrypt --sql --sql-port 13306 --kv"
    " --kv-port 16379 --kafka --kafka-port 19092 --json",
    "leat cluster down --dir $DIR/later --purge",
    STOP,
    "leat health --strict --json",  # on running nodes, its exit code would depend on the host's load
    "leat status --json", "leat format --config $CONFIG --json",
    "leat format --config $CONFIG.new --json",
    "leat inspect $DATA --identity --logs --votes --journal --segments --frames --json", "leat inspect $DATA",
    "leat verify $DATA --json", "leat verify --log default --begin 0 --end 64 --digest --json $DATA $PEER",
    "leat verify $DATA/missing --json", "leat format --config $CONFIG.new --join nonsense --json",
    "leat replica export default $DATA --from 1 --length-prefix", "leat replica rebuild default $DATA --json",
    "leat recover --config $CONFIG --report $DIR/report", "leat recover --config $CONFIG --lost 2,3 --dry-run --json",
    "leat recover --config $CONFIG --lost 2,3 --yes --json",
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
    if key in STABLE and not (key == "equal" and type(value) is int):  # a replay also counts keep-alives
        if isinstance(value, float) and value.is_integer():  # release 0.2.0 prints long integers with an exponent
            value = int(value)
        return {f"{path} = {json.dumps(value)}"}
    return {f"{path}: {'number' if type(value) in (int, float) else type(value).__name__}"}


def local_node(cluster):
    return json.loads(subprocess.check_output([LEAT, "cluster", "status", "--dir", f"{cluster.dir}/local",
                                               "--json"]))["nodes"][0]


def local_sessions(cluster):
    return json.loads(subprocess.check_output([LEAT, "service", "sessions", "tally", "--json", "--socket",
                                               local_node(cluster)["socket"]]))["sessions"]


def observe(node, line):
    command, _, data = line.partition(" < ")
    if "$GATEWAY" in command:
        command = command.replace("$GATEWAY", local_node(node.cluster)["grpc"])
    if "$SESSION" in command:
        command = command.replace("$SESSION", str(local_sessions(node.cluster)[-1]["session"]))
    for name, value in (("$CONFIG", node.config), ("$SOCKET", node.socket), ("$DATA", node.data),
                        ("$PEER", node.cluster.nodes[1].data), ("$DIR", node.cluster.dir)):
        command = command.replace(name, value)
    words = shlex.split(command)
    done = subprocess.run([{"leat": LEAT, "leatd": LEATD}[words[0]], *words[1:]], capture_output=True,
                          input=data.encode().decode("unicode_escape").encode("latin-1"),
                          env={**os.environ, "LEAT_SOCKET": node.socket}, timeout=60 * PATIENCE)
    found = {f"exit code {done.returncode}"}
    if "--json" in words:
        for row in map(json.loads, done.stdout.splitlines()):
            found |= fields(row, row.get("kind", ""))
        if words[1] == "top":  # any of its figures may be null, and any list empty
            found = {re.split(": | = ", fact)[0].removesuffix("[]") for fact in found}
    elif words[1:2] == ["tail"] or "--names" in words:
        found.add(f"stdout {done.stdout}")
    return found


def run(cluster, lines, tally):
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
        if line == SERVE:
            local = local_node(cluster)["socket"]
            cluster.helpers.append(subprocess.Popen([tally, "tally", "2"], stderr=subprocess.DEVNULL,
                                                    env={**os.environ, "LEAT_SOCKET": local}))
        if line == OPEN:
            caller = subprocess.Popen([tally], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            cluster.helpers.append(caller)
            print(f"open {local} tally ann {int(60000 * PATIENCE)} 3600000", file=caller.stdin, flush=True)
            check(caller.stdout.readline().startswith("ok"), "the session did not open")
        yield line, set() if line in STEPS else observe(node, line.replace("$TALLY", tally))
