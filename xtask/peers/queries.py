"""The compared queries, for Tagma and for each layout of the peers."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import numpy as np
import pyarrow.ipc

from data import ATTRIBUTES, CATEGORIES, quoted
from engines import EVENT_LAYOUTS
from server import Client
from timing import Result, Rows

# Calls Tagma. The second argument is the person, for queries about one.
Request = Callable[[Client, int], Result]
# SQL by the name of its variant. `;` separates statements, and `{person}` is replaced.
Variants = dict[str, str]


@dataclass(frozen=True)
class Query:
    title: str
    tagma: Request
    clickhouse: Variants = field(default_factory=dict)
    duckdb: Variants = field(default_factory=dict)
    # The minimum of the faster peer's time divided by Tagma's.
    target: float | None = None
    # True if every call is about another person.
    varies: bool = False
    # True if the peers return Arrow, and only the number of rows is compared in timed calls.
    streams: bool = False
    # An untimed query that verifies what the timed results do not show.
    check: "Query | None" = None


def count(expr: str) -> Request:
    def request(client: Client, _: int) -> Result:
        response = client.call("Count", expr=expr)
        return lambda: [[response.count]]

    return request


def tables(messages: list[bytes]) -> list[Any]:
    return [pyarrow.ipc.open_stream(message).read_all() for message in messages if message]


def sql(text: str) -> Request:
    def request(client: Client, _: int) -> Result:
        messages = [message.rows_ipc for message in client.call("Query", sql=text)]
        return lambda: [list(row.values()) for part in tables(messages) for row in part.to_pylist()]

    return request


def unpacked(batch: Any) -> Any:
    """The OneIDs of a packed batch, computed as in the Python client."""
    lists = batch["oneid_offsets"]
    # Arrow's pool reuses memory, and adding in place needs no temporary arrays.
    buffer = pyarrow.allocate_buffer(8 * len(lists.values))
    values = np.frombuffer(buffer, np.int64)
    values[:] = lists.values.to_numpy()
    ends = lists.offsets.to_pylist()
    for row, base in enumerate(batch["oneid_base"].to_pylist()):
        values[ends[row] : ends[row + 1]] += base
    return pyarrow.Array.from_buffers(pyarrow.int64(), len(values), [None, buffer])


def oneids(client: Client, expr: str) -> list[Any]:
    """The members as Int64 arrays, also if the server has packed them."""
    arrays = []
    for message in client.call("Members", expr=expr, **client.enabled("Members", "packed")):
        for part in tables([message.members_ipc]):
            if "oneid" in part.schema.names:
                arrays.append(part["oneid"])
                continue
            arrays += map(unpacked, part.to_batches())
    return arrays


def members(expr: str) -> Request:
    def request(client: Client, _: int) -> Result:
        arrays = oneids(client, expr)
        return lambda: [[sum(map(len, arrays))]]

    return request


def members_check(expr: str, rows: str) -> Query:
    """Compares the sum of the members' `ltv` with the peers' `rows`, and their packed OneIDs."""

    def request(client: Client, _: int) -> Result:
        stream = client.call("Members", expr=expr, **{"with": ["ltv"]})
        parts = tables([message.members_ipc for message in stream])
        found = [oneid for array in oneids(client, expr) for oneid in array.to_pylist()]
        if found != [oneid for part in parts for oneid in part["oneid"].to_pylist()]:
            raise RuntimeError("the packed OneIDs are not those of the members")
        return lambda: [[sum(sum(part["ltv"].to_pylist()) for part in parts)]]

    peers = {"": f"SELECT coalesce(sum(ltv), 0) FROM (SELECT ltv FROM {rows})"}
    return Query("sum of ltv", request, peers, peers)


def tgi(tags: list[str]) -> Request:
    def request(client: Client, _: int) -> Result:
        response = client.call("Tgi", tags=[{"tag": tag} for tag in tags], target={"expr": TARGET})
        return lambda: [
            [each.tag, each.group.value or each.group.bin.low, each.target, each.baseline]
            for each in response.values
        ]

    return request


def profile(client: Client, person: int) -> Result:
    response = client.call("Profile", person=f"crm_id:C{person:09}")

    def rows() -> Rows:
        tags = {tag.name: tag.value for tag in response.tags}
        events = (
            {each.column: each.value for each in row.values} for row in response.tables[0].rows
        )
        newest = [[event["happened"], event["event"], event["amount"]] for event in events]
        return [[tags[name] for name in ATTRIBUTES], *newest]

    return rows


def tag_job(client: Client, _: int) -> Result:
    published = client.run_tags(["paid"]).log_index
    response = client.call("Count", expr="paid >= 1000", at={"at_least": published})
    return lambda: [[response.count]]


def bitmap(tag: str, *values: object) -> str:
    rows = f"FROM bitmaps WHERE tag = '{tag}' AND value IN ({quoted(list(map(str, values)))})"
    return f"(SELECT {'bits' if len(values) == 1 else 'groupBitmapOrState(bits)'} {rows})"


def wide(text: str) -> Variants:
    return {"wide": text}


def count_query(title: str, target: float, condition: str, bitmaps: str = "") -> Query:
    scan = wide(f"SELECT count(*) FROM people WHERE {condition}")
    indexed = {"bitmaps": f"SELECT {bitmaps}"} if bitmaps else {}
    return Query(title, count(condition), scan | indexed, scan, target)


def tgi_query(title: str, target: float, tags: list[str]) -> Query:
    def scans(text: str, matches: str, is_present: str) -> Variants:
        groups = " UNION ALL ".join(
            f"SELECT '{tag}', CAST({tag} AS {text}) AS value, {matches}, count(*) FROM people "
            f"GROUP BY {tag}"
            for tag in tags
        )
        return wide(f"SELECT * FROM ({groups}) WHERE {is_present}")

    bitmaps = (
        f"SELECT tag, value, bitmapAndCardinality(bits, (SELECT groupBitmapAndState(bits) "
        "FROM bitmaps WHERE tag IN ('vip', 'app') AND value = 'true')), bitmapCardinality(bits) "
        f"FROM bitmaps WHERE tag IN ({quoted(tags)})"
    )
    clickhouse = scans("String", f"countIf({TARGET})", "value != ''") | {"bitmaps": bitmaps}
    duckdb = scans("VARCHAR", f"count(*) FILTER ({TARGET})", "value IS NOT NULL")
    return Query(title, tgi(tags), clickhouse, duckdb, target)


def layouts(text: str) -> Variants:
    """The query over each copy of `events`."""
    return {name: text.replace("{events}", name) for name in EVENT_LAYOUTS}


def aggregations(text: str) -> Variants:
    """`layouts` for ClickHouse, also with aggregation in the order of the table."""
    variants = layouts(text)
    setting = "SETTINGS optimize_aggregation_in_order = 1"
    ordered = {f"{name}, in order": f"{variants[name]} {setting}" for name in ORDERED_LAYOUTS}
    return variants | ordered


def per_person(columns: str, condition: str) -> str:
    return f"(SELECT {columns} FROM {{events}} WHERE {condition} GROUP BY person)"


def chain(steps: list[str], seconds: int) -> Variants:
    """DuckDB has no funnel function: joins each last step with the latest preceding steps."""

    def rows(step: str) -> str:
        return f"(SELECT person, ts FROM by_event WHERE event = '{step}') AS \"{step}\""

    last = steps[-1]
    joins = " ".join(
        f'ASOF JOIN {rows(step)} ON "{after}".person = "{step}".person '
        f'AND "{after}".ts > "{step}".ts'
        for after, step in zip(steps[:0:-1], steps[-2::-1], strict=True)
    )
    within = f'"{last}".ts <= "{steps[0]}".ts + INTERVAL {seconds} SECONDS'
    text = f'SELECT count(DISTINCT "{last}".person) FROM {rows(last)} {joins} WHERE {within}'
    return {"by_event, ASOF joins": text}


def conditions(steps: list[str]) -> str:
    return ", ".join(f"event = '{step}'" for step in steps)


def sql_query(title: str, target: float, text: str) -> Query:
    return Query(title, sql(text), wide(text), wide(text), target)


ORDERED_LAYOUTS = ["by_person", "by_event"]
TARGET = "vip AND app"
BOOLS = "vip AND app AND NOT churned"
CITIES = CATEGORIES["city"][3:67:7]
MEMBERS = "gender = 'f' AND app"
TOP = "people ORDER BY ltv DESC LIMIT 1000"
STEPS = ["view", "cart", "order", "pay"]
JANUARY, MARCH, APRIL = "'2025-01-31 00:00:00'", "'2025-03-02 00:00:00'", "'2025-04-01 00:00:00'"
RECENT_PAYMENT = "event = 'pay' AND ts >= '2025-03-25 00:00:00'"
PAID = "SELECT sum(amount) FROM events WHERE event = 'pay'"
PAID_PER_PERSON = per_person("person, sum(amount) AS paid", "event = 'pay'")
COUNT_PAID = "SELECT count(*) FROM {}paid WHERE paid >= 1000"
PERIODS = f"event = 'pay' AND ts >= {JANUARY} AND ts < {APRIL}"
GROWTH = "SELECT count(*) FROM {} WHERE base > 0 AND latest * 10 >= base * 12".format(
    per_person(
        f"sum(amount) FILTER (WHERE ts >= {MARCH}) AS latest, "
        f"sum(amount) FILTER (WHERE ts < {MARCH}) AS base",
        PERIODS,
    )
)
RFM = "SELECT r, f, m, count(*) FROM {} GROUP BY r, f, m".format(
    per_person(
        f"max(ts) >= {MARCH} AS r, count(*) >= 2 AS f, sum(amount) >= 1000 AS m", "event = 'pay'"
    )
)
PROFILE = (
    f"SELECT {', '.join(ATTRIBUTES).replace('age', 'nullif(age, 0)')} FROM people "
    "WHERE person = {person};"
    "SELECT ts, event, amount FROM by_person WHERE person = {person} ORDER BY ts DESC LIMIT 10"
)

TAGS = {name: f"source: customers.{name}" for name in ATTRIBUTES}
PAID_TAG = (
    "kind: decimal(18,2)\nsql: SELECT oneid, CAST(sum(amount) AS DECIMAL(18, 2)) AS value "
    "FROM events WHERE event = 'pay' GROUP BY oneid"
)

QUERIES = {
    "count": count_query(
        "count A ∧ B ∧ ¬C",
        60,
        BOOLS,
        f"bitmapAndnotCardinality(bitmapAnd({bitmap('vip', 'true')}, {bitmap('app', 'true')}), "
        f"{bitmap('churned', 'true')})",
    ),
    "city-age": count_query(
        "city in 10 ∧ age range",
        10,
        f"city IN ({quoted(CITIES)}) AND age BETWEEN 25 AND 35",
        f"bitmapAndCardinality({bitmap('city', *CITIES)}, {bitmap('age', *range(25, 36))})",
    ),
    "range": count_query("numeric range", 12, "ltv BETWEEN 10000 AND 25000"),
    "tgi": tgi_query("TGI of one tag", 20, ["city"]),
    "tgi-8": tgi_query("TGI of 8 tags", 12, ["vip", "app", "churned", *CATEGORIES, "orders"]),
    "sum": sql_query(
        "`SELECT sum(ltv) FROM people WHERE …`", 8, f"SELECT sum(ltv) FROM people WHERE {BOOLS}"
    ),
    "group-by": sql_query(
        "`GROUP BY city, gender` over `people`",
        4,
        "SELECT city, gender, count(*) FROM people GROUP BY city, gender",
    ),
    "top": Query(
        "`top(ltv, n => 1000)`",
        members("top(ltv, n => 1000)"),
        wide(f"SELECT person FROM {TOP}"),
        wide(f"SELECT person FROM {TOP}"),
        target=5,
        streams=True,
        check=members_check("top(ltv, n => 1000)", TOP),
    ),
    "profile": Query(
        "profile of one person", profile, wide(PROFILE), wide(PROFILE), target=3, varies=True
    ),
    "members": Query(
        "stream a sixth of the people",
        members(MEMBERS),
        wide(f"SELECT person FROM people WHERE {MEMBERS}")
        | {
            "bitmaps": "SELECT arrayJoin(bitmapToArray("
            f"bitmapAnd({bitmap('gender', 'f')}, {bitmap('app', 'true')}))) AS person"
        },
        wide(f"SELECT person FROM people WHERE {MEMBERS}"),
        target=3,
        streams=True,
        check=members_check(MEMBERS, f"people WHERE {MEMBERS}"),
    ),
    "did-event": Query(
        "did an event since a date",
        count(f"EXISTS (SELECT 1 FROM events WHERE {RECENT_PAYMENT})"),
        layouts(f"SELECT uniqExact(person) FROM {{events}} WHERE {RECENT_PAYMENT}")
        | {"by_time, bitmap": f"SELECT groupBitmap(person) FROM by_time WHERE {RECENT_PAYMENT}"},
        layouts(f"SELECT count(DISTINCT person) FROM {{events}} WHERE {RECENT_PAYMENT}"),
        target=5,
    ),
    "funnel": Query(
        "four-step funnel",
        count(f"funnel_step(INTERVAL '7 days', events, {conditions(STEPS)}) = 4"),
        aggregations(
            "SELECT countIf(level = 4) FROM "
            + per_person(
                f"windowFunnel(604800)(ts, {conditions(STEPS)}) AS level",
                f"event IN ({quoted(STEPS)})",
            )
        ),
        chain(STEPS, 604_800),
        target=5,
    ),
    "sequence": Query(
        "sequence within a day",
        count(f"sequence('(?1)(?t<=86400)(?2)', events, {conditions(['cart', 'pay'])})"),
        aggregations(
            "SELECT countIf(found) FROM "
            + per_person(
                f"sequenceMatch('(?1)(?t<=86400)(?2)')(ts, {conditions(['cart', 'pay'])}) AS found",
                "event IN ('cart', 'pay')",
            )
        ),
        chain(["cart", "pay"], 86_400),
        target=5,
    ),
    "growth": Query(
        "period over period",
        count(
            f"growth(({PAID} AND ts >= {MARCH} AND ts < {APRIL}), "
            f"({PAID} AND ts >= {JANUARY} AND ts < {MARCH})) >= 1.2"
        ),
        aggregations(GROWTH),
        layouts(GROWTH),
        target=3,
    ),
    "rfm": Query(
        "RFM in SQL",
        sql(RFM.replace("{events}", "events").replace("person", "oneid")),
        aggregations(RFM),
        layouts(RFM),
        target=3,
    ),
    "tag-job": Query(
        "tag job: one sum per person, and its first count",
        tag_job,
        {
            name: f"{text};{COUNT_PAID.format('')}"
            for name, text in aggregations(
                "CREATE OR REPLACE TABLE paid ENGINE = MergeTree ORDER BY person "
                f"AS SELECT * FROM {PAID_PER_PERSON}"
            ).items()
        },
        layouts(
            f"CREATE OR REPLACE TABLE computed.paid AS FROM {PAID_PER_PERSON};"
            + COUNT_PAID.format("computed.")
        ),
        target=3,
        check=Query(
            "published values",
            sql("SELECT count(paid), sum(paid) FROM people"),
            {"": "SELECT count(paid), sum(paid) FROM paid"},
            {"": "SELECT count(paid), sum(paid) FROM computed.paid"},
        ),
    ),
}
