"""Tags in free-form SQL: aggregates, windows and joins by person, and ranks over everyone."""

from orders_data import DAY

from .exports import TODAY
from .question import Tag, Type, Value, labelled
from .tables import Selection
from .text import by_peer, variants
from .vocabulary import (
    DATE_TODAY,
    DAY_OF_ROW,
    NET_SALES,
    ORDER_COUNT,
    SALES,
    Draw,
    column,
    money,
    percentage,
    rounded,
)

# The person, in a query that reads a subquery.
ID = variants("oneid", "member")
BY_PERSON = "PARTITION BY $member ORDER BY $ts"


def tag(sql: str, kind: Type, scratch: str = "") -> Tag:
    return Tag(f"kind: {kind.value}\nsql: |\n  {sql}", sql, kind, scratch)


def some_rows(draw: Draw, items: bool = True, all_time_percent: int = 35) -> Selection:
    conditions = [draw.period(all_time_percent), *draw.filters(items)]
    tags = draw.tag_condition() if draw.chance(15) else ""
    return Selection(draw.random, conditions, tags, is_tag=True)


def per_member(rows: Selection, value: str, name: str = "value", having: str = "") -> str:
    rest = f"GROUP BY $member HAVING {having}" if having else "GROUP BY $member"
    return rows.select(f"$member, {value} AS {name}", rest)


def days_between(start: str, end: str) -> str:
    return variants(f"datediff({end}, {start})", f"(intDiv({end}, {DAY}) - intDiv({start}, {DAY}))")


def date_of(time: str) -> str:
    return variants(f"CAST({time} AS DATE)", f"intDiv({time}, {DAY})")


def aggregate(draw: Draw) -> Tag:
    def measure() -> Value:
        drawn = draw.measure()
        return Value(drawn.text, drawn.type)

    def tier() -> Value:
        high, medium = (draw.at_least(draw.measure()) for _ in range(2))
        return Value(labelled({"high": high, "medium": medium}, "low"), Type.TEXT)

    idle = variants(f"datediff({draw.now()}, max($ts))", f"{TODAY} - intDiv(max($ts), {DAY})")
    value = draw.weighted(
        (6, measure),
        (2, lambda: percentage(draw.sum_if(draw.condition()), SALES.text)),
        (1, tier),
        (1, lambda: Value(draw.at_least(draw.measure()), Type.BOOL)),
        (1, lambda: Value(idle, Type.INT)),
        (1, lambda: Value(days_between("min($ts)", "max($ts)"), Type.INT)),
    )
    having = draw.at_least(ORDER_COUNT) if draw.chance(15) else ""
    return tag(per_member(some_rows(draw), value.text, having=having), value.type)


def trend(draw: Draw) -> Tag:
    """The change from one period to the next."""
    days = draw.one(30, 90, 180)
    rows = Selection(draw.random, [draw.rolling(2 * days), *draw.filters()], is_tag=True)
    change = f"{draw.sum_if(draw.rolling(days))} - {draw.sum_if(draw.rolling(days, '<'))}"
    return tag(per_member(rows, change), Type.DECIMAL)


def first_or_last(draw: Draw) -> Tag:
    """A value of the first or the latest order."""
    rows, is_last = some_rows(draw, items=False, all_time_percent=60), draw.chance(65)
    value = draw.one(
        *map(column, ["store", "channel", "payment_method"]), Value("$order_amount", Type.DECIMAL)
    )
    order = "$ts DESC" if is_last else "$ts"

    def by_rank(function: str) -> str:
        place = f"{function}() OVER (PARTITION BY $member ORDER BY {order})"
        ranked = rows.select(f"$member, {value.text} AS value, {place} AS place", per_order=True)
        return f"SELECT {ID}, value FROM ({ranked}) AS ranked WHERE place = 1"

    sql = draw.spelled(
        per_member(rows, f"{'max_by' if is_last else 'min_by'}({value.text}, $ts)"),
        per_member(rows, f"first_value({value.text} ORDER BY {order})"),
        by_rank("row_number"),
        by_rank("rank"),
        peers=per_member(rows, f"{'argMax' if is_last else 'argMin'}({value.text}, $ts)"),
    )
    return tag(sql, value.type)


def favourite(draw: Draw) -> Tag:
    """The value with the highest measure, and among equal ones the smallest."""
    rows, measure = some_rows(draw), draw.one(SALES, ORDER_COUNT)
    key = draw.weighted(
        (3, draw.product_property),
        (2, lambda: column(draw.one("store", "channel"))),
        (1, draw.weekday),
        (1, draw.hour),
    )
    columns = f"$member, {key.text} AS choice, {measure.text} AS score"
    scores = rows.select(columns, f"GROUP BY $member, {variants(key.text, 'choice')}")
    place = "row_number() OVER (PARTITION BY oneid ORDER BY score DESC, choice)"
    code = "toInt16(choice)" if key.type is Type.TEXT else "choice"
    sql = draw.spelled(
        f"SELECT oneid, max_by(choice, score) AS value FROM ({scores}) AS scores GROUP BY oneid",
        f"WITH scores AS ({scores}) SELECT oneid, choice AS value "
        f"FROM (SELECT oneid, choice, {place} AS place FROM scores) AS ranked WHERE place = 1",
        peers=f"SELECT member, argMax(choice, toInt64(score) * 1024 - {code}) AS value "
        f"FROM ({scores}) GROUP BY member",
    )
    return tag(sql, key.type)


