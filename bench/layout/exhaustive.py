# SPDX-License-Identifier: Apache-2.0
"""Tries all keys on a sample, with the queries' true values. It shares no code with tarn."""

import decimal
import itertools
from typing import Any, TypeAlias

import numpy as np
import numpy.typing as npt
import pyarrow as pa
from workloads import Query

ROWS, BITS = 32768, 10
Numbers: TypeAlias = npt.NDArray[np.int64]
Keys = tuple[bool, tuple[str, ...]]  # whether they make a curve, and the columns


def hilbert(points: list[Numbers]) -> Numbers:
    """The positions on the curve, by John Skilling's "Programming the Hilbert curve"."""
    axes = [each.astype(np.int16) for each in points]
    for bit in (1 << shift for shift in range(BITS - 1, 0, -1)):
        for number, axis in enumerate(axes):
            inverted = (axis & bit) // bit * (bit - 1)
            change = (axes[0] ^ axis) & (bit - 1 - inverted)
            axes[0] = axes[0] ^ inverted ^ change
            axes[number] = axes[number] ^ change if number else axes[0]
    axes = list(itertools.accumulate(axes, np.bitwise_xor))
    flips = np.zeros_like(axes[0])
    for bit in (1 << shift for shift in range(BITS - 1, 0, -1)):
        flips ^= (axes[-1] & bit) // bit * (bit - 1)
    position = np.zeros(len(flips), np.int64)
    for shift in range(BITS - 1, -1, -1):
        for axis in axes:
            position = position << 1 | (axis ^ flips) >> shift & 1
    return position


class Trials:
    """Each value is replaced by twice the middle of its ranks in the sample."""

    def __init__(self, rows: pa.Table, queries: list[Query], files: int) -> None:
        picked = np.sort(np.random.default_rng(3).choice(rows.num_rows, ROWS, replace=False))
        self.files, self.columns = files, sorted({column for each in queries for column in each})
        self.ranks: dict[str, Numbers] = {}
        self.limits = []
        for column in self.columns:
            values = np.array(rows[column].take(picked).to_pylist(), dtype=object)
            ascending = np.sort(values)

            def rank(value: Any, ascending: Any = ascending) -> Any:
                if isinstance(value, str) and isinstance(ascending[0], decimal.Decimal):
                    value = decimal.Decimal(value)
                return ascending.searchsorted(value) + ascending.searchsorted(value, "right")
            self.ranks[column] = rank(values)
            ranges = [each.get(column, (None, None)) for each in queries]
            self.limits.append((
                np.array([[-1 if low is None else rank(low)] for low, _ in ranges]),
                np.array([[2 * ROWS if high is None else rank(high)] for _, high in ranges])))
        self.all = np.stack(list(self.ranks.values()), 1).astype(np.int32)

    def share_read(self, keys: Keys) -> float:
        ranks = [self.ranks[column] for column in keys[1]]
        if keys[0]:
            position = hilbert([each * (1 << BITS) // (2 * ROWS) for each in ranks])
        else:
            position = sum((each >> 1 << 15 * at for at, each in enumerate(ranks[::-1])),
                           np.zeros(ROWS, np.int64))
        cut = self.all[np.argsort(position, kind="stable")].reshape(self.files, -1, len(self.ranks))
        lows, highs = cut.min(1).T, cut.max(1).T
        return float(np.logical_and.reduce([
            (lows[at] <= high) & (highs[at] >= low)
            for at, (low, high) in enumerate(self.limits)]).mean())

    def best(self) -> Keys:
        """Of all curves of up to four columns, and all sort orders of up to three."""
        return min([*((False, each) for count in range(4)
                      for each in itertools.permutations(self.columns, count)),
                    *((True, each) for count in (2, 3, 4)
                      for each in itertools.combinations(self.columns, count))],
                   key=self.share_read)
