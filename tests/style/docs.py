#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that what the sources and docs cite exists: rule names, ADRs, docs/ paths, links and measured figures.
Also checks that each page is in an index, and that a comment states the rule that it cites."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

FOLDERS = ("apps", "base", "bench", "bindings", "client", "dataplane", "docs", "examples", "include", "node",
           "crypto", "replication", "service", "storage", "tests", "tools")
SUFFIXES = (".c", ".h", ".py", ".sh", ".md", ".scd", ".toml", ".trace", ".yaml", ".build")
# The releases' files, which never change.
FROZEN = tuple(f"tests/compat/{name}/"
               for name in ("b7d519a", "5ebc2217", "ac792840", "2d2b54e3", "c865fc31", "46ba8c5c", "4cd84a92"))
RULE = re.compile(r"(?<![\w%-])((?:CE|CM|PR|RB|WK|[ABCDEFGHJKLMNOPRSTUVWX])[0-9]{1,2}[abc]?)\b")
NOT_RULES = {"C11", "C23"}  # the language standards
PERFORMANCE = "docs/reference/performance.md"
SECTIONS = "start", "concepts", "develop", "gateways", "operate", "reference"
LIBRARY_PAGE, CORE_FUNCTIONS_MAX = "docs/man/libleat.3.scd", 40


def read_tree():
    paths = [*ROOT.glob("*"), *(path for name in FOLDERS for path in (ROOT / name).rglob("*"))]
    names = (path.relative_to(ROOT).as_posix() for path in paths if path.suffix in SUFFIXES)
    return {name: (ROOT / name).read_text(encoding="utf-8", errors="replace")
            for name in sorted(names) if not name.startswith(FROZEN) and name != "tests/style/docs.py"}


def undefined_rules(files):
    """A page defines a name in the first column of a table, or in bold at the start of a list item."""
    pages = "\n".join(text for name, text in files.items()
                      if name.startswith(("docs/internals/", "docs/adr/", "docs/concepts/guarantees.md")))
    defined = set(re.findall(r"^(?:\| (?=\w+ \|)| *- \*\*)(\w+)", pages, re.M)) | NOT_RULES
    return [f"{name}: {rule}" for name, text in files.items()
            for rule in sorted(set(RULE.findall(text)) - defined)]


def unknown_adrs(files):
    known = set(re.findall(r"\b0\d{3}\b", files["docs/adr/README.md"]))
    return [f"{name}: ADR {number}" for name, text in files.items()
            for cited in re.findall(r"(?:ADRs?[\s*#]+|adr/)(\d{4}(?:(?:,| and) \d{4})*)", text)
            for number in re.findall(r"\d{4}", cited) if number not in known]


def unlisted_adrs(files):
    return [name for name in files if re.match(r"docs/adr/\d", name)
            and f"({Path(name).name})" not in files["docs/adr/README.md"]]


def missing_paths(files):
    return [f"{name}: {path}" for name, text in files.items()
            for path in re.findall(r"(?<![\w/])docs/[\w./-]+\.(?:md|yaml|scd|svg|png)\b", text)
            if not (ROOT / path).exists()]


def anchors(text):
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-")
            for title in re.findall(r"^#+ (.*)", text, re.M)}


def broken_links(files):
    broken = []
    for name, text in files.items():
        text = re.sub(r"^- `func [^`\n]*`", "", text, flags=re.M)  # a generic Go signature looks like a link
        links = re.findall(r"\]\(([^)#:]*)(?:#([^)]*))?\)", text) if name.endswith(".md") else []
        for path, anchor in links:
            target = (ROOT / name).parent / path if path else ROOT / name
            if not target.exists() or anchor and anchor not in anchors(target.read_text(encoding="utf-8")):
                broken.append(f"{name}: {path}#{anchor}")
    return broken


def figures(text):
    return set(re.findall(r"\b\d+(?:[.,]\d+)*\b", text))


def performance_problems(files):
    """The README only repeats figures of the performance page."""
    page = files[PERFORMANCE]
    section = files["README.md"].split("\n## Performance\n")[1].split("\n## ")[0]
    return [f"README.md: {figure} is not in {PERFORMANCE}" for figure in sorted(figures(section) - figures(page))]


def unlisted_pages(files, nav):
    """A page of the manual is in its index and in MkDocs's nav. One of the internals is in their index."""
    problems = []
    for name in files:
        page = re.fullmatch(r"docs/((\w+)/(.*\.md))", name)
        if page and page[2] in SECTIONS:
            problems += [f"{name} is not in docs/README.md"] * (f"({page[1]})" not in files["docs/README.md"])
            problems += [f"{name} is not in mkdocs.yml"] * (f" {page[1]}\n" not in nav)
        elif page and page[2] == "internals" and page[3] != "README.md":
            index = "docs/internals/README.md"
            problems += [f"{name} is not in {index}"] * (f"({page[3]})" not in files[index])
    return problems


