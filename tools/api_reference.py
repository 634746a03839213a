#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes docs/reference/api-*.md from the signatures and doc comments of the libraries, and from the man pages.

Run it after changing a public name or its comment. It needs no build and no toolchain: it relies on the layout that
each language's formatter gives. tests/style/api_pages.py fails if a page is stale, or if a name has no description.
"""
import ast
import copy
import re
import sys
import textwrap
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
Sources = dict[str, str]  # the text of each file, by its name


@dataclass
class Entry:
    name: str
    signature: str
    doc: str
    members: list["Entry"] = field(default_factory=list)
    is_value: bool = False  # a field, a constant or an alias, whose name and type may say it all


def one_line(text: str) -> str:
    return re.sub(r",? \)", ")", " ".join(text.split()).replace("( ", "("))


# ---- Python ----

PROTOCOLS = {"__enter__": "a context manager", "__aenter__": "an asynchronous context manager",
             "__iter__": "iterable", "__aiter__": "asynchronously iterable", "__len__": "sized"}
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef


class PythonModule:
    def __init__(self, text: str) -> None:
        self.lines, self.body = text.splitlines(), ast.parse(text).body
        self.names: dict[str, ast.stmt] = {}
        for node in self.body:
            if isinstance(node, (FUNCTIONS, ast.ClassDef)):
                self.names[node.name] = node
            elif isinstance(node, (ast.AnnAssign, ast.Assign)):
                self.names[ast.unparse(node.target if isinstance(node, ast.AnnAssign) else node.targets[0])] = node

    def comment(self, node: ast.stmt) -> str:
        """The one behind the node's first line, or else the one above it. A stub file has no docstrings."""
        above = self.lines[node.lineno - 2 - len(getattr(node, "decorator_list", ()))].strip()
        return self.lines[node.lineno - 1].partition("  # ")[2] or (above[2:] if above.startswith("# ") else "")

    def function(self, node: ast.FunctionDef | ast.AsyncFunctionDef, name: str) -> Entry:
        arguments = copy.deepcopy(node.args)
        arguments.args = [each for each in arguments.args if each.arg != "self"]
        parameters = re.sub(r"(: [^:=]+)=", r"\1 = ", ast.unparse(arguments))
        result = ast.unparse(node.returns) if node.returns else "None"
        signature = f"{'async ' * isinstance(node, ast.AsyncFunctionDef)}{name}({parameters})"
        if "property" in map(ast.unparse, node.decorator_list):
            signature = f"{name}: {result}"
        elif result != "None":
            signature += f" -> {result}"
        return Entry(name, signature, ast.get_docstring(node) or self.comment(node))

    def members(self, kind: ast.ClassDef) -> Iterator[Entry]:
        for node in kind.body:
            if isinstance(node, ast.AnnAssign):
                yield Entry(ast.unparse(node.target), ast.unparse(node), self.comment(node), is_value=True)
            elif isinstance(node, FUNCTIONS) and node.name == "__init__":
                if ast.get_docstring(node):  # the library constructs the other classes itself
                    yield self.function(node, kind.name)
                for statement in node.body:
                    for part in ast.walk(statement):
                        if isinstance(part, ast.Attribute) and isinstance(part.ctx, ast.Store):
                            yield Entry(part.attr, part.attr, self.comment(statement), is_value=True)
            elif isinstance(node, FUNCTIONS):
                yield self.function(node, node.name)


def python_entry(modules: dict[str, PythonModule], module: PythonModule, name: str) -> Entry:
    """A class has the members of its private bases, and names its public ones."""
    for origin in module.body:
        for alias in origin.names if isinstance(origin, ast.ImportFrom) and origin.level else ():
            if (alias.asname or alias.name) == name and isinstance(origin, ast.ImportFrom):
                return python_entry(modules, modules[origin.module or ""], alias.name)
    node = module.names[name]
    if isinstance(node, FUNCTIONS):
        return module.function(node, name)
    if not isinstance(node, ast.ClassDef):
        return Entry(name, ast.unparse(node).replace(": TypeAlias", ""), module.comment(node), is_value=True)
    entry, bases = Entry(name, "", ast.get_docstring(node) or module.comment(node)), []
    for base in map(ast.unparse, node.bases):
        plain, _, argument = base.partition("[")
        if plain.startswith("_") or plain.endswith("Base"):
            entry.members += [replace(each, signature=re.sub(r"\bR\b", argument[:-1], each.signature))
                              for each in python_entry(modules, module, plain).members]
        else:
            bases.append("tuple" if plain == "tuple" else base)
    entry.signature = f"class {name}({', '.join(bases)})".removesuffix("()")
    entry.members = list({each.name: each for each in [*entry.members, *module.members(node)]}.values())
    return entry


