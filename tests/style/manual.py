#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manual builds with MkDocs in strict mode. The site's links resolve, and it loads nothing from elsewhere."""
import html
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

ELSEWHERE = re.compile(r"(\w+:)?//")


def site_problems(pages, exists):
    """`pages` has the HTML of each page by its path."""
    problems = []
    ids = {name: set(re.findall(r' id="([^"]*)"', text)) for name, text in pages.items()}
    for name, text in pages.items():
        for tag, address in set(re.findall(r'<(\w+)[^<>]*? (?:href|src)="([^"]*)"', text)):
            path, _, anchor = html.unescape(address).partition("#")
            target = os.path.normpath(os.path.join(os.path.dirname(name), path)) if path else name
            if ELSEWHERE.match(address):
                problems += [f"{name} loads {address}"] * (tag != "a")
            elif not (target in pages or exists(target)) or anchor and anchor not in ids.get(target, ()):
                problems.append(f"{name} has a broken link to {address}")
        if re.search(r"^(<p>)?(```|\|-)", re.sub(r"<pre>.*?</pre>", "", text, flags=re.S), re.M):
            problems.append(f"{name} shows the Markdown of a table or a code block")
    return sorted(problems)


def the_manual_builds(_folder):
    if not shutil.which("mkdocs"):
        raise tap.Skip("mkdocs is not installed; run tools/deps.sh --tests")
    with tempfile.TemporaryDirectory() as site:
        done = subprocess.run(["mkdocs", "build", "--strict", "--site-dir", site], cwd=ROOT, capture_output=True,
                              text=True, check=False)
        assert done.returncode == 0, done.stderr
        pages = {str(path.relative_to(site)): path.read_text(encoding="utf-8") for path in Path(site).rglob("*.html")
                 if path.name != "404.html"}  # its links begin at the server's root
        problems = site_problems(pages, lambda target: Path(site, target).exists())
    assert not problems, "\n".join(problems)
    assert "leat_txn_begin" in pages["source/examples/bank.c.html"]
    assert 'href="../source/examples/bank.c.html"' in pages["develop/topics.html"]


def each_kind_of_problem_is_found(_folder):
    pages = {"a/b.html": '<a href="../c.html#x"> <a href="../c.html#y"> <img src="d.svg"> <a href="https://e.test/">',
             "c.html": '<h2 id="x"> <script src="//e.test/f.js">\n|---|'}
    assert site_problems(pages, lambda _: False) == [
        "a/b.html has a broken link to ../c.html#y", "a/b.html has a broken link to d.svg",
        "c.html loads //e.test/f.js", "c.html shows the Markdown of a table or a code block"]


if __name__ == "__main__":
    sys.exit(tap.run_tests([the_manual_builds, each_kind_of_problem_is_found]))
