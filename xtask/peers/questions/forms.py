"""Tags from the console's forms: aggregates, first and last values, preferences, RFM and rules."""

import json
from dataclasses import dataclass
from typing import Any

from orders_data import DAY
from orders_sql import RFM_CLASSES

from .exports import TODAY
from .question import Tag, Type, Value, labelled
from .tables import Selection, in_event
from .text import by_peer
from .vocabulary import (
    NET_SALES,
    ORDER_COUNT,
    PEER_DAY,
    SALES,
    UNITS,
    Draw,
    Measure,
    column,
    rounded,
)

TIERS = ["low", "medium", "high"]


@dataclass(frozen=True)
class Form:
    """The keys that select the rows of every form."""

    fields: dict[str, Any]
    rows: Selection

    def document(self, key: str, **fields: Any) -> str:
        return in_event(f"{key}: {json.dumps(self.fields | fields, ensure_ascii=False)}")

    def per_member(self, value: str, *conditions: str) -> str:
        return self.rows.select(f"$member, {value} AS value", "GROUP BY $member", *conditions)


def some_form(draw: Draw, items: bool = True) -> Form:
    fields: dict[str, Any] = {"table": "purchase"}
    conditions = draw.filters(items)
    if conditions:
        fields["where"] = " AND ".join(conditions)
    if draw.chance(65):
        fields["days"] = draw.window_days()
        conditions.append(f"$ts >= {(TODAY - fields['days'] + 1) * DAY}")
    return Form(fields, Selection(draw.random, conditions))


def for_everyone(value: str, of_buyers: str) -> str:
    """`value` for all members, where `amount` is the value of `of_buyers` or 0."""
    return (
        f"SELECT member, {value} AS value FROM (SELECT m.*, coalesce(b.value, 0) AS amount "
        f"FROM members AS m LEFT JOIN ({of_buyers}) AS b ON m.member = b.member)"
    )


def aggregate(draw: Draw) -> Tag:
    name = draw.one("category", "category", "brand", "sku", "store", "channel")
    average = Measure(rounded("sum($amount)", "$orders"), Type.DECIMAL, [200, 500])
    function, of, measure = draw.one(
        *[("count", "", ORDER_COUNT)] * 3,
        *[("sum", "amount", SALES), ("sum", "net_amount", NET_SALES)] * 2,
        ("sum", "quantity", UNITS),
        ("avg", "amount", average),
        ("max", "amount", Measure("max($amount)", Type.DECIMAL, [300, 800])),
        ("count_days", "", Measure(f"count(DISTINCT {PEER_DAY})", Type.INT, [2, 5])),
        *[("count_distinct", name, Measure(f"count(DISTINCT ${name})", Type.INT, [2, 3]))] * 2,
    )
    # The maximum is that of whole orders.
    form = some_form(draw, items=function != "max")
    fields: dict[str, Any] = {"function": function} | ({"column": of} if of else {})
    has_zeros = function.startswith("count") or function == "sum"
    if function == "sum":
        # The default of release 0.5.0, which can be the baseline, differs.
        fields["include_zero"] = True
    if function in ("count", "sum") and draw.chance(30):
        has_zeros = fields["include_zero"] = not has_zeros
    peers, value, kind = form.per_member(measure.text), "amount", measure.type
    if draw.chance(20):
        limits = [measure.limits[0], measure.limits[-1]]
        bins = [{"below": limit, "value": tier} for limit, tier in zip(limits, TIERS, strict=False)]
        fields["bins"] = [*bins, {"value": TIERS[-1]}]
        low, high = map(measure.literal, limits)
        value = labelled({"low": f"amount < {low}", "medium": f"amount < {high}"}, "high")
        kind = Type.TEXT
    if has_zeros:
        peers = for_everyone(value, peers)
    elif "bins" in fields:
        peers = (
            f"SELECT member, {value} AS value FROM (SELECT member, value AS amount FROM ({peers}))"
        )
    return Tag(form.document("aggregate", **fields), peers, kind)