def python(sources: Sources) -> list[Entry]:
    modules = {name.split(".")[0]: PythonModule(text) for name, text in sources.items()}
    package = modules["__init__"]
    package.body = [inner for node in package.body for inner in (node.body if isinstance(node, ast.Try) else [node])]
    exports = re.findall(r"'(\w+)'", ast.unparse(package.names["__all__"]))
    entries = [python_entry(modules, package, name) for name in exports]
    entries = [replace(entry, name=name, signature=entry.signature.replace(entry.name, name, 1))
               for name, entry in zip(exports, entries)]
    twins = {entry.name: entry for entry in entries}
    for prefix in (name for name in modules if name[0] != "_" and name != "errors"):
        for name, node in modules[prefix].names.items():
            if name[0] != "_" and isinstance(node, (FUNCTIONS, ast.ClassDef)):
                entry = python_entry(modules, modules[prefix], name)
                entries.append(replace(python_mirror(entry, twins.get(name)), name=f"{prefix}.{name}"))
    for entry in entries:
        uses = [PROTOCOLS[each.name] for each in entry.members if each.name in PROTOCOLS]
        entry.doc += f"\n\nIt is {', and '.join(uses)}." * bool(uses and entry.doc)
        entry.members = [each for each in entry.members if each.name[0] != "_" or each.name == "_replace"]
        for each in entry.members:
            each.signature = each.signature.replace("StreamBase[C]", "Log | Topic")
    return entries


def python_mirror(entry: Entry, twin: Entry | None) -> Entry:
    """What asyncio mirrors refers to its blocking twin, so that no description stands twice."""
    if not twin:
        return entry
    link = f"[`leat.{twin.name}`](#{twin.name.lower() if twin.members else 'functions-and-constants'})"
    docs = {each.name: each.doc for each in twin.members}
    for each in entry.members:
        if docs.get(each.name):
            each.doc = f"As in {link}. {each.doc if each.doc != docs[each.name] else ''}"
    return replace(entry, doc=f"As {link}, for asyncio. {entry.doc}")


# ---- languages with braces ----

TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'|^ *\#[^\n]*|\w+\{\}|\w+|\s|.""",
                   re.S | re.M)


class Declaration(NamedTuple):
    doc: str
    head: str
    body: str


def comment_text(comment: str) -> str:
    return re.sub(r"^ *(/\*\*<?|///|\*(?!/)) ?| *\*/$", "", comment, flags=re.M) + "\n"


def declarations(text: str, ends: str = ";") -> list[Declaration]:
    """Divides code at each block and at each of `ends`, outside all brackets. Only doc comments are kept."""
    found: list[Declaration] = []
    doc, head, body, depth = "", "", "", 0
    for token in [*TOKEN.findall(text), ends[0]]:
        depth += (token in ("(", "[", "{")) - (token in (")", "]", "}"))
        if body or (token == "{" and depth == 1):
            body += token
        elif token.startswith("/**<"):
            found[-1] = found[-1]._replace(doc=comment_text(token))
        elif token.startswith(("/**", "///")):
            doc += comment_text(token)
        elif not token.lstrip().startswith(("//", "/*", "#")) and (depth > 0 or token not in ends):
            head += token
        elif token.startswith("/*") and depth > 0:
            head += token.strip("/* ")  # the name of an unused parameter
        is_generic = token == "," and head.count("<") > head.count(">")
        head += token * (is_generic and depth == 0 and token in ends)
        if depth == 0 and (body or token in ends and not is_generic):
            found += [Declaration(doc.strip(), one_line(head), body[1:-1])] * bool(head.strip())
            doc = head = body = ""
    return found


