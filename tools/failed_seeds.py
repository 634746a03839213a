# SPDX-License-Identifier: Apache-2.0
"""Keeps the seeds that have failed until they pass, in $XDG_CACHE_HOME/leat/failed-seeds."""
from pathlib import Path
from urllib.parse import quote

from lint_cache import cache_folder


class FailedSeeds:
    """The seeds of one job. `variant` holds whatever else decides what a seed does, such as a profile."""

    def __init__(self, build: Path | str, name: str, *variant: str) -> None:
        words = Path(build).name, name, *variant
        self.folder = Path(cache_folder().with_name("failed-seeds"), *(quote(word, safe=" ,") for word in words))

    def stored(self) -> list[int]:
        return sorted(int(path.stem) for path in self.folder.glob("*.seed"))

    def update(self, seed: int, passed: bool) -> None:
        path = self.folder / f"{seed}.seed"
        if passed:
            path.unlink(missing_ok=True)
        else:
            self.folder.mkdir(parents=True, exist_ok=True)
            path.touch()
