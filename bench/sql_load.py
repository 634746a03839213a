#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Loads a default dump into leat-sql and into one MariaDB server. bench/README.md has the method.

  bench/sql_load.py --rows 1000000

Nothing else should run meanwhile."""
import argparse
import contextlib
import getpass
import json
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from backup import ROOT, call

FILL = """CREATE DATABASE source; USE source;
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, k INT, price DECIMAL(12,2), note VARCHAR(300), KEY (k));
INSERT INTO t SELECT seq, seq DIV 10, seq / 8, LEFT(REPEAT(MD5(seq), 9), 286) FROM seq_1_to_{rows}"""
CLIENT = ["mariadb", "--no-defaults", "-uroot", "-N"]


@contextlib.contextmanager
def mariadb(folder: Path) -> Iterator[list[str]]:
    """Yields the client's options for a new server with default settings."""
    folder.mkdir()
    at = [f"-S{folder}/socket"]
    with subprocess.Popen(["/usr/sbin/mariadbd", "--no-defaults", f"--user={getpass.getuser()}", f"--datadir={folder}",
                           f"--socket={folder}/socket", "--skip-networking", "--skip-grant-tables",
                           "--character-set-server=utf8mb4"], stderr=subprocess.DEVNULL) as server:
        try:
            while subprocess.run([*CLIENT, *at, "-e", "DO 1"], capture_output=True, check=False).returncode != 0:
                if server.poll() is not None:
                    sys.exit(f"sql_load.py: mariadbd ended with {server.returncode}")
                time.sleep(0.1)
            yield at
        finally:
            server.kill()


def load(at: list[str], dump: Path, rows: int) -> float:
    call(*CLIENT, *at, "-e", "CREATE DATABASE db")
    began = time.monotonic()
    with dump.open("rb") as file:
        subprocess.run([*CLIENT, *at, "db"], stdin=file, check=True)
    seconds = time.monotonic() - began
    if int(call(*CLIENT, *at, "-e", "SELECT COUNT(*) FROM db.t")) != rows:
        sys.exit("sql_load.py: rows are missing")
    return seconds


def memory_mib(folder: Path) -> list[int]:
    """The private memory of each gateway that has its files in the folder."""
    sizes = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "comm").read_text() == "leat-sql\n" and str(folder) in (process / "cmdline").read_text():
                sizes += [int(size) >> 10 for size in re.findall(r"RssAnon:\s+(\d+)", (process / "status").read_text())]
    return sizes


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rows", type=int, default=1000000, help="of 300 bytes")
    parser.add_argument("--build", type=Path, default=ROOT / "build")
    parser.add_argument("--dir", default="/var/tmp", help="where the data goes")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers are stopped
    leat = options.build / "tools/leat"
    with tempfile.TemporaryDirectory(dir=options.dir) as name:
        dump, cluster = Path(name, "dump.sql"), Path(name, "leat")
        with mariadb(Path(name, "mariadb")) as at:
            call(*CLIENT, *at, "-e", FILL.format(rows=options.rows))
            call("mariadb-dump", "--no-defaults", "-uroot", *at, f"--result-file={dump}", "source")
            call("sync")
            theirs = load(at, dump, options.rows)
        call("sync")
        try:
            node = json.loads(call(leat, "cluster", "up", "--dir", cluster, "--sql-port", 0, "--json"))["nodes"][0]
            ours = load(["-h127.0.0.1", "-P" + node["sql"].split(":")[1]], dump, options.rows)
            print(f"MariaDB {theirs:.1f} s, leat-sql {ours:.1f} s: {ours / theirs:.2f} times as long\n"
                  f"private memory of the gateways: {memory_mib(cluster)} MiB")
        finally:
            subprocess.run([leat, "cluster", "down", "--dir", cluster, "--purge"], stdout=subprocess.DEVNULL,
                           check=False)


if __name__ == "__main__":
    main()
