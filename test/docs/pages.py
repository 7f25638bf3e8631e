# SPDX-License-Identifier: Apache-2.0
"""Reads a page of the documentation: its code blocks, their marks, and the commands in them."""

import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

PROGRAMS = {"sh", "python", "sql"}
DATA = {"text", "json", "yaml", "ini", "properties", "xml", "markdown"}
FENCE = re.compile(r" *```(\w*)")
MARK = re.compile(r" *<!-- (?:not run: (?P<reason>.+)|test: (?:save as (?P<file>\S+)"
                  r"|in (?P<engine>spark|duckdb)(?P<refused>, and it fails)?"
                  r"|(?P<varies>numbers vary)"
                  r"|the last command (?:ends with (?P<status>\d+)|(?P<endless>needs Ctrl-C))))"
                  r" -->")
GIVEN = re.compile(r" *<!-- test: given (.+) -->")
LOOKS_LIKE_A_COMMAND = re.compile(r" *(\$ )?((build/)?tarn|curl|etcdctl|\./dev) ")


class PageError(Exception):
    """Something on a page is wrong. The text begins with the page and the line."""

    def __init__(self, page: str, line: int, what: str) -> None:
        super().__init__(f"{page}:{line}: {what}")


@dataclass
class Block:
    """A fenced block, with what the comment above it says."""

    line: int  # of its first line of text
    language: str
    text: str = ""
    reason: str | None = None  # why it is not run
    file: str | None = None
    status: int = 0
    endless: bool = False
    engine: str | None = None  # in which its SQL runs
    numbers_vary: bool = False
    output_of: "Block | None" = None

    @property
    def runs(self) -> bool:
        """Whether it is a program that the test starts."""
        return self.language in PROGRAMS and not self.reason and not self.file


def _opened(page: str, line: int, language: str, above: str) -> Block:
    block = Block(line + 1, language)
    if mark := MARK.fullmatch(above):
        block = Block(line + 1, language, "", mark["reason"], mark["file"],
                      int(mark["status"] or bool(mark["refused"])), bool(mark["endless"]),
                      mark["engine"], bool(mark["varies"]))
    if language not in PROGRAMS | DATA and not block.reason:
        raise PageError(page, line, "name the block's language, one of "
                        + ", ".join(sorted(PROGRAMS | DATA)))
    if block.runs and (language == "sql") != bool(block.engine):
        raise PageError(page, line, "SQL, and only SQL, needs the mark of its engine")
    return block


def blocks(page: str, text: str) -> list[Block]:
    """All blocks. Refuses each way in which a command could be left out without a reason."""
    found: list[Block] = []
    block, just_ended, above = None, None, ""
    for number, line in enumerate(text.splitlines(), 1):
        fence = FENCE.fullmatch(line)
        if block and fence:
            block, just_ended = None, block
        elif block:
            if (block.language in DATA and not block.output_of
                    and LOOKS_LIKE_A_COMMAND.match(line)):
                raise PageError(page, number, f"a command in a block of {block.language}")
            block.text += line + "\n"
        elif fence:
            block = _opened(page, number, fence[1], above)
            if just_ended and just_ended.runs and block.language in DATA and not block.file:
                block.output_of = just_ended
            found.append(block)
        elif MARK.fullmatch(above):
            raise PageError(page, number - 1, "a mark must stand directly above its block")
        elif given := GIVEN.fullmatch(line):
            found.append(Block(number, "sh", f"given_{given[1]}\n"))
        elif re.match(r" *<!-- *(not run|test)\b", line) and not MARK.fullmatch(line):
            raise PageError(page, number, "an unknown mark: see test/docs/README.md")
        elif line.startswith("    ") and not above.strip():
            raise PageError(page, number, "an indented block: fence it, and name its language")
        elif line.strip() and not MARK.fullmatch(line):
            just_ended = None
        above = line
    if block:
        raise PageError(page, block.line, "the block has no end")
    return found


def _is_whole(command: str) -> bool:
    # bash only warns of a here-document without its end, and takes a last backslash as it is.
    parsed = subprocess.run(["bash", "-n"], input=command.encode(), capture_output=True,
                            check=False)
    return parsed.returncode == 0 and not parsed.stderr and not command.endswith("\\\n")


def commands(page: str, block: Block) -> Iterator[tuple[int, str]]:
    """Yields (line, text) for each command of a block, as a shell would take them when typed."""
    if block.language != "sh":
        program = f"docs_sql {block.engine}" if block.engine else "python -"
        yield block.line, f"{program} <<'END_OF_BLOCK'\n{block.text}END_OF_BLOCK\n"
        return
    first, command = block.line, ""
    for number, line in enumerate(block.text.splitlines(keepends=True), block.line):
        if not command:
            first = number
            if not line.strip() or line.lstrip().startswith("#"):
                continue
        command += line
        if _is_whole(command):
            yield first, command
            command = ""
    if command:
        raise PageError(page, first, "the shell cannot read this command")


def mentions(page: str, text: str) -> Iterator[tuple[int, list[str]]]:
    """Yields (line, words after `tarn`) for each command of tarn, in blocks and in sentences."""
    pieces = [(line, command) for block in blocks(page, text) if block.language == "sh"
              for line, command in commands(page, block)]
    prose = re.sub(r"(?ms)^ *```.*?^ *```", lambda found: "\n" * found[0].count("\n"), text)
    pieces += [(prose.count("\n", 0, found.start()) + 1, " ".join(found[1].split()))
               for found in re.finditer(r"`([^`]+)`", prose)]
    start = r"(?:^ *|[;&|(] *|\b(?:until|do|then) +| -- +|\b[A-Z_]+=\S+ +)(?:\S*/)?"
    for line, piece in pieces:
        plain = re.sub(r"'[^']*'|\"[^\"]*\"", "TEXT", piece.replace("\\\n", " "))
        for found in re.finditer(rf"(?m){start}tarn +(?=[a-z-])([^\n;&|)#]+)", plain):
            yield line, found[1].split()
