"""Charts and insights: metrics over time, tags of an audience, funnels and retention."""

import datetime
import functools
import json
from collections import Counter
from dataclasses import dataclass
from typing import Any

import grpc

from orders_console import ShopServer, points, scaled
from orders_data import DAY
from timing import Result, Rows

from . import audiences
from .exports import TODAY
from .question import Read
from .tables import IS_COUNTED, LAYOUT, TAGS, Selection, in_event
from .text import by_peer
from .vocabulary import (
    DATE_TODAY,
    PEER_DAY,
    PEER_MONTH,
    PEER_WEEK,
    Draw,
    column,
    day_of,
    month_start,
)

# Each metric in the peers' SQL over rows, and the decimal places that make it an integer.
METRICS = {
    "sales": ("sum($amount)", 2),
    "net_sales": ("sum($net_amount)", 2),
    "refunds": ("sum($refund)", 2),
    "orders": ("$orders", 0),
    "buyers": ("count(DISTINCT $member) FILTER (WHERE $member >= 0)", 0),
    "average_order": ("intDiv(toInt64(sum($amount)) * 10000, $orders)", 6),
    "repeat_buyers": ("", 0),
}
# The same metrics over a row per member and cell, as `repeat_buyers` needs them.
OVER_MEMBERS = {
    "sales": "sum(paid)",
    "orders": "sum(n)",
    "buyers": "count(*) FILTER (WHERE member >= 0)",
    "repeat_buyers": "count(*) FILTER (WHERE member >= 0 AND n >= 2)",
}
SUMS = {"sales", "net_sales", "refunds"}
BUYER_KINDS = {7: "guest", 8: "new", 9: "returning"}


def request(**fields: Any) -> str:
    return in_event(json.dumps({k: v for k, v in fields.items() if v}, ensure_ascii=False))


def expression(text: str) -> dict[str, str] | None:
    return {"expr": text} if text else None


@dataclass(frozen=True)
class Range:
    """The last periods up to today."""

    unit: str
    periods: int

    @property
    def first_day(self) -> int:
        if self.unit == "MONTH":
            return day_of(month_start(self.periods - 1))
        if self.unit == "WEEK":
            return TODAY - (TODAY + 3) % 7 - 7 * (self.periods - 1)
        return TODAY - self.periods + 1

    @property
    def condition(self) -> str:
        return f"$ts >= {self.first_day * DAY}"

    @property
    def key(self) -> str:
        """The peers' number for a row's period, which is never 0."""
        return {"DAY": PEER_DAY, "WEEK": PEER_WEEK, "MONTH": PEER_MONTH}[self.unit]

    @property
    def fields(self) -> dict[str, Any]:
        length = "days" if self.unit == "DAY" else "periods"
        return {"period": f"DATE_UNIT_{self.unit}", length: self.periods}


def some_range(draw: Draw) -> Range:
    lengths = {"DAY": (7, 30, 30, 90), "WEEK": (12, 26, 52), "MONTH": (6, 12, 12, 24)}
    unit = draw.one(*lengths)
    return Range(unit, draw.one(*lengths[unit]))


def send_analysis(server: ShopServer, text: str) -> Result:
    """Returns the series, the period or 0 for the total, and the metrics, unless all are 0."""
    fields = json.loads(text)
    query = fields["query"]
    response = server.read("AnalyzeEvents", **fields)

    def series(metric: Any) -> dict[str, Any]:
        if query.get("split_buyers"):
            return {BUYER_KINDS[each.kind]: each.current for each in metric.groups}
        if "groups" in query:
            return {each.value: each.current for each in metric.groups if each.value}
        previous = {"previous": metric.all.previous} if query.get("compare") else {}
        return {"all": metric.all.current} | previous

    def rows() -> Rows:
        cells: dict[tuple[str, int], list[object]] = {}
        for metric in response.metrics:
            places = METRICS[metric.name.removeprefix("purchase.")][1]
            for name, values in series(metric).items():
                periods = response.previous_range if name == "previous" else response.range
                keys = [getattr(period, "from") for period in periods.periods]
                is_monthly = query["period"] == "DATE_UNIT_MONTH"
                for key, (day, point) in zip(["", *keys], points(periods, values), strict=True):
                    period = int(key[:7].replace("-", "")) if key and is_monthly else day
                    value = scaled(point.value, places)
                    is_quotient = metric.name.endswith("average_order")
                    cells.setdefault((name, period), []).append(
                        int(value) if is_quotient else value
                    )
        return [[*key, *values] for key, values in cells.items() if any(values)]

    return rows


def with_totals(is_summed: bool, rows: Rows) -> Rows:
    """A peer's cells as integers. If they are sums, it has left their totals to the client."""
    cells: dict[tuple[object, int], list[int]] = {}
    for name, period, *texts in rows:
        values = [int(str(text)) for text in texts]
        cells[name, int(str(period or 0))] = values
        if is_summed:
            total = cells.get((name, 0), [0] * len(values))
            cells[name, 0] = [a + b for a, b in zip(total, values, strict=True)]
    return [[*key, *values] for key, values in cells.items() if any(values)]


