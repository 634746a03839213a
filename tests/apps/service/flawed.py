# SPDX-License-Identifier: Apache-2.0
"""A counter with the flaws that its arguments name. usage: flawed.py NAME [FLAW | BALLAST-MIB]..."""
import os
import signal
import sys

from rig import python_binding

leat = python_binding()
name, *flaws = sys.argv[1:]
PIECE = os.urandom(1 << 20)
BALLAST = sum(int(flaw) for flaw in flaws if flaw.isdigit())


def die_if(flaw):
    if flaw in flaws:
        os.kill(os.getpid(), signal.SIGKILL)
    while flaw.replace("dies", "hangs") in flaws:
        print(flaw, flush=True)
        signal.pause()


def note_memory(file):
    """A file in memory does not show in the resident size."""
    mounts = {row.split()[2]: row.split(" - ")[1].split()[0] for row in open("/proc/self/mountinfo", encoding="utf-8")}
    status = os.fstat(file.fileno())
    is_on_disk = mounts.get(f"{os.major(status.st_dev)}:{os.minor(status.st_dev)}", "tmpfs") != "tmpfs"
    print("file", status.st_nlink, 0 if is_on_disk else status.st_size, flush=True)


class Counter(leat.Service):
    total = 0

    def apply(self, command, context):
        if command.value.startswith(b"timer"):
            context.schedule(7, context.time_ns + int(command.value.split()[1]) * 10 ** 6)
        self.total += 1
        context.reply((b"%d." if "misspells" in flaws else b"%d") % self.total)

    def snapshot(self, file):
        die_if("dies-writing")
        file.write(b"%20d" % self.total)
        for _ in range(BALLAST):
            file.write(PIECE)
        file.flush()
        note_memory(file)

    def restore(self, file):
        die_if("dies-loading")
        self.total = int(file.read(20))
        if sum(1 for _ in iter(lambda: file.read(len(PIECE)), b"")) != BALLAST:
            raise ValueError("the snapshot has another size")
        note_memory(file)


class Refuser(Counter):
    def on_session_open(self, _label, context):
        context.emit(b"unknown trader", key=b"refused", session=context.session)
        context.close_session(context.session)


leat.attach().serve(name, Refuser if "refuses" in flaws else Counter)
