#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks who owns what in storage/: the write positions, the segments' paths and the private state."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

POSITIONS = (r"base_pos|start_pos|commit_d|recorded_floor|durable_pos|issued_end|want\.end|placed_done|placed_pos|"
             r"want\.cut_pos|cut_epoch")
ASSIGNS_POSITION = re.compile(rf"\blog->({POSITIONS}) ([-+|]?=) ")
NAMES_SEGMENT_FILE = re.compile(r'"[^"\n]*%[^"\n]*\.(segment|index|repair)"|"(segment|index|repair)", path')


def files_that_match(pattern, folder):
    return sorted(str(path.relative_to(ROOT)) for path in (ROOT / folder).rglob("*.[ch]")
                  if pattern.search(path.read_text(encoding="utf-8")))


def one_file_assigns_the_write_positions(_folder):
    found = files_that_match(ASSIGNS_POSITION, "storage")
    assert found == ["storage/write/positions.c"], found


def one_file_names_segments(_folder):
    found = files_that_match(NAMES_SEGMENT_FILE, "storage")
    assert found == ["storage/segments/store.c"], found


def the_simulator_cannot_include_private_headers(_folder):
    assert "../storage" not in (ROOT / "tests/sim/meson.build").read_text(encoding="utf-8")
    found = files_that_match(re.compile(r'#include "[^"]*\.\./storage'), "tests/sim")
    assert not found, found


if __name__ == "__main__":
    sys.exit(tap.run_tests([one_file_assigns_the_write_positions, one_file_names_segments,
                            the_simulator_cannot_include_private_headers]))
