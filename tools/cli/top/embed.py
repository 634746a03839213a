#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the files of leat top's web page as C strings: page.css becomes top_page_css."""
import sys
from pathlib import Path

for path in map(Path, sys.argv[1:]):
    print(f"const unsigned char top_{path.name.replace('.', '_')}[] = {{{','.join(map(str, path.read_bytes()))},0}};")
