"""Ad hoc SQL: reports by keys and periods, top lists, histograms, cohorts and baskets."""

import functools

from orders_console import ShopServer
from timing import Result

from .question import Read, Type, Value
from .sql_tags import ID, gaps, per_member
from .tables import Selection
from .text import variants
from .vocabulary import (
    NET_SALES,
    ORDER_COUNT,
    SALES,
    UNITS,
    Draw,
    column,
    money,
    percentage,
    rounded,
)

BUYERS = variants("count(DISTINCT $member)", "count(DISTINCT $member) FILTER (WHERE $member >= 0)")


def send(types: list[Type], server: ShopServer, sql: str) -> Result:
    parts = list(server.read("Query", sql=sql, as_text=True))
    return lambda: [
        [kind.convert(cell.text) for kind, cell in zip(types, row.cells, strict=True)]
        for part in parts
        for row in part.rows
    ]


def query(sql: str, *types: Type) -> Read:
    return Read(sql, sql, functools.partial(send, list(types)))


def some_rows(draw: Draw, has_guests: bool = True, items: bool = True) -> Selection:
    conditions = [draw.period(), *draw.filters(items)]
    tags = draw.tag_condition() if draw.chance(20) else ""
    return Selection(draw.random, conditions, tags, has_guests=has_guests and not tags)


def some_measure(draw: Draw) -> Value:
    if draw.chance(20):
        return Value(BUYERS, Type.INT)
    if draw.chance(10):
        return percentage(draw.sum_if(draw.condition()), SALES.text)
    measure = draw.measure()
    return Value(measure.text, measure.type)


def report(draw: Draw) -> Read:
    """Up to three measures by one or two keys."""
    calendar = draw.one(draw.month, draw.month, draw.week, draw.day, draw.weekday, draw.hour)
    productions = [calendar, draw.order_property, lambda: column("category"), draw.tag_key]
    keys = [each() for each in draw.random.sample(productions, draw.one(1, 1, 2))]
    if len(keys) == 2 and Type.DAY in (key.type for key in keys):
        # No report has a row for each day and city.
        keys = [draw.month() if key.type is Type.DAY else key for key in keys]
    measures = list(dict.fromkeys(some_measure(draw) for _ in range(draw.one(1, 2, 3))))
    columns = [f"{key.text} AS key_{n}" for n, key in enumerate(keys, 1)]
    columns += [f"{each.text} AS measure_{n}" for n, each in enumerate(measures, 1)]
    places = "1, 2" if len(keys) == 2 else "1"
    sql = some_rows(draw).select(", ".join(columns), f"GROUP BY {places} ORDER BY {places}")
    return query(sql, *(each.type for each in keys + measures))


def top_list(draw: Draw) -> Read:
    key = column(draw.one("sku", "sku", "brand", "store", "city"))
    first, second = draw.one(SALES, NET_SALES, UNITS, ORDER_COUNT), some_measure(draw)
    if second.text == first.text:
        second = Value(BUYERS, Type.INT)
    sql = some_rows(draw).select(
        f"{key.text} AS name, {first.text} AS score, {second.text} AS detail",
        f"GROUP BY 1 ORDER BY score DESC, name LIMIT {draw.one(10, 20, 100)}",
        key.present,
    )
    return query(sql, key.type, first.type, second.type)


def top_of_each(draw: Draw) -> Read:
    """The best three products or brands of each group."""
    group = draw.one(column("category"), column("store"), column("level"), draw.month())
    key, measure = column(draw.one("sku", "brand")), draw.one(SALES, UNITS)
    scores = some_rows(draw).select(
        f"{group.text} AS part, {key.text} AS name, {measure.text} AS score", "GROUP BY 1, 2"
    )
    place = f"{draw.one('row_number', 'rank')}() OVER (PARTITION BY part ORDER BY score DESC, name)"
    sql = (
        f"WITH scores AS ({scores}) SELECT part, name, score "
        f"FROM (SELECT part, name, score, {place} AS place FROM scores) AS ranked WHERE place <= 3"
    )
    return query(sql, group.type, key.type, measure.type)


def change_over_time(draw: Draw) -> Read:
    """Each period beside the previous one, a running total, or a moving sum."""
    period = draw.one(draw.month, draw.week, draw.day)()
    rows = Selection(draw.random, [draw.rolling(365), *draw.filters()], has_guests=True)
    measure = draw.one(SALES, NET_SALES, ORDER_COUNT)
    periods = rows.select(f"{period.text} AS period, {measure.text} AS score", "GROUP BY 1")
    window = draw.one(
        "score - coalesce(lag(score) OVER (ORDER BY period), 0)",
        "sum(score) OVER (ORDER BY period)",
        "sum(score) OVER (ORDER BY period ROWS BETWEEN 6 PRECEDING AND CURRENT ROW)",
    )
    sql = f"SELECT period, score, {window} AS trend FROM ({periods}) AS p ORDER BY period"
    return query(sql, period.type, measure.type, measure.type)


def histogram(draw: Draw) -> Read:
    """Buyers by a measure of their own."""
    measure = draw.measure()
    scores = per_member(some_rows(draw, has_guests=False), measure.text, "score")
    cases = " ".join(
        f"WHEN score < {measure.literal(limit)} THEN 'below {limit}'" for limit in measure.limits
    )
    key = Value(f"CASE {cases} ELSE 'more' END", Type.TEXT)
    if measure.type is Type.INT and draw.chance(60):
        key = Value("score", Type.INT)
    sql = (
        f"SELECT {key.text} AS band, count(*) AS buyers, sum(score) AS total_score "
        f"FROM ({scores}) AS scores GROUP BY 1 ORDER BY 1"
    )
    return query(sql, key.type, Type.INT, measure.type)


