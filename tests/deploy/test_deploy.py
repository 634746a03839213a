#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Builds the packages, and runs the playbooks of deploy/ansible against test hosts. Needs root and a Debian mirror.

LEAT_TEST_PACKAGES names a folder of packages to test instead.
"""
import json
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))
from cluster import BUILD, Skip, check, run_tests  # noqa: E402
from from_release import RELEASE, upgrade_release  # noqa: E402
from hosts import Rack  # noqa: E402
from members import Load, audit  # noqa: E402
from playbooks import ASK_KV, NEXT, PACKAGES, Playbooks, boot, build, next_version, process_of  # noqa: E402
from standby_site import standby_site  # noqa: E402


def check_encrypted(host):
    status = json.loads(host.shell("leat status --json").stdout)
    check(status["encrypted"] and any(peer["encrypted"] for peer in status["peers"]), f"{host.name}: {status}")
    check(host.shell("stat -c '%U %a' /etc/leat/*.key").stdout == "leat 600\n", f"{host.name} has only its own key")


def count_visits(hosts, before):
    """One counter through each host's leat-kv. leat-sql is active only when it has replayed its log."""
    for number, host in enumerate(hosts, before + 1):
        answer = host.shell(ASK_KV + "'INCR visits'").stdout
        check(answer == f"+OK :{number}\n", f"leat-kv on {host.name}: {answer}")
        host.shell("systemctl is-active leat-sql && systemctl is-active leat-keeper && systemctl is-active leat-kafka")
        host.shell("systemctl is-active leat-grpc")


def form(books, hosts):
    for node_id, host in enumerate(hosts, 1):
        books.list(host, node_id, leat_rack=host.name)
    check(books.play("site.yml")[1] > 0, "the first run changes the hosts")
    out, changed = books.play("site.yml")
    check(changed == 0, f"a second run changes nothing: {out}")
    check(hosts[0].shell("ps=$(systemctl show leat -p MainPID --value); stat -c %U /proc/$ps").stdout == "leat\n",
          "the node runs as the user leat")
    result = json.loads(hosts[0].shell("leat doctor --json").stdout)
    check(sum(row["check"] == "peer" for row in result["findings"]) == 2, f"{result}")
    for host in hosts:
        check_encrypted(host)
    hosts[0].shell("leat log create audited && logbench append --attach /run/leat/leat.sock --seconds 1"
                   " --target default")
    check(json.loads(hosts[1].shell("leat tail-position 1 --json").stdout)["next_offset"] > 0, "logbench's records")


def start_service(hosts):
    """The program uses the packaged libleat-service."""
    hosts[0].shell("leat service create tally")
    for host in hosts:
        shutil.copy(os.path.join(BUILD, "tests/apps/service/tally"), f"/proc/{host.pid}/root/opt")
        host.shell("echo 'COMMAND=/opt/tally tally 1' >/etc/leat/services/tally.env")
        host.shell("systemctl enable --now leat-service@tally")
    call_service(hosts[0], 1)


def call_service(host, total):
    reply = host.shell("leat service call tally 'add 1'").stdout
    check(reply.split() == [str(total)], f"the service's reply on {host.name}: {reply}")


def restart_service(hosts):
    for host in hosts:
        unit = host.shell("systemctl show leat-service@tally --property ActiveState,NRestarts").stdout.split()
        check(sorted(unit) == ["ActiveState=active", "NRestarts=0"], f"the process outlives its node's upgrade: {unit}")
        host.shell("systemctl restart leat-service@tally")
    call_service(hosts[0], 2)


def replace(books, lost, new):
    lost.power_off()
    del books.hosts[lost.name]
    books.list(new, lost.id)
    check("has lost its data" in books.play("site.yml", code=2)[0], "an empty host cannot take an old id")
    books.list(new, 4, leat_replaces=lost.id)
    books.play("replace.yml")
    check_encrypted(new)
    nodes = json.loads(new.shell("leat node ls --json").stdout)["nodes"]
    check([(node["id"], node["state"]) for node in nodes] == [(1, "active"), (2, "active"), (4, "active")], f"{nodes}")


def upgrade(books, hosts, packages):
    before = [process_of(host) for host in hosts]
    books.variables["leat_packages"] = packages
    hosts[2].shell("systemctl stop leat")
    hosts[0].shell("while leat health >/dev/null; do sleep 0.1; done")
    books.play("upgrade.yml", "-e", "leat_health_seconds=2", code=2)
    check(process_of(hosts[0]) == before[0], "no node restarts in a cluster that is not healthy")
    hosts[2].shell("systemctl start leat")
    books.play("upgrade.yml")
    for host, process in zip(hosts, before):
        check(process_of(host) != process and "0" in process_of(host), f"{host.name} restarted, and never crashed")
        check(host.shell("dpkg-query -W leat-server").stdout.strip().endswith(NEXT), f"the version of {host.name}")
    out, changed = books.play("upgrade.yml")
    check(changed == 0, f"a second upgrade changes nothing: {out}")


def add(books, new):
    books.list(new, 5, leat_joins=True)
    out = books.play("add.yml", "-e", "leat_certificates=" + books.path + ".elsewhere", code=2)[0]
    check("ca.crt is missing" in out, f"a second CA must not be created: {out}")
    books.play("add.yml")
    check_encrypted(new)
    nodes = json.loads(new.shell("leat node ls --json").stdout)["nodes"]
    check([(node["id"], node["state"]) for node in nodes] == [(i, "active") for i in (1, 2, 4, 5)], f"{nodes}")
    out, changed = books.play("add.yml")
    check(changed == 0, f"a second run changes nothing: {out}")


