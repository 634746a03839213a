# SPDX-License-Identifier: Apache-2.0
"""Samples the memory, descriptors and disk space that a MixedRack uses."""
import collections
import contextlib
import os
import subprocess
from pathlib import Path

import lasting


def descriptor_kinds(process):
    for link in Path(f"/proc/{process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # it was closed meanwhile
            target = os.readlink(link)
            yield ("sockets" if target.startswith("socket:") else
                   "memory and events" if target.startswith(("anon_inode:", "/memfd:", "/dev/shm/")) else "files")


def usage(rack):
    processes = {"leatd": rack.home.process, "leat-kafka": rack.broker_of(rack.home).process,
                 "leat-keeper": rack.keepers[rack.home].process, "leat-grpc": rack.site.grpc[1].process,
                 **{f"the service {name}": server for name, server in rack.servers[rack.home].items()},
                 **{f"the {each.name}": each.caller.process for each in rack.subjects
                    if isinstance(each, (lasting.Session, lasting.Crowd))},
                 "the standby's server": rack.standby.main.servers[rack.home].process,
                 "the standby's follower": rack.standby.follower,
                 **{f"leat-{kind}": gateway.process for kind, gateway in rack.site.gateways.items()}}
    sample = {}
    for name, process in processes.items():
        status = Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
        sample[f"{name}, private KiB"] = int(status.split("RssAnon:")[1].split()[0])
        sample[f"{name}, mappings"] = Path(f"/proc/{process.pid}/maps").read_text(encoding="ascii").count("\n")
        sample[f"{name}, descriptors"] = len(os.listdir(f"/proc/{process.pid}/fd"))
    kinds = collections.Counter(descriptor_kinds(rack.home.process))
    sample |= {f"leatd, descriptors of {kind}": kinds[kind] for kind in ("files", "sockets", "memory and events")}
    for name, paths in (("arenas, KiB", [node.arena for node in rack.cluster.nodes]),
                        ("disks, KiB", [node.data for node in rack.cluster.nodes]),
                        ("the standby's disk, KiB", [rack.standby.directory])):
        said = subprocess.run(["du", "-skc", *paths], capture_output=True, text=True, check=False).stdout
        sample[name] = int(said.splitlines()[-1].split()[0])  # a file may go while du runs
    return sample
