"""The parts of which all kinds of questions are made: periods, conditions, keys and aggregates."""

import datetime
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random
from typing import TypeVar

from data import quoted
from orders_console import MORNING_SECONDS
from orders_data import DAY, EPOCH

from .exports import TODAY, VALUES
from .question import Type, Value
from .tables import ORDER_PROPERTIES, TAGS
from .text import Spellings, variants

T = TypeVar("T")

NOW = TODAY * DAY + MORNING_SECONDS
DATE_TODAY = EPOCH + datetime.timedelta(TODAY)
WINDOW_DAYS = [7, 30, 30, 60, 90, 90, 180, 365, 365]
# The columns that have missing values. The peers store those as ''.
OPTIONAL = ["coupon", "gender", "city"]
PEER_DAY = f"intDiv($ts, {DAY})"
PEER_MONTH = f"toYYYYMM(toDate({PEER_DAY}))"
# 1970 began on a Thursday.
PEER_WEEK = f"(intDiv($ts + {3 * DAY}, {7 * DAY}) * 7 - 3)"
PEER_WEEKDAY = f"(({PEER_DAY} + 3) % 7 + 1)"
PEER_HOUR = "(intDiv($ts, 3600) % 24)"
DAY_OF_ROW = variants("CAST($ts AS DATE)", PEER_DAY)


def day_of(date: datetime.date) -> int:
    return (date - EPOCH).days


def month_start(months_ago: int) -> datetime.date:
    year, month = divmod(DATE_TODAY.year * 12 + DATE_TODAY.month - 1 - months_ago, 12)
    return datetime.date(year, month + 1, 1)


def money(yuan: int) -> str:
    return variants(str(yuan), str(yuan * 100))


def rounded(dividend: str, divisor: str) -> str:
    """The peers' SQL for a quotient of positive integers, rounded like Tagma's decimals."""
    return f"intDiv(2 * toInt64({dividend}) + {divisor}, 2 * toInt64({divisor}))"


def percentage(part: str, whole: str) -> Value:
    peers = rounded(f"10000 * toInt64({part})", whole)
    return Value(variants(f"round(100 * {part} / {whole}, 2)", peers), Type.DECIMAL)


def column(name: str) -> Value:
    present = variants(f"${name} IS NOT NULL", f"${name} != ''") if name in OPTIONAL else ""
    return Value(f"${name}", Type.SKU if name == "sku" else Type.TEXT, present)


@dataclass(frozen=True)
class Measure:
    """An aggregate, and the limits with which a marketer would compare one member's value."""

    text: str
    type: Type
    limits: Sequence[int]

    def literal(self, limit: int) -> str:
        return money(limit) if self.type is Type.DECIMAL else str(limit)


SALES = Measure("sum($amount)", Type.DECIMAL, [200, 500, 1_000, 2_000])
NET_SALES = Measure("sum($net_amount)", Type.DECIMAL, SALES.limits)
ORDER_COUNT = Measure("$orders", Type.INT, [2, 3, 5])
UNITS = Measure("sum($quantity)", Type.INT, [3, 5, 10])
LARGEST_ORDER = Measure("max($order_amount)", Type.DECIMAL, [300, 500, 800])


