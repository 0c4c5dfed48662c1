"""The parts that use 11 tags and a table of events: queries, concurrency, load time and disk."""

import functools
import statistics
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Any

from data import Dataset
from engines import ClickHouse, DuckDb, Peer
from queries import PAID_TAG, QUERIES, TAGS, Query
from server import Client, Server
from session import MIB, Session, heading, report, times
from timing import BASELINE, TAGMA, Comparison, Contender, Result

FULL_SIZE = (20_000_000, 50_000_000)
CLIENTS = 16
CLIENT_SECONDS = 3
P99_CALLS = 300
COUNT = QUERIES["count"]


def measure(session: Session) -> None:
    names = [name for name in QUERIES if session.selects(name, "table")]
    needs_servers = names or session.selects("clients") or session.selects("p99")
    if not (needs_servers or session.selects("load") or session.selects("disk")):
        return
    heading(f"{session.people:,} people with 11 tags, and {session.events:,} events")
    dataset = session.dataset(session.people, session.events)
    servers = session.servers(dataset)
    loads = {}
    for server in servers:
        loads[server.name] = server.prepare(TAGS | {"paid": PAID_TAG}, session.reload)
        server.publish()
    with ExitStack() as stack:
        clickhouse = None
        peers: list[Peer] = []
        if not session.no_peers:
            clickhouse, loads[ClickHouse.name] = ClickHouse.open(dataset)
            peers.append(stack.enter_context(closing(clickhouse)))
            duckdb, loads[DuckDb.name] = DuckDb.open(dataset)
            peers.append(stack.enter_context(closing(duckdb)))
        if session.selects("load"):
            load_time(session, dataset, loads)
        with ExitStack() as running:
            for server in servers if needs_servers else []:
                running.enter_context(server.running())
            table(session, names, dataset, servers, peers)
            if session.selects("clients"):
                with session.part("clients"):
                    throughput(session, dataset, servers, clickhouse)
            if session.selects("p99"):
                with session.part("p99"):
                    tail_latency(session, "a tag run", QUERIES["tag-job"], dataset, servers)
                    tail_latency(session, "a funnel", QUERIES["funnel"], dataset, servers)
        if session.selects("disk"):
            with session.part("disk"):
                disk(session, dataset, servers, clickhouse)


def is_full(dataset: Dataset) -> bool:
    return (dataset.people, dataset.events) == FULL_SIZE


def table(
    session: Session, names: list[str], dataset: Dataset, servers: list[Server], peers: list[Peer]
) -> None:
    """Measures the queries, and also prints them as a Markdown table."""
    judged = is_full(dataset)
    others = [each.name for each in servers[1:]] + [peer.name for peer in peers]
    header = ["Query", "Tagma, ms", "First call", *others, *(["Ratio", "Target"] if peers else [])]
    lines = [header, ["---", *["--:"] * (len(header) - 1)]]
    ratios = []
    for name in names:
        query = QUERIES[name]
        with session.part(name):
            best = session.measure(query, dataset, servers, peers)
            ours = best[TAGMA]
            cells = [ours.ms, ours.cold_ms, *(best[other].ms for other in others)]
            if peers:
                ratio = min(best[peer.name].ms for peer in peers) / ours.ms
                unit = "times the faster peer's speed"
                report(query.title, ratio, unit, times(best), at_least=query.target, judged=judged)
                ratios.append(ratio)
                lines.append([query.title, *map(short, [*cells, ratio]), f"{query.target:g}"])
            else:
                report(query.title, ours.ms, "ms", times(best))
                lines.append([query.title, *map(short, cells)])
    if ratios:
        what, mean = f"geometric mean of {len(ratios)} ratios", statistics.geometric_mean(ratios)
        report(what, mean, "times", {}, at_least=5, judged=judged and len(ratios) == len(QUERIES))
    if names:
        print("", *(f"| {' | '.join(line)} |" for line in lines), "", sep="\n")


def short(number: float) -> str:
    return f"{number:,.{2 if number < 1 else 1 if number < 100 else 0}f}"


def load_time(session: Session, dataset: Dataset, loads: dict[str, dict[str, Any]]) -> None:
    """Reports the times that were recorded when the data was loaded; for a peer, one layout."""
    rows = dataset.people + dataset.events
    seconds = {
        name: sum(record.get(table, 0) for table in ["customers", "events", "people", "by_person"])
        for name, record in loads.items()
    }
    session.record_costs("load, s", seconds)
    beside = {f"{name} s": value for name, value in seconds.items()}
    beside |= {f"Tagma {table} s": loads[TAGMA][table] for table in dataset.tables()}
    minimum = 0.9 * rows / seconds[BASELINE] if BASELINE in seconds else None
    unit = "rows/s, when the data was loaded"
    report("load", rows / seconds[TAGMA], unit, beside, at_least=minimum, judged=is_full(dataset))


def calls_per_second(label: str, calls: list[Callable[[], Result]], expected: Comparison) -> float:
    """Repeats each call on a thread of its own."""
    started = time.perf_counter()

    def repeat(call: Callable[[], Result]) -> list[Result]:
        results = []
        while time.perf_counter() < started + CLIENT_SECONDS:
            results.append(call())
        return results

    with ThreadPoolExecutor(len(calls)) as pool:
        results = [result for some in pool.map(repeat, calls) for result in some]
    seconds = time.perf_counter() - started
    for result in results:
        expected.check(label, 0, result)
    return len(results) / seconds


