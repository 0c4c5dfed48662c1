"""The AUC of both lookalike models beside scikit-learn's logistic regression on the same tags.

Tags describe January to June. A source audience is the buyers of one category from July to
September. Scores are tested on held-out households, and on who else buys it from October on.
"""

import json

import numpy as np
import pandas as pd
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import GridSearchCV
from sklearn.preprocessing import scale

from journey_data import HELD_OUT, Journey

SOURCE_START = "2017-07-01"
MODELS = ["naive_bayes", "boosted"]
GAP_MAX = 0.03


def in_category(category: str) -> str:
    return "category = '" + category.replace("'", "''") + "'"


def define(journey: Journey, documents: dict[str, dict[str, object]]) -> pd.DataFrame:
    manual = {"refresh": "manual"}
    texts = (json.dumps({"tag": name} | manual | keys) for name, keys in documents.items())
    journey.define("\n---\n".join(texts), list(documents))
    return journey.values(list(documents)).astype(float)


def feature(aggregate: str, column: str, condition: str) -> dict[str, object]:
    value = f"{aggregate} CASE WHEN ts < '{SOURCE_START}' AND {condition} THEN {column} END)"
    sql = f"SELECT oneid, coalesce({value}, 0) AS value FROM purchases GROUP BY oneid"
    return {"kind": "decimal(18,2)", "sql": sql}


def evaluate(journey: Journey) -> bool:
    rows = journey.purchases
    revenue = rows[rows.bought_at < SOURCE_START].groupby("category").amount.sum()
    ranked = list(revenue.nlargest(100).index)
    documents = {f"spend_{n}": feature("sum(", "amount", in_category(ranked[n])) for n in range(60)}
    documents["spend"] = feature("sum(", "amount", "TRUE")
    documents["baskets"] = feature("count(DISTINCT", "basket", "TRUE")
    tags = define(journey, documents)
    aucs = pd.DataFrame({name: category_aucs(journey, tags, name) for name in ranked[::10]}).T
    aucs.loc["mean"] = aucs.mean()
    print(aucs.sort_index(axis=1).round(3).to_string())
    means = aucs.loc["mean"].unstack()
    return bool((means["scikit-learn"] - means[MODELS].max(axis=1) <= GAP_MAX).all())


def category_aucs(
    journey: Journey, tags: pd.DataFrame, category: str
) -> dict[tuple[str, str], float]:
    bought = f"EXISTS (SELECT 1 FROM purchases WHERE {in_category(category)} AND "
    source = f"{bought} ts >= '{SOURCE_START}' AND ts < '{HELD_OUT}')"
    sets = [source, f"{bought} ts >= '{HELD_OUT}')", "bucket(0, 5, 1000003)"]
    is_source, buys_later, is_held = (
        tags.index.isin(journey.values([], one).index) for one in sets
    )
    form = {"source": source, "tags": list(tags), "include_source": True}
    scores = define(journey, {model: {"lookalike": form | {"model": model}} for model in MODELS})

    inputs = scale(np.log1p(tags))
    grid = {"C": [0.001, 0.003, 0.01, 0.03, 0.1, 1]}
    search = GridSearchCV(LogisticRegression(), grid, scoring="neg_log_loss")
    search.fit(inputs[~is_held], is_source[~is_held])
    scores["scikit-learn"] = search.decision_function(inputs)

    aucs = {}
    for model, score in scores.items():
        aucs["later buyers", model] = roc_auc_score(buys_later[~is_source], score[~is_source])
        aucs["held-out households", model] = (
            journey.tagma("lookalike", f"--score-tag={model}")["auc"]
            if model in MODELS
            else roc_auc_score(is_source[is_held], score[is_held])
        )
    return aucs
