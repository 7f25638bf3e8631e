# SPDX-License-Identifier: Apache-2.0
"""Three tables, and the filters of their queries with new values in each round."""

import dataclasses
import datetime
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import Any, TypeAlias

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

# The lowest and the highest value of each column. None leaves that side open.
Query = dict[str, tuple[Any, Any]]
Dice: TypeAlias = np.random.Generator
MODES = ["REG AIR", "AIR", "RAIL", "SHIP", "TRUCK", "MAIL", "FOB"]
# Of TPC-H's 25 nations: the region, and the place in the alphabet.
REGIONS = np.array([0, 1, 1, 1, 4, 0, 3, 3, 2, 2, 4, 4, 2, 4, 0, 0, 0, 1, 2, 3, 4, 2, 3, 3, 1])
NATIONS = np.array([0, 1, 2, 3, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 4, 19, 21, 24,
                    20, 22, 23])
TENANTS = 5000


@dataclasses.dataclass
class Workload:
    name: str
    rows: pa.Table
    round: Callable[[Dice], list[Query]]


def text_of(query: Query) -> str:
    """A condition that Spark and PyIceberg both understand."""
    def literal(value: Any) -> str:
        return f"'{value}'" if isinstance(value, (str, datetime.date)) else str(value)
    terms = []
    for column, (low, high) in query.items():
        if low == high:
            terms.append(f"{column} = {literal(low)}")
        else:
            terms += [f"{column} {sign} {literal(value)}"
                      for sign, value in ((">=", low), ("<=", high)) if value is not None]
    return " AND ".join(terms) or "true"


def one(value: Any) -> tuple[Any, Any]:
    return value, value


def lineitem(scale: float) -> pa.Table:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([pathlib.Path(sys.executable).with_name("tpchgen-cli"), "parquet", "-s",
                        str(scale), "--tables", "lineitem", "--output-dir", folder], check=True,
                       capture_output=True)
        rows = pq.read_table(f"{folder}/lineitem.parquet")
    return rows.cast(pa.schema([
        (each.name, pa.string() if pa.types.is_string_view(each.type) else each.type)
        for each in rows.schema]))


def tpch(scale: float) -> Workload:
    """What the 17 queries that read lineitem push down to it. Seven of them have no filter."""
    def queries(dice: Dice) -> list[Query]:
        def days(first: datetime.date, count: int) -> tuple[datetime.date, datetime.date]:
            return first, first + datetime.timedelta(count - 1)

        def year() -> tuple[datetime.date, datetime.date]:
            return days(datetime.date(int(dice.integers(1993, 1998)), 1, 1), 365)

        def month() -> datetime.date:
            return datetime.date(int(dice.integers(1993, 1998)), int(dice.integers(1, 13)), 1)
        discount, least = int(dice.integers(2, 10)), int(dice.integers(1, 11))
        last = datetime.date(1998, 12, 1) - datetime.timedelta(int(dice.integers(60, 121)))
        filtered: list[Query] = [
            {"l_shipdate": (None, last)},
            {"l_shipdate": (datetime.date(1995, 3, int(dice.integers(1, 32))), None)},
            {"l_shipdate": year(), "l_discount": (f"0.{discount - 1:02}", f"0.{discount + 1:02}"),
             "l_quantity": (None, "23.00")},
            {"l_shipdate": days(datetime.date(1995, 1, 1), 731)}, {"l_returnflag": one("R")},
            {"l_receiptdate": year(), "l_shipmode": one(str(dice.choice(MODES)))},
            {"l_shipdate": days(month(), 30)}, {"l_shipdate": days(month(), 91)},
            {"l_shipmode": one("AIR"), "l_shipinstruct": one("DELIVER IN PERSON"),
             "l_quantity": (f"{least}.00", f"{dice.integers(30, 41)}.00")},
            {"l_shipdate": year()}]
        return filtered + [{} for _ in range(7)]
    return Workload("tpch", lineitem(scale), queries)


def flat(count: int) -> Workload:
    """The Star Schema Benchmark's tables as one, and the filters of its 13 queries."""
    dice = np.random.default_rng(1)
    day, brand = dice.integers(0, 2406, count), dice.integers(0, 1000, count)
    columns = {"year": day // 365, "month": day // 30, "week": day % 365 // 7,
               "quantity": dice.integers(1, 51, count), "discount": dice.integers(0, 11, count),
               "brand": brand, "category": brand // 40, "maker": brand // 200,
               "revenue": dice.integers(0, 10**12, count)}
    for side in "cs":
        nation = dice.integers(0, 25, count)
        columns |= {f"{side}_region": REGIONS[nation], f"{side}_nation": NATIONS[nation],
                    f"{side}_city": NATIONS[nation] * 10 + dice.integers(0, 10, count)}

    def queries(dice: Dice) -> list[Query]:
        region, nation, year, month, week, brand, low = (
            int(dice.integers(0, end)) for end in (5, 25, 6, 80, 52, 990, 8))
        regions = {"c_region": one(region), "s_region": one(region)}
        cities = {"c_city": one(nation * 10 + 1), "s_city": one(nation * 10 + 5)}
        discount = {"discount": (low, low + 2)}
        return [
            {"year": one(year), "quantity": (None, 24), **discount},
            {"month": one(month), "quantity": (26, 35), **discount},
            {"week": one(week), "year": one(year), "quantity": (26, 35), **discount},
            {"category": one(brand // 40), "s_region": one(region)},
            {"brand": (brand, brand + 7), "s_region": one(region)},
            {"brand": one(brand), "s_region": one(region)}, {**regions, "year": (0, 5)},
            {"c_nation": one(nation), "s_nation": one(nation), "year": (0, 5)},
            {**cities, "year": (0, 5)}, {**cities, "month": one(month)},
            {**regions, "maker": (0, 1)}, {**regions, "year": (5, 6), "maker": (0, 1)},
            {"c_region": one(region), "s_nation": one(nation), "year": (5, 6),
             "category": one(brand // 40)}]
    return Workload("flat", pa.table(columns), queries)


def events(name: str, count: int, by_day_of_20: int) -> Workload:
    """Ninety days in their order. Of 20 queries, so many ask for one day and nothing else."""
    dice = np.random.default_rng(2)
    shares, tenants = 1 / np.arange(1, TENANTS + 1), dice.permutation(TENANTS)
    shares /= shares.sum()
    rows = pa.table({"hour": np.arange(count) * 90 * 24 // count,
                     "tenant": tenants[dice.choice(TENANTS, count, p=shares)],
                     "person": dice.integers(0, 10**7, count), "kind": dice.integers(0, 8, count),
                     "value": dice.integers(0, 10**12, count)})

    def query(dice: Dice, number: int) -> Query:
        hour, kind = int(dice.integers(0, 60)) * 24, dice.random()
        tenant = one(int(tenants[dice.choice(TENANTS, p=shares)]))
        if number < by_day_of_20:
            return {"hour": (hour, hour + 23)}
        if kind < 0.5:
            return {"tenant": tenant, "hour": (hour, hour + 30 * 24)}
        if kind < 0.7:
            return {"person": one(int(dice.integers(0, 10**7)))}
        return {"tenant": tenant, "kind": one(int(dice.integers(0, 8)))}
    return Workload(name, rows, lambda dice: [query(dice, number) for number in range(20)])
