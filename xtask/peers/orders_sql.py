"""The shop's queries for the peers, written from what each one means.

Each returns the rows that the function of the same name in `orders_console.py` makes of Tagma's
response. The SQL relies on one property of the data: the lines of an order share their time.
"""

import datetime
from collections import Counter, defaultdict
from dataclasses import replace

from orders_data import DAY, EPOCH, WEIGHT
from orders_engines import BY_MEMBER, BY_TIME, LAYOUTS, Layout, exported
from timing import Result, Rows

HOUR = 3_600
NET = "(paid - refunded)"
DAY_OF_LINE = f"intDiv(ts, {DAY})"
MEMBER_WEIGHT = WEIGHT.format("member")
RFM_CLASSES = {
    "重要价值客户": "r AND f AND m",
    "重要发展客户": "r AND NOT f AND m",
    "重要保持客户": "NOT r AND f AND m",
    "重要挽留客户": "NOT r AND NOT f AND m",
    "一般价值客户": "r AND f AND NOT m",
    "一般发展客户": "r AND NOT f AND NOT m",
    "一般保持客户": "NOT r AND f AND NOT m",
    "一般挽留客户": "NOT r AND NOT f AND NOT m",
}


def integers(result: Result) -> list[list[int]]:
    return [[int(str(cell or 0)) for cell in row] for row in result()]


def joined(*results: Result) -> Result:
    return lambda: [row for result in results for row in result()]


def packed(high: str, low: str) -> str:
    """Two 32-bit integers as one, which sorts faster than a tuple."""
    return f"toInt64({high}) * {2**32} + {low}"


def orders(at: Layout, days: int | None = None, condition: str = "true") -> str:
    """A row per order, and one per time at which it was refunded from a table of refunds."""
    return (
        f"(SELECT member, ts, {at.is_purchase} AS is_order, sum(paid) AS total, sum({NET}) AS net "
        f"FROM {at.lines(days)} AND {condition} GROUP BY member, ts, order_id, is_refund)"
    )


def category(at: Layout, _: int) -> Result:
    return at.select(
        f"SELECT count(*) FROM (SELECT member FROM {at.purchases(90)} AND category = 'category_01' "
        "GROUP BY member HAVING min(order_id) != max(order_id))"
    )


def win_back(at: Layout, _: int) -> Result:
    """Only lines before the last 90 days are summed, and later refunds."""
    is_summed = f"ts < {(at.today - 89) * DAY}"
    if at.warehouse.shop.has_refund_lines:
        is_summed = f"({is_summed} OR is_refund)"
    lines = f"SELECT member FROM {at.lines(365)} AND {is_summed}"
    spent = (
        f"GROUP BY member HAVING sum({NET}) >= 50000 "
        f"AND min(order_id) {at.only_purchases} != max(order_id) {at.only_purchases}"
    )
    recent = f"(SELECT member FROM {at.purchases(90)})"
    if at.is_clickhouse:
        return at.select(f"SELECT count(*) FROM ({lines} AND member NOT IN {recent} {spent})")
    return at.select(f"SELECT count(*) FROM ({lines} {spent}) ANTI JOIN {recent} USING (member)")


