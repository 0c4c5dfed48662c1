"""Audiences: sets of members by their orders and tags, which are counted."""

from dataclasses import dataclass, replace

from orders_console import ShopServer
from orders_data import DAY
from timing import Result

from .question import Read
from .tables import Selection, columns_of, in_event
from .text import by_peer, variants
from .vocabulary import NET_SALES, NOW, ORDER_COUNT, SALES, Draw, day_of, money, month_start

EVERYONE = "SELECT member FROM members"


@dataclass(frozen=True)
class Audience:
    tagma: str
    # A query of the column `member`.
    peers: str
    # Whether that query has each member only once.
    is_distinct: bool = True

    @property
    def distinct(self) -> str:
        return self.peers if self.is_distinct else f"SELECT DISTINCT member FROM ({self.peers})"

    def intersection(self, other: "Audience") -> "Audience":
        peers = self._filtered("SEMI", "IN", other)
        return Audience(f"{self.tagma} AND {other.tagma}", peers, self.is_distinct)

    def difference(self, other: "Audience") -> "Audience":
        peers = self._filtered("ANTI", "NOT IN", other)
        return Audience(f"{self.tagma} AND NOT {other.tagma}", peers, self.is_distinct)

    def union(self, other: "Audience") -> "Audience":
        peers = f"SELECT member FROM ({self.peers}) UNION ALL SELECT member FROM ({other.peers})"
        return Audience(f"({self.tagma} OR {other.tagma})", peers, is_distinct=False)

    def _filtered(self, join: str, operator: str, other: "Audience") -> str:
        return f"SELECT member FROM ({self.peers}) " + by_peer(
            f"{join} JOIN ({other.peers}) USING (member)",
            f"WHERE member {operator} ({other.peers})",
        )


def tagged(draw: Draw) -> Audience:
    condition = draw.tag_condition()
    return Audience(condition, f"{EVERYONE} WHERE {condition}")


def some_rows(draw: Draw) -> Selection:
    return Selection(draw.random, [draw.period(), *draw.filters()])


def having(rows: Selection, condition: str) -> str:
    return rows.select("$member", f"GROUP BY $member HAVING {condition}")


def has_rows(draw: Draw, rows: Selection) -> Audience:
    exists = f"EXISTS {rows.subquery('1')}"
    tagma = draw.spelled(exists, exists, f"{rows.subquery('$orders')} > 0", peers="")
    return Audience(tagma, rows.select("$member"), is_distinct=False)


def bought(draw: Draw) -> Audience:
    return has_rows(draw, Selection(draw.random, [draw.period(), draw.condition()]))


def bought_recently(draw: Draw) -> Audience:
    return has_rows(draw, Selection(draw.random, [draw.period(0)]))


def gave_up(draw: Draw) -> Audience:
    status = f"$status = '{draw.one('cancelled', 'refunded')}'"
    return has_rows(draw, Selection(draw.random, [status, draw.period()]))


def reached(draw: Draw) -> Audience:
    measure = draw.simple_measure()
    # An audience would be empty with two categories within one, or a large sum of a few rows.
    filters = [each for each in draw.filters() if not columns_of(each) & columns_of(measure.text)]
    rows = Selection(draw.random, [draw.period(), *filters])
    limit = measure.limits[0] if filters else draw.one(*measure.limits)
    comparison = f">= {measure.literal(limit)}"
    if draw.chance(20):
        comparison = f"BETWEEN {measure.literal(limit)} AND {measure.literal(3 * limit)}"
    tagma = f"{rows.subquery(measure.text)} {comparison}"
    return Audience(tagma, having(rows, f"{measure.text} {comparison}"))


def large_orders(draw: Draw) -> Audience:
    rows = Selection(draw.random, [draw.period(), *draw.filters(items=False)])
    limit = money(draw.one(300, 500))
    average = draw.spelled(
        rows.subquery("metric(purchase.average_order)"),
        f"{rows.subquery(SALES.text)} / {rows.subquery(ORDER_COUNT.text)}",
        peers="",
    )
    return Audience(f"{average} >= {limit}", having(rows, f"sum($amount) >= {limit} * $orders"))


def first_or_last(draw: Draw) -> Audience:
    """New customers, or lapsed ones."""
    rows, days = Selection(draw.random, draw.filters()), draw.one(30, 90, 180)
    aggregate, operator = draw.one(("min($ts)", ">="), ("max($ts)", "<"))
    tagma = f"{rows.subquery(aggregate)} {operator} now() - INTERVAL '{days} days'"
    return Audience(tagma, having(rows, f"{aggregate} {operator} {NOW - days * DAY}"))


def first_or_last_value(draw: Draw) -> Audience:
    rows, name = Selection(draw.random, [draw.period(60)]), draw.one("channel", "store")
    function, in_peers = draw.one(("first", "argMin"), ("last", "argMax"))
    comparison = f"= '{draw.values(name, 1)[0]}'"
    tagma = f"{rows.subquery(f'{function}(${name})')} {comparison}"
    return Audience(tagma, having(rows, f"{in_peers}(${name}, $ts) {comparison}"))


