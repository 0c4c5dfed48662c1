"""Live reads and tag runs, alone and beside two runaway queries and 20 unread cursors."""

import math
import statistics
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager

import grpc
import psycopg2

from data import ATTRIBUTES, PROJECTS
from production_cluster import Cluster
from production_data import SAMPLE, verify
from production_parts import COMPARISON_SIZE, TAGS, lookup
from queries import BOOLS
from session import Session, report
from usage import repeating

CURSORS = 20
CURSOR_TABLES = ["events", "customers", "people"]
# Shards join the rows of each person, and the coordinator joins those of different people.
# Each build side is small, so that the queries do not end at a memory limit.
WITH_PAYMENTS = (
    "(SELECT a.oneid, a.amount + b.amount AS amount FROM events a JOIN {} b "
    "ON a.oneid = b.oneid WHERE a.event = 'pay')"
)
WITH_CHURNED = "(SELECT a.ltv + b.ltv AS ltv FROM people a, {} b WHERE a.churned)"
RUNAWAYS = [
    "SELECT max(amount) FROM "
    + WITH_PAYMENTS.format(WITH_PAYMENTS.format(WITH_PAYMENTS.format("events"))),
    "SELECT max(ltv) FROM " + WITH_CHURNED.format(WITH_CHURNED.format("people")),
]
LIVE_DOCUMENTS = """
table: visits
kind: events
identifiers: {crm_id: crm_id}
columns: {number: int}
---
tag: last_visit
kind: int
live: true
sql: SELECT oneid, max(number) AS value FROM visits GROUP BY oneid
"""
RUN_TAGS = [tag for tag in TAGS if PROJECTS[0] in tag]
ROUND_SECONDS = 10


class Workload:
    """Writes visits, and times reads of a live tag over them. A wrong result raises an error."""

    def __init__(self, cluster: Cluster) -> None:
        self.failures = 0
        self._cluster = cluster
        self._writes = 0
        self._ms: defaultdict[str, list[float]] = defaultdict(list)
        self._write()

    def _write(self) -> None:
        person = self._cluster.dataset.person(self._writes % SAMPLE)
        number = time.time_ns() // 1_000_000
        self._cluster.write_row("visits", "crm_id,number", [f"C{person:09}", str(number)])
        self._cluster.catch_up()
        self._writes += 1
        self._last = (person, number)

    def _lookup(self) -> None:
        person, number = self._last
        found = lookup(self._cluster.client, person, ["last_visit", *ATTRIBUTES])()
        stored = self._cluster.answers.values(person, list(ATTRIBUTES))
        verify("live lookup", [["last_visit", number], *stored], found)

    def _count(self) -> None:
        person, number = self._last
        found = self._cluster.client.call("Count", expr=f"({BOOLS}) OR last_visit = {number}").count
        answers = self._cluster.answers
        values = [value for _, value in answers.values(person, ["vip", "app", "churned"])]
        expected = int(answers.rows["count"][0][0]) + (values != ["1", "1", "0"])
        verify("live count", [[expected]], [[found]])

    def _time(self, name: str, call: Callable[[], object]) -> None:
        started = time.perf_counter()
        try:
            call()
        except grpc.RpcError as error:
            self.failures += 1
            if self.failures <= 10:
                print(f"    {name} failed: {error.details()}")
        self._ms[name].append((time.perf_counter() - started) * 1000)

    @contextmanager
    def _serving(self) -> Iterator[None]:
        with (
            repeating(self._write, 0.5),
            repeating(lambda: self._time("live lookups", self._lookup), 0.02),
            repeating(lambda: self._time("live counts", self._count), 0.02),
        ):
            yield

    def measure(self, rounds: int) -> dict[str, float]:
        """Milliseconds by figure. The reads continue during the tag runs, but are not timed."""
        self._ms.clear()
        with self._serving():
            time.sleep(rounds * ROUND_SECONDS)
        figures = {f"p99 of {name}": p99(times) for name, times in sorted(self._ms.items())}
        with self._serving():
            for _ in range(rounds):
                self._time("tag run", lambda: self._cluster.run_tags(RUN_TAGS))
        return figures | {f"run of {len(RUN_TAGS)} tags": statistics.median(self._ms["tag run"])}


def p99(times: list[float]) -> float:
    ordered = sorted(times)
    return ordered[math.ceil(len(ordered) * 0.99) - 1]


@contextmanager
def unread_cursors(cluster: Cluster) -> Iterator[None]:
    """Each cursor has a connection of its own, and has returned one row."""
    url = f"postgresql://analyst@{cluster.postgres}/tagma?sslmode=disable&gssencmode=disable"
    opened = 0
    with ExitStack() as stack:
        with cluster.step(f"opening {CURSORS} cursors"):
            for number in range(CURSORS):
                table = CURSOR_TABLES[number % len(CURSOR_TABLES)]
                connection = psycopg2.connect(url, options="-c statement_timeout=60s")
                cursor = stack.enter_context(closing(connection)).cursor()
                try:
                    cursor.execute(f"DECLARE unread CURSOR FOR SELECT * FROM {table}")
                    cursor.execute("FETCH 1 FROM unread")
                    opened += 1
                except psycopg2.Error as error:
                    print(f"    a cursor over {table} failed: {str(error).strip()}")
        report("cursors that returned their first row", opened, "cursors", {}, at_least=CURSORS)
        yield


@contextmanager
def runaway(cluster: Cluster, sql: str) -> Iterator[None]:
    """Keeps a query running: if it ends, as at a memory limit, it starts again."""
    stopped = threading.Event()
    lock = threading.Lock()
    calls = []

    def run() -> None:
        with lock:
            if stopped.is_set():
                return
            calls.append(cluster.client.call("Query", sql=sql))
        try:
            list(calls[-1])
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                raise
            if not stopped.is_set() and len(calls) <= 3:
                print(f"    a runaway query ended: {error.details()}")

    with repeating(run, 0.1):
        try:
            yield
        finally:
            with lock:
                stopped.set()
                for call in calls:
                    call.cancel()
    report(f"runaway query {RUNAWAYS.index(sql) + 1}", len(calls), "starts", {})


def isolation(session: Session, cluster: Cluster) -> None:
    cluster.apply(LIVE_DOCUMENTS)
    cluster.client.run_tags(["last_visit"])
    workload = Workload(cluster)
    with cluster.step("warming up"):
        workload.measure(1)
    with cluster.step("live reads and tag runs alone"):
        alone = workload.measure(session.runs)
    with unread_cursors(cluster), ExitStack() as stack:
        for sql in RUNAWAYS:
            stack.enter_context(runaway(cluster, sql))
        with cluster.step("live reads and tag runs beside analysts"):
            disturbed = workload.measure(session.runs)
        states = cluster.queries()
        what = "cursors that are still open"
        report(what, states["suspended"], "cursors", dict(states), at_least=CURSORS)
    report("failed tag runs, lookups and counts", workload.failures, "calls", {}, at_most=0)
    judged = cluster.dataset.people >= COMPARISON_SIZE
    for name, ms in disturbed.items():
        beside = {"ms": ms, "ms alone": alone[name]}
        what = f"{name} beside analysts"
        report(what, ms / alone[name], "times that alone", beside, at_most=3, judged=judged)
