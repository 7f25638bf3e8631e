# SPDX-License-Identifier: Apache-2.0
"""Reads a page of the documentation: its code blocks, their marks, and the commands in them."""

import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

PROGRAMS = {"sh", "python"}
DATA = {"text", "json", "yaml", "ini", "properties"}
FENCE = re.compile(r" *```(\w*)")
MARK = re.compile(r" *<!-- (?:not run: (?P<reason>.+)|test: (?:save as (?P<file>\S+)"
                  r"|the last command (?:ends with (?P<status>\d+)|(?P<endless>needs Ctrl-C))))"
                  r" -->")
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

    @property
    def runs(self) -> bool:
        """Whether it is a program that the test starts."""
        return self.language in PROGRAMS and not self.reason and not self.file


def _opened(line: int, language: str, above: str) -> Block:
    mark = MARK.fullmatch(above)
    if not mark:
        return Block(line, language)
    return Block(line, language, "", mark["reason"], mark["file"], int(mark["status"] or 0),
                 bool(mark["endless"]))


def blocks(page: str, text: str) -> list[Block]:
    """All blocks. Refuses each way in which a command could be left out without a reason."""
    found: list[Block] = []
    block, above = None, ""
    for number, line in enumerate(text.splitlines(), 1):
        fence = FENCE.fullmatch(line)
        if block and fence:
            block = None
        elif block:
            if block.language in DATA and LOOKS_LIKE_A_COMMAND.match(line):
                raise PageError(page, number, f"a command in a block of {block.language}")
            block.text += line + "\n"
        elif fence:
            block = _opened(number + 1, fence[1], above)
            if block.language not in PROGRAMS | DATA and not block.reason:
                raise PageError(page, number, "name the block's language, one of "
                                + ", ".join(sorted(PROGRAMS | DATA)))
            found.append(block)
        elif MARK.fullmatch(above):
            raise PageError(page, number - 1, "a mark must stand directly above its block")
        elif re.match(r" *<!-- *(not run|test)\b", line) and not MARK.fullmatch(line):
            raise PageError(page, number, "an unknown mark: see test/docs/README.md")
        elif line.startswith("    ") and not above.strip():
            raise PageError(page, number, "an indented block: fence it, and name its language")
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
    if block.language == "python":
        yield block.line, f"python - <<'END_OF_BLOCK'\n{block.text}END_OF_BLOCK\n"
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
