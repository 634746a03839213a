#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""leat config init and leat doctor. Cards, cores and paths are made up in namespaces, which needs root."""
import errno
import json
import os
import re
import shlex
import shutil
import subprocess
import sys

import folders  # noqa: F401
from cluster import LEAT, LEATD, PATIENCE, Skip, check, must_run, read_file, run_tests, wait_for, write_file
from members import address, healthy, run, settings, until
import without_io_uring

CARD = "0000:3b:00.0"
TUNE = os.path.join(os.path.dirname(__file__), "../../../deploy/ansible/roles/leat/tasks/tune.yml")


def leat(*words, code=0, before=()):
    done = subprocess.run([*before, LEAT, *words, "--json"], capture_output=True, text=True, timeout=60 * PATIENCE,
                          check=False)
    check(code in (None, done.returncode), f"leat {words}: exit {done.returncode}: {done.stdout} {done.stderr}")
    return json.loads(done.stdout), done.returncode


def doctor(config, script=None, before=()):
    """The findings by check. `script` first prepares private mount and network namespaces."""
    if script and os.geteuid() != 0:
        raise Skip("needs root")
    before = ["unshare", "--mount", "--net", "sh", "-ec", script + '\nexec "$@"', "sh"] if script else before
    result, code = leat("doctor", "--config", config, code=None, before=before)
    check(code == (result["errors"] > 0), f"exit {code}: {result}")
    found = {}
    for finding in result["findings"]:
        check(("fix" in finding) == (finding["status"] in ("warning", "error")), f"a fix for each problem: {finding}")
        subprocess.run(["sh", "-n", "-c", finding.get("fix", "")], check=True)
        found.setdefault(finding["check"], []).append(finding)
    return found


def expect(found, name, status, *parts):
    check(any(row["status"] == status and all(part in row["text"] + row.get("fix", "") for part in parts)
              for row in found[name]), f"{name} should be {status}, with {parts}: {found[name]}")


def init(cluster, name, *options):
    result = leat("config", "init", "--dir", os.path.join(cluster.dir, name), "--data-dir",
                  os.path.join(cluster.dir, "data"), *options)[0]
    return [node["config"] for node in result["nodes"]]


def configurations(cluster):
    hosts = [address(cluster, node.id) for node in cluster.nodes]
    paths = init(cluster, "it's", "--hosts", f"{hosts[0]}, {hosts[1]}:7500,{hosts[2]}", "--racks", "a,b,c")
    for node, path in zip(cluster.nodes, paths):
        text = read_file(path).replace("/dev/shm/leat", cluster.arena).replace(f"{cluster.dir}/data", node.data)
        for name in "ca.crt", f"node{node.id}.crt", f"node{node.id}.key":
            shutil.copy(os.path.join(os.path.dirname(path), name), cluster.dir)
        write_file(node.config, text + f"socket: {node.socket}\n")
    healthy(cluster.start())
    check(all(node.answer()["encrypted"] for node in cluster.nodes), "links are encrypted by default")
    expect(doctor(cluster.nodes[0].config), "encryption", "ok", "cleartext is refused")
    plain = init(cluster, "plain", "--hosts", "10.0.0.1", "--no-encrypt")[0]
    check(os.listdir(os.path.dirname(plain)) == ["node1.yaml"], "--no-encrypt writes no keys")
    nodes = leat("node", "ls", "--socket", cluster.nodes[0].socket)[0]["nodes"]
    check([(node["rack"], node["port"]) for node in nodes] == [("a", 7400), ("b", 7500), ("c", 7400)], f"{nodes}")
    for path in init(cluster, "rack", "--hosts", "10.0.0.1", "--net", "pci", "--interface", CARD, "--cores", "0",
                     "--mtu", "9000", "--metrics", ":9400"):
        subprocess.run([LEATD, "--check", "-c", path], check=True, stdout=subprocess.DEVNULL)
    refused = os.path.join(cluster.dir, "refused")
    for options, part in ((["--hosts", "a,b"], "1, 3, 5 or 7"), ([], "--hosts is missing"),
                          (["--hosts", "a,b,a"], "a"), (["--hosts", "a,b,c", "--racks", "x"], "one for each"),
                          (["--hosts", "10.0.0.1", "--net", "pci"], "interface"),
                          (["--hosts", "a", "--mtu", "9"], "mtu"),
                          (["--hosts", "a", "--net", "tcp"], "udp"), (["--hosts", "a", "--metrics", "x"], "PORT")):
        text = leat("config", "init", "--dir", refused, *options, code=2)[0]["text"]
        check(part in text and not os.path.exists(refused), f"{options}: {text}")
    text = leat("config", "init", "--dir", os.path.dirname(paths[0]), "--hosts", "a", code=1)[0]["text"]
    check("exists" in text and len(os.listdir(os.path.dirname(paths[0]))) == 11, text)


