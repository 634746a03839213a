#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the instructions of a trace of `latency --count --trace FILE` by function, in the order of their first use.
Inlined functions are named only if the build has debug information."""
import argparse
import collections
import subprocess


def stacks_of(module: str, addresses: set[str]) -> dict[str, list[str]]:
    """For each address, its function and those inlined into it, outermost first."""
    ordered = sorted(addresses)
    text = subprocess.run(["addr2line", "-afi", "-e", module], input="\n".join(ordered), text=True, capture_output=True,
                          check=True).stdout
    answers = ("\n" + text.rstrip()).split("\n0x")[1:]
    unknown = module.rsplit("/", 1)[-1]
    return {address: [unknown if name == "??" else name for name in reversed(answer.split("\n")[1::2])]
            for address, answer in zip(ordered, answers, strict=True)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("trace")
    parser.add_argument("--depth", type=int, default=3, help="levels of inlined functions to tell apart (default: 3)")
    arguments = parser.parse_args()
    with open(arguments.trace, encoding="utf-8") as file:
        lines = [line.rstrip("\n").split("\t") for line in file]
    stacks = {module: stacks_of(module, {line[2] for line in lines if line[1] == module})
              for module in {line[1] for line in lines}}
    parts: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    for part, module, address in lines:
        parts[part]["/".join(stacks[module][address][:arguments.depth])] += 1
    for part, counts in parts.items():
        print(f"{part}: {counts.total()}")
        for name, count in counts.items():
            print(f"{count:8} {name}")


if __name__ == "__main__":
    main()
