#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the dependencies between the systemd units. tests/deploy runs the units."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

NODE = ROOT / "debian/leat-server.leat.service"
KEEPER = ROOT / "debian/leat-server.leat-keeper.service"
OTHERS = sorted(set((ROOT / "debian").glob("*.service")) - {NODE})


def named(unit: Path, *keys: str) -> list[str]:
    return " ".join(re.findall(rf"^(?:{'|'.join(keys)})=(.*)", unit.read_text(encoding="utf-8"), re.M)).split()


def no_unit_starts_another_that_was_stopped(_folder: str) -> None:
    """An automatic restart also starts these, and a recovery needs the node to stay stopped."""
    assert len(OTHERS) >= 6, OTHERS
    for unit in OTHERS:
        started = named(unit, "Wants", "Requires", "BindsTo", "Upholds", "OnFailure", "OnSuccess")
        assert not any(name.startswith("leat") for name in started), f"{unit.name} starts {started}"


def a_boot_starts_the_node_and_then_the_others(_folder: str) -> None:
    assert "leat-keeper.service" in named(NODE, "Wants")
    for unit in NODE, *OTHERS:
        assert unit == KEEPER or named(unit, "WantedBy") == ["multi-user.target"], unit.name
        assert unit == NODE or "leat.service" in named(unit, "After"), unit.name


if __name__ == "__main__":
    sys.exit(tap.run_tests([no_unit_starts_another_that_was_stopped, a_boot_starts_the_node_and_then_the_others]))
