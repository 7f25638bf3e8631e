# SPDX-License-Identifier: Apache-2.0
"""Formats tables, and fills in the values that a text takes from the source."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence

from source import Mismatch, Source

SIZES = {"TiB": 1 << 40, "GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10}
TIMES = {"day": 86_400_000, "hour": 3_600_000, "minute": 60_000, "second": 1000, "millisecond": 1}


def count(value: float) -> str:
    return f"{value:,}"


def size(value: float) -> str:
    for unit, each in SIZES.items():
        if value >= each and value * 2 % each == 0:
            return f"{value / each:g} {unit}"
    return f"{value:,} bytes"


def duration(ms: float) -> str:
    unit, each = next((unit, each) for unit, each in TIMES.items() if ms % each == 0)
    return f"{ms // each:,} {unit}{'s' * (ms != each)}"


UNITS: dict[str, Callable[[float], str]] = {
    "count": count, "bytes": size, "ms": duration,
    "days": lambda days: duration(days * TIMES["day"])}


def filled(source: Source, text: str) -> str:
    """Replaces each {UNIT FILE NAME} and {setting NAME}. README.md describes them."""
    def value(found: re.Match[str]) -> str:
        match found[1].split():
            case ["setting", name]:
                default = source.setting(name)
                if default.isdigit():
                    return count(int(default))
                return re.sub(r"(?<=\d)(?=\D)", " ", default)
            case [unit, file, name] if unit in UNITS:
                return UNITS[unit](source.constant(file, name))
            case [unit, file, name, "-", less] if unit in UNITS:
                return UNITS[unit](source.constant(file, name) - int(less))
        raise Mismatch(f"{found[0]} is neither {{UNIT FILE NAME}} nor {{setting NAME}}")
    return re.sub(r"\{([a-z][^{}]*)\}", value, text)


def table(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> Iterator[str]:
    yield ""
    for cells in (titles, ["---"] * len(titles), *rows):
        yield "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"
