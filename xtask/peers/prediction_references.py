"""What an analyst would compute with LightGBM, `lifetimes` and scikit-learn."""

import zlib
from functools import cache
from typing import Any

import lightgbm
import numpy as np
import pandas as pd
from lifetimes import BetaGeoFitter, GammaGammaFitter, ModifiedBetaGeoFitter
from lifetimes.utils import summary_data_from_transaction_data
from sklearn.ensemble import HistGradientBoostingClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.preprocessing import scale


def rfm_features(rows: pd.DataFrame) -> pd.DataFrame:
    """From rows with `age`, the days before the cutoff."""
    days = rows.groupby(["customer", "age"], as_index=False)["amount"].sum()
    days["gap"] = days.groupby("customer")["age"].diff()
    table = days.groupby("customer").agg(
        recency=("age", "min"),
        tenure=("age", "max"),
        frequency=("age", "size"),
        spend=("amount", "sum"),
        mean_spend=("amount", "mean"),
        max_spend=("amount", "max"),
        mean_gap=("gap", "mean"),
        gap_deviation=("gap", "std"),
    )
    table["overdue"] = table["recency"] / table["mean_gap"]
    table["rate"] = table["frequency"] / table["tenure"]
    for window in (7, 14, 30, 60, 90, 180):
        recent = days[days["age"] <= window].groupby("customer")["amount"].agg(["size", "sum"])
        table = table.join(recent.reindex(table.index, fill_value=0).add_suffix(f"_{window}"))
    return table


def examples(rows: pd.DataFrame, question: dict[str, Any], days_ago: int) -> pd.DataFrame:
    cutoff = pd.Timestamp(question["today"]) - pd.Timedelta(days=days_ago)
    rows = rows.assign(age=(cutoff - rows["at"].dt.normalize()).dt.days)
    department = question["department"]
    events = rows[rows["department"] == department] if department else rows
    table = rfm_features(rows[rows["age"] > 0])
    if department:
        table = table.join(rfm_features(events[events["age"] > 0]), rsuffix="_of_department")
    if question["active_days"]:
        table = table[table["recency"] <= question["active_days"]]
    buyers = events[events["age"].between(1 - question["horizon"], 0)]["customer"]
    return table.assign(label=table.index.isin(buyers) != question["is_negated"])


def lightgbm_result(
    rows: pd.DataFrame, question: dict[str, Any], cutoffs: list[int]
) -> list[float]:
    """The AUC on the horizon after today, and that period's numbers of people and of positives."""
    table = pd.concat([examples(rows, question, days_ago) for days_ago in cutoffs])
    labels = table.pop("label")
    held = np.array([zlib.crc32(customer.encode()) % 5 == 0 for customer in table.index])
    settings = {"objective": "binary", "learning_rate": 0.05, "num_leaves": 15, "verbosity": -1}
    settings |= {"min_data_in_leaf": 50, "num_threads": 1, "deterministic": True}
    trial = lightgbm.train(
        settings,
        lightgbm.Dataset(table[~held], labels[~held]),
        num_boost_round=1000,
        valid_sets=[lightgbm.Dataset(table[held], labels[held])],
        callbacks=[lightgbm.early_stopping(30, verbose=False)],
    )
    model = lightgbm.train(settings, lightgbm.Dataset(table, labels), trial.best_iteration)
    later = examples(rows, question, 0)
    outcomes = later.pop("label")
    return [roc_auc_score(outcomes, model.predict(later)), len(later), int(outcomes.sum())]


def lifetime_forecasts(rows: pd.DataFrame, last_day: str, days: int) -> dict[str, list[float]]:
    """Per customer: purchases and P(alive) by BG/NBD and by its modified form, and their value."""
    summary = summary_data_from_transaction_data(
        rows, "customer", "at", "amount", observation_period_end=last_day
    )
    history = [summary["frequency"], summary["recency"], summary["T"]]
    columns = []
    for fitter in (BetaGeoFitter(), ModifiedBetaGeoFitter()):
        fitter.fit(*history)
        columns.append(fitter.conditional_expected_number_of_purchases_up_to_time(days, *history))
        columns.append(fitter.conditional_probability_alive(*history))
    repeat = summary[summary["frequency"] > 0]
    spend = GammaGammaFitter().fit(repeat["frequency"], repeat["monetary_value"])
    columns.append(
        spend.conditional_expected_average_profit(summary["frequency"], summary["monetary_value"])
    )
    return dict(zip(summary.index, np.column_stack(columns).tolist(), strict=True))


@cache
def hillstrom(file: str) -> pd.DataFrame:
    """The women's e-mail and the hold-out."""
    rows = pd.read_csv(file).rename(columns={"segment": "treatment"})
    rows = rows[rows["treatment"] != "Mens E-Mail"]
    known = ["recency", "history", "mens", "womens", "newbie", "zip_code", "channel"]
    columns = [rows["treatment"] == "Womens E-Mail", rows["visit"], pd.get_dummies(rows[known])]
    return pd.concat(columns, axis=1).astype(float)


def qini_area(scores: Any, treated: Any, visited: Any) -> float:
    """The area between the Qini curve and its diagonal, in visits per treated person."""
    people = pd.DataFrame({"t": treated, "c": ~treated})
    people = people.assign(yt=visited * people["t"], yc=visited * people["c"])
    top = people.groupby(-np.asarray(scores)).sum().cumsum()
    gain = np.append(0, top["yt"] - top["yc"] * top["t"] / top["c"].clip(lower=1)) / treated.sum()
    share = np.append(0, top["t"] + top["c"]) / len(people)
    return float(np.trapezoid(gain, share) - gain[-1] / 2)


def qini_coefficients(rows: pd.DataFrame, tested: list[int], scores: list[float]) -> list[float]:
    """Of `scores`, of two logistic regressions, and of two boosted models, on the tested people."""
    treated, visited = rows["treatment"].to_numpy() == 1, rows["visit"].to_numpy()
    inputs = scale(rows.drop(columns=["treatment", "visit"]))
    fitted = ~np.isin(np.arange(len(rows)), tested)
    rankings = [scores]
    for model in (
        LogisticRegression(),
        HistGradientBoostingClassifier(max_depth=3, random_state=0),
    ):
        with_mail, without = (
            model.fit(inputs[group], visited[group]).predict_proba(inputs[tested])[:, 1]
            for group in (fitted & treated, fitted & ~treated)
        )
        rankings.append(with_mail - without)
    return [qini_area(ranking, treated[tested], visited[tested]) for ranking in rankings]