def member(declaration: Declaration, signature: str) -> Entry:
    before, parenthesis, _ = signature.partition("(")
    name = re.findall(r"\w+", before.partition(" = ")[0])[-1]
    return Entry(name, signature, declaration.doc, is_value=not parenthesis or " = " in before)


def java_type(outer: str, declaration: Declaration) -> Iterator[Entry]:
    """The type, and then those within it."""
    kind, name = re.findall(r"\b(class|interface|enum|record) (\w+)", declaration.head)[0]
    entry = Entry(outer + name, declaration.head.removeprefix("public "), declaration.doc)
    yield entry
    body = declaration.body
    if kind == "enum":
        constants, _, body = re.sub(r"(?<=[\w)]);\n", "\0", body, count=1).partition("\0")
        names = [each._replace(head=each.head.partition("(")[0]) for each in declarations(constants, ",")]
        entry.members += [member(each, each.head) for each in names]
    for each in declarations(body):
        head = re.sub(r"@\w+(\(.*?\))? ", "", each.head)
        if not (head.startswith(("public ", "protected ")) or kind == "interface" and not head.startswith("private")):
            continue
        if re.search(r"\b(class|interface|enum|record) \w+", head.partition("(")[0]):
            yield from java_type(f"{entry.name}.", each._replace(head=head))
        elif not re.search(rf" (toString|hashCode|equals)\(|^public {name}$", head):  # or a record's checks
            signature = re.sub(r"\b(public|final|synchronized) ", "", head).partition(" = ")[0]
            entry.members.append(member(each, signature))


def java(sources: Sources) -> list[Entry]:
    """A public class also has the members of a superclass that is not public."""
    types = [each._replace(head=re.sub(r"@\w+(\(.*?\))? ", "", each.head))
             for text in sources.values() for each in declarations(text) if not re.match("import|package", each.head)]
    hidden = {entry.name: entry for each in types if not each.head.startswith("public ")
              for entry in java_type("", each)}
    entries = [entry for each in types if each.head.startswith("public ") for entry in java_type("", each)]
    for entry in entries:
        for parent in (hidden[name] for name in re.findall(r" extends (\w+)", entry.signature) if name in hidden):
            own = {each.signature for each in entry.members}
            entry.members += [each for each in parent.members if each.signature not in own]
            interfaces = "".join(re.findall(r" implements .*", parent.signature))
            entry.signature = re.sub(rf" extends {parent.name}\b", interfaces, entry.signature)
    return entries


def cpp_members(declaration: Declaration) -> Iterator[Entry]:
    """Destructors, and what the compiler provides, are left out."""
    is_public = "struct " in declaration.head
    for each in declarations(declaration.body):
        if label := re.match(r"(public|protected|private): ", each.head):
            is_public = label[1] == "public"
        head = re.sub(r"^\w+: |(?<=\)) : .*", "", each.head)
        if is_public and not re.search(r"^using |~|= (default|delete)$", head):
            yield member(each, head)


def cpp(sources: Sources) -> list[Entry]:
    entries = []
    for space in (each for text in sources.values() for each in declarations(text)):
        for each in declarations(space.body) if space.head == "namespace leat" else ():
            if kind := re.search(r"(?:^|> )(?:class|struct|enum class) (\w+)", each.head):
                entries.append(Entry(kind[1], each.head, each.doc, list(cpp_members(each))))
            elif each.head != "namespace detail":
                entries.append(member(each, each.head))
    return entries


GENERICS = "<(?:[^<>]|<(?:[^<>]|<[^<>]*>)*>)*>"  # nested up to three deep


def rust_members(item: Declaration) -> Iterator[Entry]:
    is_enum, is_trait = item.head.startswith("pub enum"), item.head.startswith("pub trait")
    for each in declarations(item.body, "," if re.match("pub (enum|struct)", item.head) else ";"):
        signature = re.sub(r"^pub | = .*|,$", "", each.head) if "fn " not in each.head else \
            each.head.removeprefix("pub ").rstrip(",").replace("(mut self", "(self")
        if is_enum and each.body:
            fields = declarations(each.body, ",")
            signature += f" {{ {', '.join(part.head for part in fields)} }}"
            each = each._replace(doc=" ".join([each.doc, *(f"`{part.head.partition(':')[0]}`: {part.doc}"
                                                           for part in fields if part.doc)]))
        if is_enum or is_trait or each.head.startswith("pub "):
            yield member(each, signature)


