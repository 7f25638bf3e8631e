#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that the manual and the program's messages use the words that data engineers expect.

usage: check_wording.py

Only phrases that are never right are listed. docs/reference/glossary.md has tarn's own terms.
"""

import pathlib
import re
import sys
from collections.abc import Iterator

from tidy import project_files

# A phrase, and what to write instead.
PHRASES = {r"anew": "recreated, rewritten or again",
           r"(runs?|starts?|rises?|goes on|go on|again) by (itself|themselves)": "automatically",
           r"(lies?|lying) (in|inside|outside|below|at|there)": "is in, or is stored in",
           r"holds? for": "applies to",
           r"for good": "permanently",
           r"has got": "has"}
FIXED = {"removed for good"}  # values of JSON fields, on which programs rely
LITERALS = re.compile(r"""(?s)/\*.*?\*/|'(?:\\.|[^'\\])'|((?:"(?:\\.|[^"\\\n])*"\s*)+)""")


def texts(name: str, content: str) -> Iterator[tuple[int, str]]:
    """Yields (line, text) for what users read of a file: a page's lines, or the strings of C."""
    if name.endswith(".md"):
        yield from enumerate(content.splitlines(), 1)
        return
    line, at = 1, 0
    for found in LITERALS.finditer(content):
        if found[1]:
            line, at = line + content.count("\n", at, found.start()), found.start()
            yield line, re.sub(r'"\s*"', "", found[1])


def check(name: str, content: str) -> Iterator[str]:
    """Yields a message for each phrase."""
    any_phrase = re.compile(rf"(?i)\b({'|'.join(PHRASES)})\b")
    for line, text in texts(name, content):
        if (found := any_phrase.search(text)) and text.strip('" \n') not in FIXED:
            better = next(words for phrase, words in PHRASES.items()
                          if re.fullmatch(phrase, found[1], re.IGNORECASE))
            yield f'{name}:{line}: instead of "{found[1]}", write {better}'


def main() -> int:
    root = pathlib.Path(__file__).resolve().parents[1]
    read = re.compile(r"README\.md|docs/.*\.md|src/.*\.(c|h|def)")
    found = [message for name in project_files(root)
             if read.fullmatch(name) and (root / name).is_file()
             for message in check(name, (root / name).read_text())]
    print(*found, sep="\n", end="\n" * bool(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
