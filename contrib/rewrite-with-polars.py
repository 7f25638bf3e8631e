#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Rewrites the data files of a compaction with Polars: `tarn worker --rewriter polars`.

It takes Polars' GPU engine if the task has an NVIDIA GPU, and its CPU engine otherwise.
docs/reference/rewriters.md has the protocol. The GPU engine has never run in tarn's tests.
"""

import array
import importlib.util
import json
import os
import sys
from typing import Any

try:
    import polars as pl
except ImportError:
    sys.exit("tarn-error this Python has no Polars: pip install polars")

IDENTITY = "_tarn_row"
POSITION_BITS = 40
OUTPUT = "rows.parquet"


def live_rows(number: int, given: dict[str, Any]) -> pl.LazyFrame:
    """The rows of one input without the dropped ones, with their identity as the first column."""
    rows = pl.scan_parquet(given["path"], glob=False, hive_partitioning=False)
    rows = rows.with_row_index(IDENTITY).with_columns(pl.col(IDENTITY).cast(pl.Int64))
    if "drop" in given:
        positions = array.array("q")
        with open(given["drop"], "rb") as file:
            positions.frombytes(file.read())
        rows = rows.filter(~pl.col(IDENTITY).is_in(pl.Series(positions, dtype=pl.Int64).implode()))
    return rows.with_columns(pl.col(IDENTITY) + (number << POSITION_BITS))


def plan_of(request: dict[str, Any], for_gpu: bool = False) -> pl.LazyFrame:
    """Columns go by position, since Polars takes some names for patterns."""
    rows = pl.concat([live_rows(*each) for each in enumerate(request["inputs"])],
                     how="vertical_relaxed")
    if order := request["order"]:
        rows = rows.sort([*(pl.nth(key["column"] + 1) for key in order), pl.nth(0)],
                         descending=[*(key["descending"] for key in order), False],
                         nulls_last=[*(key["nulls-last"] for key in order), False])
    rows = rows.select(pl.nth(*range(1, request["columns"] + 1)), pl.nth(0))
    has_level = request["codec"] == "zstd" and not for_gpu  # the GPU engine knows no levels
    return rows.sink_parquet(
        os.path.join(request["folder"], OUTPUT), lazy=True, compression=request["codec"],
        compression_level=min(request.get("codec-level", 1), 22) if has_level else None,
        row_group_size=request["row-group-rows"], data_page_size=request.get("page-bytes"))


def why_not_gpu(plan: pl.LazyFrame, engine: pl.GPUEngine) -> str:
    """What the GPU engine cannot do of the plan; empty: it can do all. This needs no GPU."""
    translator = importlib.import_module("cudf_polars").Translator(
        plan._ldf.visit(), engine)  # noqa: SLF001  (Polars has no public way to ask)
    try:
        translator.translate_ir()
    except NotImplementedError as problem:
        return str(problem)
    return "; ".join(sorted({str(problem) for problem in translator.errors}))


def gpu_engine() -> pl.GPUEngine:
    """Polars would go on with the CPU without a word if a plan does not suit this engine."""
    if importlib.util.find_spec("cudf_polars") is None:
        sys.exit("tarn-error the task has a GPU, but this Python has no cudf-polars: "
                 "pip install 'polars[gpu]'")
    return pl.GPUEngine(executor="in-memory", raise_on_fail=True)


def main() -> None:
    request = json.load(sys.stdin)
    if not request.get("gpus"):
        why = "the task has no GPU"
    elif os.environ.get("CUDA_VISIBLE_DEVICES") != ",".join(request["gpus"]):
        why = "Polars runs only on NVIDIA's GPUs"
    else:
        why = why_not_gpu(plan_of(request, for_gpu=True), gpu_engine())
    print(f"Polars takes its CPU engine: {why}" if why else "Polars takes its GPU engine",
          file=sys.stderr, flush=True)
    plan_of(request, for_gpu=not why).collect(engine="streaming" if why else gpu_engine())
    print(json.dumps({"files": [OUTPUT], "engine": "cpu" if why else "gpu"}))


if __name__ == "__main__":
    main()
