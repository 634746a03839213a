# SPDX-License-Identifier: Apache-2.0
"""Prints the public interface of a binding, one fact a line. A compatible change only adds lines.

usage: binding_api.py LANGUAGE SOURCE OUT

SOURCE is the binding's folder. Python and Java need their build in OUT, and Go and Java their toolchain in PATH.
"""
import dis
import importlib
import inspect
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

PROTOCOLS = re.compile(r"__a?(enter|exit|iter|next|len|await)__")


def python_function(name: str, function: Callable[..., object]) -> Iterator[str]:
    parameters = [each for each in inspect.signature(function).parameters.values() if each.name != "self"]
    required = [each.name for each in parameters
                if each.default is each.empty and each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD)]
    yield f"{name}({', '.join(required)})"
    for index, each in enumerate(parameters):
        if each.default is not each.empty:
            default = repr(each.default).split("(")[0] or "()"  # a default object may gain fields
            yield f"{name}: {'keyword' if each.kind == each.KEYWORD_ONLY else index} {each.name}={default}"
    if inspect.iscoroutinefunction(function):
        yield f"{name} is a coroutine"


def python_class(name: str, kind: type) -> Iterator[str]:
    if hasattr(kind, "_fields") or hasattr(kind, "__dataclass_fields__"):
        yield from python_function(name, kind)
    if issubclass(kind, tuple):
        yield f"{name} unpacks to {', '.join(kind.__match_args__)}"
    if issubclass(kind, Exception):
        yield from (f"{name} is caught as {base.__name__}" for base in kind.__mro__[1:-3])
    for base in (base for base in kind.__mro__ if base.__module__.startswith("leat")):
        for member in (member for member in vars(base) if member[0] != "_" or PROTOCOLS.fullmatch(member)):
            value = getattr(kind, member)
            yield from python_function(f"{name}.{member}", value) if inspect.isfunction(value) else [f"{name}.{member}"]
        if inspect.isfunction(base.__init__):
            yield from (f"{name}.{step.argval}" for step in dis.get_instructions(base.__init__)
                        if step.opname == "STORE_ATTR" and step.argval[0] != "_")


def python(_: Path, out: Path) -> Iterator[str]:
    sys.path.insert(0, str(out))
    for module in map(importlib.import_module, ("leat", "leat.aio")):
        own = [name for name, value in vars(module).items()
               if name[0] != "_" and callable(value) and value.__module__ == module.__name__]
        for name in getattr(module, "__all__", own):
            value, full = getattr(module, name), f"{module.__name__}.{name}"
            yield full
            if inspect.isclass(value):
                yield from python_class(full, value)
            elif inspect.isfunction(value):
                yield from python_function(full, value)


def go(source: Path, _: Path) -> Iterator[str]:
    """The names of receivers, parameters and results are no part of the interface."""
    block = ""
    for line in subprocess.check_output(["go", "doc", "-all", "."], cwd=source, text=True).splitlines():
        text = " ".join(line.split("//")[0].split(" = ")[0].split())
        if line.startswith("func "):
            yield re.sub(r"(\(|, )[a-z]\w* ", r"\1", text)
        elif re.match(r"(type|const|var) ", line):
            head, _brace, embedded = text.rstrip("(}").partition("{")
            block = head.strip()
            yield from [block, *(f"{block}: {name}" for name in embedded.split())]
        elif line.startswith("\t") and text:
            yield f"{block}: {text}"


def java(_: Path, out: Path) -> Iterator[str]:
    """A public class also has the members of its superclasses."""
    files = [path for path in out.glob("classes/leat/*.class") if not re.search(r"IT\b", path.name)]
    text = subprocess.check_output(["javap", "-J-XX:TieredStopAtLevel=1", "-protected", *files], text=True)
    classes = {found[2]: found for found in re.finditer(
        r"^(public )?[a-z -]*(?:class|interface) (leat\.[\w$]+)([^\n]*)\{\n(.*?)^\}", text, re.M | re.S)}

    def members(name: str) -> Iterator[str]:
        for line in classes[name][4].splitlines():
            yield re.sub(r"\b(final|synchronized|abstract|default) ", "", line.strip(" ;"))
        for parent in re.findall(r"\w+\.[\w.$]+", re.sub(r"<.*?>", "", classes[name][3])):
            if parent not in classes or classes[parent][1]:
                yield f"is a {parent}"
            if parent in classes:
                yield from members(parent)
    for name in (name for name, found in classes.items() if found[1]):
        yield from [name, *(f"{name}: {member}" for member in members(name))]


def rust_line(text: str) -> str:
    text = " ".join(text.split()).replace("( ", "(").replace(", )", ")").replace("(mut self", "(self")
    return re.sub(r"(\(|, )(mut )?[a-z_]+: ", r"\1", text)


def rust(source: Path, _: Path) -> Iterator[str]:
    """Stable Rust cannot list an interface, so this reads what lib.rs exports, in rustfmt's layout."""
    text = re.sub(r" *//.*", "", "".join(path.read_text(encoding="utf-8") for path in source.glob("src/*.rs")))
    exports = re.findall(r"^pub use \w+::(.*?);", (source / "src/lib.rs").read_text(encoding="utf-8"), re.M | re.S)
    names = set(re.findall(r"\w+", " ".join(exports)))
    for attributes, head, body in re.findall(r"^((?:#.*\n)*)((?:pub |impl|unsafe impl)[^{;]*).*\n((?: .*\n|\n)*)",
                                             text, re.M):
        head = rust_line(head)
        subject = re.search(r"^pub (?:\w+ )+?(\w+)\b(?! \w)| (\w+)(?:<[^<>]*>)?$", head)
        name = subject and (subject[1] or subject[2])
        if name not in names or " Drop for " in head:
            continue
        if head.startswith("pub ") or " for " in head:
            yield re.sub(r"^(pub struct [^(]*)\((?!pub ).*", r"\1", head).replace("std::", "").replace("fmt::", "")
        for traits in re.findall(r"derive\((.*)\)", attributes):
            yield from (f"impl {trait} for {name}" for trait in traits.split(", "))
        member = r"^ +(\w[^{\n]*)" if head.startswith("pub enum") else \
            r"^    (pub (?:\w+ )?fn [^{]*|pub [^=\n]*|type .*)"
        yield from (f"{name}: {rust_line(line).rstrip(',;')}" for line in re.findall(member, body, re.M))


if __name__ == "__main__":
    describe = {"python": python, "go": go, "java": java, "rust": rust}[sys.argv[1]]
    print(*sorted(set(describe(Path(sys.argv[2]), Path(sys.argv[3])))), sep="\n")