def repeat_rate(draw: Draw) -> Read:
    key = draw.one(draw.order_property, draw.product_property, draw.tag_key, draw.month)()
    members = some_rows(draw, has_guests=False).select(
        f"{key.text} AS name, $member, $orders AS n", "GROUP BY 1, 2"
    )
    rate = percentage("count(*) FILTER (WHERE n >= 2)", "count(*)")
    sql = f"SELECT name, count(*) AS buyers, {rate.text} AS rate FROM ({members}) AS m GROUP BY 1"
    return query(sql, key.type, Type.INT, rate.type)


def cohorts(draw: Draw) -> Read:
    """Buyers by the month of their first order, and each month in which they bought."""
    rows, month = Selection(draw.random, draw.filters()), draw.month().text
    months = rows.select(f"DISTINCT $member, {month} AS active")
    head, tail = "SELECT cohort, active, count(*) AS buyers FROM", "GROUP BY 1, 2 ORDER BY 1, 2"
    joined = (
        f"WITH firsts AS ({per_member(rows, f'min({month})', 'cohort')}) "
        f"{head} ({months}) AS m JOIN firsts USING ({ID}) {tail}"
    )
    windowed = (
        f"{head} (SELECT active, min(active) OVER (PARTITION BY {ID}) AS cohort "
        f"FROM ({months}) AS m) AS c {tail}"
    )
    columns = f"min({month}) AS cohort, arrayJoin(groupUniqArray({month})) AS active"
    arrays = f"{head} ({rows.select(columns, 'GROUP BY $member')}) {tail}"
    sql = draw.spelled(joined, windowed, peers=[joined, windowed], clickhouse=[joined, arrays])
    return query(sql, Type.MONTH, Type.MONTH, Type.INT)


def bought_together(draw: Draw) -> Read:
    """What else is in the orders with some products, or what else their buyers bought."""
    key, condition = draw.product_property(), draw.equals(draw.one("category", "brand"))
    is_basket = draw.chance(50)
    link = "$order" if is_basket else "$member"
    rows = Selection(draw.random, [draw.period()], has_guests=is_basket)
    items = rows.select(f"{link} AS link, {key.text} AS name")
    chosen = rows.select(f"{link} AS link", "", condition)
    head = f"SELECT name, count(DISTINCT link) AS together FROM ({items}) AS items"
    tail = "GROUP BY 1 ORDER BY together DESC, name LIMIT 10"
    listed = f"{head} WHERE link IN ({chosen}) {tail}"
    joined = (
        f"{head} JOIN (SELECT DISTINCT link FROM ({chosen}) AS c) AS chosen USING (link) {tail}"
    )
    return query(draw.spelled(listed, joined, peers=listed), key.type, Type.INT)


def by_status(draw: Draw) -> Read:
    """The share of the orders that were cancelled or refunded."""
    key = draw.one(draw.order_property, draw.month, draw.tag_key)()
    status = f"$status = '{draw.one('cancelled', 'refunded')}'"
    lost = draw.spelled(
        f"count(*) FILTER (WHERE {status})",
        f"sum(CASE WHEN {status} THEN 1 ELSE 0 END)",
        peers=f"count(*) FILTER (WHERE {status})",
    )
    rate = percentage(lost, "count(*)")
    sql = some_rows(draw, items=False).select(
        f"{key.text} AS name, count(*) AS placed, {rate.text} AS rate", "GROUP BY 1 ORDER BY 1"
    )
    return query(sql, key.type, Type.INT, rate.type)


def repurchase_days(draw: Draw) -> Read:
    rows = Selection(draw.random, [draw.period(70), *draw.filters(items=False)])
    cases = " ".join(f"WHEN gap <= {days} THEN {days}" for days in (7, 30, 90, 180))
    sql = (
        f"SELECT CASE {cases} ELSE 999 END AS days, count(*) AS repurchases "
        f"FROM ({gaps(rows)}) AS g GROUP BY 1 ORDER BY 1"
    )
    return query(sql, Type.INT, Type.INT)


def by_tags(draw: Draw) -> Read:
    """Members by their stored tags alone."""
    key = draw.one(
        Value(draw.one("level", "city", "gender"), Type.TEXT),
        Value(variants("year(joined_on)", "toYear(toDate(joined_on))"), Type.INT),
    )
    condition = draw.tag_condition(with_orders=False)
    average = variants("round(avg(points), 2)", rounded("100 * sum(points)", "count(*)"))
    sql = (
        f"SELECT {key.text} AS name, count(*) AS n, {average} AS mean_points, "
        f"count(*) FILTER (WHERE spent >= {money(1_000)}) AS valuable "
        f"FROM {variants('people', 'members')} WHERE {condition} GROUP BY 1 ORDER BY 1"
    )
    return query(sql, key.type, Type.INT, Type.DECIMAL, Type.INT)


def question(draw: Draw) -> Read:
    return draw.weighted(
        (7, lambda: report(draw)),
        (3, lambda: top_list(draw)),
        (1, lambda: top_of_each(draw)),
        (1, lambda: change_over_time(draw)),
        (2, lambda: histogram(draw)),
        (1, lambda: repeat_rate(draw)),
        (1, lambda: cohorts(draw)),
        (1, lambda: bought_together(draw)),
        (1, lambda: by_status(draw)),
        (1, lambda: repurchase_days(draw)),
        (1, lambda: by_tags(draw)),
    )