def before_and_after(cluster):
    node = cluster.nodes[0]
    before = sorted(os.listdir(cluster.dir))
    found = doctor(node.config)
    check(sorted(os.listdir(cluster.dir)) == before, "doctor changes nothing")
    check(set(found) == {"config", "node", "card", "iommu", "huge_pages", "numa", "cores", "governor", "limits",
                         "io_uring", "clock", "filesystem", "write_cache", "flush", "arenas", "path", "at_rest",
                         "swap", "encryption", "pace"}, f"{set(found)}")
    expect(found, "config", "ok", "the profile development")
    expect(found, "node", "skipped")
    expect(found, "encryption", "warning", "cleartext", "leat cert init")
    expect(found, "io_uring", "warning" if without_io_uring.skip_reason() else "ok")
    check("a durable write of 4 KiB takes" in found["flush"][0]["text"], f"{found['flush']}")
    healthy(cluster.start())
    healthy(node)
    found = doctor(node.config)
    expect(found, "clock", "ok", "cluster's time")
    check([row["status"] for row in found["peer"]] == ["ok", "ok"], f"{found['peer']}")
    cluster.nodes[2].kill()
    until(lambda: doctor(node.config)["peer"][1]["status"] == "error", "a peer that is not heard")
    check(b"1,2,3 (grows to 7 as nodes are added)" in run(node, "log", "info", "default").stdout, "log info")
    template = read_file(os.path.join(os.path.dirname(TUNE), "..", "templates", "leat.yaml.j2"))
    generated = init(cluster, "generated", "--hosts", "10.0.0.1", "--cores", "1023")[0]
    write_file(generated, re.search(r"^# .*\n", template, re.M)[0] + read_file(generated))
    expect(doctor(generated), "cores", "error", "upgrade.yml", "in the inventory, change worker.lcores")
    write_file(node.config, "nonsense: 1\n", "a")
    expect(doctor(node.config), "config", "error", "nonsense")


def denied(error="EPERM"):
    return [sys.executable, without_io_uring.__file__, "--errno", error]


def development_falls_back(cluster):
    node = cluster.nodes[0]
    node.format()
    for error in "EPERM", "ENOSYS", "ENOMEM":
        node.enter, reason = denied(error), os.strerror(getattr(errno, error))
        expect(doctor(node.config, before=node.enter), "io_uring", "warning", reason, "uses threads")
        node.start()
        check(node.answer()["storage_io"] == "threads", "the status names threads")
        check(node.will_say(f"io_uring is not available ({reason}): using storage.io: threads"), node.last_lines(20))
        expect(doctor(node.config), "io_uring", "warning", "the node uses threads")
        node.stop()
    must_run(*denied(), LEAT, "verify", node.data)