def core_problems(files):
    """The top of libleat(3) names the core of the C API. The README, the guide and the examples use nothing else."""
    def functions(text):
        return exported & set(re.findall(r"\bleat_\w+", text))
    exported = set(re.findall(r"\bleat_\w+", (ROOT / "client/libleat.map").read_text(encoding="utf-8")))
    core = functions(files[LIBRARY_PAGE].split("\n# BEYOND THE CORE\n")[0])
    problems = [f"{name}: {function} is not in the core" for name, text in files.items()
                if name.startswith(("README.md", "docs/start/", "docs/reference/c-examples.md", "examples/"))
                for function in sorted(functions(text) - core)]
    if len(core) > CORE_FUNCTIONS_MAX:
        problems.append(f"the core has more than {CORE_FUNCTIONS_MAX} functions")
    return problems


def bare_citations(files, exempt):
    """A comment in the product's C files says more than the names of rules."""
    def is_bare(comment):
        rest, count = re.subn(r'(?<!")\b[A-Z]{1,2}[0-9]{1,2}[abc]?\b', "", comment)
        return count > 0 and not set(re.findall(r"[a-z]+", rest.lower())) - {"and", "or", "to", "see", "by", "rule"}
    return [f"{name}: {comment}" for name, text in files.items()
            if name.endswith((".c", ".h")) and not name.startswith("tests/") and name not in exempt
            for comment in re.findall(r"/\*.*?\*/", text, re.S) if is_bare(comment)]


CHECKS = (undefined_rules, unknown_adrs, unlisted_adrs, missing_paths, broken_links)


def every_citation_resolves(_folder):
    files = read_tree()
    problems = [f"{check.__name__}: {problem}" for check in CHECKS for problem in check(files)]
    assert not problems, "\n".join(problems)


def each_kind_of_bad_citation_is_found(_folder):
    files = {"docs/adr/README.md": "0002", "docs/adr/0003-b.md": "",
             "docs/internals/rules.md": "- **W1** Votes compare (last term, M).",
             "a.c": "/* W1, W99; ADRs 0002 and 0999; docs/none.md */",
             "README.md": "[a](none.md) [b](README.md#none) [c](README.md#leat)"}
    assert [check(files) for check in CHECKS] == [
        ["a.c: W99"], ["a.c: ADR 0999"], ["docs/adr/0003-b.md"], ["a.c: docs/none.md"],
        ["README.md: none.md#", "README.md: README.md#none"]]


def the_readme_repeats_the_performance_page(_folder):
    problems = performance_problems(read_tree())
    assert not problems, "\n".join(problems)


def a_stale_figure_is_found(_folder):
    files = {"README.md": "7 nodes\n## Performance\n1,030,000 and 30,000 in 2.5 s.\n## Limits\n64 nodes",
             PERFORMANCE: "1,030,000 2.5"}
    assert performance_problems(files) == ["README.md: 30,000 is not in docs/reference/performance.md"]


def every_page_is_listed(_folder):
    problems = unlisted_pages(read_tree(), (ROOT / "mkdocs.yml").read_text(encoding="utf-8"))
    assert not problems, "\n".join(problems)
    files = {"docs/README.md": "[a](start/a.md)", "docs/start/a.md": "", "docs/start/b.md": "",
             "docs/internals/README.md": "", "docs/internals/c.md": ""}
    assert unlisted_pages(files, "- start/b.md\n") == [
        "docs/start/a.md is not in mkdocs.yml", "docs/start/b.md is not in docs/README.md",
        "docs/internals/c.md is not in docs/internals/README.md"]


def newcomers_meet_only_the_core(_folder):
    files = read_tree()
    assert not core_problems(files), "\n".join(core_problems(files))
    assert core_problems({**files, "examples/a.c": "leat_claim("}) == ["examples/a.c: leat_claim is not in the core"]
    whole = files[LIBRARY_PAGE].replace("BEYOND", "")
    assert core_problems({LIBRARY_PAGE: whole}) == ["the core has more than 40 functions"]


def comments_state_their_rules(_folder):
    lines = (ROOT / "tests/style/lint-exempt.txt").read_text(encoding="utf-8").splitlines()
    problems = bare_citations(read_tree(), {line.split()[-1] for line in lines if line and not line.startswith("#")})
    assert not problems, "\n".join(["state the rule, and end with its name in parentheses:", *problems])


def a_bare_citation_is_found(_folder):
    bare = ["/* BK1, BK3 */", "/* SD4. */", "/* ---- SV7 and\n * SV10 ---- */", "/* See W1. */"]
    text = " ".join([*bare, "/* Hold every log first (BK1). */", '/* "LSQ1" */', "/* 0 */"])
    files = dict.fromkeys(["new.c", "old.c", "tests/a.c", "a.md"], text)
    assert bare_citations(files, {"old.c"}) == [f"new.c: {comment}" for comment in bare]


if __name__ == "__main__":
    sys.exit(tap.run_tests([every_citation_resolves, each_kind_of_bad_citation_is_found, newcomers_meet_only_the_core,
                            every_page_is_listed, the_readme_repeats_the_performance_page, a_stale_figure_is_found,
                            comments_state_their_rules, a_bare_citation_is_found]))
