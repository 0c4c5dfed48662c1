"""The parts of `bench production`, except `isolation`."""

import functools
import statistics
import time
from collections.abc import Callable

from production_cluster import Cluster
from production_data import COMPARED, COUNTS, ORDER_COLUMNS, SAMPLE, TOTALS, verify
from queries import QUERIES, TARGET, sql
from server import Client
from session import Session, report
from timing import Comparison, Contender, Result, race
from usage import disk_bytes
from wide import WIDE_TAGS

FULL_SIZE = 20_000_000
# The size of the parts that need clusters of their own.
COMPARISON_SIZE = FULL_SIZE // 10
TAGS = list(WIDE_TAGS)
# Successive lookups read different sets of 40 tags, which together are all 800.
TAG_SETS = [TAGS[first::20] for first in range(20)]
READS = {name: QUERIES[name].title for name in COUNTS} | {"lookup": "lookup of 40 tags"}
# The requests that timers make in an idle cluster: health checks, garbage collection, the archive.
PERIODIC = ("LIST", "DELETE", "probe", "archive", "fenced", "cluster")
WORKER_COUNTS = [8, 4, 2, 1]


def lookup(client: Client, person: int, tags: list[str]) -> Result:
    response = client.call("Lookup", people=[f"crm_id:C{person:09}"], tags=tags)
    return lambda: [[tag, response.people[0].tags.get(tag, "")] for tag in tags]


def query(cluster: Cluster, name: str) -> None:
    verify(name, cluster.answers.rows[name], QUERIES[name].tagma(cluster.client, 0)())


def answers(session: Session, cluster: Cluster) -> None:
    expected = cluster.answers
    for name in COMPARED:
        with session.part(name), cluster.step(QUERIES[name].title):
            query(cluster, name)
    with session.part("totals"), cluster.step("totals of the orders"):
        verify("totals", expected.rows["totals"], sql(TOTALS)(cluster.client, 0)())
    with session.part("profiles"), cluster.step(f"{SAMPLE} profiles with 800 tags"):
        for person in cluster.dataset.sample():
            tags = cluster.client.call("Profile", person=f"crm_id:C{person:09}").tags
            found = [[tag.name, tag.value] for tag in tags if tag.name in WIDE_TAGS]
            verify(f"profile of {person}", expected.values(person, TAGS), found)
    with cluster.step("TGI of 800 tags"):
        totals = {tag: [0, 0] for tag in TAGS}
        for value in cluster.client.call("Tgi", target={"expr": TARGET}).values:
            if value.tag in totals:
                totals[value.tag][0] += value.target
                totals[value.tag][1] += value.baseline
        rows = ([[tag, *each[tag]] for tag in TAGS] for each in (expected.tgi_totals, totals))
        verify("TGI", *rows)


def read(cluster: Cluster, name: str, call: int) -> Result:
    """One of `READS`. Converting the result verifies it."""
    if name == "lookup":
        person = cluster.dataset.person(call % SAMPLE)
        tags = TAG_SETS[call % len(TAG_SETS)]
        result = lookup(cluster.client, person, tags)
    else:
        result = QUERIES[name].tagma(cluster.client, 0)

    def rows() -> list[list[object]]:
        known = cluster.answers
        verify(name, known.values(person, tags) if name == "lookup" else known.rows[name], result())
        return []

    return rows


def warm_up(cluster: Cluster) -> None:
    """Repeats the reads, because any holder of a shard may serve them."""
    with cluster.step("warming up"):
        for _ in range(2 * cluster.layout.replication):
            for name in READS:
                for call in range(SAMPLE if name == "lookup" else 10):
                    read(cluster, name, call)()
        cluster.wait_until_idle()


def contender(cluster: Cluster, name: str) -> Contender:
    return Contender(cluster.name, "", functools.partial(read, cluster, name))


def warm(_: Session, cluster: Cluster) -> None:
    warm_up(cluster)
    for name, title in READS.items():
        reader = contender(cluster, name)
        before = cluster.traffic()
        median = statistics.median(Comparison().time(reader) for _ in range(SAMPLE))
        requests = cluster.traffic().since(before).requests
        caused = sum(count for kind, count in requests.items() if not kind.endswith(PERIODIC))
        beside = {"median ms": median, **requests}
        report(f"{title}, {SAMPLE} warm calls", caused, "store requests", beside, at_most=0)


