"""The part `event-chart`: sales by week and store, as the console's event analysis draws them."""

import datetime
from contextlib import ExitStack, closing
from typing import Any

from data import EVENTS, Dataset, literal, quoted
from engines import EVENT_LAYOUTS, ClickHouse, Peer
from queries import Query
from server import Client
from session import Session, heading, report, times
from timing import TAGMA, Result, Rows

FULL_EVENTS = 50_000_000
# Fewer people than in the other parts make the data load faster.
EVENTS_PER_PERSON = 10
STORES = [f"store_{number:02}" for number in range(50)]
ZONE = "Asia/Shanghai"
# The local days of all events.
FIRST_DAY, LAST_DAY = "2025-01-01", "2025-04-01"


class StoreEvents(Dataset):
    """Only events, each with a store and an amount."""

    def tables(self) -> dict[str, str]:
        store = f"[{quoted(STORES)}][1 + (hash(crm_id, happened) % {len(STORES)})::BIGINT]"
        return {"events": f"SELECT * EXCLUDE project, {store} AS store FROM ({self._events()})"}


class StoreClickHouse(ClickHouse):
    def _load(self, dataset: Dataset) -> dict[str, Any]:
        path = literal(dataset.file("events")).replace("\\", "\\\\")
        for layout, order in EVENT_LAYOUTS.items():
            self.execute(
                f"CREATE TABLE {layout} (person UInt32, ts DateTime('UTC'), "
                f"event Enum({quoted(list(EVENTS))}), store Enum({quoted(STORES)}), "
                f"amount Decimal(9, 2)) ENGINE = MergeTree ORDER BY ({order}) AS SELECT "
                "toUInt32(substring(crm_id, 2)), happened, event, store, amount "
                f"FROM file({path}, Parquet)"
            )
            self.execute(f"OPTIMIZE TABLE {layout} FINAL")
        return {}


def sales(client: Client, _: int) -> Result:
    query = {
        "rows": {"expr": "EXISTS (SELECT 1 FROM events)"},
        "measure": "EVENT_MEASURE_SUM",
        "column": "amount",
        "split_column": "store",
    }
    return by_week(client, query)


def by_week(client: Client, query: dict[str, Any]) -> Result:
    """The Monday, group and value of each cell that has rows."""
    query = query | {"period": "DATE_UNIT_WEEK", "from": FIRST_DAY, "to": LAST_DAY, "groups": 50}
    response = client.call("AnalyzeEvents", query=query, at={"timezone": ZONE})

    def rows() -> Rows:
        days = [datetime.date.fromisoformat(getattr(p, "from")) for p in response.range.periods]
        mondays = [day - datetime.timedelta(day.weekday()) for day in days]
        return [
            [monday, series.value, point.value]
            for series in response.groups
            for monday, point in zip(mondays, series.current.points, strict=True)
            if point.rows
        ]

    return rows


SQL = f"SELECT toMonday(ts, '{ZONE}') AS week, store, sum(amount) FROM {{}} GROUP BY week, store"
QUERY = Query(
    "sales by week and store", sales, {layout: SQL.format(layout) for layout in EVENT_LAYOUTS}
)


def measure(session: Session) -> None:
    if not session.selects("event-chart"):
        return
    people = max(session.events // EVENTS_PER_PERSON, 1)
    heading(f"{session.events:,} events of {people:,} people in {len(STORES)} stores")
    dataset = session.dataset(people, session.events, is_wide=True, kind=StoreEvents)
    servers = session.servers(dataset)
    for server in servers:
        server.prepare({}, session.reload)
    with ExitStack() as stack:
        peers: list[Peer] = []
        if not session.no_peers:
            peers.append(stack.enter_context(closing(StoreClickHouse.open(dataset)[0])))
        for server in servers:
            stack.enter_context(server.running())
        servers = [server for server in servers if server.client.serves("AnalyzeEvents")]
        best = session.measure(QUERY, dataset, servers, peers)
    if not peers:
        report(QUERY.title, best[TAGMA].ms, "ms", times(best))
        return
    ratio, judged = best[ClickHouse.name].ms / best[TAGMA].ms, session.events == FULL_EVENTS
    report(QUERY.title, ratio, "times ClickHouse's speed", times(best), at_least=1, judged=judged)
