"""The part `large`: Tagma alone with the 11 tags, at the usual size and at five times that.

The people are generated and loaded one file at a time. DuckDB computes the expected results from
each file before it is deleted. Each size's data is removed as soon as it has been measured.
"""

import shutil
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

import duckdb

from data import ATTRIBUTES, Dataset, literal
from queries import BOOLS, QUERIES, TAGS, Query
from server import Client, Server
from session import MIB, Session, contenders, heading, report
from shop import short
from timing import TAGMA, Comparison, Result, Rows, race

GROWTH = 5
FILES = 20
MEMORY = "12GiB"
# A little less than the peak, so that a run that cannot finish does not start.
DISK_BYTES_PER_PERSON = 160
CLEANUP_SECONDS = 20
DISK_PARTS = {"the identity map": "identity", "rows": "shard", "tags": "tag"}
COUNTS = ["count", "city-age", "range"]
TGIS = ["tgi", "tgi-8"]

# What is measured, and its unit.
Name = tuple[str, str]
Figures = dict[Name, float]


def contains(client: Client, person: int) -> Result:
    response = client.call("Contains", expr=BOOLS, person=f"crm_id:C{person:09}")
    return lambda: [[response.contains]]


def profile(client: Client, person: int) -> Result:
    response = client.call("Profile", person=f"crm_id:C{person:09}", rows=0)
    return lambda: [[{tag.name: tag.value for tag in response.tags}[name] for name in ATTRIBUTES]]


def lookup(client: Client, person: int) -> Result:
    response = client.call("Lookup", people=[f"crm_id:C{person:09}"], tags=list(ATTRIBUTES))
    return lambda: [[response.people[0].tags.get(name) for name in ATTRIBUTES]]


# By method: the query, and the columns of a person's expected result.
LOOKUPS = {
    "Contains": (Query("membership of one person", contains, varies=True), BOOLS),
    "Profile": (Query("profile of one person", profile, varies=True), ", ".join(ATTRIBUTES)),
    "Lookup": (Query("lookup of 11 tags", lookup, varies=True), ", ".join(ATTRIBUTES)),
}


@dataclass
class Expected:
    """The results of the queries over the files that have been added."""

    # The people whom lookups name.
    sample: list[int]
    counts: Counter[str] = field(default_factory=Counter)
    # By query, tag and value: the people in the target, and all people.
    targets: Counter[tuple[object, ...]] = field(default_factory=Counter)
    baselines: Counter[tuple[object, ...]] = field(default_factory=Counter)
    # By method and person.
    lookups: dict[tuple[str, int], Rows] = field(default_factory=dict)

    def add(self, connection: duckdb.DuckDBPyConnection, file: Path) -> None:
        people = f"SELECT crm_id[2:]::BIGINT AS person, * FROM {literal(file)}"
        connection.execute(f"CREATE OR REPLACE VIEW people AS {people}")
        for name in COUNTS:
            self.counts[name] += connection.execute(QUERIES[name].duckdb["wide"]).fetchall()[0][0]
        for name in TGIS:
            rows = connection.execute(QUERIES[name].duckdb["wide"]).fetchall()
            for tag, value, target, baseline in rows:
                self.targets[name, tag, value] += target
                self.baselines[name, tag, value] += baseline
        for method, (_, columns) in LOOKUPS.items():
            sql = f"SELECT person, {columns} FROM people WHERE person IN (SELECT unnest(?))"
            for person, *values in connection.execute(sql, [self.sample]).fetchall():
                self.lookups[method, person] = [values]

    def rows(self, name: str) -> Rows:
        if name in COUNTS:
            return [[self.counts[name]]]
        keys = (key for key in self.baselines if key[0] == name)
        return [[*key[1:], self.targets[key], self.baselines[key]] for key in keys]


@dataclass
class Peaks:
    """The highest samples. Anonymous memory excludes mapped files, which the kernel can drop."""

    anonymous_bytes: int = 0
    disk_bytes: int = 0


@contextmanager
def sampling(server: Server) -> Iterator[Peaks]:
    peaks, stop = Peaks(), threading.Event()

    def repeat() -> None:
        while not stop.wait(1):
            peaks.anonymous_bytes = max(peaks.anonymous_bytes, server.memory_bytes("RssAnon"))
            peaks.disk_bytes = max(peaks.disk_bytes, sum(server.files().values()))

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield peaks
    finally:
        stop.set()
        thread.join()