def directory(session: Session, on_bucket: Cluster, on_directory: Cluster) -> None:
    clusters = [on_bucket, on_directory]
    for cluster in clusters:
        warm_up(cluster)
    judged = on_bucket.dataset.people == COMPARISON_SIZE
    for name, title in READS.items():
        readers = [contender(cluster, name) for cluster in clusters]
        race(readers, Comparison(), 5 * session.runs, session.calls)
        beside = {f"{each.system} ms": each.ms for each in readers}
        ratio = readers[0].ms / readers[1].ms
        report(f"warm {title}", ratio, "times a directory's", beside, at_most=1.5, judged=judged)


def failover(session: Session, cluster: Cluster) -> None:
    """Gives an order to another person, which duplicates it unless the new leader has its key."""
    key, owner, *values = cluster.answers.rows["order"][0]
    other = (int(owner[1:]) + 1) % cluster.dataset.people
    oneid = (
        cluster.client.call("Lookup", people=[f"crm_id:C{other:09}"], tags=["vip"]).people[0].oneid
    )
    holders = sql(f"SELECT oneid FROM events WHERE order_id = '{key}'")

    def assign(person: str) -> None:
        cluster.write_row("events", ORDER_COLUMNS, [key, person, *values])

    def has_moved() -> bool:
        expr = f"EXISTS (SELECT 1 FROM events WHERE order_id = '{key}')"
        response = cluster.client.call("Contains", expr=expr, person=f"crm_id:C{other:09}")
        return bool(response.contains)

    outages: list[float] = []
    for _ in range(session.runs):
        with cluster.step("leader kill and restart"):
            leader = cluster.client.call("Status").leader - 1
            cluster.connect((leader + 1) % len(cluster.coordinators))
            verify("the order before its move", [[False]], [[has_moved()]])
            started = time.perf_counter()
            cluster.coordinators[leader].kill()
            try:
                assign(f"C{other:09}")
                outages.append(time.perf_counter() - started)
                cluster.catch_up()
                verify("the order after its move", [[True]], [[has_moved()]])
                cluster.coordinators[leader].start()
                cluster.connect(leader)
                verify("the order's person", [[oneid]], holders(cluster.client, 0)())
            finally:
                assign(owner)
            cluster.connect()
    what = "from a leader kill until `tagma load` of a keyed row returns"
    report(what, max(outages), f"s, maximum of {len(outages)}", {}, at_most=10)


def busiest_seconds(cluster: Cluster, what: str, work: Callable[[], object], times: int) -> float:
    """The most CPU time that one worker uses for one repetition."""
    with cluster.step(what):
        before = [each.cpu_seconds() for each in cluster.workers]
        for _ in range(times):
            work()
        after = [each.cpu_seconds() for each in cluster.workers]
    return max(end - start for start, end in zip(before, after, strict=True)) / times


def scaling(session: Session, cluster: Cluster) -> None:
    runs: dict[int, float] = {}
    funnels: dict[int, float] = {}
    for count in WORKER_COUNTS:
        for worker in cluster.workers[count:]:
            worker.kill()
        cluster.wait_until_balanced()
        # Any holder of a shard may serve a funnel, so one call does not warm all of them.
        for _ in range(5 * cluster.layout.replication):
            query(cluster, "funnel")
        cluster.wait_until_idle()
        calls = 10 * session.runs
        what = f"{calls} funnels on {count} workers"
        funnels[count] = busiest_seconds(cluster, what, lambda: query(cluster, "funnel"), calls)
        what = f"run of 800 tags on {count} workers"
        runs[count] = busiest_seconds(cluster, what, lambda: cluster.run_tags(TAGS), 1)
    judged = cluster.dataset.people == COMPARISON_SIZE
    for name, seconds in {"tag run": runs, "funnel": funnels}.items():
        for count in WORKER_COUNTS[-2::-1]:
            what = f"{name}: CPU time of the busiest of {count} workers"
            beside = {"CPU s": seconds[count], "single worker's CPU s": seconds[1]}
            share = seconds[count] / seconds[1]
            report(what, share, "of a single one's", beside, at_most=1.3 / count, judged=judged)
    report_space(cluster)


def report_space(cluster: Cluster) -> None:
    """The figures from which the sizing table extrapolates disk space."""
    short_lived = cluster.stored_bytes("tag") + cluster.stored_bytes("journal")
    disks = (disk_bytes(each.log.with_suffix("")) for each in cluster.coordinators)
    sizes = {
        "store without tags and journal": cluster.stored_bytes("") - short_lived,
        "one version of the tags": cluster.stored_bytes(f"tag/{cluster.last_run:020}"),
        "a coordinator's disk": max(disks),
    }
    for what, size in sizes.items():
        report(what, size / cluster.dataset.people, "bytes per person", {})