def rust(sources: Sources) -> list[Entry]:
    entries: dict[str, Entry] = {}
    for prefix, index in ("", "lib.rs"), ("service::", "service/mod.rs"):
        exports = re.findall(r"\w+", " ".join(re.findall(r"^pub use \w+::(.*?);", sources.get(index, ""), re.M | re.S)))
        for text in (text for name, text in sources.items() if ("/" in name) == bool(prefix)):
            for item in declarations(text):
                found = re.match(r"pub (?:const |unsafe )*(struct|enum|trait|type|fn|const) (\w+)", item.head)
                if found and found[2] in exports:
                    head = re.sub(r"^(struct [^(]*)\((?!pub ).*", r"\1", item.head.removeprefix("pub "))
                    members = [] if found[1] == "fn" else list(rust_members(item))
                    entries[found[2]] = Entry(prefix + found[2], head, item.doc, members)
    traits: dict[str, list[str]] = {name: [] for name in entries}
    for text in sources.values():
        for derived, name in re.findall(r"derive\((.*)\)\]\n(?:#.*\n)*pub \w+ (\w+)", text):
            traits.get(name, []).extend(derived.split(", "))
        for item in declarations(text):
            head = item.head.split(" where")[0].replace("->", "")
            block = re.fullmatch(rf"(?:unsafe )?impl(?:{GENERICS})? (?:(.*) for )?(\w+)(?:{GENERICS})?", head)
            if block and block[2] in entries and block[1]:
                trait = re.sub(r"^(\w+::)+", "", block[1])
                traits[block[2]].append(trait + "".join(f"<{each}>" for each in re.findall("type (.*);", item.body)))
            elif block and block[2] in entries:
                entries[block[2]].members += rust_members(item)
    for name, entry in entries.items():
        listed = ", ".join(f"`{trait}`" for trait in sorted(set(traits[name]) - {"Drop"}))
        entry.doc += f"\n\nIt implements {listed}." * bool(listed and entry.doc)
    return list(entries.values())


def go_comment(lines: str) -> str:
    return re.sub(r"^\s*// ?", "", lines, flags=re.M).strip()


def go_members(body: str) -> Iterator[Entry]:
    """The exported lines of a struct, an interface or a group of constants."""
    for above, line, behind in re.findall(r"((?:\t//.*\n)*)^\t([A-Z].*?)(//.*)?$", body, re.M):
        signature = one_line(line.partition("= ")[0])
        yield Entry(re.findall(r"\w+", line)[0], signature, go_comment(above + behind),
                    is_value=not re.match(r"\w+\(", line))


def go(sources: Sources) -> list[Entry]:
    """A type also has the methods of an unexported one that it embeds."""
    text = "\n".join(text for name, text in sources.items() if not name.endswith("_test.go"))
    entries: list[Entry] = []
    types: dict[str, Entry] = {}
    embedded: list[tuple[str, str]] = []
    for above, name, rest, body in re.findall(r"((?:^//.*\n)*)^type (\w+)(.*)\n((?:\t.*\n|\n(?=\t))*)", text, re.M):
        rest, _, inline = rest.partition("{")
        body = body or "".join(f"\t{part.strip()}\n" for part in inline.partition("}")[0].split(";"))
        types[name] = Entry(name, one_line(f"type {name}{rest}"), go_comment(above), list(go_members(body)))
        embedded += [(name, inner) for inner in re.findall(r"^\t\*?([a-z]\w*)(?:\[.*\])?$", body, re.M)]
    for above, body in re.findall(r"((?:^//.*\n)*)^(?:const|var) \(\n(.*(?:\n[^)].*|\n(?=\n))*)", text, re.M):
        values = list(go_members(body))
        owner = types.get(values[0].signature.rpartition(" ")[2]) if values else None
        (owner.members if owner else entries).extend(values)
        if owner and above:
            owner.doc += f"\n\n{go_comment(above)}"
    for above, head, name in re.findall(r"((?:^//.*\n)*)^((?:const|var) ([A-Z]\w*)[^=\n]*)", text, re.M):
        entries.append(Entry(name, head.strip(), go_comment(above), is_value=True))
    for above, receiver, name, rest in re.findall(
            r"((?:^//.*\n)*)^func (?:\((?:\w+ )?\*?(\w+)[^)]*\) )?([A-Z]\w*)((?s:.*?)) \{(?= |\n|\})", text, re.M):
        entry = Entry(name, one_line(f"{'' if receiver else 'func '}{name}{rest}"), go_comment(above))
        (types[receiver].members if receiver else entries).append(entry)
    for outer, inner in embedded:
        types[outer].members += types[inner].members if inner in types else []
    return [*entries, *(entry for name, entry in types.items() if name[0].isupper())]