def overview(at: Layout, _: int) -> Result:
    """The figures of each of 60 days, and as day 0 those of each half."""
    [[last]] = integers(at.select(f"SELECT max(ts) FROM {at.purchases(30)}"))
    # The data ends with the hour of the last order, and the previous range 30 days before that.
    cut = (last // HOUR + 1) * HOUR - 30 * DAY
    start = (at.today - 29) * DAY
    in_range = f"(ts < {cut} OR ts >= {start})"
    members = (
        "SELECT is_current, day, count(*) FILTER (WHERE is_order) AS n, sum(total) AS spent, "
        f"sum(net) AS kept FROM (SELECT *, toInt32(ts >= {start}) AS is_current, "
        f"{DAY_OF_LINE} AS day FROM {orders(at, 60, in_range)}) "
        "GROUP BY GROUPING SETS ((is_current, day, member), (is_current, member))"
    )
    figures = at.select(
        "SELECT is_current, day, sum(spent), sum(kept), sum(n), count(*) FILTER (WHERE n >= 1), "
        f"count(*) FILTER (WHERE n >= 2) FROM ({members}) GROUP BY is_current, day"
    )

    def rows() -> Rows:
        found: list[list[object]] = [[last]]
        for *period, sales, net_sales, count, buyers, repeaters in integers(figures):
            # Quotients are in billionths, and the average order is of yuan.
            average = sales * 10**7 // count if count else ""
            repeat_rate = repeaters * 10**9 // buyers if buyers else ""
            found.append([*period, sales, net_sales, count, buyers, average, repeat_rate])
        return found

    return rows


def weekly_sales(at: Layout, _: int) -> Result:
    # 1970 began on a Thursday.
    days = 51 * 7 + (at.today + 3) % 7 + 1
    cells = at.select(
        f"SELECT intDiv(ts + {3 * DAY}, {7 * DAY}) * 7 - 3 AS monday, category, sum(paid) "
        f"FROM {at.purchases(days)} GROUP BY monday, category"
    )

    def with_totals() -> Rows:
        sums: Counter[tuple[object, object]] = Counter()
        for monday, name, sales in cells():
            for key in (monday, name), (monday, "all"), (0, name), (0, "all"):
                sums[key] += int(str(sales))
        return [[*key, sales] for key, sales in sums.items()]

    return with_totals


def repurchase(at: Layout, _: int) -> Result:
    window = 30 * DAY
    if at.is_clickhouse:
        # The gap between the lines of one order is 0. Order numbers change it by less than 2^31.
        gaps = f"arrayDifference(arraySort(groupArray({packed('ts', 'order_id')})))"
        again = f"arrayExists(gap -> gap > 0 AND gap < {window * 2**32 + 2**31}, {gaps})"
        members = f"SELECT {again} AS again FROM {at.purchases()} GROUP BY member"
    else:
        members = (
            f"SELECT min(gap) <= {window} AS again FROM (SELECT member, "
            "ts - lag(ts) OVER (PARTITION BY member ORDER BY ts) AS gap "
            f"FROM (SELECT DISTINCT member, ts, order_id FROM {at.purchases()})) GROUP BY member"
        )
    return at.select(f"SELECT count(*), count(*) FILTER (WHERE again) FROM ({members})")


def retention(at: Layout, _: int) -> Result:
    """For each pair of the last 12 months, the members who bought in both."""
    today = EPOCH + datetime.timedelta(at.today)
    months = [divmod(today.year * 12 + today.month - 12 + n, 12) for n in range(12)]
    starts = [(datetime.date(year, month + 1, 1) - EPOCH).days for year, month in months]
    cases = " ".join(f"WHEN ts < {end * DAY} THEN {n}" for n, end in enumerate(starts[1:]))
    offset = f"CASE {cases} ELSE 11 END"
    lines = at.purchases(at.today - starts[0] + 1)
    if not at.is_clickhouse:
        buyers = f"bitstring_agg(member, 0, {at.warehouse.shop.people})"
        return at.select(
            f"WITH m AS MATERIALIZED (SELECT {offset} AS n, {buyers} AS bits FROM {lines} "
            "GROUP BY n) SELECT a.n, b.n, bit_count(a.bits & b.bits) AS members "
            "FROM m AS a, m AS b WHERE a.n <= b.n AND members > 0"
        )
    # Its compressed bitmaps are no faster than a word of months per member.
    patterns = (
        "SELECT months, count(*) AS members FROM "
        f"(SELECT groupBitOr(bitShiftLeft(toInt32(1), {offset})) AS months "
        f"FROM {lines} GROUP BY member) GROUP BY months"
    )
    twelve = "(SELECT generate_series AS n FROM generate_series(0, 11))"
    return at.select(
        f"SELECT a.n, b.n, sum(members) FROM ({patterns}) AS p, {twelve} AS a, {twelve} AS b "
        "WHERE a.n <= b.n AND bitTest(months, a.n) AND bitTest(months, b.n) GROUP BY a.n, b.n"
    )


def top_products(at: Layout, _: int) -> Result:
    top = at.select(
        f"SELECT product, sum({NET}) AS net FROM {at.lines(30)} "
        "GROUP BY product ORDER BY net DESC, product LIMIT 20"
    )
    return lambda: [[place, *row] for place, row in enumerate(top())]


def customer(at: Layout, member: int) -> Result:
    """Reads the member's lines once, and sums them as an application would, in the timed call."""
    found = at.select(
        "SELECT order_id, toInt32(is_refund), ts, paid, refunded, product, category, status "
        f"FROM {at.table} WHERE member = {member}"
    )
    rows: list[list[object]] = []
    entries: dict[tuple[int, int, int], Counter[str]] = defaultdict(Counter)
    months: dict[str, Counter[str]] = defaultdict(Counter)
    categories: dict[str, Counter[str]] = defaultdict(Counter)
    total: Counter[str] = Counter()
    for *numbers, name, status in found():
        order, is_refund, ts, paid, refunded, product = (int(str(cell)) for cell in numbers)
        counts = status in at.warehouse.shop.counted
        rows.append(["line", order, is_refund, ts, paid, refunded, product, name, status, counts])
        entry = entries[order, is_refund, ts]
        if counts:
            month = (EPOCH + datetime.timedelta(ts // DAY)).isoformat()[:7]
            for sums in entry, months[month], categories[str(name)], total:
                sums.update(paid=paid, refunded=refunded, net=paid - refunded, lines=1 - is_refund)
    times = [ts for (_, _, ts), sums in entries.items() if sums["lines"]]
    rows.append(["orders", len(times), min(times, default=0), max(times, default=0)])
    rows.append(["total", total["paid"], total["refunded"], total["net"]])
    rows += [["entry", *key, sums["paid"], sums["refunded"]] for key, sums in entries.items()]
    rows += [["month", month, sums["net"], sums["lines"]] for month, sums in months.items()]
    ranked = sorted(
        (-sums["net"], -sums["lines"], name)
        for name, sums in categories.items()
        if name and sums["net"] > 0
    )
    for place, (net, lines, name) in enumerate(ranked[:5]):
        rows.append(["favourite", place, name, -net, -lines])
    return lambda: rows


def rfm(at: Layout, _: int) -> Result:
    """Compares each buyer of the last 365 days with the means of all."""
    warehouse = at.warehouse
    buyers = (
        f"SELECT member, {at.today} - intDiv(max(ts) FILTER (WHERE is_order), {DAY}) AS recency, "
        "count(*) FILTER (WHERE is_order) AS frequency, sum(net) AS money "
        f"FROM {orders(at, 365)} GROUP BY member HAVING frequency > 0"
    )
    at.select(warehouse.scratch("buyers", buyers))
    [[count, recency, frequency, money]] = integers(
        warehouse.run("SELECT count(*), sum(recency), sum(frequency), sum(money) FROM buyers")
    )
    scores = (
        f"SELECT member, toInt64(recency) * {count} <= {recency} AS r, "
        f"frequency * {count} >= {frequency} AS f, money * {count} >= {money} AS m FROM buyers"
    )
    cases = " ".join(f"WHEN {rule} THEN {code}" for code, rule in enumerate(RFM_CLASSES.values()))
    classes = f"SELECT member, CASE {cases} END AS class FROM ({scores})"
    warehouse.run(warehouse.stored("rfm", classes))
    return warehouse.run(f"SELECT count(*) FROM {warehouse.computed}rfm WHERE class = 0")


def rfm_values(at: Layout, _: int) -> Result:
    classes = at.warehouse.run(
        f"SELECT class, count(*), sum({MEMBER_WEIGHT}) FROM {at.warehouse.computed}rfm "
        "GROUP BY class"
    )
    return lambda: [[list(RFM_CLASSES)[code], *sums] for code, *sums in integers(classes)]


def per_member(at: Layout, condition: str = "true") -> str:
    """The sums over each member's orders of which the tags consist."""
    order, year = "FILTER (WHERE is_order)", f"FILTER (WHERE {at.in_last(365)})"
    return (
        f"(SELECT member, count(*) {order} AS n, sum(net) AS net_all, sum(total) AS paid_all, "
        f"count(*) FILTER (WHERE is_order AND {at.in_last(90)}) AS n_90d, "
        f"count(*) {year} AS rows_365d, sum(net) {year} AS net_365d, max(total) AS highest, "
        f"min(ts) {order} AS first_ts, max(ts) {order} AS last_ts "
        f"FROM {orders(at, None, condition)} GROUP BY member)"
    )


def of_buyers(value: str) -> str:
    return f"CASE WHEN n > 0 THEN {value} END"


def tag_columns(at: Layout) -> dict[str, str]:
    """The tags that follow from `per_member`."""
    return {
        "orders": "nullif(n, 0)",
        "orders_90d": "nullif(n_90d, 0)",
        "spent": "net_all",
        "spent_365d": "CASE WHEN rows_365d > 0 THEN net_365d END",
        "average_order": of_buyers("intDiv(2 * paid_all + n, 2 * greatest(n, 1))"),
        "largest_order": of_buyers("highest"),
        "first_order": of_buyers(f"intDiv(first_ts, {DAY})"),
        "days_since_order": of_buyers(f"{at.today} - intDiv(last_ts, {DAY})"),
    }


def narrow(columns: dict[str, str]) -> str:
    return ", ".join(f"toInt32({sql}) AS {name}" for name, sql in columns.items())


def sums_by_key(name: str, key: str, value: str, condition: str) -> str:
    """ClickHouse's columns for two arrays: a group's distinct keys, and the sum for each key."""
    # Sorting packed integers is faster than a second GROUP BY.
    pairs, keys, is_last = f"{name}_pairs", f"{name}_all_keys", f"{name}_is_last"
    running = f"arrayFilter((s, last) -> last, arrayCumSum(x -> toInt32(x), {pairs}), {is_last})"
    return (
        f"arraySort(groupArrayIf({packed(key, value)}, {condition})) AS {pairs}, "
        f"arrayMap(x -> bitShiftRight(x - toInt32(x), 32), {pairs}) AS {keys}, "
        f"arrayMap((a, b) -> a != b, {keys}, arrayShiftLeft({keys}, 1, -1)) AS {is_last}, "
        f"arrayFilter((k, last) -> last, {keys}, {is_last}) AS {name}_keys, "
        f"arrayPopFront(arrayDifference(arrayPushFront({running}, 0))) AS {name}_sums"
    )


def rank(net: str, category: str) -> str:
    """The highest net amount wins, and among equal ones the category that sorts first."""
    # Enums count from 1, and the first value stands for no category.
    return f"{net} * 100 + 99 - ({category} - 2)"


def per_member_from_arrays(at: Layout) -> str:
    """The columns of `per_member` and `per_member_categories`, from one pass of ClickHouse."""
    in_year = at.in_last(365)
    by_order = sums_by_key("order", f"order_id * 2 + ({at.in_last(90)})", "paid", at.is_purchase)
    by_category = sums_by_key("category", "toInt8(category)", NET, "category != ''")
    kinds, best = "length(category_keys)", rank("s", "k")
    if at.warehouse.shop.has_refund_lines:
        bit = "bitShiftLeft(toInt64(1), toInt8(category))"
        by_category += f", groupBitOrIf({bit}, category != '' AND {at.is_purchase}) AS bought"
        kinds, best = "bitCount(bought)", f"if(bitTest(bought, k), {best}, {-(2**62)})"
    return (
        f"(SELECT member, {by_order}, {by_category}, length(order_keys) AS n, "
        f"sum({NET}) AS net_all, sum(paid) AS paid_all, "
        "arrayCount(k -> bitTest(k, 0), order_keys) AS n_90d, "
        f"countIf({in_year}) AS rows_365d, sumIf({NET}, {in_year}) AS net_365d, "
        f"arrayMax(order_sums) AS highest, min(ts) {at.only_purchases} AS first_ts, "
        f"max(ts) {at.only_purchases} AS last_ts, {kinds} AS kinds, "
        f"arrayMax((s, k) -> {best}, category_sums, category_keys) AS best "
        f"FROM {at.lines()} GROUP BY member)"
    )


def per_member_categories(at: Layout) -> str:
    """The number of categories that each member has bought, and the best `rank` among them."""
    return (
        f"(SELECT member, count(*) AS kinds, max({rank('net', 'code')}) AS best "
        f"FROM (SELECT member, toInt8(category) AS code, toInt64(sum({NET})) AS net "
        f"FROM {at.lines()} AND category != '' GROUP BY member, category "
        f"HAVING count(*) {at.only_purchases} > 0) GROUP BY member)"
    )


def ten_tags(at: Layout, _: int) -> Result:
    warehouse = at.warehouse
    columns = tag_columns(at) | {
        "categories": of_buyers("coalesce(kinds, 0)"),
        "favourite": "CASE WHEN kinds > 0 THEN 99 - (best % 100 + 100) % 100 END",
    }
    if at.is_clickhouse:
        members = per_member_from_arrays(at)
    else:
        members = f"{per_member(at)} LEFT JOIN {per_member_categories(at)} USING (member)"
    at.select(warehouse.stored("tags", f"SELECT member, {narrow(columns)} FROM {members}"))
    return warehouse.run(
        f"SELECT count(*) FROM {warehouse.computed}tags WHERE orders >= 2 AND spent >= 100000"
    )


def checksums(at: Layout, table: str, columns: list[str]) -> Result:
    """For each column, the number of its values and their weighted sum."""
    sums = ", ".join(f"count({name}), sum(toInt64({name}) * {MEMBER_WEIGHT})" for name in columns)
    result = at.warehouse.run(f"SELECT {sums} FROM {at.warehouse.computed}{table}")
    return lambda: integers(result)


def ten_tags_values(at: Layout, _: int) -> Result:
    return checksums(at, "tags", [*tag_columns(at), "categories", "favourite"])


LIVE_COLUMNS = ["orders", "spent_365d", "days_since_order"]


def live_tags(at: Layout, condition: str = "true") -> str:
    at = replace(at, table=BY_MEMBER)
    columns = {name: tag_columns(at)[name] for name in LIVE_COLUMNS}
    return f"SELECT member, {narrow(columns)} FROM {per_member(at, condition)}"


def midnight(at: Layout) -> None:
    """Computes the live tags of all members for the new day."""
    at.warehouse.run(at.warehouse.stored("live", live_tags(at), is_updated=True))


def export(at: Layout, member: int) -> Result:
    """Applies the night's changes to both copies, and updates the tags of only their members."""
    warehouse, live = at.warehouse, f"{at.warehouse.computed}live"
    warehouse.stage(at.night, BY_TIME)
    owners = (
        "SELECT member FROM changed UNION DISTINCT "
        f"SELECT member FROM {BY_TIME} WHERE {exported(at.night)} "
        "AND id IN (SELECT id FROM changed)"
    )
    warehouse.run(warehouse.scratch("owners", owners))
    for layout in LAYOUTS:
        warehouse.replace(layout, at.night)
    has_changed = "member IN (SELECT member FROM owners)"
    warehouse.run(f"DELETE FROM {live} WHERE {has_changed}")
    warehouse.run(f"INSERT INTO {live} {live_tags(at, has_changed)}")
    conditions = [
        "days_since_order <= 90 AND orders >= 2",
        "days_since_order <= 90 AND orders = 1",
        "days_since_order > 90",
        "spent_365d >= 100000",
    ]
    counts = ", ".join(f"count(*) FILTER (WHERE {condition})" for condition in conditions)
    return joined(overview(at, member), warehouse.run(f"SELECT {counts} FROM {live}"))


def export_values(at: Layout, _: int) -> Result:
    return checksums(at, "live", LIVE_COLUMNS)
