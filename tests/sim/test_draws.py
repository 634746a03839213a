#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every seed must draw settings with which a correct cluster can finish its run. Usage: test_draws.py SIMULATOR"""
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import tap  # noqa: E402

SIMULATOR = sys.argv.pop(1)
PIECE_BYTES = 380  # of a forwarded record, on a path that loses large datagrams


def draws(*options: str) -> Iterator[dict[str, int]]:
    for seed in range(1, 41):
        text = subprocess.check_output([SIMULATOR, "--list", "--seed", str(seed), *options], text=True)
        yield {name: int(value) for name, value in re.findall(r"^(\w+) +(\d+)\b", text, re.M)}


def a_key_lasts_for_the_largest_record(_folder: str) -> None:
    for draw in draws("--profile", "encryption"):
        assert PIECE_BYTES << draw["epoch_bits"] >= draw["entry_kib"] << 10, draw


def topics_shorten_a_scene_of_minutes(_folder: str) -> None:
    assert any(draw["safety_ms"] > 60000 for draw in draws("--scene", "old-words"))
    for draw in draws("--scene", "old-words", "--profile", "topics"):
        assert draw["safety_ms"] <= 20000, draw


def every_seed_takes_the_numbers_of_the_named_one(_folder: str) -> None:
    first = next(draws())
    assert all(draw == first for draw in draws("--draw", "1"))
    runs = subprocess.check_output([SIMULATOR, "--seed=1", "--seeds=2", "--draw=1", "--profile=bare", "--json"])
    assert len(set(re.findall(rb'"hash":"\w+"', runs))) == 2, runs


if __name__ == "__main__":
    sys.exit(tap.run_tests([a_key_lasts_for_the_largest_record, topics_shorten_a_scene_of_minutes,
                            every_seed_takes_the_numbers_of_the_named_one]))
