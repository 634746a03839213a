# SPDX-License-Identifier: Apache-2.0
"""The decisions in service/protocol, and the machine under them, use no I/O, no clock and no thread.

usage: test_purity.py ARCHIVE
"""
import re
import subprocess
import sys

ALLOWED = re.compile(r"(__)?(mem(cpy|move|set|cmp)|bcmp|strlen|v?snprintf|[cm]alloc|realloc|free)(_chk)?"
                     r"|__assert_fail|__stack_chk_fail|_GLOBAL_OFFSET_TABLE_|__(asan|ubsan)_.*")

listing = subprocess.run(["nm", "-A", "-P", "-g", sys.argv[1]], capture_output=True, text=True, check=True).stdout
rows = re.findall(r"((?:protocol|machine)_(?!image)\w+)\.c\.o\]?: (\S+) (\w)", listing)
defined = {name for _, name, kind in rows if kind != "U"}
foreign = sorted({f"{source}: {name}" for source, name, _ in rows
                  if name not in defined and not ALLOWED.fullmatch(name)})
print("1..2")
print("ok" if {"dispute_verdict", "stream_take_output", "machine_next"} <= defined else "not ok", "1 - they are there")
print("not ok" if foreign else "ok", "2 - they call nothing foreign", *(f"\n# {line}" for line in foreign))