def rack_needs_the_key(cluster):
    node = cluster.nodes[0]
    write_file(node.config, "profile: rack\n", "a")
    node.format()
    node.enter = denied()
    node.start()
    wait_for(lambda: node.ended("set storage.io: threads"), "the refusal")
    node.process = None
    expect(doctor(node.config, before=denied()), "io_uring", "error", "set storage.io: threads")
    write_file(node.config, read_file(node.config).replace("storage: {", "storage: {io: threads, "))
    expect(doctor(node.config, before=denied()), "io_uring", "skipped")
    for node.enter in denied(), []:
        node.start()
        check(node.answer()["storage_io"] == "threads", "the status names threads")
        node.stop()


def cluster_up_says_so(cluster):
    folder = os.path.join(cluster.dir, "local")
    try:
        said = must_run(*denied(), LEAT, "cluster", "up", "--dir", folder, "--nodes", "1", "--net", "udp").stdout
        check("threads instead of io_uring" in said, said)
    finally:
        must_run(LEAT, "cluster", "down", "--dir", folder, "--purge")


def io_uring_is_preferred(cluster):
    if reason := without_io_uring.skip_reason():
        raise Skip(reason)
    node = cluster.start()
    check(node.answer()["storage_io"] == "io_uring", node.last_lines(20))
    expect(doctor(node.config, before=denied()), "io_uring", "ok")


def sysfs(files, links):
    lines = ["mount -t tmpfs none /sys"]
    for path, value in {**files, **links}.items():
        lines.append(f"mkdir -p /sys/{os.path.dirname(path)}")
        lines.append(f"ln -s {value} /sys/{path}" if path in links else f"echo {shlex.quote(value)} >/sys/{path}")
    return "\n".join(lines)


def at_rest(cluster):
    config = cluster.nodes[0].config
    number = os.stat(cluster.dir).st_dev
    device = f"dev/block/{os.major(number)}:{os.minor(number)}"
    swaps = os.path.join(cluster.dir, "swaps")

    def found(files, swap):
        write_file(swaps, "Filename\tType\n" + (f"{swap} partition 1 0 -2\n" if swap else ""))
        return doctor(config, f"{sysfs(files, {})}\nmount --bind {swaps} /proc/swaps")
    other = os.path.join(cluster.dir, "partition")  # only looked at, never opened
    os.mknod(other, 0o060000, os.makedev(240, 77))
    volume = {f"{device}/dm/uuid": "LVM-1", f"{device}/slaves/dm-0/dm/uuid": "CRYPT-LUKS2-1"}
    expect(found({}, None), "at_rest", "ok", "is not encrypted")
    expect(found({}, "/dev/zram0"), "swap", "ok", "no swap")
    expect(found({f"{device}/dm/uuid": "CRYPT-VERITY-1"}, None), "at_rest", "ok", "is not encrypted")
    expect(found({**volume, f"{device}/slaves/sdb/size": "1"}, None), "at_rest", "ok", "is not encrypted")
    expect(found(volume, other), "at_rest", "ok", "is encrypted")
    expect(found(volume, other), "swap", "warning", "is not encrypted", "swapoff")
    expect(found(volume, config), "swap", "ok", "is encrypted")


def quota_and_stolen_time(cluster):
    config = init(cluster, "shared", "--hosts", "10.0.0.1")[0]
    stat = os.path.join(cluster.dir, "stat")

    def found(quota, stolen):
        write_file(stat, f"cpu  800 0 100 90000 500 0 0 {stolen} 0 0\n")
        return doctor(config, f"{sysfs({'fs/cgroup/cpu.max': f'{quota} 100000'}, {})}\nmount --bind {stat} /proc/stat")
    expect(found("max", 5), "pace", "ok")
    expect(found("max", 100), "pace", "warning", "steals 10%", "worker.pace: 500us")
    expect(found("150000", 0), "pace", "warning", "CPU quota", "worker.pace: 500us")
    write_file(config, "worker: {pace: 500us}\n", "a")
    expect(found("150000", 0), "pace", "ok", "paced")