def gaps(rows: Selection) -> str:
    """For each order but a member's first, the days since the previous one."""
    previous = variants("lag($ts)", "lag($ts, 1, toInt32(0))")
    orders = rows.select(f"$member, $ts, {previous} OVER ({BY_PERSON}) AS previous", per_order=True)
    return (
        f"SELECT {ID}, {days_between('previous', 'ts')} AS gap FROM ({orders}) AS o "
        f"WHERE previous {variants('IS NOT NULL', '> 0')}"
    )


def gap(draw: Draw) -> Tag:
    rows = some_rows(draw, items=False, all_time_percent=70)
    value = draw.one(
        Value("max(gap)", Type.INT),
        Value("min(gap)", Type.INT),
        Value(variants("round(avg(gap), 2)", rounded("100 * sum(gap)", "count(*)")), Type.DECIMAL),
        Value("count(*) FILTER (WHERE gap <= 30)", Type.INT),
    )
    days = f"arrayDifference(arraySort(groupArray(toInt32({DAY_OF_ROW}))))"
    arrays = rows.select(f"$member, arrayJoin(arrayPopFront({days})) AS gap", "GROUP BY $member")
    source = variants(gaps(rows), gaps(rows), [gaps(rows), arrays])
    return tag(f"SELECT {ID}, {value.text} AS value FROM ({source}) AS g GROUP BY {ID}", value.type)


def nth_order(draw: Draw) -> Tag:
    """The date of the second or third order, or the sales of the latest few."""
    rows, number = some_rows(draw, items=False, all_time_percent=80), draw.one(2, 3)
    is_sum = draw.chance(50)
    place = f"row_number() OVER ({BY_PERSON}{' DESC' if is_sum else ''})"
    orders = rows.select(f"$member, $ts, $amount AS paid, {place} AS place", per_order=True)
    if is_sum:
        sql = f"SELECT {ID}, sum(paid) AS value FROM ({orders}) AS o WHERE place <= {number}"
        latest = f"arraySlice(arrayReverseSort(groupArray(($ts, $amount))), 1, {number})"
        arrays = per_member(rows, f"arraySum(x -> x.2, {latest})")
        sql += f" GROUP BY {ID}"
        lists = per_member(rows, f"list_sum(max_by($amount, $ts, {number}))")
        return tag(variants(sql, [sql, lists], [sql, arrays]), Type.DECIMAL)
    sql = f"SELECT {ID}, {date_of('ts')} AS value FROM ({orders}) AS o WHERE place = {number}"
    nth = by_peer(f"min($ts, {number})[{number}]", f"arraySort(groupArray($ts))[{number}]")
    grouped = per_member(rows, date_of(nth), having=f"count(*) >= {number}")
    return tag(variants(sql, [sql, grouped]), Type.DAY)


def running_total(draw: Draw) -> Tag:
    """The day on which a member's sales reached an amount."""
    rows, limit = some_rows(draw, items=False, all_time_percent=70), money(draw.one(500, 1_000))
    total = f"sum($amount) OVER ({BY_PERSON})"
    frame = f"sum($amount) OVER ({BY_PERSON} ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW)"
    so_far = draw.spelled(total, frame, peers=frame)
    orders = rows.select(f"$member, $ts, {so_far} AS so_far", per_order=True)
    sql = f"SELECT {ID}, {date_of('min(ts)')} AS value FROM ({orders}) AS o WHERE so_far >= {limit}"
    return tag(f"{sql} GROUP BY {ID}", Type.DAY)


def per_period(draw: Draw) -> Tag:
    """An aggregate of a member's months or weeks."""
    rows, period = some_rows(draw, all_time_percent=60), draw.one(draw.month, draw.month, draw.week)
    periods = rows.select("$member, sum($amount) AS paid", f"GROUP BY $member, {period().text}")
    value = draw.one(
        Value("max(paid)", Type.DECIMAL),
        Value(variants("round(avg(paid), 2)", rounded("sum(paid)", "count(*)")), Type.DECIMAL),
        Value(f"count(*) FILTER (WHERE paid >= {money(300)})", Type.INT),
    )
    return tag(
        f"SELECT {ID}, {value.text} AS value FROM ({periods}) AS p GROUP BY {ID}", value.type
    )