def purge(host):
    host.shell("apt-get purge -y " + " ".join(PACKAGES))
    host.shell("! test -e /usr/bin/leatd && ! systemctl is-active leat leat-service@tally")
    host.shell("test -s /var/lib/leat/data/identity && test -s /etc/leat/leat.yaml")


def deploy(cluster):
    dist, packages, image = build()
    next_version(packages, os.path.join(cluster.dir, "next"))
    with Rack(cluster.dir, image) as rack:
        one, two, three, four, five = boot(cluster, rack, 5)
        books = Playbooks(cluster, dist)
        form(books, [one, two, three])
        count_visits([one, two, three], 0)
        log = json.loads(one.shell("leat log info audited --json").stdout)["log"]
        load = Load([one, two], [log], rate=25)  # it runs for many minutes, and Ansible needs the cores
        replace(books, three, four)
        load.advances()
        start_service([one, two, four])
        upgrade(books, [one, two, four], os.path.join(cluster.dir, "next"))
        restart_service([one, two, four])
        add(books, five)
        count_visits([one, two, four, five], 3)
        load.stop()
        for host in one, two, four:
            audit(host, log)
        purge(four)


def form_with_udp(books, hosts):
    books.variables["leat_net"] = {"kind": "udp"}
    for node_id, host in enumerate(hosts, 1):
        host.shell(f"ip address add 10.77.0.{node_id}/24 dev eth0 && ip link set lo up")
        books.list(host, node_id, leat_rack=host.name)
    books.play("site.yml")
    hosts[0].shell("leat log create audited && leat log create single --replicas 1")
    hosts[0].shell("seq 1000 | leat append --log single --quiet")


def refuse_conversion(books, hosts, saying):
    before = [process_of(host) for host in hosts]
    out, changed = books.play("convert.yml", code=2)
    check(saying in out and changed == 0, f"expected '{saying}' and no change: {out}")
    check([process_of(host) for host in hosts] == before, "a refusal restarts no node")


def plan_conversion(books, rack, hosts):
    """The workers block and have long timeouts, because the hosts share their cores."""
    books.variables["leat_net"] = {"kind": "af_packet", "interface": "eth1"}
    books.variables["leat_cores"] = sorted(os.sched_getaffinity(0))[:2]
    books.variables["leat_settings"].update(
        worker={"idle": "block"}, raft={"election_timeout": ["150ms", "300ms"], "heartbeat": "30ms"})
    refuse_conversion(books, hosts, "give the host a new leat_id")
    for host in hosts:
        books.list(host, host.id + 3, leat_rack=host.name, leat_replaces=host.id)
    for host in hosts[:-1]:
        host.plug(rack, "eth1")
    refuse_conversion(books, hosts, "there is no interface eth1")
    hosts[-1].plug(rack, "eth1")


def node_states(host):
    return {node["id"]: node["state"] for node in json.loads(host.shell("leat node ls --json").stdout)["nodes"]}


def convert_with_interruption(books, hosts, log):
    """A removed node serves no client, so the client moves to a converted host between the two runs."""
    one, two, three = hosts
    fault = "/run/systemd/system/leat.service.d"
    two.shell(f"mkdir {fault} && printf '[Service]\\nExecStartPre=false\\nRestart=no\\n' >{fault}/fault.conf")
    two.shell("systemctl daemon-reload")
    load = Load([three], [log], rate=25)
    out = books.play("convert.yml", code=2)[0]
    check(node_states(three) == {3: "active", 4: "active", 5: "joining"}, f"the run stops at the second host: {out}")
    load.stop()
    load, converted = Load([one], [log], rate=25), process_of(one)
    two.shell(f"rm -r {fault} && systemctl daemon-reload")
    books.play("convert.yml")
    load.stop()
    check(process_of(one) == converted, "the second run leaves a converted host alone")


def check_converted(host, log):
    status = json.loads(host.shell("leat status --json").stdout)
    check((status["node"], status["net"], len(status["workers"])) == (host.id, "af_packet", 2), f"{status}")
    check(node_states(host) == {4: "active", 5: "active", 6: "active"}, f"the nodes that {host.name} knows")
    check_encrypted(host)
    host.shell(f"test -s /var/lib/leat/data.node{host.id - 3}/identity")
    check(host.shell("ls /dev/shm/leat").stdout.split() == [status["uuid"]], "the old node's arenas are freed")
    check(json.loads(host.shell("leat tail-position single --json").stdout)["next_offset"] == 1000, "a single replica")
    audit(host, log)


def convert(cluster):
    if len(os.sched_getaffinity(0)) < 2:
        raise Skip("needs two cores")
    dist, _, image = build()
    with Rack(cluster.dir, image) as rack:
        hosts, books = boot(cluster, rack, 3), Playbooks(cluster, dist)
        form_with_udp(books, hosts)
        count_visits(hosts, 0)
        log = json.loads(hosts[0].shell("leat log info audited --json").stdout)["log"]
        plan_conversion(books, rack, hosts)
        convert_with_interruption(books, hosts, log)
        for host in hosts:
            check_converted(host, log)
        count_visits(hosts, 3)
        for name in "convert.yml", "site.yml":
            out, changed = books.play(name)
            check(changed == 0, f"{name} changes nothing after the conversion: {out}")


TESTS = [("the playbooks install, form, replace, upgrade and add under load", deploy, {"count": 1}),
         ("a udp cluster is converted to other interfaces and two workers under load", convert, {"count": 1}),
         ("a standby is set up, drilled, switched to, failed back and promoted", standby_site, {"count": 1}),
         (f"a cluster of release {RELEASE} is upgraded by the playbook under load", upgrade_release, {"count": 1})]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
