#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The C examples of the man pages compile, with the headers that their page names."""
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

FLAGS = ["-fsyntax-only", "-std=c11", "-Wall", "-Wextra", "-Werror", f"-I{ROOT}/include", f"-I{ROOT}/service/include"]
FUNCTION = re.compile(r"^static .*?^}$", re.M | re.S)
# What a page's example takes from the program around it.
CONTEXT = {"leat_async": "struct leat_client *client; struct leat_call *call; uint64_t position;",
           "leat_output": "struct leat_reader *reader; struct leat_record record;"}


def programs(name, page):
    includes = "".join(f"{line}\n" for line in re.findall(r"^\*(#include <.*>)\*", page, re.M))
    for section in re.findall(r"^# EXAMPLES?$(.*?)(?=^# |\Z)", page, re.M | re.S):
        for code in re.findall(r"^```\n(.*?)^```", section, re.M | re.S):
            yield (f"{includes}#include <stdio.h>\n#include <string.h>\n{CONTEXT.get(name, '')}\n"
                   f"{''.join(FUNCTION.findall(code))}\nint main(void)\n{{\n{FUNCTION.sub('', code)}}}\n")


def errors(program):
    done = subprocess.run([*shlex.split(os.environ.get("CC", "cc")), *FLAGS, "-x", "c", "-"], input=program, text=True,
                          capture_output=True, check=False)
    return done.stderr if done.returncode else ""


def the_examples_compile(_folder):
    found = [(path.name, errors(program)) for path in sorted(ROOT.glob("docs/man/*.3.scd"))
             for program in programs(path.name.split(".")[0], path.read_text(encoding="utf-8"))]
    assert found, "no page has an example"
    assert not any(text for _, text in found), "\n".join(f"{name}: {text}" for name, text in found if text)


def a_wrong_example_is_found(_folder):
    [program] = programs("page", "*#include <leat/leat.h>*\n# EXAMPLE\n```\nleat_detach();\n```\n")
    assert "too few arguments" in errors(program)


if __name__ == "__main__":
    sys.exit(tap.run_tests([the_examples_compile, a_wrong_example_is_found]))
