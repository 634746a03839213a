# SPDX-License-Identifier: Apache-2.0
"""Asks git what has changed. The linter and the selection of tests share this."""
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
    """Each release has a folder in tests/compat, named by its commit."""
    releases = [path.parent.name for path in root.glob("tests/compat/*/libleat.abi")]
    return git("rev-list", "-1", *releases, "--", root=root).strip()


def changed_files(since: str, root: Path = Path()) -> list[str]:
    """What differs between a commit and the working tree, including new and deleted files."""
    tracked = git("diff", "-z", "--name-only", "--no-renames", since, "--", root=root)
    new = git("ls-files", "-z", "--others", "--exclude-standard", root=root)
    return sorted(set((tracked + new).split("\0")) - {""})
