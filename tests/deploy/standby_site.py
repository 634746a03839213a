# SPDX-License-Identifier: Apache-2.0
"""The playbooks set up a standby, drill, switch, fail back, and promote after a disaster.

Site A uses udp. Site B uses af_packet, so its drills need the unit's capabilities, and its hosts have other addresses
than its nodes."""
import json
import os

from cluster import check
from hosts import Rack, run
from playbooks import ASK_KV, NEXT, Playbooks, boot, build, next_version, process_of

DRILL = "LEAT_SOCKET=/run/leat/drill.sock "
HAS_GRANT = "leat log info late | grep -q everyone"
AS_NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups "


class Sites:
    def __init__(self, cluster, rack, packages):
        self.rack, self.books, self.records, self.visits = rack, Playbooks(cluster, packages), 0, 0
        hosts = boot(cluster, rack, 7)
        self.main, self.spare, self.standby, self.site_b = hosts[:3], hosts[3], hosts[4:], hosts[4:]
        for number, host in enumerate(hosts, 1):
            host.number, host.is_cut_off = number, False
            host.shell(f"ip address add 10.77.0.{number}/24 dev eth0 && ip link set lo up")
        self.books.variables.update(leat_kafka=False, leat_sql=False, leat_grpc=False, leat_net={"kind": "udp"},
                                    leat_standby_metrics="127.0.0.1:9470")
        self.books.variables["leat_settings"]["clients"] = {"uids": [65534]}
        self.number(self.main, 1)
        self.number(self.standby, 101)

    @staticmethod
    def number(hosts, first):
        for node_id, host in enumerate(hosts, first):
            host.id, host.more = node_id, {}

    def entry(self, host):
        address = f"10.77.0.{host.number}"
        network = {"leat_net": {"kind": "af_packet", "interface": "eth0"}, "leat_ip": f"10.77.0.{host.number + 50}",
                   "leat_standby_address": address} if host in self.site_b else {"leat_ip": address}
        return {"ansible_host": "off" if host.is_cut_off else host.pid, "leat_id": host.id, **network, **host.more}

    def play(self, name, *options, code=0):
        self.books.hosts = {host.name: self.entry(host) for host in self.main}
        self.books.standby = {host.name: self.entry(host) for host in self.standby}
        return self.books.play(name, *options, code=code)

    def refuses(self, saying, name, *options):
        out, changed = self.play(name, *options, code=2)
        check(saying in out and changed == 0, f"{name}: expected '{saying}' and no change: {out[-3000:]}")

    def repeats(self, name, *options):
        out, changed = self.play(name, *options)
        check(changed == 0, f"a second run of {name} changes nothing: {out}")

    def swap(self):
        self.main, self.standby = self.standby, self.main

    def link(self, hosts, state):
        for host in hosts:
            host.is_cut_off = state == "down"
            run("ip", "-n", self.rack.namespace, "link", "set", f"{host.name}-eth0", state)

    def write(self):
        self.main[0].shell(f"seq {self.records + 1} {self.records + 1000} | leat append --log orders --quiet")
        self.records, self.visits = self.records + 1000, self.visits + 1
        answer = self.main[-1].shell(ASK_KV + "'INCR visits'").stdout
        check(answer == f"+OK :{self.visits}\n", f"leat-kv's counter, expected {self.visits}: {answer}")

    def check_records(self, hosts, prefix=""):
        for host in hosts:
            lines = host.shell(prefix + "leat tail orders -n 100000").stdout.split()
            check(lines == [str(n + 1) for n in range(self.records)], f"{host.name} has {len(lines)} records")

    def await_copy(self):
        for host in self.standby:
            host.shell("runuser -u leat -- leat standby status --config /etc/leat/leat.yaml --wait")


def pid_of(host, unit):
    return host.shell(f"systemctl show {unit} --property MainPID --value").stdout.strip()


def check_unit(host, unit):
    user = host.shell(f"stat -c %U /proc/{pid_of(host, unit)}").stdout
    check(user == "leat\n", f"{unit} on {host.name} runs as {user}")


def check_standby(sites):
    for host in sites.main:
        check_unit(host, "leat-standby-serve")
    for host in sites.standby:
        check_unit(host, "leat-standby-follow")
        host.shell('! systemctl is-active leat && ! systemctl is-enabled leat && [ -z "$(ls /var/lib/leat/data)" ]')