def cards_and_cores(cluster):
    config = init(cluster, "rack", "--hosts", "10.0.0.1", "--net", "pci", "--interface", CARD, "--cores", "0")[0]
    card, pages = f"bus/pci/devices/{CARD}", "kernel/mm/hugepages/hugepages-2048kB"
    files = {f"{card}/vendor": "0x8086", f"{card}/class": "0x020000", f"{card}/numa_node": "1",
             "devices/system/node/online": "0-1",
             "devices/system/node/node1/cpulist": "8-15", "devices/system/cpu/isolated": "",
             "devices/system/cpu/cpu0/cpufreq/scaling_governor": "powersave", f"{pages}/free_hugepages": "2"}
    expect(doctor(config, sysfs({}, {})), "card", "error", "no PCI device")
    found = doctor(config, sysfs(files, {f"{card}/driver": "../ice"}) + "\nulimit -n 1024")
    expect(found, "card", "error", "bound to ice", f"set-override {CARD} vfio-pci")
    expect(found, "iommu", "warning", "intel_iommu=on")
    expect(found, "huge_pages", "error", "4 MiB", "vm.nr_hugepages=")
    role, own = (re.search(r"/etc/sysctl.d/\S+", text)[0] for text in (read_file(TUNE), found["huge_pages"][0]["fix"]))
    check(own > role, f"{role} overrides {own}")
    expect(found, "numa", "warning", "8-15")
    expect(found, "cores", "warning", "isolcpus=0 ")
    expect(found, "governor", "warning", "powersave")
    files.update({"devices/system/node/node1/cpulist": "0,8-15", "devices/system/cpu/isolated": "0-3",
                  "devices/system/cpu/cpu0/cpufreq/scaling_governor": "performance", f"{pages}/free_hugepages": "512"})
    found = doctor(config, sysfs(files, {f"{card}/driver": "../vfio-pci", f"{card}/iommu_group": "../99912"}))
    for name in ("card", "iommu", "huge_pages", "numa", "cores", "governor"):
        expect(found, name, "ok")
    found = doctor(config, sysfs({**files, f"{card}/vendor": "0x15b3"}, {f"{card}/driver": "../vfio-pci"}))
    expect(found, "card", "error", "expected mlx5_core")
    os.mkdir(os.path.join(cluster.dir, "data"))
    expect(doctor(config, f"mount -t tmpfs none {cluster.dir}/data"), "filesystem", "error", "power cut")


def second_port(cluster):
    node, other = cluster.nodes[0], "0000:af:00.0"
    files = {"devices/system/node/online": "0-1", "devices/system/node/node1/cpulist": "8-15",
             f"bus/pci/devices/{other}/class": "0x020000",
             f"bus/pci/devices/{other}/vendor": "0x8086", f"bus/pci/devices/{other}/numa_node": "1"}
    cluster.write_config(node, net=f"{{kind: pci, interface: '{CARD}', backup: '{other}'}}")
    found = doctor(node.config, sysfs(files, {f"bus/pci/devices/{other}/driver": "../ice"}))
    expect(found, "card", "error", f"set-override {other} vfio-pci")
    expect(found, "iommu", "error", other, "needs huge pages")
    expect(found, "numa", "warning", other)
    cluster.write_config(node, net="{kind: af_packet, interface: eth0, backup: eth1}")
    found = doctor(node.config, sysfs({"class/net/eth0/mtu": "1500"}, {}))
    expect(found, "card", "ok", "eth0")
    expect(found, "card", "error", "no interface eth1", "net.backup")