def grew(draw: Draw) -> Audience:
    days, filters = draw.one(30, 90, 180), draw.filters()
    rows = Selection(draw.random, filters)
    current = rows.subquery(SALES.text, draw.rolling(days))
    base = rows.subquery(SALES.text, draw.before_rolling(days))
    tagma = draw.spelled(
        f"growth({current}, {base}) >= 1.2", f"({base} > 0 AND {current} >= 1.2 * {base})", peers=""
    )
    now, before = draw.sum_if(draw.rolling(days)), draw.sum_if(draw.rolling(days, "<"))
    both = Selection(draw.random, [*filters, draw.rolling(2 * days)])
    return Audience(tagma, having(both, f"{before} > 0 AND 10 * {now} >= 12 * {before}"))


def mostly(draw: Draw) -> Audience:
    """Members who spend more than half on some of their orders."""
    rows, condition = Selection(draw.random, [draw.period(40)]), draw.order_condition()
    tagma = f"{rows.subquery(SALES.text, condition)} > 0.5 * {rows.subquery(SALES.text)}"
    return Audience(tagma, having(rows, f"2 * {draw.sum_if(condition)} > sum($amount)"))


@dataclass(frozen=True)
class Funnel:
    """An order, and a later one within some days."""

    tagma: str
    # The peers' queries of the members who reach each step. The first repeats members.
    entered: str
    converted: str


def funnel(draw: Draw) -> Funnel:
    days, period = draw.one(7, 30, 30, 90), draw.period(50)
    steps = [draw.condition() if draw.chance(60) else "" for _ in range(2)]
    arguments = [f"INTERVAL '{days} days'", "purchase", *(step or "TRUE" for step in steps)]
    arguments += [f"where => {period}"] if period else []
    rows = Selection(draw.random, [period])
    first, second = (rows.select("$member, $ts", "", step) for step in steps)
    joined = (
        f"SELECT DISTINCT a.member AS member FROM ({first}) AS a JOIN ({second}) AS b "
        f"ON a.member = b.member WHERE b.ts > a.ts AND b.ts <= a.ts + {days * DAY}"
    )
    firsts, seconds = (f"groupArrayIf($ts, {step or 'true'})" for step in steps)
    follows = f"arrayExists(a -> b > a AND b <= a + {days * DAY}, {firsts})"
    either = f"({' OR '.join(steps)})" if all(steps) else ""
    arrays = rows.select(
        "$member", f"GROUP BY $member HAVING arrayExists(b -> {follows}, {seconds})", either
    )
    tagma = in_event(f"funnel_step({', '.join(arguments)})")
    return Funnel(tagma, f"SELECT member FROM ({first})", by_peer(joined, [joined, arrays]))


def came_back(draw: Draw) -> Audience:
    steps = funnel(draw)
    return Audience(f"{steps.tagma} >= 2", steps.converted)


def by_orders(draw: Draw) -> Audience:
    return draw.weighted(
        (10, lambda: reached(draw)),
        (5, lambda: bought(draw)),
        (2, lambda: first_or_last(draw)),
        (1, lambda: first_or_last_value(draw)),
        (1, lambda: large_orders(draw)),
        (1, lambda: grew(draw)),
        (1, lambda: mostly(draw)),
        (1, lambda: came_back(draw)),
        (1, lambda: gave_up(draw)),
    )


def win_back(draw: Draw) -> Audience:
    formerly = draw.one(reached, bought)(replace(draw, is_all_time=True))
    return formerly.difference(bought_recently(draw))


def combined(draw: Draw) -> Audience:
    audience = by_orders(draw)
    if draw.chance(45):
        audience = draw.weighted(
            (3, lambda: audience.intersection(by_orders(draw))),
            (2, lambda: audience.difference(bought(draw))),
            (2, lambda: win_back(draw)),
            (1, lambda: audience.union(by_orders(draw))),
        )
    return audience.intersection(tagged(draw)) if draw.chance(40) else audience


def best_customers(draw: Draw) -> Audience:
    """Only the size is compared, because each system breaks ties in its own way."""
    rows, measure = some_rows(draw), draw.one(SALES, NET_SALES)
    size = draw.one(100, 1_000, 10_000)
    tagma = (
        f"top({rows.subquery(measure.text)}, n => {size}, within => EXISTS {rows.subquery('1')})"
    )
    ranked = f"GROUP BY $member ORDER BY {measure.text} DESC LIMIT {size}"
    return Audience(tagma, rows.select("$member", ranked))


def recent_repeat_buyers(draw: Draw) -> Audience:
    """Its start is a date, so it can also be counted on a later day."""
    start = month_start(2)
    since = variants(f"$ts >= DATE '{start}'", f"$ts >= {day_of(start) * DAY}")
    rows = Selection(draw.random, [since, "$category = 'category_01'"])
    return Audience(f"{rows.subquery('$orders')} >= 2", having(rows, "$orders >= 2"))


def send(server: ShopServer, expression: str) -> Result:
    return server.count(expression)


def count(audience: Audience) -> Read:
    return Read(audience.tagma, f"SELECT count(*) FROM ({audience.distinct})", send)


def question(draw: Draw) -> Read:
    return count(
        draw.weighted(
            (17, lambda: combined(draw)),
            (2, lambda: tagged(draw).difference(draw.one(bought, bought_recently)(draw))),
            (1, lambda: best_customers(draw)),
        )
    )