def cells(rows: Selection, series: str, period: str, metrics: list[str], *more: str) -> str:
    """The peers' query for the rows of `send_analysis`."""
    keys = f"{series} AS series, {period} AS period"
    if "repeat_buyers" in metrics:
        members = rows.select(
            f"{keys}, $member, $orders AS n, sum($amount) AS paid",
            "GROUP BY GROUPING SETS ((series, period, $member), (series, $member))",
            *more,
        )
        values = ", ".join(OVER_MEMBERS[name] for name in metrics)
        return f"SELECT series, period, {values} FROM ({members}) GROUP BY series, period"
    groups = "series, period"
    if not set(metrics) <= SUMS:
        groups = "GROUPING SETS ((series, period), (series))"
    values = ", ".join(METRICS[name][0] for name in metrics)
    return rows.select(f"{keys}, {values}", f"GROUP BY {groups}", *more)


def analysis(metrics: list[str], query: dict[str, Any], tags: str, peers: str) -> Read:
    query = {"metrics": [f"purchase.{name}" for name in metrics]} | query
    finish = functools.partial(with_totals, set(metrics) <= SUMS)
    return Read(request(query=query, audience=expression(tags)), peers, send_analysis, finish)


def some_metrics(draw: Draw) -> list[str]:
    if draw.chance(12):
        return ["buyers", "repeat_buyers", *draw.random.sample(["sales", "orders"], draw.one(0, 1))]
    names = [
        "sales",
        "sales",
        "net_sales",
        "orders",
        "orders",
        "buyers",
        "average_order",
        "refunds",
    ]
    return list(dict.fromkeys(draw.random.sample(names, draw.one(1, 1, 2, 3))))


def over_time(draw: Draw) -> Read:
    shown, metrics, filters = some_range(draw), some_metrics(draw), draw.filters()
    tags = draw.tag_condition() if draw.chance(25) else ""
    query, series, conditions = shown.fields, "'all'", [shown.condition]
    if filters:
        query["rows"] = expression(f"EXISTS (SELECT 1 FROM purchase WHERE {' AND '.join(filters)})")
    if draw.chance(55):
        name = draw.one(
            *["category", "category", "store", "channel", "channel", "payment_method", "coupon"],
            *["level", "gender"],
        )
        query |= {"split_tag" if name in TAGS else "split_column": name, "groups": 40}
        series = f"${name}"
        conditions.append(column(name).present)
    elif shown.unit == "DAY" and draw.chance(60):
        query["compare"] = True
        start, span = shown.first_day * DAY, shown.periods * DAY
        # The previous range ends as the data does, with the hour of the last order.
        last = f"SELECT max(ts) FROM orders_{LAYOUT} WHERE {IS_COUNTED} AND ts >= {start}"
        end = f"(intDiv(({last}), 3600) + 1) * 3600 - {span}"
        series = f"CASE WHEN $ts >= {start} THEN 'all' ELSE 'previous' END"
        conditions = [f"$ts >= {start - span}", f"($ts >= {start} OR $ts < {end})"]
    rows = Selection(draw.random, filters, tags, has_guests=not tags)
    return analysis(metrics, query, tags, cells(rows, series, shown.key, metrics, *conditions))


def overview(draw: Draw) -> Read:
    """The main figures since 30 days ago, also on a later day."""
    shown, metrics = Range("DAY", 30), ["sales", "net_sales", "orders", "buyers"]
    rows = Selection(draw.random, [shown.condition], has_guests=True)
    query = {"period": "DATE_UNIT_DAY", "from": str(DATE_TODAY - datetime.timedelta(29))}
    return analysis(metrics, query, "", cells(rows, "'all'", shown.key, metrics))


def new_and_returning(draw: Draw) -> Read:
    shown = some_range(draw)
    everything = Selection(draw.random, has_guests=True)
    firsts = everything.select("$member, min($ts) AS first_ts", "GROUP BY $member")
    rows = everything.select("$member, $ts, $amount", "", shown.condition)
    period, first_period = (shown.key.replace("$ts", name) for name in ("ts", "first_ts"))

    def kind(is_new: str) -> str:
        return f"CASE WHEN member < 0 THEN 'guest' WHEN {is_new} THEN 'new' ELSE 'returning' END"

    # A member is new in the total if the first order is anywhere in the range.
    peers = (
        f"SELECT {kind(f'{first_period} = {period}')} AS series, "
        f"{kind(f'first_ts >= {shown.first_day * DAY}')} AS in_total, {period} AS period, "
        f"sum(amount) FROM ({rows}) AS r JOIN ({firsts}) AS f USING (member) "
        "GROUP BY series, in_total, period"
    )

    def finish(found: Rows) -> Rows:
        sums: Counter[tuple[object, object]] = Counter()
        for series, in_total, key, sales in found:
            sums.update({(series, key): int(str(sales)), (in_total, 0): int(str(sales))})
        return [[*key, sales] for key, sales in sums.items()]

    query = {"metrics": ["purchase.sales"], "split_buyers": True} | shown.fields
    return Read(request(query=query), peers, send_analysis, finish)


