#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which figures bench/publish.sh measures, in a small repository whose benchmarks are stand-ins (TAP)."""
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests")]
import changes  # noqa: E402
import tap  # noqa: E402

BENCHMARKS = ("compare.sh", "compare/agree.py", "network.py", "sql_load.py", "bindings.py", "rack.py", "backup.py",
              "cut.py", "compare/standby.py")
SETS = set(re.findall(r"^measure (\S+)", (ROOT / "bench/publish.sh").read_text(encoding="utf-8"), re.M))
HEADLINE = {"latency", "paired", "paired-again", "agreement", "partitions", "echo", "sessions"}
PAGE = "docs/reference/performance.md"


class Repository:
    def __init__(self, folder: str) -> None:
        self.root = Path(folder)
        for path in PAGE, "bench/README.md", "tests/system/objects.py":
            self.write(path, "")
        shutil.copy(ROOT / "bench/publish.sh", self.root / "bench")
        self.write(".gitignore", "/build*/\n")
        self.write("meson.build", "  version: '1.0',\n")
        for path in ("tools/test_ramdisk.sh", "build/bench/logbench", "build/bench/cipher", "build/bench/latency",
                     "build/bin/ninja", *(f"bench/{name}" for name in BENCHMARKS)):
            self.write(path, "#!/bin/sh\n")
            (self.root / path).chmod(0o755)
        changes.git("init", root=self.root)

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    def commit(self) -> str:
        changes.git("add", ".", root=self.root)
        changes.git("-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "change", root=self.root)
        return changes.git("rev-parse", "--short=8", "HEAD", root=self.root).strip()

    def publish(self, *words: str, code: int = 0) -> set[str]:
        """The sets of figures that were measured."""
        done = subprocess.run(["bench/publish.sh", *words], cwd=self.root, capture_output=True, text=True, check=False,
                              env={"PATH": f"{self.root}/build/bin:/usr/bin:/bin", "LEAT_COMPARE_BUILD": "build"})
        assert done.returncode == code, done
        return set(re.findall(r"^figures of (\S+): measured now", done.stdout, re.M))


def published_figures_stay_until_their_programs_change(folder: str) -> None:
    source = Repository(folder)
    source.write(PAGE, f"Measured on commit {source.commit()}: {', '.join(f'`{name}`' for name in SETS)}.\n")
    source.write("meson.build", "  version: '1.1',\n")
    source.commit()
    assert source.publish("--release", "build/a") == HEADLINE
    source.write("build/bench/cipher", "#!/bin/sh\nfalse\n")
    assert source.publish("build/b", code=1) == SETS - {"cipher"}
    source.write("build/bench/cipher", "#!/bin/sh\n")
    assert source.publish("build/b") == {"cipher"}
    source.write("apps/kafka/main.c", "edited")
    source.commit()
    measured = source.publish("--release", "build/a")
    assert {"brokers", "echo"} <= measured and not {"paired", "failover"} & measured, measured


def each_table_of_figures_names_its_commit(_folder: str) -> None:
    page = (ROOT / PAGE).read_text(encoding="utf-8")
    below = re.findall(r"\|\n\n(.*)", re.sub(r"\| rule \|.*\n(\|.*\n)+", "", page))  # rules are not measured
    assert below and all(re.match(r"Measured on commit [0-9a-f]{8}\b", line) for line in below), below


if __name__ == "__main__":
    sys.exit(tap.run_tests([published_figures_stay_until_their_programs_change,
                            each_table_of_figures_names_its_commit]))