# ---- pages ----

def markdown(doc: str) -> str:
    """Turns the links and tags of Javadoc, Go and Rust into code spans, and escapes what Markdown would consume."""
    doc = re.sub(r"\{@(?:link|code)\s+#?([^}]*)\}", lambda found: f"`{found[1].replace('#', '.')}`", doc)
    doc = re.sub(r"^@param <?(\w+)>? (.*(?:\n +.*)*)", r"\n`\1`: \2", doc.replace("<p>", ""), flags=re.M)
    doc = re.sub(r"^@(return|throws)s? ", lambda found: f"\n{found[1].capitalize().rstrip('s')}s ", doc, flags=re.M)
    doc = re.sub(r"\[`(?:crate::|super::)?([^`]*)`\](?!\()|(?<![\w`])\[([\w.]+)\](?![(`])",
                 lambda found: f"`{found[1] or found[2]}`", doc)
    doc = re.sub(r"\[([^]]*)\]\(\w+::\w+\)", r"\1", doc)
    parts = doc.split("`")
    parts[::2] = [part.replace("<", "&lt;").replace("*", r"\*") for part in parts[::2]]
    return "`".join(parts)


def paragraphs(doc: str, indent: str = "") -> list[str]:
    return [textwrap.fill(" ".join(part.split()), 100, initial_indent=indent, subsequent_indent=indent,
                          break_long_words=False, break_on_hyphens=False)
            for part in re.split(r"\n\s*\n", markdown(doc)) if part.strip()]


def item(entry: Entry) -> str:
    is_phrase = entry.is_value and entry.doc[:1].islower()
    doc = f"{entry.doc[0].upper()}{entry.doc[1:].rstrip()}." if is_phrase else entry.doc
    return "<br>\n".join([f"- `{entry.signature}`", *paragraphs(doc, "  ")])


def is_type(entry: Entry) -> bool:
    return bool(re.match(r"(\w+ |template <.*> )*(class|struct|enum|trait|interface|record|type) ", entry.signature))


def page(language: "Language", entries: list[Entry]) -> str:
    entries = sorted(entries, key=lambda entry: ("." in entry.name and entry.name[0].islower(), entry.name))
    types, others = [each for each in entries if is_type(each)], [each for each in entries if not is_type(each)]
    links = (f"[{each.name}](#{re.sub('[.:]', '', each.name).lower()})" for each in types)
    guide, tasks = f"../develop/{language.key}.md", f"bindings.md#{language.title.lower().rstrip('+')}"
    parts = [f"# {language.title} API", NOTICE,
             *paragraphs(f"This page lists the public names of Leat's {language.title} library. Start with the "
                         f"[introduction]({guide}), or look a task up in the [table of common tasks]({tasks})."),
             *paragraphs(language.rules), textwrap.fill(f"Types: {', '.join(links)}.", 100, break_on_hyphens=False)]
    if others:
        prefixed = (replace(each, signature=each.signature.replace(each.name.rpartition(".")[2], each.name, 1))
                    for each in others)
        parts += ["## Functions and constants", "\n".join(map(item, prefixed))]
    for each in types:
        parts += [f"## {each.name}", f"`{each.signature}`", *paragraphs(each.doc), "\n".join(map(item, each.members))]
    return "\n\n".join(filter(None, parts)) + "\n"


