"""Compares `recommend` tags with "most popular" on held-out purchases.

Both methods recommend only items that a household has not bought before. A hit is a household
that buys one of them in the held-out period. Tagma's lists are also compared with the same model
in NumPy.
"""

import numpy as np
import pandas as pd

from journey_data import HELD_OUT, Journey

LENGTHS = (1, 3, 5, 10)
ITEMS_MAX = 1_000
PENALTY_MIN = 100
# Tagma rounds weights to millionths, which can swap two nearly equal items.
AGREEMENT_MIN = 0.98

Baskets = dict[str, set[str]]
Lists = dict[str, list[str]]


def baskets(purchases: pd.DataFrame, column: str) -> Baskets:
    """The distinct items of each household."""
    pairs = purchases[["household", column]].dropna().drop_duplicates().astype(str)
    found: Baskets = {}
    for household, item in pairs[pairs[column] != ""].to_numpy():
        found.setdefault(household, set()).add(item)
    return found


def references(earlier: Baskets) -> tuple[Lists, Lists]:
    """The lists by number of buyers, and those of the ridge regression."""
    buyers = pd.Series([item for own in earlier.values() for item in own]).value_counts()
    items = sorted(buyers.index, key=lambda item: (-buyers[item], item))[:ITEMS_MAX]
    bought = np.array([[item in own for item in items] for own in earlier.values()])
    shares = bought.mean(axis=0)
    centered = bought - shares
    penalty = max(len(items), PENALTY_MIN) * np.eye(len(items))
    inverse = np.linalg.inv(centered.T @ centered + penalty)
    weights = np.eye(len(items)) - inverse / np.diag(inverse)
    personal = (centered @ weights) * bought.any(axis=1, keepdims=True)
    lists = []
    for scores in (shares, shares + personal):
        best = np.argsort(np.where(bought, np.inf, -scores), kind="stable")[:, : max(LENGTHS)]
        lists.append({who: [items[at] for at in best[row]] for row, who in enumerate(earlier)})
    return lists[0], lists[1]


def recommended(journey: Journey, column: str) -> Lists:
    """Tagma's lists, computed as of the start of the held-out period."""
    name = f"next_{column}"
    form = f"{{table: purchases, column: {column}, top: {max(LENGTHS)}, separator: '|'}}"
    journey.define(f"tag: {name}\nrefresh: manual\nrecommend: {form}\n", [name], as_of=HELD_OUT)
    return {str(who): text.split("|") for who, text in journey.values([name])[name].items()}


def compare(journey: Journey, column: str) -> bool:
    """Prints the hit rates for one column, and returns whether Tagma's are all higher."""
    is_earlier = journey.purchases["bought_at"] <= HELD_OUT
    earlier = baskets(journey.purchases[is_earlier], column)
    later = baskets(journey.purchases[~is_earlier], column)
    new = {who: later.get(who, set()) - own for who, own in earlier.items()}
    new = {who: items for who, items in new.items() if items}
    popular, expected = references(earlier)
    found = recommended(journey, column)
    agreement = np.mean([found[who] == best for who, best in expected.items()])
    print(f"\n{column}: {len(new):,} households; {agreement:.1%} of the lists equal NumPy's")
    print("length  most popular  Tagma  difference in points (95% interval)")
    is_met = bool(agreement >= AGREEMENT_MIN)
    for length in LENGTHS:
        theirs, ours = (
            np.array([100 * bool(items & set(lists[who][:length])) for who, items in new.items()])
            for lists in (popular, found)
        )
        gain = (ours - theirs).mean()
        margin = 1.96 * (ours - theirs).std(ddof=1) / len(new) ** 0.5
        print(f"{length:6} {theirs.mean():12.1f}% {ours.mean():5.1f}%  {gain:+.1f} ± {margin:.1f}")
        is_met &= bool(gain > 0)
    return is_met


def evaluate(journey: Journey) -> bool:
    """Whether recommendations of both categories and products beat "most popular"."""
    return compare(journey, "category") & compare(journey, "product")