def throughput(
    session: Session, dataset: Dataset, servers: list[Server], clickhouse: ClickHouse | None
) -> None:
    calls: dict[str, list[Callable[[], Result]]] = {}
    with ExitStack() as stack:
        for server in servers:
            clients = [Client(server.address) for _ in range(CLIENTS)]
            for client in clients:
                stack.enter_context(client.channel)
            calls[server.name] = [functools.partial(COUNT.tagma, each, 0) for each in clients]
        if clickhouse:
            peers = [stack.enter_context(closing(clickhouse.another())) for _ in range(CLIENTS)]
            for variant, sql in COUNT.clickhouse.items():
                # With more clients than cores, parallelism within a query only adds overhead.
                serial = f"{sql} SETTINGS max_threads = 1"
                label = f"ClickHouse ({variant})"
                calls[label] = [functools.partial(peer.execute, serial) for peer in peers]
        expected = Comparison()
        rounds = [
            {label: calls_per_second(label, each, expected) for label, each in calls.items()}
            for _ in range(session.runs)
        ]
    rates = {label: statistics.median(each[label] for each in rounds) for label in calls}
    costs = {label: 1000 / rate for label, rate in rates.items()}
    session.record_costs(f"ms per count with {CLIENTS} clients", costs)
    theirs = [rate for label, rate in rates.items() if label.startswith(ClickHouse.name)]
    beside = {f"{label} counts/s": rate for label, rate in rates.items() if label != TAGMA}
    minimum = 20 * max(theirs) if theirs else None
    what = f"counts with {CLIENTS} clients"
    report(what, rates[TAGMA], "counts/s", beside, at_least=minimum, judged=is_full(dataset))


def latencies_beside(heavy: Query, server: Server) -> list[float]:
    """Sorted milliseconds of counts, 10 ms apart, while another connection repeats `heavy`."""
    counter = Contender(server.name, "", lambda _: COUNT.tagma(server.client, 0))
    expected = Comparison()
    expected.time(counter)
    stop, finished_once = threading.Event(), threading.Event()

    def repeat() -> None:
        client = Client(server.address)
        with client.channel:
            while not stop.is_set():
                heavy.tagma(client, 0)
                finished_once.set()

    latencies: list[float] = []
    with ThreadPoolExecutor(1) as pool:
        background = pool.submit(repeat)
        try:
            while not background.done() and (
                len(latencies) < P99_CALLS or not finished_once.is_set()
            ):
                time.sleep(0.01)
                latencies.append(expected.time(counter))
        finally:
            stop.set()
        background.result()
    return sorted(latencies)


def tail_latency(
    session: Session, what: str, heavy: Query, dataset: Dataset, servers: list[Server]
) -> None:
    figures = {}
    for server in servers:
        latencies = latencies_beside(heavy, server)
        figures[f"{server.name} p50 ms"] = statistics.median(latencies)
        figures[f"{server.name} p99 ms"] = latencies[(len(latencies) * 99 - 1) // 100]
        figures[f"{server.name} max ms"] = latencies[-1]
    # The p99 of a few hundred calls is too noisy to compare two binaries.
    medians = {server.name: figures[f"{server.name} p50 ms"] for server in servers}
    session.record_costs(f"count during {what}, p50", medians)
    p99 = figures.pop(f"{TAGMA} p99 ms")
    report(f"count during {what}", p99, "ms, p99", figures, at_most=50, judged=is_full(dataset))


def disk(
    session: Session, dataset: Dataset, servers: list[Server], clickhouse: ClickHouse | None
) -> None:
    print("  waiting until the object store has not changed for 100 s")
    with ExitStack() as stack:
        for server in servers:
            stack.enter_context(server.running(server.cleanup_flags("5s", "10s")))
        objects: list[dict[str, int]] = []
        started = changed = time.monotonic()
        # Longer than the history, the grace period and the interval together.
        while time.monotonic() < min(changed + 100, started + 900):
            time.sleep(5)
            if (current := [server.objects() for server in servers]) != objects:
                objects, changed = current, time.monotonic()
    figures: Counter[str] = Counter()
    for server, sizes in zip(servers, objects, strict=True):
        for key, size in sizes.items():
            prefix = key.split("/")[0]
            if prefix in ("identity", "journal", "shard", "tag"):
                figures[f"{server.name} {prefix}/"] += size
            if prefix != "identity":
                figures[server.name] += size
    session.record_costs("disk, MiB", {name: size / MIB for name, size in figures.items()})
    maximum = None
    if clickhouse:
        # The equivalent of Tagma's attributes, tags and events: one layout of each.
        figures["ClickHouse"] = sum(map(clickhouse.table_bytes, ["people", "bitmaps", "by_person"]))
        maximum = 2 * figures["ClickHouse"] / MIB
    ours = figures.pop(TAGMA) / MIB
    beside = {f"{name} MiB": size / MIB for name, size in figures.items()}
    what = "object store after clean-up, without the identity map"
    report(what, ours, "MiB", beside, at_most=maximum, judged=is_full(dataset))
