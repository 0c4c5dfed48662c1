"""The part `metrics`: a business event beside ClickHouse, and beside its hand-written condition."""

from contextlib import ExitStack, closing
from typing import Any

from data import SPAN_SECONDS, START_SECONDS, Dataset, cents, kept, literal, quoted, uniform
from engines import ClickHouse, Peer
from event_chart import EVENTS_PER_PERSON, FULL_EVENTS, ZONE, by_week
from queries import Query, Request, count, sql
from server import Server
from session import Session, heading, report, times
from timing import TAGMA, Comparison, Contender, race

# The last 20 products are missing from the catalogue.
PRODUCTS = 2_000
CATEGORIES = {f"sku_{n}": f"category_{n % 20:02}" for n in range(PRODUCTS - 20)}
STATES = ["done"] * 6 + ["paid", "shipped", "unpaid", "closed"]
COUNTED = "state IN ('done', 'paid', 'shipped')"
LAYOUTS = {"by_person": "person, ts", "by_time": "ts", "by_state": "state, ts"}
OVERHEAD_MAX = 1.2

DEFINITIONS = """
{table: products, kind: reference, key: [sku], columns: {sku: text, category: text}}
---
business_event: purchase
kind: purchase
sources:
  - table: events
    occurrence: order_no
    amount: amount
    status: {value: state, counted: [done, paid, shipped], pending: [unpaid], cancelled: [closed]}
    lookups: [{table: products, on: {sku: sku}}]
    properties: {sku: sku, category: products.category}
"""


class OrderLines(Dataset):
    """Only the table `events`, which has orders of two or three lines."""

    def tables(self) -> dict[str, str]:
        second = f"{START_SECONDS} + n * 5 // 2 * {SPAN_SECONDS} // {self.events}"
        return {
            "events": f"SELECT printf('C%09d', hash(n) % {self.people}) AS crm_id, "
            f"make_timestamp(({second}) * 1000000) AS happened, 'line' AS event, "
            f"printf('E%012d', n) AS order_no, 'sku_' || {uniform(PRODUCTS, 'sku')} AS sku, "
            f"[{quoted(STATES)}][1 + (hash(-n) % {len(STATES)})::BIGINT] AS state, "
            f"{cents(uniform(50_000, 'amount'))} AS amount "
            f"FROM (SELECT *, i * 2 // 5 AS n FROM {self._rows(self.events, 'lines')})"
        }


class LinesClickHouse(ClickHouse):
    def _load(self, dataset: Dataset) -> dict[str, Any]:
        path = literal(dataset.file("events")).replace("\\", "\\\\")
        for layout, order in LAYOUTS.items():
            self.execute(
                f"CREATE TABLE {layout} (person UInt32, ts DateTime('UTC'), order_no String, "
                f"sku LowCardinality(String), state Enum({quoted(sorted(set(STATES)))}), "
                f"amount Decimal(9, 2)) ENGINE = MergeTree ORDER BY ({order}) AS SELECT "
                "toUInt32(substring(crm_id, 2)), happened, order_no, sku, state, amount "
                f"FROM file({path}, Parquet)"
            )
            self.execute(f"OPTIMIZE TABLE {layout} FINAL")
        return {}


def chart(metric: str, aggregate: str, target: float | None) -> Query:
    # ClickHouse applies `transform` to the dictionary of a column, so it needs no join.
    category = (
        f"transform(sku, [{quoted(list(CATEGORIES))}], [{quoted(list(CATEGORIES.values()))}], '')"
    )
    variants = {
        layout: f"SELECT toMonday(ts, '{ZONE}') AS week, {category} AS category, {aggregate} "
        f"FROM {layout} WHERE {COUNTED} GROUP BY week, category"
        for layout in LAYOUTS
    }
    query = {"metrics": [f"purchase.{metric}"], "split_column": "category"}
    title = f"{metric} by week and category"
    return Query(title, lambda client, _: by_week(client, query), variants, target=target)


def weekly_sales(rows: str) -> Request:
    query = {
        "rows": {"expr": f"EXISTS (SELECT 1 FROM {rows})"},
        "measure": "EVENT_MEASURE_SUM",
        "column": "amount",
        "split_column": "sku",
    }
    return lambda client, _: by_week(client, query)


def requests(rows: str, orders: str) -> dict[str, Request]:
    """The queries that are compared with their hand-written form."""
    return {
        "bought since a date": count(f"EXISTS (SELECT 1 FROM {rows})"),
        "spent over 1,000": count(f"(SELECT sum(amount) FROM {rows}) > 1000"),
        "two orders or more": count(f"(SELECT {orders} FROM {rows}) >= 2"),
        "sales in SQL": sql(f"SELECT sum(amount) FROM {rows}"),
        "sales by week and product": weekly_sales(rows),
    }


def measure_overhead(session: Session, server: Server) -> None:
    def contender(name: str, request: Request) -> Contender:
        return Contender(name, "", lambda number: request(server.client, number))

    since = "ts >= '2025-02-01'"
    over_event = requests(f"purchase WHERE {since}", "metric(purchase.orders)")
    by_hand = requests(f"events WHERE {COUNTED} AND {since}", "count(DISTINCT order_no)")
    for title, request in over_event.items():
        both = [contender("by hand", by_hand[title]), contender("event", request)]
        comparison = Comparison()
        # The first call over the event also searches for unclassified statuses.
        for each in both:
            comparison.time(each)
        best = race(both, comparison, session.runs, session.calls)
        report(
            title,
            best["event"].ms / best["by hand"].ms,
            "times the hand-written query's time",
            times(best),
            at_most=OVERHEAD_MAX,
            judged=session.events == FULL_EVENTS,
        )


def define(server: Server) -> dict[str, Any]:
    server.apply(DEFINITIONS)
    lines = "".join(f"{sku},{category}\n" for sku, category in CATEGORIES.items())
    server.load_csv("products", f"sku,category\n{lines}")
    return {}


def measure(session: Session) -> None:
    if not session.selects("metrics"):
        return
    people = max(session.events // EVENTS_PER_PERSON, 1)
    heading(f"{session.events:,} order lines of {people:,} people")
    dataset = session.dataset(people, session.events, kind=OrderLines)
    # A baseline may not have business events.
    server = session.servers(dataset)[0]
    server.prepare({}, session.reload)
    with ExitStack() as stack:
        peers: list[Peer] = []
        if not session.no_peers:
            peers.append(stack.enter_context(closing(LinesClickHouse.open(dataset)[0])))
        stack.enter_context(server.running())
        kept(server.folder / "defined", lambda: define(server))
        measure_overhead(session, server)
        for query in chart("orders", "uniqExact(order_no)", 1), chart("sales", "sum(amount)", None):
            best = session.measure(query, dataset, [server], peers)
            if not peers:
                report(query.title, best[TAGMA].ms, "ms", times(best))
                continue
            report(
                query.title,
                best[ClickHouse.name].ms / best[TAGMA].ms,
                "times ClickHouse's speed",
                times(best),
                at_least=query.target,
                judged=session.events == FULL_EVENTS,
            )
