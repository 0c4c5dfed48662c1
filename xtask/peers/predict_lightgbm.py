"""A prediction as an analyst would make it: features by DuckDB, and a model by LightGBM.

The features, cutoffs and sample sizes are Tagma's. Before the clock starts, DuckDB has the events
in memory, sorted by an integer ID. Features reach LightGBM as Arrow tables, without a file.
"""

import math
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import Any, NamedTuple

import duckdb
import lightgbm
import numpy as np
from scipy.stats import mannwhitneyu

from data import EVENTS, literal

# A period has about this many examples of each class at most.
CLASS_EXAMPLES = 20_000
# The people whose features are in memory together.
BATCH_PEOPLE = 1_000_000
WINDOW_DAYS = 30
SETTINGS = {
    "objective": "binary",
    "learning_rate": 0.1,
    "num_leaves": 16,
    "min_data_in_leaf": 50,
    "verbosity": -1,
}


class Feature(NamedTuple):
    """As `ModelFeature` describes it. It reads the rows of the predicted event, or all rows."""

    measure: str
    days: int = 0
    value: str = ""
    of_outcome: bool = False


@dataclass
class Task:
    events: Path
    people: int
    event: str
    horizon_days: int
    training: list[date]
    validation: date
    today: date
    # The people whose features are returned.
    compared: list[int]


@dataclass
class PeerResult:
    # The seconds of each step, for each round.
    rounds: list[dict[str, float]]
    auc: float
    trees: int
    scored: int
    resident_bytes: int
    features: dict[int, dict[Feature, float | None]]


def activity_features(rows: str, amount: str) -> dict[Feature, str]:
    """Aggregates over one row per person and day, which has `age`, a row count and an amount."""

    def over(aggregate: str, days: int = 0) -> str:
        return f"{aggregate} FILTER ({rows} > 0{f' AND age <= {days}' if days else ''})"

    def total(column: str, days: int = 0) -> str:
        return f"coalesce({over(f'sum({column})', days)}, 0)"

    last, first, active, month = over("min(age)"), over("max(age)"), over("count(*)"), WINDOW_DAYS
    features = {
        Feature("days_since_last"): last,
        Feature("days_since_first"): first,
        Feature("active_days"): active,
        Feature("active_days", 7): over("count(*)", 7),
        Feature("active_days", month): over("count(*)", month),
        Feature("active_share"): f"{active} / {first}",
        Feature("mean_gap"): f"({first} - {last}) / nullif({active} - 1, 0)",
        Feature("gaps_since_last"): f"{last} * ({active} - 1) / nullif({first} - {last}, 0)",
        Feature("rows", month): total(rows, month),
        Feature("activity_trend", month): (
            f"2 * {over('count(*)', month)} - {over('count(*)', 2 * month)}"
        ),
        Feature("amount"): total(amount),
        Feature("amount", month): total(amount, month),
        Feature("mean_amount"): f"{total(amount)} / {active}",
        Feature("last_amount"): over(f"arg_min({amount}, age)"),
        Feature("amount_trend", month): f"2 * {total(amount, month)} - {total(amount, 2 * month)}",
    }
    return {key: f"CASE WHEN {active} > 0 THEN {sql} END" for key, sql in features.items()}