def check_off(hosts):
    for host in hosts:
        host.shell("! systemctl start leat && ! systemctl is-active leat leat-standby-serve leat-kv leat-keeper")


def check_promoted(sites):
    sites.check_records(sites.standby)
    for host in sites.standby:
        host.shell("leat health && systemctl is-enabled leat && ! systemctl is-enabled leat-standby-follow")
        host.shell("! test -e /var/lib/leat/data.standby && grep -q orders /var/lib/leat/data.cut.json")


def refuse_inventories(sites):
    first = sites.standby[0]
    sites.refuses("needs encrypted links", "standby.yml", "-e", "leat_encrypt=false")
    first.id, sites.main[0].id = 1, 50
    sites.refuses("must be above the main site's", "standby.yml")
    first.id, sites.main[0].id = 101, 1
    sites.main.append(first)
    sites.refuses("is in both sites", "cluster.yml")
    sites.main.pop()


def set_up(sites):
    sites.play("site.yml")
    check_standby(sites)
    sites.repeats("standby.yml")
    sites.main[0].shell("leat log create orders && leat log allow orders everyone:read")
    sites.write()
    sites.swap()
    sites.standby, kept = [], sites.standby
    sites.refuses("has a standby's copy", "cluster.yml")
    sites.standby = kept
    sites.swap()


def replace(sites):
    sites.main[0].shell("leat log rm late --yes")  # it has one replica
    lost, sites.main[2] = sites.main[2], sites.spare
    lost.power_off()
    sites.spare.id, sites.spare.more = lost.id + 1, {"leat_replaces": lost.id}
    sites.play("replace.yml")
    check_standby(sites)
    sites.standby[0].shell("grep -q '10.77.0.2:7500,10.77.0.4:7500 ' /etc/leat/leat-standby-follow.env")


def upgrade(sites, packages):
    units = [(host, "leat-standby-follow") for host in sites.standby]
    units += [(host, "leat-standby-serve") for host in sites.main]
    before = [pid_of(*unit) for unit in units]
    sites.books.variables["leat_packages"] = packages
    sites.play("upgrade.yml")
    check_standby(sites)
    for (host, unit), pid in zip(units, before):
        check(pid_of(host, unit) != pid, f"{unit} on {host.name} has restarted")
        check(host.shell("dpkg-query -W leat-server").stdout.strip().endswith(NEXT), f"the version of {host.name}")
    installed = [float(host.shell("stat -c %.3Z /usr/bin/leat").stdout) for host in sites.standby + sites.main]
    check(max(installed[:3]) < min(installed[3:]), f"the standby comes first: {installed}")


def drill(sites):
    sites.await_copy()
    sites.play("drill.yml")
    for host in sites.standby:
        check_unit(host, "leat-drill")
        check_unit(host, "leat-drill-keeper")
    sites.check_records(sites.standby, DRILL + AS_NOBODY)
    sites.standby[0].shell("echo drill | " + DRILL + "leat append --log orders")
    sites.repeats("drill.yml")
    sites.write()
    sites.await_copy()
    sites.check_records(sites.main)
    sites.play("drill.yml", "-e", "leat_end_drill=true")
    for host in sites.standby:
        host.shell("! pidof leatd leat-keeper && ! test -e /var/lib/leat/data.drill -o -e /dev/shm/leat/drill")
    check_standby(sites)


def refuse_late(sites, change, is_done, saying):
    """The change comes after the only server that has its log has stopped, and before the nodes stop."""
    log = json.loads(sites.main[0].shell("leat log info late --json").stdout)["log"]
    view = json.loads(sites.main[0].shell("leat node ls --json").stdout)
    holders = next(row["replicas"] for row in view["logs"] if row["id"] == log)
    fault = "/run/systemd/system/leat-standby-serve.service.d"
    for host in sites.main:
        script = change if host.id in holders else f"until {is_done}; do sleep 0.1; done"
        host.shell(f"mkdir {fault} && cat >{fault}/late.conf && systemctl daemon-reload",
                   input=f"[Service]\nExecStopPost=sh -c '{script}'\n")
    out = sites.play("switch.yml", code=2)[0]
    check(saying in out and "the main site runs" in out, out[-3000:])
    for host in sites.main:
        host.shell(f"rm -r {fault} && systemctl daemon-reload")
    check_standby(sites)


