#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Derives the weights of leat-sql's collations from ICU 72 (Unicode 15.0), and prints them as C.

    tools/make_collations.py > apps/sql/dialect/weights.inc

Indexes are stored in the order of these weights, so the output is part of the storage format. It is
kept in the repository, and leat-sql does not load ICU. A later Unicode version needs new collations.
"""
import ctypes
import textwrap
from collections.abc import Iterable
from typing import Any

ICU = 72
LIMIT = 0x20000  # later planes have neither case nor accents
EXPANSION_MAX = 4
UCHAR_IDEOGRAPHIC = 17
UNASSIGNED, NONSPACING_MARK, PRIVATE_USE, SURROGATE = 0, 6, 17, 18
# utf8mb4_general_ci treats these differently from their decompositions and capitals.
GENERAL_EXCEPTIONS = {"ß": "S", "й": "Й", "Й": "Й", "ϲ": "Σ", "Ϲ": "Σ"}


def icu(library: str, name: str, result: Any = ctypes.c_int32) -> Any:
    function = getattr(ctypes.CDLL(f"libicu{library}.so.{ICU}"), f"{name}_{ICU}")
    function.restype = result
    return function


STATUS = ctypes.byref(ctypes.c_int(0))
category, has_property = icu("uc", "u_charType", ctypes.c_int8), icu("uc", "u_hasBinaryProperty", ctypes.c_int8)
to_upper, is_letter = icu("uc", "u_toupper"), icu("uc", "u_isalpha", ctypes.c_int8)
decompose, next_element = icu("uc", "unorm2_getDecomposition"), icu("i18n", "ucol_next")
open_elements, close_elements = icu("i18n", "ucol_openElements", ctypes.c_void_p), icu("i18n", "ucol_closeElements")
NFD = ctypes.c_void_p(icu("uc", "unorm2_getNFDInstance", ctypes.c_void_p)(STATUS))
ROOT = ctypes.c_void_p(icu("i18n", "ucol_open", ctypes.c_void_p)(b"", STATUS))


def general_weight(character: int) -> int:
    """The capital of the character, without the accents of Latin, Greek and Cyrillic letters."""
    if chr(character) in GENERAL_EXCEPTIONS:
        return ord(GENERAL_EXCEPTIONS[chr(character)])
    room = ctypes.create_string_buffer(64)
    length = decompose(NFD, character, room, 32, STATUS)
    if length > 1 and (character < 0x530 or 0x1e00 <= character < 0x2000):
        base, *marks = map(ord, room.raw[:2 * length].decode("utf-16-le"))
        if is_letter(base) and all(category(mark) == NONSPACING_MARK for mark in marks):
            character = base
    return int(to_upper(character))


def primaries(character: int) -> list[int]:
    """The primary weights of the Unicode Collation Algorithm. ICU returns a long one in two halves."""
    text = chr(character).encode("utf-16-le")
    elements = ctypes.c_void_p(open_elements(ROOT, text, len(text) // 2, STATUS))
    found: list[int] = []
    while (element := next_element(elements, STATUS)) != -1:
        if element & 0xc0 == 0xc0:
            found[-1] |= element >> 16 & 0xffff
        else:
            found.append(element & 0xffff0000)
    close_elements(elements)
    return [weight for weight in found if weight]


def runs(weights: dict[int, int]) -> list[list[int]]:
    """Each run is a first character, a count, the first weight, and the step between weights."""
    found: list[list[int]] = []
    for character, weight in sorted(weights.items()):
        first, count, start, step = found[-1] if found else (-2, 0, 0, 0)
        if count == 1 and weight - start in (0, 1):
            step = weight - start
        if character == first + count and weight == start + step * count:
            found[-1] = [first, count + 1, start, step]
        else:
            found.append([character, 1, weight, 0])
    return found


def print_table(declaration: str, rows: Iterable[Iterable[int]]) -> None:
    body = " ".join("{" + ",".join(map(str, row)) + "}," for row in rows)
    print(f"static const struct {declaration}[] = {{\n{textwrap.fill(body, 100)}\n}};")


def main() -> None:
    known = [c for c in range(LIMIT) if category(c) not in (UNASSIGNED, PRIVATE_USE, SURROGATE)]
    # Ideographs and Hangul syllables sort by code point, after everything else.
    keys = {c: primaries(c) for c in known if not has_property(c, UCHAR_IDEOGRAPHIC) and not 0xac00 <= c < 0xd7a4}
    keys = {c: key for c, key in keys.items() if len(key) <= EXPANSION_MAX}
    ranks = {weight: rank for rank, weight in enumerate(sorted({w for key in keys.values() for w in key}), 1)}
    print("/* SPDX-License-Identifier: Apache-2.0 AND Unicode-DFS-2016\n *\n"
          " * Written by tools/make_collations.py. It is part of the storage format: never change it.\n */")
    print_table("weight_run general_runs", runs({c: general_weight(c) for c in known if general_weight(c) != c}))
    print_table("weight_run unicode_runs",
                runs({c: ranks[key[0]] if key else 0 for c, key in keys.items() if len(key) < 2}))
    print_table("expansion expansions", ([c, *(ranks[weight] for weight in key), *[0] * (EXPANSION_MAX - len(key))]
                                         for c, key in keys.items() if len(key) > 1))


if __name__ == "__main__":
    main()
