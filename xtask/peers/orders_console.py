"""The shop in Tagma: its definitions, and the requests that the console's pages send."""

import datetime
import functools
import time
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from typing import Any

import pyarrow.parquet

from orders_data import DAY, EPOCH, NIGHTS, ZONE, ZONE_OFFSET_SECONDS, Shop, day_after
from server import METHODS, Server
from timing import Result, Rows
from usage import wait_until

METHODS.update(
    CountMany="tagma.segment.v1.SegmentService",
    Funnel="tagma.insight.v1.InsightService",
    Retention="tagma.insight.v1.InsightService",
    SummarizePerson="tagma.profile.v1.ProfileService",
    Timeline="tagma.profile.v1.ProfileService",
)

# Queries are made at ten in the morning.
MORNING_SECONDS = 10 * 3_600
OVERVIEW_METRICS = ["sales", "net_sales", "orders", "buyers", "average_order", "repeat_rate"]
# For each of them, the decimal places that make it an integer.
OVERVIEW_PLACES = [2, 2, 0, 0, 9, 9]

# The other systems compute no row for a person without orders.
SPARSE = "table: purchase, include_zero: false, function"
TEN_TAGS = {
    "orders": f"aggregate: {{{SPARSE}: count}}",
    "orders_90d": f"aggregate: {{{SPARSE}: count, days: 90}}",
    "spent": f"aggregate: {{{SPARSE}: sum, column: net_amount}}",
    "spent_365d": f"aggregate: {{{SPARSE}: sum, days: 365, column: net_amount}}",
    "average_order": "aggregate: {table: purchase, function: avg, column: amount}",
    "largest_order": "aggregate: {table: purchase, function: max, column: amount}",
    "first_order": "first: {table: purchase, value: date}",
    "days_since_order": "last: {table: purchase, value: days_since}",
    "categories": f"aggregate: {{{SPARSE}: count_distinct, column: category}}",
    "favourite": "preference: {table: purchase, column: category, amount: net_amount}",
}
TAGS = TEN_TAGS | {"rfm": "rfm: {table: purchase, days: 365}"}
LIVE_NUMBERS = ["orders", "spent_365d", "days_since_order"]
LIVE_TAGS = {f"live_{name}": TEN_TAGS[name] for name in LIVE_NUMBERS} | {
    "live_stage": """kind: category
rules:
  - {when: live_days_since_order <= 90 AND live_orders >= 2, value: regular}
  - {when: live_days_since_order <= 90, value: new}
  - {when: live_days_since_order > 90, value: lapsed}"""
}
# SQL for the tags that are not integers, as the integers that the peers store.
AS_INTEGER = {
    **dict.fromkeys(["spent", "spent_365d", "average_order", "largest_order"], "{} * 100"),
    "first_order": "days_between(DATE '1970-01-01', {})",
    "favourite": "CAST(substr({}, 10) AS BIGINT)",
}


