# SPDX-License-Identifier: Apache-2.0
"""settings.md: the settings of `tarn help --markdown`."""

from collections.abc import Iterator

from source import SETTINGS_HEADING, Source


def lines(source: Source) -> Iterator[str]:
    yield from ("", SETTINGS_HEADING, source.help[1].rstrip("\n"))
