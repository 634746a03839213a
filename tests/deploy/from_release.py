# SPDX-License-Identifier: Apache-2.0
"""The previous release's packages and playbooks form a cluster. The changelog's steps then upgrade it under load.

It also runs a service with local and remote callers, and returns to that release once."""
import glob
import itertools
import json
import threading
import time

from cluster import Skip, check, wait_for
from build_cache import cached, installed
from hosts import Rack, run
from members import Load, audit
from playbooks import SOURCE, Playbooks, boot, build, package, process_of
from service_load import ServiceLoad, compile_tally

UNITS = ["leat", "leat-sql", "leat-kv", "leat-kafka", "leat-keeper", "leat-grpc"]
RELEASE, VERSION = "19685c2d", "0.6.0"
PAUSE_SECONDS = 0.5  # between writes; Ansible needs the cores


def release_packages():
    """Returns the release's source and its packages."""
    def make(folder):
        if run("git", "cat-file", "-e", RELEASE, cwd=SOURCE, code=None).returncode != 0:
            raise Skip(f"needs commit {RELEASE} in the git history")
        run("git", "archive", "--prefix=source/", "--output", f"{folder}/source.tar", RELEASE, cwd=SOURCE)
        run("tar", "-xf", "source.tar", cwd=folder)
        package(folder / "source", folder / "dist")
    folder = cached(f"packages-{RELEASE}", [installed("/usr/bin/gcc")], make)
    return f"{folder}/source", f"{folder}/dist"


def sql(host, statement, code=0):
    return run("nsenter", f"--net=/run/netns/{host.namespace}", "mariadb", "--no-defaults", "--host=127.0.0.1",
               "--user=app", "--password=secret", "--skip-ssl", "--skip-column-names", "--execute", statement,
               code=code, seconds=60)


def kv(host, *words, code=0):
    return run("nsenter", f"--net=/run/netns/{host.namespace}", "redis-cli", "--user", "app", "--pass", "secret",
               "--no-auth-warning", *words, code=code, seconds=60).stdout.strip()


def kcat(host, *words, **options):
    return run("nsenter", f"--net=/run/netns/{host.namespace}", "kcat", "-b", f"10.78.0.{host.id}:9092", "-t", "events",
               "-Xsecurity.protocol=SASL_PLAINTEXT", "-Xsasl.mechanism=PLAIN", "-Xsasl.username=app",
               "-Xsasl.password=secret", *words, seconds=60, **options)


class GatewayLoad(threading.Thread):
    """Writes through the gateways of each host in turn. A gateway that restarts may fail a write."""

    def __init__(self, hosts):
        super().__init__(daemon=True)
        self.hosts, self.is_stopped, self.events = hosts, False, []
        self.attempts, self.rows, self.counts, self.sql_errors = 0, [], [], []
        sql(hosts[0], "CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY, name VARCHAR(20))")
        self.start()
        self.advances()

    def run(self):
        for host in itertools.takewhile(lambda _: not self.is_stopped, itertools.cycle(self.hosts)):
            self.attempts += 1
            done = sql(host, f"INSERT INTO shop.item VALUES ({self.attempts}, 'tea')", code=None)
            if done.returncode == 0:
                self.rows.append(self.attempts)
            else:
                self.sql_errors.append(done.stderr)
            count = kv(host, "INCR", "visits", code=None)
            if count.isdecimal():
                self.counts.append(int(count))
            if kcat(host, "-P", "-p0", "-Xmessage.timeout.ms=20000", "-Xenable.idempotence=true",
                    input=str(self.attempts), code=None).returncode == 0:
                self.events.append(self.attempts)
            time.sleep(PAUSE_SECONDS)

    def advances(self):
        goals = [(done, len(done) + len(self.hosts)) for done in (self.rows, self.counts, self.events)]
        wait_for(lambda: all(len(done) >= goal for done, goal in goals), "writes through the gateways", 60)

    def audit(self):
        self.advances()
        self.is_stopped = True
        self.join()
        print(f"# of {self.attempts} writes each, leat-sql acknowledged {len(self.rows)}, leat-kv {len(self.counts)}, "
              f"leat-kafka {len(self.events)}")
        check(not any("ERROR 1297" in error for error in self.sql_errors), "a gateway refused the database")
        check(self.counts == sorted(set(self.counts)), f"the counter went back: {self.counts}")
        for host in self.hosts:
            stored = set(map(int, sql(host, "SELECT id FROM shop.item").stdout.split()))
            check(stored >= set(self.rows), f"{host.name} lacks the rows {set(self.rows) - stored}")
            check(self.counts[-1] <= int(kv(host, "GET", "visits")) <= self.attempts, f"the counter on {host.name}")
            read = [int(word) for word in kcat(host, "-C", "-e").stdout.split() if int(word) in self.events]
            check(read == self.events, f"{host.name} has the events {read}, not {self.events}")


