# SPDX-License-Identifier: Apache-2.0
"""Reads the places where facts are defined: rows of .def files, C constants, the program's help."""

import functools
import pathlib
import re
import subprocess
from typing import NamedTuple

STRING = r'"(?:[^"\\\n]|\\.)*"'
SETTINGS_HEADING = "## Settings of a node"


class Mismatch(Exception):
    """The reference cannot be generated, because its tables and the source disagree."""


class Row(NamedTuple):
    section: str  # the last comment of the form /* --- Title --- */ above the row
    macro: str
    columns: list[str]


def without_comments(code: str) -> str:
    return re.sub(rf"""(?s)({STRING}|'(?:[^'\\]|\\.)')|/\*.*?\*/""", lambda it: it[1] or " ", code)


def rows_of(text: str) -> list[Row]:
    """A row may span lines. As in C, adjacent strings are one string."""
    rows: list[Row] = []
    section, macro, depth = "", "", 0
    text = re.sub(r"(?m)^#(?:.*\\\n)*.*$", "", text)
    for token in re.findall(rf"(?s)/\*.*?\*/|{STRING}|\w+|\S", text):
        if token.startswith("/*"):
            heading = re.fullmatch(r"/\* --- (.*) --- \*/", token)
            section = heading[1] if heading else section
            continue
        depth -= token == ")"
        if depth == 0 and token == "(":
            rows.append(Row(section, macro, [""]))
        elif depth == 0:
            macro = token
        elif depth == 1 and token == ",":
            rows[-1].columns.append("")
        else:
            is_string = token.startswith('"')
            rows[-1].columns[-1] += re.sub(r"\\(.)", r"\1", token[1:-1]) if is_string else token
        depth += token == "("
    return rows


class Source:
    """A checkout, and the program that was built from it."""

    def __init__(self, root: pathlib.Path, program: str) -> None:
        self.root, self.program = root, program

    def rows(self, path: str) -> list[Row]:
        return rows_of((self.root / path).read_text("utf-8"))

    @functools.cached_property
    def code(self) -> dict[str, str]:
        """Each C file by its path, without its comments."""
        return {path.relative_to(self.root).as_posix(): without_comments(path.read_text("utf-8"))
                for path in sorted(self.root.glob("src/**/*.[ch]"))}

    @functools.cached_property
    def help(self) -> tuple[str, str]:
        """The two parts of `tarn help --markdown`: the commands and the settings."""
        printed = subprocess.run([self.program, "help", "--markdown"], check=True,
                                 stdout=subprocess.PIPE, encoding="utf-8").stdout
        commands, found, settings = printed.partition(f"\n{SETTINGS_HEADING}\n")
        if not found:
            raise Mismatch(f"`tarn help --markdown` has no heading '{SETTINGS_HEADING}'")
        return commands, settings

    def setting(self, name: str) -> str:
        """The default of a setting, as the program prints it."""
        row = rf"(?m)^\| `--{re.escape(name)}( [^`]*)?` \| `\w+` \| `([^`]+)` \|"
        if not (found := re.search(row, self.help[1])):
            raise Mismatch(f"the program has no setting {name} with a default")
        return found[2]

    def constant(self, file: str, name: str) -> float:
        """The value of `name` in the one C file whose path ends with `file`."""
        paths = [path for path in self.code if path.endswith(f"/{file}")]
        if len(paths) != 1:
            raise Mismatch(f"{len(paths)} files in src/ are named {file}, which should have {name}")
        word = re.escape(name)
        before = rf'(?<![\w.]){word} =\s|#define {word} |"{word}",\s'
        values = re.findall(rf"(?:{before})\s*((?:[^,;{{}}()\n]|\((?:[^()]|\([^()]*\))*\))+)",
                            self.code[paths[0]])
        if len(values) != 1:
            raise Mismatch(f"{paths[0]} defines {name} {len(values)} times instead of once")
        return self._evaluate(file, name, values[0])

    def _evaluate(self, file: str, name: str, expression: str) -> float:
        text = re.sub(r'\b(?:U?INT\d+_C|STR)\b|\((?:size_t|u?int\d+_t)\)|"', "", expression)
        if "(double)" not in text:
            text = text.replace("/", "//")
        text = re.sub(r"\b[A-Za-z_]\w*", lambda other: str(self.constant(file, other[0])),
                      text.replace("(double)", ""))
        if not re.fullmatch(r"[\d\s()*/+<.-]+", text):
            raise Mismatch(f"{name} in {file} is not simple arithmetic: {expression}")
        value: float = eval(text)  # It has only digits and operators.
        return value
