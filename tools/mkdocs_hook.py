# SPDX-License-Identifier: Apache-2.0
"""Lets MkDocs build the manual from pages that are written to be read in the repository.

Those pages link to folders and to files outside docs/, which MkDocs does not know. Each such target becomes a page
under source/, and the links are pointed at it. MkDocs calls the on_* functions. tests/style/manual.py tests it.
"""
import os
import re
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
LINK = re.compile(r"(?<=\]\()[^)#:\s]+(?=[)#])")
# The tests read a second word after a block's language, which Python-Markdown does not accept.
FENCE = re.compile(r"^(```\w+) .*", re.M)
IMAGES = ".svg", ".png"


def site_path(path: Path) -> str:
    if path.is_relative_to(DOCS) and path.suffix in (".md", *IMAGES):
        return path.relative_to(DOCS).as_posix()
    return f"source/{path.relative_to(ROOT)}" + ("" if path.suffix in (".md", *IMAGES) else ".md")


def markdown_of(path: Path) -> str:
    """A folder becomes a list of its files, and a source file one block of code."""
    title = f"# {path.relative_to(ROOT)}\n\n"
    if path.is_dir():
        return title + "".join(f"- [{entry.name}]({path.name}/{entry.name})\n" for entry in sorted(path.iterdir()))
    text = path.read_text(encoding="utf-8")
    return FENCE.sub(r"\1", text) if path.suffix == ".md" else f"{title}~~~~~~\n{text}\n~~~~~~\n"


def targets_of(path: Path) -> dict[str, Path]:
    """By the text of their links. A link to nothing is left out, so that MkDocs reports it."""
    links = LINK.findall(markdown_of(path)) if path.suffix == ".md" or path.is_dir() else []
    targets = {link: (path.parent / link).resolve() for link in links}
    return {link: target for link, target in targets.items() if target.exists() and target.is_relative_to(ROOT)}


def on_files(files: Any, config: Any) -> Any:
    unread = [Path(file.abs_src_path).resolve() for file in files.documentation_pages()]
    while unread:
        for target in targets_of(unread.pop()).values():
            if files.get_file_from_path(site_path(target)) is None:
                file = File(site_path(target), str(ROOT), config["site_dir"], config["use_directory_urls"])
                file.abs_src_path = str(target)
                files.append(file)
                unread.append(target)
    return files


def on_page_read_source(page: Any, config: Any) -> str:
    path = Path(page.file.abs_src_path).resolve()
    folder = os.path.dirname(site_path(path)) or "."
    links = {link: os.path.relpath(site_path(target), folder) for link, target in targets_of(path).items()}
    return LINK.sub(lambda link: links.get(link[0], link[0]), markdown_of(path))