def measure(session: Session) -> None:
    if "large" not in session.only:
        return
    sizes = [session.people, session.people * GROWTH]
    needed, free = sizes[-1] * DISK_BYTES_PER_PERSON, shutil.disk_usage(session.data).free
    if free < needed:
        raise RuntimeError(f"{sizes[-1]:,} people need over {needed / 1e9:.0f} GB of free disk")
    session = replace(session, baseline=None, memory=session.memory or MEMORY)
    figures: list[Figures] = [{}, {}]
    failures = len(session.failures)
    for people, own in zip(sizes, figures, strict=True):
        with session.part(f"{people:,} people"):
            for name, value in measure_size(session, people):
                own[name] = value
                print(f"  {name[0]}: {short(value)} {name[1]}")
        if len(session.failures) > failures:
            print(f"  the data and the server's log stay in {folder(session)}")
            break
        shutil.rmtree(folder(session))
    lines = [["Measurement", *(f"{people:,} people" for people in sizes), "Ratio"]]
    lines.append(["---", *["--:"] * 3])
    for (what, unit), large in figures[1].items():
        small = figures[0][what, unit]
        beside = {f"with {sizes[0]:,} people": small}
        report(f"{sizes[1]:,} people: {what}", large, unit, beside)
        ratio = short(large / small) if small else ""
        lines.append([f"{what}, {unit}", short(small), short(large), ratio])
    print("", *(f"| {' | '.join(line)} |" for line in lines), "", sep="\n")


def folder(session: Session) -> Path:
    return Path(session.data) / "large"


def measure_size(session: Session, people: int) -> Iterator[tuple[Name, float]]:
    """Each figure as soon as it is known, so that a later failure does not lose it."""
    heading(f"{people:,} people with 11 tags, under --memory {session.memory}")
    shutil.rmtree(folder(session), ignore_errors=True)
    dataset = Dataset(folder(session), people, 0, session.seed)
    [server] = session.servers(dataset)
    server.folder.mkdir(parents=True)
    expected = Expected([dataset.person(n) for n in range(session.runs * session.calls + 1)])
    with server.running(server.cleanup_flags("5s", "10s")), sampling(server) as peaks:
        yield ("load", "µs per person"), load(server, dataset, expected) * 1e6 / people
        server.wait_until_flushed()
        # Unreferenced objects are deleted after the window and the interval.
        time.sleep(CLEANUP_SECONDS)
        yield from memory_figures("load", server, peaks, people)
        yield ("load: peak disk", "bytes per person"), peaks.disk_bytes / people
    # With the default grace period: a run that reads for longer than that could lose its input.
    with server.running(), sampling(server) as peaks:
        server.define(TAGS)
        started = time.perf_counter()
        server.client.run_tags(list(TAGS))
        seconds = time.perf_counter() - started
        yield ("run of the 11 tags", "µs per person"), seconds * 1e6 / people
        yield from memory_figures("run", server, peaks, people)
    disk = server.files()
    yield ("disk afterwards", "bytes per person"), sum(disk.values()) / people
    for what, directory in DISK_PARTS.items():
        part = sum(size for name, size in disk.items() if directory in name.split("/")[:2])
        yield (f"of that, {what}", "bytes per person"), part / people
    with server.running():
        yield ("restart", "s"), server.start_seconds
        yield from queries(session, dataset, server, expected)
        anonymous = server.memory_bytes("RssAnon")
        yield ("anonymous memory after the queries", "bytes per person"), anonymous / people


def memory_figures(
    step: str, server: Server, peaks: Peaks, people: int
) -> Iterator[tuple[Name, float]]:
    anonymous = max(peaks.anonymous_bytes, server.memory_bytes("RssAnon"))
    yield (f"{step}: peak anonymous memory", "MiB"), anonymous / MIB
    yield (f"{step}: peak anonymous memory", "bytes per person"), anonymous / people
    yield (f"{step}: peak resident memory", "bytes per person"), server.peak_memory_bytes() / people


def load(server: Server, dataset: Dataset, expected: Expected) -> float:
    """Generates, loads and deletes one file after the other. Returns the seconds of loading."""
    seconds, size = 0.0, -(-dataset.people // FILES)
    for first in range(0, dataset.people, size):
        people = range(first, min(first + size, dataset.people))
        file = dataset.folder / f"customers-{first}.parquet"
        with duckdb.connect() as connection:
            connection.execute("SET enable_progress_bar = false")
            connection.execute(f"COPY ({dataset.customers(people)}) TO {literal(file)}")
            expected.add(connection, file)
        seconds += server.load("customers", file, len(people))
        file.unlink()
        disk, memory = sum(server.files().values()), server.memory_bytes("RssAnon")
        usage = f"{disk / 1e9:.1f} GB of disk, {memory / MIB:,.0f} MiB of anonymous memory"
        print(f"  loaded {people.stop:,} people in {seconds:.0f} s: {usage}")
    return seconds


def queries(
    session: Session, dataset: Dataset, server: Server, expected: Expected
) -> Iterator[tuple[Name, float]]:
    checked = []
    for name in COUNTS + TGIS:
        comparison = Comparison()
        comparison.expect("DuckDB", 0, expected.rows(name))
        checked.append((QUERIES[name], comparison))
    for method, (query, _) in LOOKUPS.items():
        if server.client.serves(method):
            comparison = Comparison(varies=True)
            for number, person in enumerate(expected.sample):
                comparison.expect("DuckDB", number, expected.lookups[method, person])
            checked.append((query, comparison))
    for query, comparison in checked:
        with session.part(query.title):
            everyone = contenders(query, dataset, [server], [])
            yield (f"{query.title}, first call", "ms"), comparison.time(everyone[0])
            best = race(everyone, comparison, session.runs, session.calls)
            yield (query.title, "ms"), best[TAGMA].ms
