"""The part `loading`: new people and then their events, from Parquet into an empty system.

The systems take turns in each round, and their data is deleted afterwards. As in ClickHouse, a
load's time ends when its rows are durable and can be queried. The CPU time also includes the
flushes and compactions that follow.
"""

import resource
import shutil
import statistics
from collections import defaultdict
from contextlib import closing

import duckdb

from data import Dataset, literal
from engines import ClickHouse
from queries import sql
from server import Server
from session import MIB, Session, heading, report
from shop import is_full
from timing import BASELINE, TAGMA, Comparison

# The last two sums are wrong unless every event has reached its person.
CHECK = (
    "SELECT count(*), sum(events), sum(amount), sum(events * orders), sum(amount * orders) "
    "FROM customers AS c LEFT JOIN "
    "(SELECT {person}, count(*) AS events, sum(amount) AS amount FROM events GROUP BY {person}) "
    "AS e ON c.{person} = e.{person}"
)


def measure(session: Session) -> None:
    if "loading" not in session.only:
        return
    heading(f"loading {session.people:,} people with 11 columns and {session.events:,} events")
    dataset = session.dataset(session.people, session.events)
    expected = expected_result(dataset)
    rounds: dict[str, list[float]] = defaultdict(list)
    for _ in range(session.runs):
        figures = {} if session.no_peers else load_clickhouse(dataset)
        for server in session.servers(dataset):
            figures |= load_tagma(server, dataset, expected)
        for name, value in figures.items():
            rounds[name].append(value)
    medians = {name: statistics.median(values) for name, values in rounds.items()}
    report_load("events of known people", "events", ClickHouse.name, 0.5, medians, dataset)
    report_load("new people", "customers", BASELINE, 2, medians, dataset)
    costs = {name: value for name, value in medians.items() if name.endswith(("CPU s", "MiB"))}
    report("both loads, until idle", costs.pop(f"{TAGMA} CPU s"), "CPU seconds", costs)


def expected_result(dataset: Dataset) -> Comparison:
    expected = Comparison()
    with duckdb.connect() as connection:
        for table in dataset.tables():
            connection.execute(f"CREATE VIEW {table} AS FROM {literal(dataset.file(table))}")
        expected.expect("DuckDB", 0, connection.execute(CHECK.format(person="crm_id")).fetchall())
    return expected


def load_clickhouse(dataset: Dataset) -> dict[str, float]:
    folder = dataset.folder / "loading"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    with closing(ClickHouse(folder)) as clickhouse:
        figures = {}
        for ours, theirs, rows in [
            ("customers", "people", dataset.people),
            ("events", "by_person", dataset.events),
        ]:
            figures[f"{ClickHouse.name} {ours} s"] = clickhouse.create(dataset, theirs)
            found = clickhouse.execute(f"SELECT count() FROM {theirs}")()
            if int(str(found[0][0])) != rows:
                raise RuntimeError(f"ClickHouse has {found} rows in {theirs}, expected {rows}")
            # Its background merges must not slow down the next load.
            clickhouse.execute(f"DROP TABLE {theirs} SYNC")
    shutil.rmtree(folder)
    return figures


def load_tagma(server: Server, dataset: Dataset, expected: Comparison) -> dict[str, float]:
    server.folder = dataset.folder / "loading"
    shutil.rmtree(server.folder, ignore_errors=True)
    server.folder.mkdir()
    figures, before = {}, cpu_seconds_of_children()
    # With the default retention, the journal of a large data set would fill the disk.
    with server.running(server.cleanup_flags("30s", "1m")):
        for table, rows in [("customers", dataset.people), ("events", dataset.events)]:
            figures[f"{server.name} {table} s"] = server.load(table, dataset.file(table), rows)
            server.wait_until_flushed()
        figures[f"{server.name} peak MiB"] = server.peak_memory_bytes() / MIB
    figures[f"{server.name} CPU s"] = cpu_seconds_of_children() - before
    with server.running():
        expected.check(server.name, 0, sql(CHECK.format(person="oneid"))(server.client, 0))
    shutil.rmtree(server.folder)
    return figures


def cpu_seconds_of_children() -> float:
    """Of the servers and clients that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def report_load(
    what: str, table: str, rival: str, target: float, medians: dict[str, float], dataset: Dataset
) -> None:
    """Reports a table's speed relative to `rival`, or its time if that was not measured."""
    suffix = f" {table} s"
    seconds = {name.removesuffix(suffix): s for name, s in medians.items() if name.endswith(suffix)}
    beside = {f"{name} s": value for name, value in seconds.items()}
    others = [name for name in seconds if name not in (TAGMA, rival)]
    beside |= {f"times the speed of {name}": seconds[name] / seconds[TAGMA] for name in others}
    if rival not in seconds:
        report(f"load {what}", seconds[TAGMA], "s", beside)
        return
    ratio, unit = seconds[rival] / seconds[TAGMA], f"times the speed of {rival}"
    report(f"load {what}", ratio, unit, beside, at_least=target, judged=is_full(dataset))
