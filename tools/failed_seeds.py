# SPDX-License-Identifier: Apache-2.0
"""Keeps the seeds that have failed in BUILD/failed-seeds, until they pass."""
from pathlib import Path
from urllib.parse import quote


class FailedSeeds:
    """The seeds of one job. `variant` holds whatever else decides what a seed does, such as a profile."""

    def __init__(self, build: Path | str, name: str, *variant: str) -> None:
        self.folder = Path(build, "failed-seeds", *(quote(word, safe=" ,") for word in (name, *variant)))

    def stored(self) -> list[int]:
        return sorted(int(path.stem) for path in self.folder.glob("*.seed"))

    def exist_in_any_variant(self) -> bool:
        return any(self.folder.rglob("*.seed"))

    def update(self, seed: int, passed: bool) -> None:
        path = self.folder / f"{seed}.seed"
        if passed:
            path.unlink(missing_ok=True)
        else:
            self.folder.mkdir(parents=True, exist_ok=True)
            path.touch()