def send_profile(server: ShopServer, text: str) -> Result:
    try:
        return profile_rows(server, json.loads(text))
    except grpc.RpcError as error:
        # That is the response for an empty audience, which a small shop can have.
        if error.code() != grpc.StatusCode.NOT_FOUND:
            raise
        return lambda: []


def profile_rows(server: ShopServer, fields: dict[str, Any]) -> Result:
    if "target" in fields:
        values = server.read("Tgi", **fields).values
        return lambda: [[each.tag, each.group.value, each.target, each.baseline] for each in values]
    tags = server.read("Distribution", **fields).tags
    return lambda: [
        [tag.tag.name, each.group.value, each.counts[0]] for tag in tags for each in tag.groups
    ]


def profile(draw: Draw) -> Read:
    """The distribution of tags in an audience, or their target group index."""
    audience = audiences.by_orders(draw)
    names = draw.random.sample(TAGS, draw.one(1, 2, 3))
    is_member = f"member IN ({audience.peers})"
    groups = f"GROUP BY GROUPING SETS ({', '.join(f'({name})' for name in names)})"
    keys = ", ".join(f"CAST({name} AS VARCHAR)" for name in names)
    tags = [{"tag": name} for name in names]
    if draw.chance(50):
        tagma = request(tags=tags, target=expression(audience.tagma))
        peers = (
            f"SELECT {keys}, count(*) FILTER (WHERE {is_member}), count(*) FROM members {groups}"
        )
    else:
        tagma = request(tags=tags, audience=expression(audience.tagma))
        peers = f"SELECT {keys}, count(*) FROM members WHERE {is_member} {groups}"

    def finish(rows: Rows) -> Rows:
        if not any(int(str(row[len(names)])) for row in rows):
            return []
        return [
            [name, value, *row[len(names) :]]
            for row in rows
            for name, value in zip(names, row, strict=False)
            if value
        ]

    return Read(tagma, peers, send_profile, finish)


def send_funnel(server: ShopServer, text: str) -> Result:
    bars = server.read("Funnel", **json.loads(text)).bars
    return lambda: [[bar.count for bar in bars]]


def funnel(draw: Draw) -> Read:
    steps = audiences.funnel(draw)
    reached = [
        audiences.Audience("", steps.entered, is_distinct=False),
        audiences.Audience("", steps.converted),
    ]
    tags = ""
    if draw.chance(30):
        tagged = audiences.tagged(draw)
        reached, tags = [each.intersection(tagged) for each in reached], tagged.tagma
    counts = ", ".join(f"(SELECT count(*) FROM ({each.distinct}))" for each in reached)
    tagma = request(expr=steps.tagma, audience=expression(tags))
    return Read(tagma, f"SELECT {counts}", send_funnel)


def send_retention(server: ShopServer, text: str) -> Result:
    cohorts = server.read("Retention", **json.loads(text)).cohorts
    return lambda: [
        [first, later, members]
        for first, cohort in enumerate(cohorts)
        for later, members in enumerate(cohort.returned, first)
        if members
    ]


def retention(draw: Draw) -> Read:
    shown = draw.one(Range("MONTH", 12), Range("MONTH", 6), Range("WEEK", 12), Range("WEEK", 8))
    filters, tags = draw.filters(), draw.tag_condition() if draw.chance(25) else ""
    offset = f"intDiv($ts - {shown.first_day * DAY}, {7 * DAY})"
    if shown.unit == "MONTH":
        ends = [day_of(month_start(ago)) * DAY for ago in range(shown.periods - 2, -2, -1)]
        offset = f"CASE {' '.join(f'WHEN $ts < {end} THEN {n}' for n, end in enumerate(ends))}"
        offset += " ELSE 0 END"
    bits = by_peer(f"bit_or(1 << ({offset}))", f"groupBitOr(bitShiftLeft(toInt32(1), {offset}))")
    rows = Selection(draw.random, [shown.condition, *filters], tags)
    members = rows.select(f"{bits} AS periods", "GROUP BY $member")

    def finish(patterns: Rows) -> Rows:
        pairs: Counter[tuple[int, int]] = Counter()
        for pattern, count in patterns:
            active = [n for n in range(shown.periods) if int(str(pattern)) >> n & 1]
            pairs.update({(a, b): int(str(count)) for a in active for b in active if a <= b})
        return [[*pair, count] for pair, count in pairs.items()]

    where = f" WHERE {' AND '.join(filters)}" if filters else ""
    tagma = request(
        first=expression(f"EXISTS (SELECT 1 FROM purchase{where})"),
        audience=expression(tags),
        **shown.fields,
    )
    peers = f"SELECT periods, count(*) FROM ({members}) GROUP BY periods"
    return Read(tagma, peers, send_retention, finish)


def question(draw: Draw) -> Read:
    return draw.weighted(
        (12, lambda: over_time(draw)),
        (1, lambda: new_and_returning(draw)),
        (3, lambda: profile(draw)),
        (2, lambda: funnel(draw)),
        (2, lambda: retention(draw)),
    )