@dataclass(frozen=True)
class Draw:
    """Draws the parts of one question."""

    random: Random
    # Whether conditions are SQL, or in the segment language.
    is_sql: bool
    # Whether optional periods are left out, where they could contradict another condition.
    is_all_time: bool = False

    def chance(self, percent: int) -> bool:
        return self.random.randrange(100) < percent

    def one(self, *options: T) -> T:
        return self.random.choice(options)

    def weighted(self, *options: tuple[int, Callable[[], T]]) -> T:
        weights, productions = zip(*options, strict=True)
        production: Callable[[], T] = self.random.choices(productions, weights)[0]
        return production()

    def spelled(self, *tagma: str, peers: Spellings, clickhouse: Spellings | None = None) -> str:
        """Tagma's equivalent spellings, in a random order."""
        return variants(self.random.sample(tagma, len(tagma)), peers, clickhouse)

    def now(self) -> str:
        return self.spelled("@as_of", "now()", peers="") if self.is_sql else "now()"

    def window_days(self) -> int:
        return self.one(*WINDOW_DAYS)

    def period(self, all_time_percent: int = 25) -> str:
        """A condition on the time, or none."""
        if self.is_all_time or self.chance(all_time_percent):
            return ""
        return self.weighted(
            (5, lambda: self.rolling(self.window_days())),
            (3, self._calendar_days),
            (1, self._year),
            (1, self._month),
            (1, self._to_date),
        )

    def rolling(self, days: int, operator: str = ">=") -> str:
        start = NOW - days * DAY
        literal = datetime.datetime.fromtimestamp(start, datetime.UTC).strftime("%F %T")
        starts = [f"now() - INTERVAL '{days} days'", f"TIMESTAMP '{literal}'"]
        if self.is_sql:
            starts += [f"@as_of - INTERVAL '{days} days'", f"@as_of - INTERVAL {days} DAY"]
        tagma = [f"$ts {operator} {each}" for each in starts]
        return self.spelled(*tagma, peers=f"$ts {operator} {start}")

    def before_rolling(self, days: int) -> str:
        """The window that precedes `rolling(days)`."""
        return f"{self.rolling(2 * days)} AND {self.rolling(days, '<')}"

    def _calendar_days(self) -> str:
        days = self.window_days()
        tagma = [f"$ts >= today() - INTERVAL '{days - 1} days'"]
        if self.is_sql:
            tagma += [f"datediff(@as_of, $ts) < {days}", f"to_date($ts) > current_date - {days}"]
        else:
            tagma.append(f"days_between($ts, now()) < {days}")
        return self.spelled(*tagma, peers=f"$ts >= {(TODAY - days + 1) * DAY}")

    def _between(self, start: datetime.date, end: datetime.date, *tagma: str) -> str:
        return self.spelled(
            f"$ts >= DATE '{start}' AND $ts < DATE '{end}'",
            *tagma,
            peers=f"$ts >= {day_of(start) * DAY} AND $ts < {day_of(end) * DAY}",
        )

    def _year(self) -> str:
        year = DATE_TODAY.year - 1
        start, end = datetime.date(year, 1, 1), datetime.date(year + 1, 1, 1)
        return self._between(start, end, f"year($ts) = {year}")

    def _month(self) -> str:
        months_ago = self.random.randint(1, 12)
        start = month_start(months_ago)
        return self._between(
            start,
            month_start(months_ago - 1),
            f"date_trunc('month', $ts) = DATE '{start}'",
            f"year($ts) = {start.year} AND month($ts) = {start.month}",
        )

    def _to_date(self) -> str:
        months = {"month": 0, "quarter": (DATE_TODAY.month - 1) % 3, "year": DATE_TODAY.month - 1}
        unit = self.one(*months)
        start = month_start(months[unit])
        return self.spelled(
            f"$ts >= date_trunc('{unit}', {self.now()})",
            f"$ts >= DATE '{start}'",
            peers=f"$ts >= {day_of(start) * DAY}",
        )

    def values(self, name: str, count: int) -> list[str]:
        """Different values of a column, among its more frequent ones."""
        return self.random.sample(VALUES[name][:12], count)

    def equals(self, name: str, text: str = "") -> str:
        """A condition for one value of a column or tag, or for a few."""
        text = text or f"${name}"
        count = 1 if len(VALUES[name]) == 2 or self.chance(65) else self.one(2, 3)
        values = self.values(name, count)
        if count == 1:
            return f"{text} = '{values[0]}'"
        listed = f"{text} IN ({quoted(values)})"
        chained = " OR ".join(f"{text} = '{value}'" for value in values)
        return self.spelled(listed, listed, f"({chained})", peers=listed)

    def order_condition(self) -> str:
        return self.weighted(
            (3, lambda: self.equals("channel")),
            (2, lambda: self.equals("store")),
            (1, lambda: self.equals("payment_method")),
            (1, lambda: f"$channel <> '{self.one(*VALUES['channel'])}'"),
            (2, lambda: column("coupon").present),
            (2, lambda: f"$order_amount >= {money(self.one(100, 300, 500))}"),
            (1, lambda: f"({self.equals('channel')} OR {self.equals('store')})"),
            (1, lambda: f"{self.weekday().text} >= 6"),
            (1, lambda: f"{self.hour().text} BETWEEN {self.one('18 AND 23', '11 AND 13')}"),
        )

    def item_condition(self) -> str:
        return self.weighted(
            (6, lambda: self.equals("category")),
            (2, lambda: self.equals("brand")),
            (1, self._products),
            (1, lambda: f"({self.equals('category')} OR {self.equals('brand')})"),
            (1, lambda: "$quantity >= 2"),
            (1, lambda: f"$unit_price >= {money(self.one(100, 150))}"),
            (1, lambda: "$item_refund > 0"),
        )

    def _products(self) -> str:
        numbers = self.random.sample(range(500), self.one(1, 3, 10))
        codes = quoted([f"P{number:04}" for number in numbers])
        return f"$sku IN ({variants(codes, ', '.join(map(str, numbers)))})"

    def condition(self) -> str:
        return self.one(self.order_condition, self.item_condition)()

    def filters(self, items: bool = True) -> list[str]:
        """Up to one condition on orders, and one on items or their products."""
        of_orders = [self.order_condition()] if self.chance(35) else []
        return of_orders + ([self.item_condition()] if items and self.chance(35) else [])

    def tag_condition(self, with_orders: bool = True) -> str:
        """A condition on stored tags. A missing date or number is 0 in the peers.

        Lapsed members have no recent orders, so they are not combined with a query of orders.
        """
        count = self.one(1, 1, 2)
        productions: list[Callable[[], str]] = [
            lambda: self.equals("level", "level"),
            lambda: self.equals("gender", "gender"),
            lambda: self.equals("city", "city"),
            lambda: f"points >= {self.one(1_000, 2_500, 4_000)}",
            lambda: f"spent >= {money(self.one(500, 1_000, 3_000))}",
            lambda: f"order_count >= {self.one(2, 3, 5)}",
            self._born,
            self._joined,
            self._active if with_orders else self._lapsed,
        ]
        return " AND ".join(each() for each in self.random.sample(productions, count))

    def _born(self) -> str:
        if self.chance(30):
            month = self.random.randint(1, 12)
            peers = f"birthday > 0 AND toMonth(toDate(birthday)) = {month}"
            return variants(f"month(birthday) = {month}", peers)
        year = self.one(1986, 1996, 2001)
        start, end = datetime.date(year, 1, 1), datetime.date(year + 10, 1, 1)
        return self.spelled(
            f"year(birthday) BETWEEN {year} AND {year + 9}",
            f"birthday >= DATE '{start}' AND birthday < DATE '{end}'",
            peers=f"birthday >= {day_of(start)} AND birthday < {day_of(end)}",
        )

    def _joined(self) -> str:
        start = datetime.date(self.one(2027, 2029, 2030), 1, 1)
        return self.spelled(
            f"joined_on >= DATE '{start}'",
            f"year(joined_on) >= {start.year}",
            peers=f"joined_on >= {day_of(start)}",
        )

    def _active(self) -> str:
        days = self.one(30, 90, 180)
        return self.spelled(
            f"last_order >= today() - INTERVAL '{days} days'",
            f"days_between(last_order, today()) <= {days}",
            peers=f"last_order >= {TODAY - days}",
        )

    def _lapsed(self) -> str:
        days = self.one(60, 90, 180)
        return self.spelled(
            f"last_order < today() - INTERVAL '{days} days'",
            f"days_between(last_order, today()) > {days}",
            peers=f"last_order > 0 AND last_order < {TODAY - days}",
        )

    def weekday(self) -> Value:
        name = "isodow" if self.is_sql else "day_of_week"
        text = self.spelled(f"{name}($ts)", "extract(isodow FROM $ts)", peers=PEER_WEEKDAY)
        return Value(text, Type.INT)

    def hour(self) -> Value:
        return Value(self.spelled("hour($ts)", "extract(hour FROM $ts)", peers=PEER_HOUR), Type.INT)

    def day(self) -> Value:
        return Value(self.spelled("CAST($ts AS DATE)", "to_date($ts)", peers=PEER_DAY), Type.DAY)

    def week(self) -> Value:
        return Value(variants("date_trunc('week', $ts)", PEER_WEEK), Type.DAY)

    def month(self) -> Value:
        tagma = ["date_trunc('month', $ts)", "date_format($ts, 'yyyy-MM')"]
        return Value(self.spelled(*tagma, peers=PEER_MONTH), Type.MONTH)

    def order_property(self) -> Value:
        return column(self.one(*ORDER_PROPERTIES, "store", "channel"))

    def product_property(self) -> Value:
        return column(self.one("category", "category", "brand"))

    def tag_key(self) -> Value:
        return column(self.one(*TAGS))

    def distinct(self) -> Measure:
        name = self.one("category", "category", "brand", "sku", "store", "channel")
        return Measure(f"count(DISTINCT ${name})", Type.INT, [2, 3])

    def simple_measure(self) -> Measure:
        """An aggregate that the segment language has too."""
        return self.weighted(
            (4, lambda: SALES),
            (2, lambda: NET_SALES),
            (4, lambda: ORDER_COUNT),
            (1, lambda: UNITS),
            (1, lambda: LARGEST_ORDER),
            (2, self.distinct),
        )

    def measure(self) -> Measure:
        """An aggregate in SQL."""
        return self.weighted(
            (8, self.simple_measure),
            (1, self.average_order),
            (1, self._active_periods),
            (2, lambda: self.conditional(self.condition())),
        )

    def average_order(self) -> Measure:
        text = variants("round(sum($amount) / $orders, 2)", rounded("sum($amount)", "$orders"))
        return Measure(text, Type.DECIMAL, [200, 300, 500])

    def _active_periods(self) -> Measure:
        period = self.one(self.day, self.day, self.week, self.month)()
        return Measure(f"count(DISTINCT {period.text})", Type.INT, [2, 3, 5])

    def sum_if(self, condition: str, value: str = "$amount") -> str:
        case = f"sum(CASE WHEN {condition} THEN {value} ELSE 0 END)"
        filtered = f"coalesce(sum({value}) FILTER (WHERE {condition}), 0)"
        return self.spelled(case, filtered, peers=case, clickhouse=f"sumIf({value}, {condition})")

    def conditional(self, condition: str) -> Measure:
        if self.chance(60):
            return Measure(self.sum_if(condition), Type.DECIMAL, [100, 200, 500])
        filtered = f"$orders FILTER (WHERE {condition})"
        case = f"count(DISTINCT CASE WHEN {condition} THEN $order END)"
        return Measure(self.spelled(filtered, case, peers=filtered), Type.INT, [1, 2])

    def at_least(self, measure: Measure) -> str:
        return f"{measure.text} >= {measure.literal(self.one(*measure.limits))}"
