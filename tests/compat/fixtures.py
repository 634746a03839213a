# SPDX-License-Identifier: Apache-2.0
"""What make_release.py and the tests share: the releases, the records and the archives."""
import hashlib
import json
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent), str(HERE.parent / "system")]
from build_cache import cached  # noqa: E402
from cluster import LEAT, PATIENCE, check, wait_for  # noqa: E402
from transactions import Client  # noqa: E402

# The folders of 0.1.0 to 0.6.0. Each has that release's data, and the last also its interfaces.
RELEASES = [HERE / name for name in ("b7d519a", "5ebc2217", "ac792840", "2d2b54e3", "c865fc31", "46ba8c5c", "4cd84a92")]
PREVIOUS, PREVIOUS_COMMIT = RELEASES[-1], "19685c2d"
BOOT_ID = "00000000-0000-4000-8000-00000000b007"


def stored(name, count):
    """The releases that have this file, oldest first. A fixture that is lost must not take its tests along."""
    found = [release for release in RELEASES if (release / name).exists()]
    check(len(found) == count, f"{len(found)} releases have {name}, expected {count}")
    return found


def run(*words, data=b""):
    return subprocess.run([LEAT, *map(str, words)], input=data, capture_output=True, timeout=60 * PATIENCE)


def leat(node, *words, code=0, data=b""):
    """Runs a command at a node and returns its JSON objects."""
    done = run("--socket", node.socket, "--json", *words, data=data)
    check(done.returncode == code, f"leat {words}: exit code {done.returncode}, not {code}: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def raised(node):
    """Waits until a stored cluster has the feature level that programs need."""
    wait_for(node.is_founded, "the raise")
    return node


def record(log, offset):
    """The record at an offset of a fixture's log. Long records compress well and fill segments."""
    padding = {"trimmed": 30000, "tiered": 30000, "default": 3000, "fast": 3000}.get(log, 37 * (offset % 9))
    return f"{log} {offset} {'.' * padding}\n"


def records(log, begin, end):
    return "".join(record(log, offset) for offset in range(begin, end)).encode()


def read_log(node, log):
    leat(node, "tail-position", log)
    return leat(node, "tail", "--log", log)


def digest(rows):
    """Of records as `leat tail --json` prints them, with their positions and times."""
    fields = [[row[key] for key in ("offset", "position", "time_ns", "data")] for row in rows]
    return hashlib.sha256(json.dumps(fields).encode()).hexdigest()


def restorable(node, log):
    """What a restore keeps of a log."""
    rows = read_log(node, log)
    info = leat(node, "log", "info", log)[0]
    kept = "segment", "largest_entry", "retention_bytes", "retention_ns", "allowed", "writer_epoch", "next_offset"
    return {"count": len(rows), "digest": digest([{**row, "position": 0} for row in rows]),
            **{key: info[key] for key in kept}}


def messages(node, log):
    """The time, value, key and header of each record."""
    client, number = Client(node), leat(node, "log", "info", log)[0]["log"]
    rows = [(row, client.call("describe", number, row["offset"])) for row in read_log(node, log)]
    return [[row["time_ns"], row["data"], more.get("key"), more.get("header")] for row, more in rows]


def set_boot_id(cluster, preload):
    path = Path(cluster.dir, "boot_id")
    path.write_text(BOOT_ID + "\n", encoding="ascii")
    for node in cluster.nodes:
        node.enter = ["env", f"LD_PRELOAD={preload}", f"LEAT_TEST_BOOT_ID={path}"]


def places(cluster, arenas):
    """The directories of a cluster, by their names in an archive."""
    found = {f"data{node.id}": Path(node.data) for node in cluster.nodes}
    return found | {f"arena{node.id}": Path(node.arena) for node in cluster.nodes if arenas}


def pack(cluster, archive, arenas):
    """Puts the replicas of each file side by side, where xz finds what they have in common."""
    files = [(path.relative_to(root), name, path) for name, root in places(cluster, arenas).items()
             for path in root.rglob("*") if path.is_file()]
    with tarfile.open(archive, "w:xz", preset=9) as tar:
        for relative, name, path in sorted(files, key=lambda file: (file[0].name, file[0], file[1])):
            member = tarfile.TarInfo(f"{name}/{relative}")
            member.size, member.mode = path.stat().st_size, 0o600
            with path.open("rb") as file:
                tar.addfile(member, file)


def unpack(cluster, archive, arenas):
    """Leaves holes for blocks of zeros: most of a journal is that."""
    def extract(folder):
        with tempfile.TemporaryDirectory(dir=folder) as whole:
            subprocess.run(["tar", "-xmf", archive, "-C", whole], umask=0o077, check=True)
            subprocess.run(["cp", "-rT", "--sparse=always", whole, folder], check=True)
    folder = cached("fixture", [archive], extract)
    for name, root in places(cluster, arenas).items():
        if (folder / name).exists():
            subprocess.run(["cp", "-rT", folder / name, root], check=True)


def verify(*words, code=0):
    done = run(*words)
    check(done.returncode == code, f"{words}: {done.stdout} {done.stderr}")


def unpack_backup(cluster, fixture, has_gap=False):
    dest = f"{cluster.dir}/backup"
    shutil.unpack_archive(HERE / fixture / "backup.tar.xz", dest)
    verify("backup", "--verify", dest, code=5 if has_gap else 0)
    return dest
