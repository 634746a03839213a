#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Turns tables of messages into C structs, and into the layouts that codec.c interprets.

Usage: generate.py HEADER SOURCE TABLE...

    api KEY NAME HIGHEST [flexible FIRST]   has a `request` and a `response`, each with fields
    record NAME                             has fields
    NAME TYPE [FIRST+ | FIRST-LAST] [=N]    a field, its versions, and its value in the other versions

A TYPE is bool, int8 to int64, string, text (a string that may hold zeros), bytes, or []TYPE. A `?`
allows null. Fields below an array define its struct. Layouts with the same members may share a struct.
A field whose name begins with `-` has no member: it is skipped when read, and written as N or empty.
A last field `NAME bytes 99+ tags` holds a struct's tagged fields, encoded with their count. They are only written.
"""
import sys
from dataclasses import dataclass, field
from pathlib import Path

C_TYPES = {"bool": "bool ", "int8": "int8_t ", "int16": "int16_t ", "int32": "int32_t ", "int64": "int64_t ",
           "string": "const char *", "text": "struct blob ", "bytes": "struct blob "}


@dataclass
class Line:
    words: list[str]
    children: list["Line"] = field(default_factory=list)


def parse(text: str) -> list[Line]:
    path = [Line([])]
    for line in text.splitlines():
        if line.strip() and not line.startswith("#"):
            del path[(len(line) - len(line.lstrip())) // 2 + 1:]
            path[-1].children.append(Line(line.split()))
            path.append(path[-1].children[-1])
    return path[0].children


class Output:
    def __init__(self) -> None:
        self.structs: dict[str, str] = {}
        self.layouts: list[str] = []
        self.apis: list[str] = []

    def add_field(self, struct: str, line: Line) -> tuple[str, str]:
        """Returns the struct's members and the layout's row."""
        name, kind, *options = line.words
        item, is_array = kind.strip("[]?"), kind.startswith("[]")
        row = {"type": f"FIELD_{item.upper()}", "is_array": str(int(is_array)),
               "is_nullable": str(int(kind.endswith("?"))), "last": "INT16_MAX", "at": "FIELD_UNUSED"}
        if item not in C_TYPES:
            row.update(type="FIELD_STRUCT", item="&" + (self.add(item, line) if line.children else f"{item}_layout"))
        for option in options:
            if option.startswith("="):
                row["otherwise"] = option[1:]
            elif option == "tags":
                row["is_tags"] = "1"
            elif option.endswith("+"):
                row["first"] = option[:-1]
            else:
                row["first"], row["last"] = option.split("-")
        members = ""
        if not name.startswith("-"):
            row["at"] = f"offsetof(struct {struct}, {name})"
            members = f"    {C_TYPES.get(item, f'struct {item} ')}{'*' * is_array}{name};\n"
            members += f"    size_t {name}_count;\n" * is_array
        return members, "    {" + ", ".join(f".{key} = {value}" for key, value in row.items()) + "},\n"

    def add(self, struct: str, line: Line) -> str:
        """Returns the name of the layout."""
        members, rows = map("".join, zip(*(self.add_field(struct, child) for child in line.children)))
        is_variant = struct in self.structs
        if self.structs.setdefault(struct, members) != members:
            sys.exit(f"generate.py: the definitions of {struct} have different members")
        name = f"{struct}_layout{len(self.layouts) if is_variant else ''}"
        self.layouts.append(f"static const struct field {name}_fields[] = {{\n{rows}}};\n"
                            f"{'static ' * is_variant}const struct layout {name} = "
                            f"{{sizeof(struct {struct}), {name}_fields, {len(line.children)}}};\n")
        return name

    def add_api(self, line: Line) -> None:
        _, key, name, highest, *flexible = line.words
        for part in line.children:
            self.add(f"{name}_{part.words[0]}", part)
        self.apis.append(f"X({name}, {key}, {highest}, {flexible[1] if flexible else 'INT16_MAX'})")

    def header(self) -> str:
        structs = (f"struct {name} {{\n{members or 'char unused;'}}};\nextern const struct layout {name}_layout;\n"
                   for name, members in self.structs.items())
        return "\n".join(['#pragma once\n#include "protocol/codec.h"\n', *structs,
                          "/* X(name, key, highest version, first flexible version) */",
                          " \\\n    ".join(["#define KAFKA_APIS(X)", *self.apis]), ""])


def main() -> None:
    header, source, *tables = map(Path, sys.argv[1:])
    output = Output()
    for line in parse("".join(table.read_text(encoding="utf-8") for table in tables)):
        if line.words[0] == "api":
            output.add_api(line)
        else:
            output.add(line.words[1], line)
    header.write_text(output.header(), encoding="utf-8")
    source.write_text("\n".join([f'#include "{header.name}"\n', *output.layouts]), encoding="utf-8")


if __name__ == "__main__":
    main()
