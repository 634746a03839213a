#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The pages docs/reference/api-*.md are what tools/api_reference.py writes, and describe every public function."""
import functools
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "tests/compat"), str(ROOT / "tools")]
import api_reference  # noqa: E402
import binding_api  # noqa: E402
import tap  # noqa: E402

generate = functools.cache(api_reference.generate)

# In each, the type Box has a described method `open`, an undescribed one `shut`, and a private one.
SAMPLES = {
    "python": {"__init__.py": "from ._box import Box\n__all__ = ['Box']",
               "_box.py": 'class _Lid:\n def shut(self): ...\nclass Box(_Lid):\n """A box."""\n'
                          ' def open(self):\n  """Opens."""\n def _hide(self): ...'},
    "java": {"Box.java": '/** A box. */ public class Box { /** Opens. */ public void open() { f("}"); }\n'
                         "@Override public void shut() { } void hide() { } }"},
    "go": {"box.go": "// A Box.\ntype Box struct{ lid }\n\ntype lid struct{}\n\n// Open opens.\n"
                     "func (b *Box) Open() {}\n\nfunc (l lid) Shut(\n\tn int,\n) {\n}\n\nfunc (b Box) hide() {}\n"},
    "rust": {"lib.rs": "pub use a::Box;",
             "a.rs": "/// A box.\npub struct Box<'a, S> { s: &'a S }\nimpl<'a, S: Fn() -> Vec<u8>> Box<'a, S> {\n"
                     "/// Opens.\n#[inline]\npub fn open(&self) {}\npub fn shut(&self) {}\npub(crate) fn hide() {} }"},
    "cpp": {"box.hpp": "namespace leat { /** A box. */ class Box { public: /** Opens. */ void open(int n = {}) {}\n"
                       "void shut(); private: void hide(); }; namespace detail { void other(); } }"}}


def no_page_is_stale(_folder):
    stale = [path.name for path, text in generate()[0].items() if path.read_text(encoding="utf-8") != text]
    assert not stale, f"run tools/api_reference.py, and commit {', '.join(stale)}"


def every_public_function_is_described(_folder):
    assert not generate()[1], "\n".join(["write a doc comment for each of these:", *generate()[1]])


def a_missing_description_is_found(_folder):
    for language in api_reference.LANGUAGES:
        box, = language.parse(SAMPLES[language.key])
        assert sorted(each.name.lower() for each in box.members) == ["open", "shut"], box
        missing, = api_reference.undescribed([box])
        assert "shut(" in missing.lower(), missing


def the_pages_have_what_other_tools_list(_folder):
    """The generator parses simply, so compare it with the C headers and with the lists of the releases."""
    pages = {path.stem.removeprefix("api-"): text for path, text in generate()[0].items()}
    headers = [*ROOT.glob("include/leat/*.h"), *ROOT.glob("service/include/leat/*.h")]
    wanted = {"c": [name for path in headers for name in re.findall(
        r"^LEAT_API\s[^;(]*\b(leat_\w+)\(", path.read_text(encoding="utf-8"), re.M)]}
    wanted["rust"] = re.findall(r"fn (\w+)", "\n".join(binding_api.rust(ROOT / "bindings/rust", ROOT)))
    for key, pattern in (("python", r"^leat[\w.]*\.([a-z]\w*)\("), ("go", r"^func (?:\(.*?\) )?(\w+)"),
                         ("java", r" (?!equals|hashCode|toString|values|valueOf)([a-z]\w*)\(")):
        lists = ROOT.glob(f"tests/compat/*/bindings/{key}.txt")
        wanted[key] = [name for path in lists for name in re.findall(pattern, path.read_text(encoding="utf-8"), re.M)]
    for key, names in wanted.items():
        signatures = " ".join(re.findall(r"^(?:- )?`(.*)`(?:<br>)?$", pages[key], re.M))
        absent = set(names) - set(re.findall(r"\w+", signatures))
        assert len(names) > 40 and not absent, f"api-{key}.md lacks {sorted(absent)} of {len(names)} names"


if __name__ == "__main__":
    sys.exit(tap.run_tests([no_page_is_stale, every_public_function_is_described, a_missing_description_is_found,
                            the_pages_have_what_other_tools_list]))