def c_page(sources: Sources) -> str:
    parts = ["# C API", NOTICE, *paragraphs(
        "The man pages describe each C function, with its errors: `man leat_append` opens the page of that function. "
        "This index lists the functions by page. [libleat(3)](../man/libleat.3.scd) names the few that most "
        "programs need, and the [examples](c-examples.md) show them at work.")]
    for name, text in sources.items():
        synopsis = text.split("# SYNOPSIS")[1].split("# DESCRIPTION")[0]
        prototypes = re.findall(r"^(\w[^;(\n]*\bleat_\w+\([^;]*);", synopsis, re.M)
        summary = " ".join(text.split("# NAME")[1].split("# SYNOPSIS")[0].split()).partition(" - ")[2]
        headers = " and ".join(f"`{header}`" for header in re.findall(r"#include (<.*?>)", synopsis))
        library = "leat-service" if "leat-service" in synopsis else "leat"
        title = name.removesuffix(".3.scd")
        parts += [f"## {title}", *paragraphs(f"[{title}(3)](../man/{name}): {summary}. Include {headers}, and link "
                                             f"with `-l{library}`."),
                  "\n".join(f"- `{one_line(prototype)}`" for prototype in prototypes)]
    return "\n\n".join(parts) + "\n"


class Language(NamedTuple):
    key: str
    title: str
    folder: str
    pattern: str
    parse: Callable[[Sources], list[Entry]]
    rules: str  # what holds for every entry


NOTICE = "<!-- Written by tools/api_reference.py. Change the source's comments, and run that script. -->"
LANGUAGES = (
    Language("python", "Python", "bindings/python/leat", "*.py*", python,
             "All names are in the package `leat`. Times are seconds unless their name ends in `_ns`, and a `timeout` "
             "of None is the client's. `Bytes` stands for bytes, a bytearray or a memoryview, and `Item` for those, a "
             "`Message` or a `Record`. `S` is the class of your service.\n\n"
             "Whatever reaches the node can raise an [`Error`](#error), such as `Timeout` or `Closed`. Every error but "
             "`OutcomeUnknown` and `Incomplete` means that the change was not made."),
    Language("java", "Java", "bindings/java/src/main/java/leat", "*.java", java,
             "All types are in the package `leat`. Whatever reaches the node can throw an unchecked exception, or fail "
             "its future with one. A [`LeatException`](#leatexception) gives the reason. After an "
             "[`OutcomeUnknownException`](#outcomeunknownexception), the change may have been made."),
    Language("go", "Go", "bindings/go", "*.go", go,
             "All names are in the package `leat`. An [`Error`](#error) means that the change was not made, and "
             "`errors.Is` matches it with a [`Code`](#code). After an error that matches `ErrUnknownOutcome`, the "
             "change may have been made."),
    Language("rust", "Rust", "bindings/rust/src", "**/*.rs", rust,
             "All names are in the crate `leat`. Whatever can wait returns an [`Op`](#op): call `wait` on it, or "
             "`.await` it. An [`Error`](#error) says whether the change was not made, or whether that is unknown."),
    Language("cpp", "C++", "service/include/leat/cpp", "*.hpp", cpp,
             "Include `<leat/leat.hpp>`. All names are in the namespace `leat`. Whatever reaches the node can throw an "
             "[`Error`](#error). Names that begin with `leat_` or `LEAT_` belong to the [C API](api-c.md)."))


def read(folder: str, pattern: str) -> Sources:
    return {path.relative_to(ROOT / folder).as_posix(): path.read_text(encoding="utf-8")
            for path in sorted((ROOT / folder).glob(pattern))}


def undescribed(entries: list[Entry]) -> list[str]:
    names = [(entry.name, entry) for entry in entries]
    names += [(f"{entry.name}: {each.signature}", each) for entry in entries for each in entry.members]
    return [name for name, entry in names if not entry.doc and not entry.is_value]


def generate() -> tuple[dict[Path, str], list[str]]:
    """The text of each page, and the types, functions and methods that have no description."""
    pages, missing = {ROOT / "docs/reference/api-c.md": c_page(read("docs/man", "leat_*.3.scd"))}, []
    for language in LANGUAGES:
        entries = language.parse(read(language.folder, language.pattern))
        pages[ROOT / f"docs/reference/api-{language.key}.md"] = page(language, entries)
        missing += [f"{language.title}: {name}" for name in undescribed(entries)]
    return pages, missing


def main() -> int:
    pages, missing = generate()
    for path, text in pages.items():
        path.write_text(text, encoding="utf-8")
    for name in missing:
        print(f"{name} has no doc comment", file=sys.stderr)
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
