# SPDX-License-Identifier: Apache-2.0
"""Man pages from the reference that `tarn help --markdown` prints: tarn(1), and a page a command.

The program makes the reference from its own tables of commands, flags and settings, so the pages
say what this program does.
"""

import re
from typing import Iterator, NamedTuple

CELL = re.compile(r"(?:`[^`]*`|\\.|[^|`])*")
WRAPPED = 100  # a line of `details` that is as long as this goes on in the next one
SUMMARY = "catalog for Apache Iceberg tables"


class Block(NamedTuple):
    """A heading (kind "#", "##" …), "text", "literal" lines, or the rows of a "table"."""

    kind: str
    text: str = ""
    rows: tuple[tuple[str, ...], ...] = ()


class Command(NamedTuple):
    """`tarn VERB SUB` and what the reference says about it."""

    verb: str
    blocks: list[Block]

    @property
    def usage(self) -> str:
        """The whole command line."""
        return next(block.text for block in self.blocks if block.kind == "literal")

    @property
    def summary(self) -> str:
        """The first sentence, as a part of another one."""
        text = next(block.text for block in self.blocks if block.kind == "text").rstrip(".")
        return text[0].lower() + text[1:]


def _cells(line: str) -> tuple[str, ...]:
    """The cells of a table's row. A bar in `code` or behind a backslash ends none."""
    cells, rest = [], line.strip()[1:]
    while rest:
        found = CELL.match(rest)
        end = found.end() if found else 0
        cells.append(rest[:end].strip().replace("\\|", "|"))
        rest = rest[end + 1:]
    return tuple(cells)


def _blocks(markdown: str) -> Iterator[Block]:
    lines = markdown.split("\n")
    while lines:
        line = lines.pop(0)
        taken = [line]
        if line.startswith("#"):
            marks, text = line.split(" ", 1)
            yield Block(marks, text)
        elif line.startswith("```"):
            end = lines.index("```")
            yield Block("literal", "\n".join(lines[:end]))
            del lines[:end + 1]
        elif line.startswith("|"):
            while lines and lines[0].startswith("|"):
                taken.append(lines.pop(0))
            yield Block("table", taken[0], tuple(_cells(row) for row in taken[2:]))
        elif line.startswith("    "):
            yield Block("literal", line.strip())
        elif line:
            while lines and lines[0] and not lines[0].startswith(("|", "#", "```")):
                taken.append(lines.pop(0))
            yield Block("text", " ".join(taken))


def _plain(text: str) -> str:
    """Text that troff prints as it is."""
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("^", "\\(ha")
    return text.replace("~", "\\(ti").replace("`", "\\(ga")


def _line(text: str) -> str:
    """Text whose `code` is bold. It may not begin like a request."""
    parts = text.split("`")
    out = "".join(f"\\fB{_plain(part)}\\fP" if i % 2 else _plain(part)
                  for i, part in enumerate(parts))
    return "\\&" + out if out.startswith(".") else out


def _table(block: Block) -> Iterator[str]:
    """A list: the first cell, and below it what the others say."""
    for first, *others in block.rows:
        yield f".TP\n{_line(first)}"
        said = others[-1]
        if len(others) == 3:  # a setting: environment, default, meaning
            said += f". Environment: {others[0]}" + (f". Default: {others[1]}" if others[1] else "")
            said += "."
        yield _line(said)


def _render(blocks: list[Block]) -> Iterator[str]:
    for block in blocks:
        if block.kind == "text":
            yield f".PP\n{_line(block.text)}"
        elif block.kind == "literal":
            yield ".PP"
            for line in block.text.split("\n"):
                yield _line(line) + ("" if len(line) >= WRAPPED else "\n.br")
        elif block.kind == "table":
            yield from _table(block)


def _page(name: str, summary: str, version: str, date: str, body: list[str]) -> str:
    head = f'.TH {name.upper()} 1 {date} "tarn {version}" "tarn"\n.SH NAME\n'
    return head + f"{_plain(name)} \\- {_plain(summary)}\n" + "\n".join(body) + "\n"


def _overview(intro: list[Block], groups: dict[str, list[Command]]) -> Iterator[str]:
    yield ".SH SYNOPSIS\n.B tarn\nCOMMAND [ARGUMENTS] [FLAGS]"
    yield ".SH DESCRIPTION\ntarn keeps the list of your tables and the current snapshot of each."
    yield "Engines use it over the Iceberg REST protocol. \\fBtarn serve\\fP runs the catalog, and"
    yield "the other commands ask it. Each command has a page of its own: \\fBman tarn\\-serve\\fP."
    for title, commands in groups.items():
        yield f".SH {_plain(title.upper())}"
        for command in commands:
            yield f".TP\n\\fB{_plain(command.usage)}\\fP\n{_line(command.summary)}"
    yield ".SH OPTIONS"
    for block in intro[1:]:  # the first one is about the reference itself
        if block.kind == "table" and "Exit" in block.text:
            yield ".SH EXIT STATUS"
        yield from _render([block])


def _of_verb(verb: str, commands: list[Command], settings: list[Block]) -> Iterator[str]:
    yield ".SH SYNOPSIS\n.nf"
    for command in commands:
        yield f"\\fB{_plain(command.usage)}\\fP [FLAGS]"
    yield ".fi\n.SH DESCRIPTION"
    for command in commands:
        if len(commands) > 1:
            yield f".SS {_plain(command.blocks[0].text)}"
        shown = [block for block in command.blocks[2:] if "setting below" not in block.text]
        yield from _render(shown)
        if len(shown) < len(command.blocks) - 2 and verb != "serve":
            yield ".PP\nTakes every setting of \\fBtarn\\-serve\\fP(1) as a flag."
    if verb == "serve":
        yield ".SH SETTINGS"
        yield from _render(settings)
    yield ".SH SEE ALSO\n\\fBtarn\\fP(1) has the flags of every command and the exit codes."


def pages(markdown: str, version: str, date: str) -> dict[str, str]:
    """The pages by their file names."""
    intro: list[Block] = []
    settings: list[Block] = []
    groups: dict[str, list[Command]] = {}
    into = intro
    for block in _blocks(markdown):
        if block.kind == "##":
            into = settings
            if not block.text.startswith("Settings"):
                groups[block.text] = []
        elif block.kind == "###":
            into = [block]
            groups[list(groups)[-1]].append(Command(block.text.split()[1], into))
        elif block.kind != "#":
            into.append(block)
    verbs: dict[str, list[Command]] = {}
    for command in (command for commands in groups.values() for command in commands):
        verbs.setdefault(command.verb, []).append(command)
    made = {"tarn.1": _page("tarn", SUMMARY, version, date, list(_overview(intro, groups)))}
    for verb, commands in verbs.items():
        summary = commands[0].summary if len(commands) == 1 else \
            "commands " + ", ".join(command.blocks[0].text.split(" ", 2)[2] for command in commands)
        body = list(_of_verb(verb, commands, settings))
        made[f"tarn-{verb}.1"] = _page(f"tarn-{verb}", summary, version, date, body)
    return made