def first_or_last(draw: Draw) -> Tag:
    form, key = some_form(draw), draw.one("first", "last", "last")
    time = "min($ts)" if key == "first" else "max($ts)"
    if draw.chance(60):
        values = {
            "time": Value(time, Type.TIME),
            "date": Value(f"intDiv({time}, {DAY})", Type.DAY),
            "days_since": Value(f"{TODAY} - intDiv({time}, {DAY})", Type.INT),
        }
        name = draw.one(*values, "days_since")
        peers = form.per_member(values[name].text)
        return Tag(form.document(key, value=name), peers, values[name].type)
    name = draw.one("store", "channel", "payment_method", "coupon", "category", "brand")
    # Among the items of one order, the smallest value wins.
    sign = "-" if key == "first" else ""
    value = f"argMax(${name}, {sign}toInt64($ts) * 1024 - toInt16(${name}))"
    return Tag(
        form.document(key, column=name), form.per_member(value, column(name).present), Type.TEXT
    )


def preference(draw: Draw) -> Tag:
    form, name = some_form(draw), draw.one("category", "category", "brand", "store", "channel")
    fields: dict[str, Any] = {"column": name}
    measure = ORDER_COUNT
    if draw.chance(50):
        measure, fields["amount"] = SALES, "amount"
    scores = form.rows.select(
        f"$member, ${name} AS choice, toInt64({measure.text}) * 1024 - toInt16(${name}) AS score",
        f"GROUP BY $member, ${name}",
    )
    if draw.chance(70):
        peers = f"SELECT member, argMax(choice, score) AS value FROM ({scores}) GROUP BY member"
        return Tag(form.document("preference", **fields), peers, Type.TEXT)
    best = by_peer(
        "max_by(choice, score, 3)",
        "arraySlice(arrayReverseSort((c, s) -> s, groupArray(choice), groupArray(score)), 1, 3)",
    )
    peers = f"SELECT member, {best} AS value FROM ({scores}) GROUP BY member"
    return Tag(form.document("preference", **fields, top=3), peers, Type.SET)


def rfm(draw: Draw) -> Tag:
    form = some_form(draw, items=False)
    buyers = form.rows.select(
        f"$member, toInt64({TODAY} - intDiv(max($ts), {DAY})) AS recency, "
        "toInt64($orders) AS frequency, toInt64(sum($net_amount)) AS money",
        "GROUP BY $member",
    )
    classes = f"SELECT member, {labelled(RFM_CLASSES, list(RFM_CLASSES)[-1])} AS value FROM"
    if draw.chance(40):
        days, orders, yuan = draw.one(30, 90), draw.one(2, 3), draw.one(500, 1_000)
        scores = f"recency <= {days} AS r, frequency >= {orders} AS f, money >= {yuan * 100} AS m"
        document = form.document("rfm", recency=days, frequency=orders, monetary=yuan)
        return Tag(document, f"{classes} (SELECT member, {scores} FROM ({buyers}))", Type.TEXT)
    # Keeping the buyers in memory saves computing them twice.
    scores = (
        "SELECT member, recency * n <= days AS r, frequency * n >= orders AS f, "
        "money * n >= total AS m FROM scratch, (SELECT toInt64(count(*)) AS n, "
        "sum(recency) AS days, sum(frequency) AS orders, sum(money) AS total FROM scratch) AS sums"
    )
    return Tag(form.document("rfm"), f"{classes} ({scores})", Type.TEXT, scratch=buyers)


def rules(draw: Draw) -> Tag:
    rows = Selection(draw.random, [draw.period(), *draw.filters()])
    measure, tags = draw.one(SALES, NET_SALES, ORDER_COUNT), draw.tag_condition()
    low, high = map(measure.literal, (measure.limits[0], measure.limits[2]))
    whens = [
        f"{{}} >= {high} AND {tags}" if draw.chance(50) else f"{{}} >= {high}",
        f"{{}} >= {low}",
    ]
    subquery = rows.subquery(measure.text)
    listed = [
        {"when": when.replace("{}", subquery), "value": tier}
        for when, tier in zip([*whens, "TRUE"], reversed(TIERS), strict=True)
    ]
    first, second = (when.replace("{}", "amount") for when in whens)
    value = labelled({"high": first, "medium": second}, "low")
    peers = for_everyone(value, Form({}, rows).per_member(measure.text))
    return Tag(f"kind: category\nrules: {json.dumps(listed, ensure_ascii=False)}", peers, Type.TEXT)


def question(draw: Draw) -> Tag:
    return draw.weighted(
        (9, lambda: aggregate(draw)),
        (4, lambda: first_or_last(draw)),
        (3, lambda: preference(draw)),
        (2, lambda: rfm(draw)),
        (2, lambda: rules(draw)),
    )