def refuse_late_changes(sites):
    sites.main[0].shell("leat log create late --replicas 1")
    refuse_late(sites, "echo one | leat append --log late", "leat tail late | grep -q one",
                "log 'late' ends at offset 1")
    refuse_late(sites, "leat fence late 7 && leat log allow late everyone:read", HAS_GRANT,
                "log 'catalogue' was changed after the cut")


def switch(sites):
    sites.write()
    sites.play("switch.yml")
    check_off(sites.main)
    check_promoted(sites)
    check(sites.standby[0].shell("leat tail late").stdout == "one\n", "the late record")
    sites.standby[0].shell(HAS_GRANT + " && leat fence late 7 2>&1 | grep -q 'epoch is 7'")
    sites.repeats("switch.yml")
    sites.refuses("must stay off", "cluster.yml")
    sites.refuses("the host is promoted", "upgrade.yml")
    sites.refuses("must stay off", "failback.yml", "-e", "leat_wipe=db5,db6,db7")


def fail_back(sites, first_id):
    sites.swap()
    sites.number(sites.standby, first_id)
    names = ",".join(host.name for host in sites.standby)
    sites.write()
    sites.refuses("run failback.yml", "standby.yml")
    sites.refuses(f"-e leat_wipe={names}", "failback.yml", "-e", "leat_wipe=true")
    sites.play("failback.yml", "-e", f"leat_wipe={names}")
    check_standby(sites)
    for host in sites.standby:
        host.shell('[ -z "$(ls /dev/shm/leat)" ]')


def lose_main_site(sites):
    """The old nodes keep running behind a broken link, and take records that the standby lacks. A drill runs."""
    sites.refuses("leat_main_is_off=true", "promote.yml")
    sites.refuses("a node still runs", "promote.yml", "-e", "leat_main_is_off=true")
    sites.write()
    sites.await_copy()
    sites.play("drill.yml")
    for host in sites.main:
        host.shell("systemctl stop leat-standby-serve")
    sites.main[0].shell("echo lost | leat append --log orders")
    sites.link(sites.main, "down")
    sites.play("promote.yml", "-e", "leat_main_is_off=true")
    check_promoted(sites)


def return_of_old_site(sites):
    """The controller's note and the standby's hosts each suffice to keep the old site off."""
    before = [process_of(host) for host in sites.standby]
    sites.link(sites.main, "up")
    sites.refuses("must stay off", "cluster.yml", "-e", f"leat_certificates={sites.books.path}.elsewhere")
    sites.link(sites.standby, "down")
    sites.refuses("must stay off", "cluster.yml")
    sites.link(sites.standby, "up")
    sites.play("promote.yml", "-e", "leat_main_is_off=true")
    check_off(sites.main)
    check([process_of(host) for host in sites.standby] == before, "a second promotion restarts no node")
    check("ends at offset" in sites.play("switch.yml", code=2)[0], "a promotion with a loss is no switch")
    check_off(sites.main)
    lost = sites.main[0].shell(f"runuser -u leat -- leat replica export orders /var/lib/leat/data "
                               f"--from {sites.records}").stdout
    check(lost == "lost\n", f"the old disk has the lost record: {lost}")


def promote_without_one_host(sites):
    sites.await_copy()
    sites.link(sites.main, "down")
    sites.standby.pop(0).power_off()
    sites.play("promote.yml", "-e", "leat_main_is_off=true", "--limit", "leat_standby")
    check_promoted(sites)


def standby_site(cluster):
    dist, packages, image = build()
    next_version(packages, os.path.join(cluster.dir, "next"))
    with Rack(cluster.dir, image) as rack:
        sites = Sites(cluster, rack, dist)
        refuse_inventories(sites)
        set_up(sites)
        drill(sites)
        refuse_late_changes(sites)
        switch(sites)
        fail_back(sites, 201)
        lose_main_site(sites)
        return_of_old_site(sites)
        fail_back(sites, 301)
        replace(sites)
        upgrade(sites, os.path.join(cluster.dir, "next"))
        promote_without_one_host(sites)
