# SPDX-License-Identifier: Apache-2.0
"""leat service replay leaves Ctrl-C to its program, which may be a debugger."""
import contextlib
import os
import pty
import select
import signal
import subprocess
from collections.abc import Iterator

from rig import PATIENCE, Service, check, library_environment, main, nodes, program, run, same
from cluster import LEAT, Cluster, slow

WAIT = 60 * PATIENCE
INTERRUPTED = 130
# Like a debugger, it outlives Ctrl-C, and runs the program when it is told to.
DEBUGGER = 'trap "echo caught" INT; echo prompt; until [ "$line" ]; do read -r -t 0.05 line; done; exec "$@"'


class Terminal:
    def __init__(self, service: Service, script: str, *options: str) -> None:
        self.ours, theirs = pty.openpty()
        self.process = subprocess.Popen(
            ["setsid", "--ctty", LEAT, "service", "replay", service.name, *options, "--", "bash", "-c", script, "bash",
             program("c"), service.name, "1"], stdin=theirs, stdout=theirs, stderr=theirs,
            env=library_environment() | {"LEAT_SOCKET": service.node.socket})
        service.cluster.helpers.append(self.process)
        os.close(theirs)

    def shows(self, text: bytes) -> None:
        shown = b""
        with contextlib.suppress(OSError):  # all its programs have ended
            while text not in shown and select.select([self.ours], [], [], WAIT)[0]:
                shown += os.read(self.ours, 4096)
        check(text in shown, f"expected {text!r} in {shown!r}")


@contextlib.contextmanager
def at_prompt(service: Service, code: int, script: str, *options: str) -> Iterator[Terminal]:
    terminal = Terminal(service, script, *options)
    terminal.shows(b"prompt")
    yield terminal
    same(terminal.process.wait(WAIT), code, "the exit code")
    os.close(terminal.ours)


def outlives_ctrl_c(service: Service, *options: str) -> None:
    with at_prompt(service, 0, DEBUGGER, *options) as terminal:
        os.write(terminal.ours, b"\x03")
        terminal.shows(b"caught")
        os.write(terminal.ours, b"run\n")
        terminal.shows(b"replayed 1 commands")


def served(cluster: Cluster) -> Service:
    service = Service(cluster)
    service.serve()
    service.call("add 1")
    return service


def only_the_program_decides_about_ctrl_c(cluster: Cluster) -> None:
    service = served(cluster)
    outlives_ctrl_c(service)
    outlives_ctrl_c(service, "--history")
    with at_prompt(service, INTERRUPTED, "echo prompt; read -r") as terminal:
        os.write(terminal.ours, b"\x03")
    with at_prompt(service, INTERRUPTED, DEBUGGER) as terminal:
        terminal.process.send_signal(signal.SIGINT)


def the_node_of_a_backup_outlives_ctrl_c(cluster: Cluster) -> None:
    service, backup = served(cluster), os.path.join(cluster.dir, "backup")
    run(service.node, "backup", backup)
    outlives_ctrl_c(service, "--backup", backup)


if __name__ == "__main__":
    main((only_the_program_decides_about_ctrl_c, nodes(1)), (slow(the_node_of_a_backup_outlives_ctrl_c), nodes(1)))
