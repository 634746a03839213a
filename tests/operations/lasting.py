# SPDX-License-Identifier: Apache-2.0
"""The subjects that only test_endurance.py has. They last for a whole run, and `clear` bounds their size."""
import os
import re
import subprocess

from subjects import TIMEOUT, Subject, base_of, records
from cluster import BUILD, check
from members import MIB, ask, run, until

TALLY = os.path.join(BUILD, "tests", "apps", "service", "tally")


class Keyed(Subject):
    """A topic of one partition. A subclass has `topic`, `options` and `lines`."""

    def create(self):
        run(self.site.node, "topic", "create", self.topic, "--partitions", 1, "--replicas", 3, "--segment", "1MiB",
            "--arena", "4MiB", *self.options)

    def write(self, numbers):
        return run(self.site.caller, "append", "--topic", self.topic, "--key-separator", ":", *TIMEOUT,
                   data="".join(map(self.lines, numbers)).encode(), code=None).returncode == 0

    def read(self, site):
        run(site.caller, "tail-position", f"{self.topic}.0")
        text = run(site.caller, "tail", "--topic", self.topic, "--key-separator", " ").stdout
        numbers = map(int, re.findall(rb"told\d* (\d+)", text))
        return [[number for number in numbers if number >= self.first]]

    def clear(self):
        self.forget()


class Table(Keyed):
    """Each round overwrites the keys of the one before."""
    topic, options = "table", ("--compact", "--compact-lag", 0)

    def lines(self, number):
        return f"told{number - self.first}:{number}\nfiller:{'x' * 20000}\n"


class Archive(Keyed):
    topic, options = "archive", ("--local-bytes", "2MiB")

    def lines(self, number):
        return f"told:{number} {'x' * 30000}\n"

    def clear(self):
        """It keeps more than the nodes do, so each audit reads the object store."""
        node = self.site.node
        position = (ask(node, "tail-position", "archive.0")["position"] // MIB - 5) * MIB
        if position > base_of(node, "archive.0"):
            self.acknowledged &= {int(row["data"].split()[0]) for row in records(node, "archive.0")
                                  if row["position"] >= position}
            run(node, "log", "trim", "archive.0", "--position", position)
            until(lambda: base_of(self.site.caller, "archive.0") == position, "the archive's trim")


class Service(Keyed):
    """A call makes the service publish its number as an event."""
    topic = "tally.out"

    def create(self):
        run(self.site.node, "service", "create", "tally", "--segment", "4MiB", "--snapshot-bytes", "1MiB",
            "--retention-bytes", "8MiB", "--output-retention-bytes", "8MiB")

    @staticmethod
    def serve(node):
        process = subprocess.Popen([TALLY, "tally", "1"], env={"LEAT_SOCKET": node.socket})
        node.cluster.helpers.append(process)
        return process

    def write(self, numbers):
        return run(self.site.caller, "service", "call", "tally", f"tell {numbers[0]} {'x' * 2000}", *TIMEOUT,
                   code=None).returncode == 0

    def read(self, site):
        """A reply does not wait for its output to be durable, and a backup may hold a command without it."""
        mark = f"mark{os.urandom(8).hex()}".encode()
        check(mark in run(site.caller, "service", "call", "tally", f"echo {mark.decode()}").stdout, "the reply")
        until(lambda: mark in run(site.caller, "tail", "--topic", self.topic).stdout, "the output to be durable")
        return super().read(site)
