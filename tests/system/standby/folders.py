# SPDX-License-Identifier: Apache-2.0
"""Lets this folder's tests import from tests/system and its other folders."""
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
import cluster  # noqa: E402, F401
