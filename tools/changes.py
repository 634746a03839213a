# SPDX-License-Identifier: Apache-2.0
"""Asks git, for the linter and the test runner."""
import re
import subprocess
from pathlib import Path


class GitError(Exception):
    """git is missing, or cannot answer."""


def git(*arguments: str, root: Path = Path()) -> str:
    try:
        done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
    except OSError as error:
        raise GitError(f"git: {error}") from error
    if done.returncode != 0:
        raise GitError(f"git {arguments[0]}: {done.stderr.strip()}")
    return done.stdout


def last_release(root: Path = Path()) -> str:
    """The changelog names each release's commit in a heading, and the newest comes first."""
    changelog = root / "CHANGELOG.md"
    text = changelog.read_text(encoding="utf-8") if changelog.exists() else ""
    if not (heading := re.search(r"^## \S+ \(([0-9a-f]{7,})\)$", text, re.M)):
        raise GitError(f"{changelog} names no release's commit")
    return git("rev-list", "-1", heading[1], "--", root=root).strip()
