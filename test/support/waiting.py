# SPDX-License-Identifier: Apache-2.0
"""The one way in which tests wait: for a condition, and with a limit."""

import time
from collections.abc import Callable
from typing import Any

PATIENCE_S = 90  # for what must happen, on a machine that is busy with other things


def until(condition: Callable[[], Any], what: str = "", seconds: float = PATIENCE_S,
          pause: float | None = None) -> Any:
    """The first true answer of `condition`. The pauses grow, so a long wait costs little. A
    measurement sets a fixed `pause`, which decides its precision and the load of asking."""
    begin = time.monotonic()
    while not (found := condition()):
        waited = time.monotonic() - begin
        if waited > seconds:
            raise AssertionError(f"{what or 'the condition'}: not within {seconds} s")
        time.sleep(min(0.01 + waited / 20, 0.1) if pause is None else pause)
    return found