class ShopServer(Server):
    """A server with the shop, and the console's view of it."""

    def __init__(self, name: str, program: Path, shop: Shop, memory: str | None) -> None:
        super().__init__(name, program, shop, memory)
        self._flags.append(f"--timezone={ZONE}")
        self.shop = shop
        self.night = NIGHTS
        self._at: dict[str, int] = {}
        # A browser sends the requests of a page in parallel.
        self.requests = ThreadPoolExecutor(1)

    @property
    def pid(self) -> int:
        return self._pid

    @property
    def as_of_unix_us(self) -> int:
        return (day_after(self.night) * DAY + MORNING_SECONDS - ZONE_OFFSET_SECONDS) * 10**6

    def _load(self, tags: dict[str, str]) -> dict[str, Any]:
        record: dict[str, Any] = {"build": self._program.stat().st_mtime}
        with self.running(self.cleanup_flags("30s", "1m")):
            record["members"] = self.load(
                "customers", self.shop.file("customers"), self.shop.people
            )
            self.apply(self.shop.documents)
            self._load_file("products", self.shop.file("products"))
            self.define(tags | {"weight": "source: customers.weight"})
            self.client.run_tags(["weight"])
            for night in range(NIGHTS + 1):
                started = time.perf_counter()
                self.load_export(night)
                record[f"night {night}"] = time.perf_counter() - started
                # A day passes between two exports.
                self.wait_until_flushed()
        return record

    def _load_file(self, table: str, file: Path) -> None:
        rows = pyarrow.parquet.read_metadata(file).num_rows
        output = self._command("load", str(file), "--table", table)
        if output["loads"][0]["rows"] != rows:
            raise RuntimeError(f"expected {rows} rows in {table}: {output}")

    def load_export(self, night: int) -> None:
        for table, file in self.shop.files(night).items():
            self._load_file(table, file)

    def define_live_tags(self) -> None:
        def have_run() -> bool:
            tags = self.client.call("List").tags
            return all(tag.HasField("newest") for tag in tags if tag.name in LIVE_TAGS)

        self.define({name: f"live: true\n{body}" for name, body in LIVE_TAGS.items()})
        # The leader runs them for the real date, and that run must not follow `midnight`.
        wait_until("the live tags have run", have_run)

    def midnight(self, night: int) -> None:
        """Sets the clock of the live tags to the day after `night`, as their daily run does."""
        self.night = night
        self.client.run_tags(list(LIVE_TAGS), as_of_unix_us=self.as_of_unix_us)

    def refresh(self) -> None:
        """Fixes the log index of the next requests, as the console does for all its panels."""
        index = self.client.call("Count", expr="TRUE", at={"linearizable": True}).log_index
        self._at = {"log_index": index, "as_of_unix_us": self.as_of_unix_us}

    def read(self, method: str, **fields: Any) -> Any:
        return self.client.call(method, at=self._at, **fields)

    def count(self, *expressions: str) -> Result:
        results = self.read("CountMany", segments=[{"expr": each} for each in expressions]).results
        if problems := [result.problem for result in results if result.problem]:
            raise RuntimeError(problems[0])
        return lambda: [[result.count for result in results]]

    def sql(self, text: str) -> list[list[str]]:
        messages = self.read("Query", sql=text, as_text=True, rows_max=1_000)
        return [[cell.text for cell in row.cells] for part in messages for row in part.rows]

    def run_and_count(self, tags: list[str], expression: str) -> Result:
        self.client.run_tags(tags, as_of_unix_us=self.as_of_unix_us)
        self.refresh()
        return self.count(expression)


def scaled(text: str, places: int = 2) -> Decimal:
    """An amount in cents. No digit is dropped, so a fraction of a cent is a difference."""
    return Decimal(text or 0).scaleb(places) + 0


def day_number(date: str) -> int:
    return (datetime.date.fromisoformat(date) - EPOCH).days


def wall_clock(unix_us: int) -> int:
    return unix_us // 10**6 + ZONE_OFFSET_SECONDS if unix_us else 0


def in_last(days: int) -> str:
    return f"ts >= today() - INTERVAL '{days - 1} days' AND ts < today() + INTERVAL '1 day'"


def category(server: ShopServer, _: int) -> Result:
    return server.count(
        "(SELECT metric(purchase.orders) FROM purchase "
        f"WHERE category = 'category_01' AND {in_last(90)}) >= 2"
    )


def win_back(server: ShopServer, _: int) -> Result:
    return server.count(
        f"(SELECT metric(purchase.orders) FROM purchase WHERE {in_last(365)}) >= 2 "
        f"AND (SELECT metric(purchase.net_sales) FROM purchase WHERE {in_last(365)}) >= 500 "
        f"AND NOT EXISTS (SELECT 1 FROM purchase WHERE {in_last(90)})"
    )


def points(periods: Any, values: Any) -> list[tuple[int, Any]]:
    """The points of a series by their first day, and its total as day 0."""
    days = [day_number(getattr(period, "from")) for period in periods.periods]
    return [(0, values.total), *zip(days, values.points, strict=True)]


def overview(server: ShopServer, _: int) -> Result:
    metrics = [f"purchase.{name}" for name in OVERVIEW_METRICS]
    query = {"metrics": metrics, "period": "DATE_UNIT_DAY", "days": 30, "compare": True}
    response = server.read("AnalyzeEvents", query=query)

    def rows() -> Rows:
        found: list[list[object]] = [[wall_clock(response.coverage.last_unix_us)]]
        for is_current, periods in enumerate([response.previous_range, response.range]):
            series = [
                points(periods, metric.all.current if is_current else metric.all.previous)
                for metric in response.metrics
            ]
            for cells in zip(*series, strict=True):
                values = [
                    scaled(point.value, places) if point.value else ""
                    for (_, point), places in zip(cells, OVERVIEW_PLACES, strict=True)
                ]
                if any(values):
                    found.append([is_current, cells[0][0], *values])
        return found

    return rows


