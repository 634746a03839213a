#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Limits call cycles within a module (TAP). Usage: layers.py BUILD

A file calls another when its object uses a symbol that the other's object defines. That includes
calls through static inline functions. A cycle is a strongly connected component of this graph.
"""
import functools
import json
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import tap  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
# The most files in a cycle. A limit above four is the module's present size: lower it, never raise it.
CYCLE_FILES_MAX = {"node": 4, "storage": 4, "client": 4, "tools/cli": 4, "tools/daemon": 4,
                   "service": 4, "apps/gateway": 4, "apps/grpc": 4, "apps/kafka": 4, "apps/kv": 5, "apps/sql": 4}

Graph = dict[str, set[str]]


@functools.cache
def compilations(build: Path) -> list[tuple[Path, Path]]:
    """Each source, and its object within the build."""
    return [(Path(row["directory"], row["file"]).resolve(), Path(row["output"]))
            for row in json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))]


def objects_of(build: Path, module: str) -> dict[str, Path]:
    """The object of each source. Variants that only tests use are not always built."""
    candidates: dict[str, list[Path]] = {}
    top = Path(module).parts[0]
    for source, output in compilations(build):
        if output.parts[0] == top and source.is_relative_to(ROOT / module):
            candidates.setdefault(str(source.relative_to(ROOT)), []).append(build / output)
    unbuilt = [source for source, paths in candidates.items() if not any(map(Path.exists, paths))]
    if unbuilt or not candidates:
        sys.exit(f"layers: {build} has no object for {', '.join(unbuilt) or module}; build it first")
    return {source: max(filter(Path.exists, paths), key=lambda path: path.stat().st_mtime)
            for source, paths in candidates.items()}


def call_graph(objects: dict[str, Path]) -> Graph:
    sources = {str(path): source for source, path in objects.items()}
    # With a target, nm reads the machine code's symbols and not those of link-time optimization.
    listing = subprocess.run(["nm", "--target=elf64-x86-64", "-A", "-P", "-g", *sources],
                             capture_output=True, text=True, check=True).stdout
    defined: dict[str, str] = {}
    used: Graph = {source: set() for source in objects}
    for line in listing.splitlines():
        path, symbol = line.rsplit(": ", 1)
        name, kind = symbol.split()[:2]
        if kind == "U":
            used[sources[path]].add(name)
        else:
            defined[name] = sources[path]
    return {source: {defined[name] for name in names if name in defined} for source, names in used.items()}


def folder_graph(files: Graph) -> Graph:
    """The parts of node/log are one layer."""
    def layer(source: str) -> str:
        return "/".join(Path(source).parent.parts[:2])
    folders: Graph = {}
    for source, callees in files.items():
        folders.setdefault(layer(source), set()).update(map(layer, callees))
    return folders


def reachable(graph: Graph, start: str) -> set[str]:
    seen, pending = {start}, [start]
    while pending:
        found = graph[pending.pop()] - seen
        seen |= found
        pending.extend(found)
    return seen


def cycles(graph: Graph, longer_than: int) -> list[str]:
    reach = {name: reachable(graph, name) for name in graph}
    components = {frozenset(other for other in reach[name] if name in reach[other]) for name in graph}
    return sorted("cycle: " + " ".join(sorted(names)) for names in components if len(names) > longer_than)


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    ring = {"a": {"b"}, "b": {"c"}, "c": {"a", "d"}, "d": set[str]()}
    finds_ring = cycles(ring, 2) == ["cycle: a b c"] and not cycles(ring, 3)
    results = {"a known cycle is found": [] if finds_ring else ["wrong components"]}
    for module, files_max in CYCLE_FILES_MAX.items():
        graph = call_graph(objects_of(Path(sys.argv[1]), module))
        faults = cycles(graph, files_max) if any(graph.values()) else ["nm showed no calls"]
        results[f"{module}: no call cycle spans more than {files_max} files"] = faults
        if module == "node":
            results["node: no call cycle crosses a folder"] = cycles(folder_graph(graph), 1)
    return tap.report(results)


if __name__ == "__main__":
    sys.exit(main())
