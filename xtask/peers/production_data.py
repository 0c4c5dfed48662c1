"""The data of `bench production`, and DuckDB's answers, which are computed once and kept."""

import zlib
from dataclasses import replace
from pathlib import Path
from typing import Any

import duckdb

from data import EVENTS, PROJECTS, WIDE_ATTRIBUTES, Dataset, kept, literal, quoted
from queries import QUERIES, TARGET
from timing import Comparison, Rows, normalized
from wide import AGGREGATE_TAGS, AGGREGATES, summary

# One order in this many is loaded again, with another person and other values.
UPDATE_INTERVAL = 100
# The number of people of whom every tag is compared.
SAMPLE = 200
COUNTS = ["count", "city-age", "range"]
COMPARED = [*COUNTS, "tgi-8", "sum", "group-by", "did-event", "funnel", "growth", "rfm"]
ORDER_COLUMNS = "order_id,crm_id,happened,event,project,amount"
TOTALS = "SELECT count(*), sum(amount) FROM events"


class Orders(Dataset):
    """The wide data set, in which each event is an order with a key. `updates` replaces some."""

    def tables(self) -> dict[str, str]:
        def keyed(events: str) -> str:
            return f"SELECT printf('O%010d', i) AS order_id, {events.removeprefix('SELECT ')}"

        changed = replace(self, seed=self.seed + 1)._events()
        return super().tables() | {
            "events": keyed(self._events()),
            "updates": f"{keyed(changed)} WHERE i % {UPDATE_INTERVAL} = 0",
        }

    def generated(self, table: str) -> Path:
        """A table's file, which is written if it is missing."""
        file = self.file(table)
        if not file.exists():
            print(f"    generating {file.name}")
            file.parent.mkdir(parents=True, exist_ok=True)
            partial = file.with_suffix(".partial")
            with duckdb.connect() as connection:
                connection.execute("SET enable_progress_bar = false")
                sql = self.tables()[table]
                connection.execute(f"COPY ({sql}) TO {literal(partial)} (FORMAT parquet)")
            partial.rename(file)
        return file

    def rows(self) -> dict[str, int]:
        updates = len(range(0, self.events, UPDATE_INTERVAL))
        return {"customers": self.people, "events": self.events, "updates": updates}

    def sample(self) -> list[int]:
        return [self.person(call) for call in range(SAMPLE)]


def statements(dataset: Orders) -> dict[str, str]:
    """DuckDB's statements in their order. 800 columns of all people would not fit into memory."""
    customers, events, updates = (literal(dataset.file(name)) for name in dataset.tables())
    person = "crm_id[2:]::INTEGER AS person"
    current = f"FROM {events} ANTI JOIN {updates} USING (order_id) UNION ALL FROM {updates}"
    values = ", ".join(f"{value} AS {suffix}_" for suffix, (_, value) in AGGREGATES.items())
    groups = f"(SELECT person, event, project, {values} FROM events GROUP BY ALL)"
    ranges = ", ".join(f"min({suffix}_), max({suffix}_)" for suffix in AGGREGATES)
    sampled = f"person IN ({', '.join(map(str, dataset.sample()))})"
    attributes = "SELECT count(COLUMNS(* EXCLUDE person)) FROM people"
    return {
        "tables": f"CREATE VIEW people AS SELECT {person}, * EXCLUDE crm_id FROM {customers};"
        f"CREATE TABLE events AS SELECT {person}, happened AS ts, amount, "
        f"event::ENUM({quoted(list(EVENTS))}) AS event, "
        f"project::ENUM({quoted(PROJECTS)}) AS project FROM ({current});"
        "CREATE VIEW by_person AS FROM events; CREATE VIEW by_event AS FROM events",
        "attributes": attributes,
        "target attributes": f"{attributes} WHERE {TARGET}",
        "aggregates": f"SELECT event, project, count(*), count(target.person), {ranges} "
        f"FROM {groups} AS groups LEFT JOIN (SELECT person FROM people WHERE {TARGET}) AS target "
        "ON groups.person = target.person GROUP BY ALL",
        "sampled attributes": f"FROM people WHERE {sampled}",
        "sampled aggregates": f"FROM {groups} WHERE {sampled}",
        "order": f"SELECT {ORDER_COLUMNS} FROM {updates} LIMIT 1",
        "totals": TOTALS,
    } | {name: next(iter(QUERIES[name].duckdb.values())) for name in COMPARED}


def compute(dataset: Orders, queries: dict[str, str], folder: Path) -> dict[str, Any]:
    for table in dataset.tables():
        dataset.generated(table)
    results = {}
    config = {"memory_limit": "6GiB", "temp_directory": str(folder / "spill")}
    with duckdb.connect(config=config) as connection:
        connection.execute("SET preserve_insertion_order = false; SET enable_progress_bar = false")
        for name, sql in queries.items():
            print(f"    DuckDB: {name}")
            rows = connection.execute(sql).fetchall()
            results[name] = [list(map(normalized, row)) for row in rows]
    return results


class Answers:
    """What Tagma must return."""

    def __init__(self, dataset: Orders) -> None:
        queries = statements(dataset)
        folder = dataset.folder / f"answers-{zlib.crc32(str(queries).encode()):08x}"
        self.rows = kept(folder, lambda: compute(dataset, queries, folder))
        # By tag: its summary after a run, and its values in the TGI's target and in all.
        self.summaries = {tag: summary(tag, 0, None, None) for tag in AGGREGATE_TAGS}
        self.tgi_totals = {tag: [0, 0] for tag in AGGREGATE_TAGS}
        counts = (self.rows["attributes"][0], self.rows["target attributes"][0])
        for tag, count, in_target in zip(WIDE_ATTRIBUTES, *counts, strict=True):
            self.summaries[tag] = summary(tag, count, None, None)
            self.tgi_totals[tag] = [in_target, count]
        for event, project, count, in_target, *ranges in self.rows["aggregates"]:
            for suffix, low, high in zip(AGGREGATES, ranges[::2], ranges[1::2], strict=True):
                tag = f"{event}_{project}_{suffix}"
                self.summaries[tag] = summary(tag, count, low, high)
                self.tgi_totals[tag] = [in_target, count]
        self._values = {
            int(person): dict(zip(WIDE_ATTRIBUTES, values, strict=True))
            for person, *values in self.rows["sampled attributes"]
        }
        for person, event, project, *values in self.rows["sampled aggregates"]:
            for suffix, value in zip(AGGREGATES, values, strict=True):
                self._values[int(person)][f"{event}_{project}_{suffix}"] = value

    def values(self, person: int, tags: list[str]) -> Rows:
        """The name and the value of each tag, for a person of the sample."""
        return [[tag, self._values[person].get(tag, "")] for tag in tags]


def verify(what: str, expected: Rows, found: Rows) -> None:
    comparison = Comparison()
    comparison.expect("DuckDB", 0, expected)
    comparison.expect(f"Tagma ({what})", 0, found)
