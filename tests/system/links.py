# SPDX-License-Identifier: Apache-2.0
"""Cuts links between nodes on loopback. The test program runs in a network namespace of its own."""
import os
import subprocess
import sys

from cluster import Skip, must_run
from members import address

RULES = """
table ip leat {
    set cut { type ipv4_addr . ipv4_addr; }
    chain input { type filter hook input priority 0; ip saddr . ip daddr @cut drop; }
    chain faults { type filter hook input priority 0; }
}
"""


def enter_namespace():
    """Starts this program again inside. Without the right to do that, cut() skips its test."""
    if os.environ.get("LEAT_TEST_NAMESPACE") == str(os.getpid()):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["nft", "-f", "-"], input=RULES, text=True, check=True)
    elif subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode == 0:
        os.environ["LEAT_TEST_NAMESPACE"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])


def require_namespace():
    if os.environ.get("LEAT_TEST_NAMESPACE") != str(os.getpid()):
        raise Skip("cutting a link needs a network namespace")


def nft(*words):
    require_namespace()
    subprocess.run(["nft", *words], check=True)


def cut(cluster, *pairs):
    """Each pair of node ids loses its link, in both directions."""
    ways = [f"{address(cluster, a)} . {address(cluster, b)}" for pair in pairs for a, b in (pair, pair[::-1])]
    nft("add", "element", "ip", "leat", "cut", "{" + ", ".join(ways) + "}")


def mend():
    nft("flush", "set", "ip", "leat", "cut")


def drop(rule):
    """Adds a rule of nftables, such as "ip saddr 127.1.1.1 meta length > 700"."""
    nft("add", "rule", "ip", "leat", "faults", f"meta l4proto udp {rule} drop")


def send_singly():
    """Loopback passes a burst as one packet, unless it is told to divide it as a card does."""
    require_namespace()
    subprocess.run(["ip", "link", "set", "lo", "gso_max_segs", "1"], check=True)


def drop_nothing():
    nft("flush", "chain", "ip", "leat", "faults")


def lose(percent):
    """Every link drops that share of its datagrams from now on."""
    nft("add", "rule", "ip", "leat", "input", f"meta l4proto udp numgen random mod 100 < {percent} drop")


def limit_rate(ip, mbit):
    """What that address sends shares a port of this speed."""
    nft(f"add table ip slow; add chain ip slow out {{ type filter hook output priority 0; }}; "
        f"add rule ip slow out ip saddr {ip} meta priority set 1:1")
    must_run("tc", "-batch", "-", input="qdisc add dev lo root handle 1: htb\n"
             f"class add dev lo parent 1: classid 1:1 htb rate {mbit}mbit quantum 1500\n")


def lift_rate_limit():
    nft("delete table ip slow")
    must_run("tc", "qdisc", "delete", "dev", "lo", "root")