def run_as_root(cluster):
    if os.geteuid() != 0:
        raise Skip("needs root")
    node = cluster.nodes[0]
    node.format()
    subprocess.run(["chown", "-R", "64123:64123", node.data], check=True)
    node.start()
    cluster.leader()
    leat("log", "create", "orders", "--segment", "1MiB", "--socket", node.socket)
    node.stop()
    check(node.will_say("belongs to user 64123"), "leatd does not warn")
    found = doctor(node.config)
    expect(found, "filesystem", "error", f"chown -R 64123:64123 {node.data}")
    for row in found["filesystem"]:
        if row.get("fix", "").startswith("chown"):
            subprocess.run(row["fix"], shell=True, check=True)
    check("chown" not in str(doctor(node.config)["filesystem"]), "the advice does not help")


def key_is_hidden(cluster):
    home = os.path.dirname(init(cluster, "keys", "--hosts", "127.0.0.1")[0])
    host = "mount -t tmpfs none /mnt; mkdir /mnt/upper /mnt/work\n" \
           "mount -t overlay none -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc\n" \
           f"mkdir -p /etc/leat; mount -t tmpfs none /etc/leat; cp -p {home}/* /etc/leat\n"
    expect(doctor("/etc/leat/node1.yaml", host), "encryption", "warning", "can read /etc/leat/node1.key")
    found = doctor("/etc/leat/node1.yaml", host + "ln -s node1.key /etc/leat/node.key")
    check("can read" not in str(found["encryption"]), f"{found['encryption']}")


def check_knows_the_workers(cluster):
    def checked(workers):
        cluster.write_config(node, workers=workers)
        return subprocess.run([LEATD, "--check", "-c", node.config], capture_output=True, text=True, check=False)
    node = cluster.nodes[0]
    check(checked(2).returncode == checked(1).returncode == 0, "any count before the format")
    cluster.start()
    done = checked(2)
    check(done.returncode == 2 and "set worker.count to 1" in done.stderr, f"{done}")
    check(checked(1).returncode == 0, "the formatted count")


def paths(cluster):
    """Node 2 is an address of the loopback interface, node 3 a silent neighbour."""
    config = init(cluster, "udp", "--hosts", "10.9.0.1,10.9.0.2,10.8.0.3", "--mtu", "4000")[0]
    network = "ip link set lo up; ip address add 10.9.0.1/32 dev lo; ip address add 10.9.0.2/32 dev lo\n"
    found = doctor(config, network)
    expect(found, "path", "ok", "node 2", "4000")
    expect(found, "path", "error", "node 3", "unreachable")
    found = doctor(config, network + "ip link set lo mtu 1500; ip link add v1 type veth peer v2; ip link set v1 up; "
                                     "ip link set v2 up; ip route add 10.8.0.0/24 dev v1")
    expect(found, "path", "error", "node 2", "does not carry")
    expect(found, "path", "warning", "node 3", "does not answer")
    expect(doctor(config, "ip link set lo up"), "path", "error", "no address of this host")


TESTS = [
    ("config init writes a cluster that runs", configurations, settings()),
    ("doctor before and after a start", before_and_after, settings()),
    ("without io_uring, the development profile uses threads", development_falls_back, settings(1)),
    ("without io_uring, the rack profile needs storage.io", rack_needs_the_key, settings(1)),
    ("without io_uring, leat cluster up says so", cluster_up_says_so, settings(1)),
    ("io_uring is used where it is available", io_uring_is_preferred, settings(1)),
    ("doctor recommends pacing on a shared host", quota_and_stolen_time, settings(1)),
    ("doctor judges cards, pages and cores", cards_and_cores, settings(1)),
    ("doctor reports dm-crypt under the data and swap", at_rest, settings(1)),
    ("doctor checks the second port", second_port, {"count": 1}),
    ("doctor repairs a run as root", run_as_root, settings(1)),
    ("doctor notices a key that the units do not hide", key_is_hidden, settings(1)),
    ("leatd --check compares worker.count with the data directory", check_knows_the_workers, settings(1)),
    ("doctor tests the paths to the peers", paths, settings(1)),
]

if __name__ == "__main__":
    sys.exit(run_tests(TESTS))