def running_versions(host):
    pids = [f"$(systemctl show {unit} --property MainPID --value)" for unit in UNITS]
    return {host.shell(f"/proc/{pid}/exe --version").stdout.split()[1] for pid in pids}


def install(books, hosts, version, *options):
    """Runs upgrade.yml. Every program must then have the version, and no node may have crashed."""
    books.play("upgrade.yml", *options)
    for host in hosts:
        versions = running_versions(host)
        check(versions == {version}, f"{host.name} runs {versions}")
        check("0" in process_of(host), f"the node of {host.name} never crashed")
        host.shell("systemctl is-active leat-keeper")


def roll_back(books, hosts, old_dist, service):
    """As docs/operate/upgrades.md says, after the new programs have served and have continued the backup."""
    service.restart_processes(hosts[:2])
    hosts[0].shell("leat service snapshot tally && leat backup /var/tmp/backup")
    new, before = dict(books.variables), [process_of(host) for host in hosts]
    books.variables["leat_packages"] = old_dist
    out = books.play("upgrade.yml", code=2)[0]
    check("--allow-downgrades" in out and [process_of(host) for host in hosts] == before, f"without consent: {out}")
    install(books, hosts, VERSION, "-e", "leat_allow_downgrade=true")
    service.restart_processes(hosts)
    hosts[0].shell("leat backup /var/tmp/backup && leat backup --verify /var/tmp/backup")
    books.variables = new


def follow_changelog(hosts):
    """The steps after the playbook."""
    first = hosts[0]
    first.shell("leat backup --verify /var/tmp/backup")
    first.shell("leat verify --transactions")
    check("feature level 8" in first.shell("leat node upgrade").stdout, "the feature level")
    check(kv(first, "SADD", "tags", "tea") == "1", "sets")
    first.shell("leat backup /var/tmp/later && leat backup --verify /var/tmp/later")
    for host in hosts:
        host.shell("systemctl is-active leat-kafka && leat health")


def upgrade_release(cluster):
    dist, _, image = build()
    old_source, old_dist = release_packages()
    today = run("dpkg-deb", "--field", *glob.glob(f"{dist}/leat-server_*.deb"), "Version").stdout.strip().split("+")[0]
    with Rack(cluster.dir, image) as rack:
        hosts, books = boot(cluster, rack, 3), Playbooks(cluster, old_dist, old_source)
        books.variables |= {"leat_kafka": True, "leat_grpc": True}
        for node_id, host in enumerate(hosts, 1):
            host.shell(f"ip link set lo up && ip address add 10.78.0.{node_id}/24 dev eth0")  # for remote clients
            books.list(host, node_id, leat_rack=host.name, leat_kafka_listen=f"10.78.0.{node_id}:9092",
                       leat_kafka_options="--allow-insecure", leat_grpc_listen=f"10.78.0.{node_id}:50051",
                       leat_grpc_options="--allow-insecure")
        books.play("site.yml")
        check(all(running_versions(host) == {VERSION} for host in hosts), "the old programs run")
        hosts[0].shell("leat log create audited")
        log = json.loads(hosts[0].shell("leat log info audited --json").stdout)["log"]
        load, gateway_load = Load(hosts, [log], rate=25), GatewayLoad(hosts)
        service = ServiceLoad(hosts, compile_tally(old_source, old_dist, f"{cluster.dir}/old"),
                              [books.hosts[host.name]["leat_grpc_listen"] for host in hosts])
        hosts[0].shell("leat backup /var/tmp/backup")
        books.source, books.variables["leat_packages"] = SOURCE, dist
        install(books, hosts, today)
        gateway_load.advances()
        roll_back(books, hosts, old_dist, service)
        gateway_load.advances()
        install(books, hosts, today)
        gateway_load.advances()
        follow_changelog(hosts)
        service.audit()
        hosts[0].shell("leat health && leat backup /var/tmp/last && leat backup --verify /var/tmp/last")
        gateway_load.audit()
        load.stop()
        for host in hosts:
            audit(host, log)
