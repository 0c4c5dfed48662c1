"""What the tests of predictions can call: writing public data, and references.

The data sets are CDNOW (Fader and Hardie, in the package `lifetimes`), The Complete Journey
(84.51°), and the MineThatData e-mail experiment (Kevin Hillstrom).
"""

from functools import cache
from importlib.resources import files
from typing import Any

import numpy as np
import pandas as pd

import prediction_references as references
from journey_data import read_purchases

# A tag's exported values, by customer.
Scores = dict[str, str]


@cache
def purchases(name: str) -> pd.DataFrame:
    """The columns `customer`, `at` and `amount`, and any further ones of the data set."""
    if name == "journey":
        rows = read_purchases().rename(columns={"household": "customer", "bought_at": "at"})
        rows["customer"] = rows["customer"].astype(str)
        return rows[["customer", "at", "amount", "department", "brand"]].round({"amount": 2})
    columns = ["customer", "at", "items", "amount"]
    file = files("lifetimes") / "datasets" / f"CDNOW_{name}.txt"
    if name == "master":
        rows = pd.read_csv(file, sep=r"\s+", header=0, names=columns)
    else:
        rows = pd.read_csv(file, sep=r"\s+", names=["original", *columns])[columns]
    rows["at"] = pd.to_datetime(rows["at"].astype(str), format="%Y%m%d")
    return rows.assign(customer="c" + rows["customer"].astype(str))


def write_purchases(name: str, cutoff: str, later_rows: str, file: str) -> None:
    """Writes a data set, whose rows from `cutoff` on are `kept`, `dropped` or `changed`."""
    rows = purchases(name)
    earlier, later = rows[rows["at"] < cutoff], rows[rows["at"] >= cutoff]
    changed = later.assign(customer=later["customer"].to_numpy()[::-1], amount=999)
    changed["at"] = pd.Timestamp(cutoff)
    later = {"kept": later, "dropped": later[:0], "changed": changed}[later_rows]
    pd.concat([later, earlier]).to_csv(file, index=False)


def write_draws(name: str, lotteries: int, file: str) -> None:
    """Writes events of random customers on random days, about one per customer and lottery."""
    rows, random = purchases(name), np.random.default_rng(1)
    customers = np.sort(rows["customer"].unique())
    days = pd.date_range(rows["at"].min().normalize(), rows["at"].max())
    choices = {"customer": customers, "at": days, "lottery": np.arange(lotteries)}
    size = len(customers) * lotteries
    draws = {column: random.choice(values, size) for column, values in choices.items()}
    pd.DataFrame(draws).to_csv(file, index=False)


def judge(
    name: str, prediction: dict[str, Any], cutoffs: list[str], scores: Scores
) -> dict[str, float]:
    return references.later_results(purchases(name), prediction, cutoffs, as_numbers(scores))


def lifetimes(last_day: str, days: int) -> dict[str, dict[str, float]]:
    return references.lifetime_forecasts(purchases("sample"), last_day, days)


def write_hillstrom(file: str, start: str, customers: str, visits: str) -> None:
    rows = references.hillstrom(file)
    rows.drop(columns="visit").to_csv(customers)
    rows[rows["visit"] == 1].assign(at=start)["at"].to_csv(visits)


def qini(file: str, tested_folds: list[int], scores: Scores) -> list[float]:
    rows = references.hillstrom(file)
    tested = (rows["line"] % 10).isin(tested_folds).to_numpy()
    return references.qini_coefficients(rows, tested, as_numbers(scores))


def as_numbers(scores: Scores) -> pd.Series:
    return pd.Series(scores).astype(float)