def weekly_sales(server: ShopServer, _: int) -> Result:
    query = {"metrics": ["purchase.sales"], "period": "DATE_UNIT_WEEK", "periods": 52}
    response = server.read(
        "AnalyzeEvents", query=query | {"split_column": "category", "groups": 20}
    )
    return lambda: [
        [monday, name, scaled(point.value)]
        for name, series in [("all", response.all), *((one.value, one) for one in response.groups)]
        for monday, point in points(response.range, series.current)
        if scaled(point.value)
    ]


def repurchase(server: ShopServer, _: int) -> Result:
    funnel = "funnel_step(INTERVAL '30 days', purchase, TRUE, TRUE, mode => 'once')"
    response = server.read("Funnel", expr=funnel)
    return lambda: [[bar.count for bar in response.bars]]


def retention(server: ShopServer, _: int) -> Result:
    first = {"expr": "EXISTS (SELECT 1 FROM purchase)"}
    response = server.read("Retention", first=first, period="DATE_UNIT_MONTH", periods=12)
    return lambda: [
        [month, later, members]
        for month, cohort in enumerate(response.cohorts)
        for later, members in enumerate(cohort.returned, month)
        if members
    ]


def top_products(server: ShopServer, _: int) -> Result:
    top = server.sql(
        f"SELECT sku, sum(net_amount) AS net_sales FROM purchase WHERE {in_last(30)} "
        "GROUP BY sku ORDER BY net_sales DESC, sku LIMIT 20"
    )
    return lambda: [[place, int(sku[1:]), scaled(net)] for place, (sku, net) in enumerate(top)]


def customer(server: ShopServer, member: int) -> Result:
    """The two requests of a person's page that read orders: the summary and the timeline."""
    read = functools.partial(server.read, person=f"crm_id:C{member:09}")
    pending = server.requests.submit(read, "Timeline", occurrences=True, page_size=50)
    [summary] = read("SummarizePerson").events
    timeline = pending.result()

    def rows() -> Rows:
        times = map(wall_clock, [summary.first_unix_us, summary.last_unix_us])
        found: list[list[object]] = [
            ["orders", summary.occurrences, *times],
            ["total", *map(scaled, [summary.amount, summary.refund, summary.net_amount])],
        ]
        for month in summary.months:
            found.append(["month", month.value, scaled(month.net_amount), month.lines])
        for place, group in enumerate(summary.favourites):
            found.append(["favourite", place, group.value, scaled(group.net_amount), group.lines])
        # An item that the event excludes is listed as a plain row.
        for entry in (each for each in timeline.entries if each.HasField("occurrence")):
            order = entry.occurrence
            key = [int(order.key[1:]), order.is_refund, wall_clock(entry.row.at_unix_us)]
            found.append(["entry", *key, scaled(order.amount), scaled(order.refund)])
            for line in order.lines:
                values = {each.column: each.value for each in line.properties}
                product = [int(values["sku"][1:]), values.get("category", "")]
                amounts = [scaled(line.amount), scaled(line.refund)]
                found.append(["line", *key, *amounts, *product, line.status, line.counted])
        return found

    return rows


def rfm(server: ShopServer, _: int) -> Result:
    return server.run_and_count(["rfm"], "rfm = '重要价值客户'")


def rfm_values(server: ShopServer, _: int) -> Result:
    rows = server.sql(
        "SELECT rfm, count(*), sum(weight) FROM people WHERE rfm IS NOT NULL GROUP BY rfm"
    )
    return lambda: rows


def ten_tags(server: ShopServer, _: int) -> Result:
    return server.run_and_count(list(TEN_TAGS), "orders >= 2 AND spent >= 1000")


def checksums(server: ShopServer, names: list[str], prefix: str = "") -> Result:
    sums = []
    for name in names:
        value = AS_INTEGER.get(name, "{}").format(prefix + name)
        sums.append(f"count({prefix}{name}) AS n_{name}, sum({value} * weight) AS sum_{name}")
    rows = server.sql(f"SELECT {', '.join(sums)} FROM people")
    return lambda: [[cell or 0 for cell in row] for row in rows]


def ten_tags_values(server: ShopServer, _: int) -> Result:
    return checksums(server, list(TEN_TAGS))


def export(server: ShopServer, member: int) -> Result:
    server.load_export(server.night)
    server.refresh()
    pending = server.requests.submit(overview, server, member)
    stages = [f"live_stage = '{stage}'" for stage in ["regular", "new", "lapsed"]]
    counts = server.count(*stages, "live_spent_365d >= 1000")
    figures = pending.result()
    return lambda: [*figures(), *counts()]


def export_values(server: ShopServer, _: int) -> Result:
    return checksums(server, LIVE_NUMBERS, "live_")