def after_first_order(draw: Draw) -> Tag:
    """The sales of a member's first days, by a join or by a window."""
    rows, days = Selection(draw.random, draw.filters(), is_tag=True), draw.one(30, 90)
    end = variants(f"first_ts + INTERVAL '{days} days'", f"first_ts + {days * DAY}")
    total = f"SELECT {ID}, sum(paid) AS value FROM"
    rest = f"WHERE ts < {end} GROUP BY {ID}"
    joined = (
        f"WITH firsts AS ({per_member(rows, 'min($ts)', 'first_ts')}) {total} "
        f"({rows.select('$member, $ts, $amount AS paid')}) AS r JOIN firsts USING ({ID}) {rest}"
    )
    first = "min($ts) OVER (PARTITION BY $member) AS first_ts"
    windowed = f"{total} ({rows.select(f'$member, $ts, $amount AS paid, {first}')}) AS r {rest}"
    return tag(draw.spelled(joined, windowed, peers=[joined, windowed]), Type.DECIMAL)


def values_bought(draw: Draw) -> Tag:
    rows, name = some_rows(draw), draw.one("category", "category", "brand", "store", "channel")
    sql = draw.spelled(
        rows.select(f"$member, ${name} AS value"),
        rows.select(f"DISTINCT $member, ${name} AS value"),
        per_member(rows, f"collect_set(${name})"),
        peers=per_member(rows, f"list(DISTINCT ${name})"),
        clickhouse=per_member(rows, f"groupUniqArray(${name})"),
    )
    return tag(sql, Type.SET)


def rank(draw: Draw) -> Tag:
    """A member's place among all buyers, or among those with the same tag."""
    rows, measure = some_rows(draw), draw.one(SALES, SALES, NET_SALES, ORDER_COUNT)
    key = draw.tag_key().text if draw.chance(30) else ""
    within = "PARTITION BY peer_group " if key else ""
    # No two members have the same latest time, so it breaks the ties that `ntile` would split.
    value = draw.one(
        *[Value(f"ntile({draw.one(4, 5, 10)}) OVER ({within}ORDER BY score, latest)", Type.INT)]
        * 2,
        Value(f"rank() OVER ({within}ORDER BY score DESC)", Type.INT),
        Value(f"dense_rank() OVER ({within}ORDER BY score DESC)", Type.INT),
        Value(f"percent_rank() OVER ({within}ORDER BY score DESC) < 0.1", Type.BOOL),
    )
    columns = f"$member, {measure.text} AS score"
    columns += ", max($ts) AS latest" if "latest" in value.text else ""
    columns += f", {key} AS peer_group" if key else ""
    scores = rows.select(columns, f"GROUP BY $member{key and f', {key}'}")
    return tag(f"SELECT {ID}, {value.text} AS value FROM ({scores}) AS scores", value.type)


def above_others(draw: Draw) -> Tag:
    """Whether a member is above the mean or a quantile of all buyers."""
    scores = per_member(some_rows(draw), draw.one(SALES, NET_SALES).text, "score")
    head = f"WITH scores AS ({scores}) SELECT oneid, score >="
    if draw.chance(50):
        tagma = [
            f"{head} (SELECT avg(score) FROM scores) AS value FROM scores",
            f"{head} avg(score) OVER () AS value FROM scores",
        ]
        limit = "avg(score)"
    else:
        share = draw.one(0.5, 0.8, 0.9)
        tagma = [f"{head} (SELECT quantile(score, {share}) FROM scores) AS value FROM scores"]
        # ClickHouse takes the next value where the share is a whole number of rows.
        limit = by_peer(f"quantile_disc(score, {share})", f"quantileExact({share} - 1e-12)(score)")
    peers = f"SELECT member, score >= (SELECT {limit} FROM scratch) AS value FROM scratch"
    return tag(draw.spelled(*tagma, peers=peers), Type.BOOL, scratch=scores)


def from_tags(draw: Draw) -> Tag:
    """A value from stored tags alone."""
    age = variants(
        f"year({draw.now()}) - year(birthday)", f"{DATE_TODAY.year} - toYear(toDate(birthday))"
    )
    bands = labelled({"young": f"{age} < 25", "adult": f"{age} < 40"}, "mature")
    tenure = variants(f"datediff({draw.now()}, joined_on)", f"{TODAY} - joined_on")
    average = variants("round(spent / order_count, 2)", rounded("spent", "order_count"))
    value = draw.one(
        Value(bands, Type.TEXT, f"birthday {variants('IS NOT NULL', '> 0')}"),
        Value(tenure, Type.INT, draw.tag_condition(with_orders=False)),
        Value(average, Type.DECIMAL, "order_count > 0 AND spent > 0"),
    )
    people = variants("people", "members")
    return tag(
        f"SELECT {ID}, {value.text} AS value FROM {people} WHERE {value.present}", value.type
    )


def question(draw: Draw) -> Tag:
    return draw.weighted(
        (8, lambda: aggregate(draw)),
        (1, lambda: trend(draw)),
        (3, lambda: first_or_last(draw)),
        (2, lambda: favourite(draw)),
        (2, lambda: gap(draw)),
        (1, lambda: nth_order(draw)),
        (1, lambda: running_total(draw)),
        (1, lambda: per_period(draw)),
        (1, lambda: after_first_order(draw)),
        (1, lambda: values_bought(draw)),
        (2, lambda: rank(draw)),
        (1, lambda: above_others(draw)),
        (1, lambda: from_tags(draw)),
    )