class Pipeline:
    def __init__(self, task: Task) -> None:
        self.task = task
        self.seconds: dict[str, float] = defaultdict(float)
        self.features = activity_features("all_rows", "amount")
        for feature, sql in activity_features(f"{task.event}_rows", "outcome_amount").items():
            self.features[feature._replace(of_outcome=True)] = sql
        for event in EVENTS:
            recent = f"coalesce(sum({event}_rows) FILTER (age <= {WINDOW_DAYS}), 0)"
            self.features |= {
                Feature("value_share", 0, event): f"sum({event}_rows) / sum(all_rows)",
                Feature("days_since_value", 0, event): f"min(age) FILTER ({event}_rows > 0)",
                Feature("value_rows", WINDOW_DAYS, event): recent,
            }
        self.connection = duckdb.connect()
        self.connection.execute(
            "SET enable_progress_bar = false; "
            f"CREATE TYPE kind AS ENUM {tuple(EVENTS)}; "
            "CREATE TABLE events AS SELECT crm_id[2:]::INTEGER AS person, happened, "
            f"event::kind AS event, amount FROM {literal(task.events)} ORDER BY person"
        )

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        started = time.perf_counter()
        yield
        self.seconds[name] += time.perf_counter() - started

    def export(self, cutoff: date, condition: str) -> Any:
        """`person` and the features, of the people with earlier rows who satisfy `condition`."""
        counts = ", ".join(f"count(*) FILTER (event = '{name}') AS {name}_rows" for name in EVENTS)
        days = (
            f"SELECT person, (DATE '{cutoff}' - happened::DATE)::INTEGER AS age, {counts}, "
            "count(*) AS all_rows, sum(amount)::DECIMAL(18, 2) AS amount, "
            f"(sum(amount) FILTER (event = '{self.task.event}'))::DECIMAL(18, 2) AS outcome_amount "
            f"FROM events WHERE happened < DATE '{cutoff}' AND {condition} GROUP BY ALL"
        )
        columns = ", ".join(
            f"({sql})::FLOAT AS f{n}" for n, sql in enumerate(self.features.values())
        )
        sql = f"SELECT person, {columns} FROM ({days}) GROUP BY person"
        return self.connection.sql(sql).to_arrow_table()

    def labelled(self, cutoff: date) -> str:
        horizon = (
            f"happened >= DATE '{cutoff}' AND happened < DATE '{cutoff}' + {self.task.horizon_days}"
        )
        return (
            f"SELECT person, bool_or(event = '{self.task.event}' AND {horizon}) AS label "
            f"FROM events GROUP BY person HAVING min(happened) < DATE '{cutoff}'"
        )

    def examples(self, cutoff: date, steps: list[int]) -> tuple[Any, Any, Any]:
        """The people, features and labels of a sample: one in `steps[label]` people."""
        # Only people whom one of the steps selects need a label.
        chosen = " OR ".join(f"hash(person) % {step} = 0" for step in steps)
        self.connection.execute(
            f"CREATE OR REPLACE TABLE sample AS FROM ({self.labelled(cutoff)}) "
            f"WHERE ({chosen}) AND hash(person) % if(label, {steps[1]}, {steps[0]}) = 0"
        )
        table = self.export(cutoff, "person IN (SELECT person FROM sample)")
        people = table["person"].to_numpy()
        positive = self.connection.execute("SELECT person FROM sample WHERE label").fetchnumpy()
        return people, matrix(table), np.isin(people, positive["person"])

    def train(self) -> tuple[Any, float]:
        """A model, and its AUC on the validation period."""
        with self.step("training features"):
            sql = f"SELECT count(*) FROM ({self.labelled(self.task.validation)}) GROUP BY label"
            counts = self.connection.execute(f"{sql} ORDER BY label").fetchall()
            steps = [math.ceil(count / CLASS_EXAMPLES) for (count,) in counts]
            periods = [self.examples(cutoff, steps) for cutoff in self.task.training]
            people, features, labels = map(np.concatenate, zip(*periods, strict=True))
            _, later, outcomes = self.examples(self.task.validation, steps)
        with self.step("training"):
            held = people % 5 == 0
            model = lightgbm.train(
                SETTINGS,
                lightgbm.Dataset(features[~held], labels[~held]),
                num_boost_round=300,
                valid_sets=[lightgbm.Dataset(features[held], labels[held])],
                callbacks=[lightgbm.early_stopping(20, verbose=False)],
            )
            scores = model.predict(later)
            wins = mannwhitneyu(scores[outcomes], scores[~outcomes]).statistic
        return model, float(wins / outcomes.sum() / (~outcomes).sum())

    def score(self, model: Any) -> int:
        """Scores all people with earlier rows, and returns their number."""
        scores = np.full(self.task.people, np.nan, np.float32)
        for first in range(0, self.task.people, BATCH_PEOPLE):
            with self.step("scoring features"):
                batch = f"person BETWEEN {first} AND {first + BATCH_PEOPLE - 1}"
                table = self.export(self.task.today, batch)
                features = matrix(table)
            with self.step("scoring"):
                scores[table["person"].to_numpy()] = model.predict(features)
        return int(np.isfinite(scores).sum())


def matrix(table: Any) -> Any:
    """The features in column order, which LightGBM reads without a copy. NULL becomes NaN."""
    return np.array([column.to_numpy() for column in table.columns[1:]]).T


def measure(task: Task, runs: int) -> PeerResult:
    pipeline, rounds = Pipeline(task), []
    for _ in range(runs):
        pipeline.seconds.clear()
        model, auc = pipeline.train()
        scored = pipeline.score(model)
        rounds.append(dict(pipeline.seconds))
        print(f"  DuckDB and LightGBM: {sum(rounds[-1].values()):.1f} s", flush=True)
    compared = pipeline.export(task.today, f"person IN {tuple(task.compared)}").to_pylist()
    features = {
        row.pop("person"): dict(zip(pipeline.features, row.values(), strict=True))
        for row in compared
    }
    status = Path("/proc/self/status").read_text()
    resident_bytes = int(status.split("VmHWM:")[1].split()[0]) * 1024
    return PeerResult(rounds, auc, model.best_iteration, scored, resident_bytes, features)
