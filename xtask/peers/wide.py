"""The parts that use 800 tags: 100 attributes, and 700 aggregates by event type and project."""

import functools
import json
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from data import EVENTS, PROJECTS, WIDE_ATTRIBUTES, Dataset
from engines import DuckDb
from queries import QUERIES, TAGS, TARGET, Query, tgi
from server import Client, Server
from session import MIB, Session, contenders, heading, report, times
from timing import TAGMA, Comparison, Contender, Result, Rows, race

FULL_SIZE = 1_000_000
EVENTS_PER_PERSON = 5
PARTS = ["800-run", "800-tgi", "800-profile", "800-count"]

# The kind and the SQL of each aggregate, by the suffix of its tags.
AGGREGATES = {
    "count": ("int", "count(*)"),
    "sum": ("decimal(18,2)", "CAST(sum(amount) AS DECIMAL(18, 2))"),
    "max": ("decimal(12,2)", "max(amount)"),
    "last": ("timestamp", "max(ts)"),
}
SLOTS = [(event, project) for event in EVENTS for project in PROJECTS]
AGGREGATE_TAGS = {
    f"{event}_{project}_{suffix}": f"kind: {kind}\nsql: SELECT oneid, {value} AS value FROM events "
    f"WHERE event = '{event}' AND project = '{project}' GROUP BY oneid"
    for event, project in SLOTS
    for suffix, (kind, value) in AGGREGATES.items()
}
WIDE_TAGS = {name: f"source: customers.{name}" for name in WIDE_ATTRIBUTES} | AGGREGATE_TAGS


def fused_query() -> str:
    """All 800 tags in one DuckDB query.

    It aggregates by person, event type and project, and then spreads each person's few groups
    over the columns. That is faster than 700 aggregates with FILTER or CASE, and needs less memory.
    """
    slot = f"enum_code(event)::INTEGER * {len(PROJECTS)} + enum_code(project)"
    values = ", ".join(f"{value} AS {suffix}_" for suffix, (_, value) in AGGREGATES.items())
    groups = f"SELECT person, {slot} AS slot, {values} FROM by_person GROUP BY person, slot"
    lists = ", ".join(f"list({suffix}_) AS {suffix}_" for suffix in AGGREGATES)
    people = f"SELECT person, list(slot) AS slots, {lists} FROM ({groups}) GROUP BY person"
    columns = ", ".join(
        f"{suffix}_[list_position(slots, {number})] AS {event}_{project}_{suffix}"
        for number, (event, project) in enumerate(SLOTS)
        for suffix in AGGREGATES
    )
    return f"SELECT people.*, {columns} FROM people LEFT JOIN ({people}) USING (person)"


def run_duckdb(duckdb: DuckDb, _: int = 0) -> Result:
    """Computes the tags in memory. Compressing and storing them is not timed."""
    duckdb.execute(f"CREATE TEMP TABLE fused AS {fused_query()}")

    def rows() -> Rows:
        duckdb.execute("CREATE OR REPLACE TABLE computed.tags AS FROM fused; DROP TABLE fused")
        duckdb.execute("CHECKPOINT computed")
        columns = ", ".join(f"count({name}), min({name}), max({name})" for name in WIDE_TAGS)
        values = duckdb.execute(f"SELECT {columns} FROM computed.tags")()[0]
        return [summary(name, *values[3 * n : 3 * n + 3]) for n, name in enumerate(WIDE_TAGS)]

    return rows


def summary(tag: str, rows: object, minimum: object, maximum: object) -> list[object]:
    """What is compared of a tag after a run. Booleans and categories have no range in Tagma."""
    return [tag, rows, minimum, maximum] if tag in AGGREGATE_TAGS else [tag, rows]


def measure(session: Session) -> None:
    parts = [part for part in PARTS if session.selects(part, "800")]
    if not parts:
        return
    people = session.tag_people
    heading(f"{people:,} people with 800 tags, and {people * EVENTS_PER_PERSON:,} events")
    dataset = session.dataset(people, people * EVENTS_PER_PERSON, is_wide=True)
    servers = session.servers(dataset)
    for server in servers:
        server.prepare(WIDE_TAGS, session.reload)
    with ExitStack() as stack:
        peers = []
        if not session.no_peers:
            peers.append(stack.enter_context(closing(DuckDb.open(dataset)[0])))
        if "800-run" in parts:
            with session.part("800-run"), ExitStack() as running:
                for server in servers:
                    running.enter_context(server.running())
                tag_run(session, dataset, servers, peers)
        if parts == ["800-run"]:
            return
        for duckdb in peers:
            if not duckdb.execute("FROM duckdb_tables() WHERE table_name = 'tags'")():
                run_duckdb(duckdb)()
        for server in servers:
            server.publish()
            stack.enter_context(server.running())
        # Profiles come first, because TGI reads every tag and would warm them up.
        if "800-profile" in parts:
            with session.part("800-profile"):
                profiles(session, dataset, servers, peers)
        if "800-count" in parts:
            with session.part("800-count"):
                count(session, dataset, servers)
        if "800-tgi" in parts:
            with session.part("800-tgi"):
                tgi_of_all(session, dataset, servers, peers)


def tag_run(session: Session, dataset: Dataset, servers: list[Server], peers: list[DuckDb]) -> None:
    mib = {}

    def run_tagma(server: Server, _: int) -> Result:
        response = server.client.run_tags(list(WIDE_TAGS))

        def rows() -> Rows:
            # The run's number is zero-padded in the keys of manifests, but not in those of packs.
            prefix = (f"tag/{response.run:020}/", f"tag/{response.run}/")
            sizes = [size for key, size in server.objects().items() if key.startswith(prefix)]
            # Every generated value needs at least a bit.
            if sum(sizes) * 8 < sum(each.rows for each in response.versions):
                raise RuntimeError(f"files of tag run {response.run} were not found")
            mib[server.name] = sum(sizes) / MIB
            return [summary(each.tag, each.rows, each.min, each.max) for each in response.versions]

        return rows

    everyone = [Contender(each.name, "", functools.partial(run_tagma, each)) for each in servers]
    everyone += [Contender(each.name, "", functools.partial(run_duckdb, each)) for each in peers]
    # A run is long, so the first one counts as a round.
    best = race(everyone, Comparison(), session.runs, calls=1)
    session.record_costs("run of 800 tags", {name: each.ms for name, each in best.items()})
    mib |= {each.name: each.computed_bytes() / MIB for each in peers}
    judged = dataset.people == FULL_SIZE
    beside = times(best)
    beside |= {f"{each.name} peak memory MiB": each.peak_memory_bytes() / MIB for each in servers}
    seconds = best[TAGMA].ms / 1000
    maximum = 1.5 * best[DuckDb.name].ms / 1000 if peers else None
    report("run of 800 tags", seconds, "s", beside, at_most=maximum, judged=judged)
    maximum = 2 * mib[DuckDb.name] if peers else None
    beside = {f"{name} MiB": size for name, size in mib.items() if name != TAGMA}
    report("files of 800 tags", mib[TAGMA], "MiB", beside, at_most=maximum, judged=judged)

    # A larger run is compared with this binary's latest run at the standard size.
    record = Path(session.data) / f"800-run-{servers[0].folder.name}.json"
    per_person = seconds * 1e6 / dataset.people
    if judged:
        record.write_text(json.dumps(per_person))
    is_compared = dataset.people > FULL_SIZE and record.exists()
    maximum = 1.5 * json.loads(record.read_text()) if is_compared else None
    report("run of 800 tags, per person", per_person, "µs", {}, at_most=maximum)


def profiles(
    session: Session, dataset: Dataset, servers: list[Server], peers: list[DuckDb]
) -> None:
    def request(client: Client, person: int) -> Result:
        response = client.call("Profile", person=f"crm_id:C{person:09}")
        return lambda: [[tag.name, tag.value] for tag in response.tags]

    row = "SELECT COLUMNS(* EXCLUDE person)::VARCHAR FROM computed.tags WHERE person = {person}"
    values = f"FROM ({row}) UNPIVOT INCLUDE NULLS (value FOR name IN (COLUMNS(*)))"
    check = Query("values", request, duckdb={"": values})
    query = Query("profile with 800 tags", request, varies=True, check=check)
    best = session.measure(query, dataset, servers, peers)
    report("profile with 800 tags, a new person each call", best[TAGMA].ms, "ms", times(best))
    what, judged = "profile with 800 tags, warm", dataset.people >= FULL_SIZE
    best = session.measure(Query(what, request), dataset, servers, peers)
    report(what, best[TAGMA].ms, "ms", times(best), at_most=10, judged=judged)


def count(session: Session, dataset: Dataset, servers: list[Server]) -> None:
    """Alternates with a server that has the same people, but only 11 tags."""
    narrow = session.servers(session.dataset(dataset.people, 0))[0]
    narrow.name = "11 tags"
    narrow.prepare(TAGS, session.reload)
    narrow.publish()
    with narrow.running():
        query = replace(QUERIES["count"], title="count with 800 tags")
        best = session.measure(query, dataset, [*servers, narrow], [])
    maximum, judged = 2 * best[narrow.name].ms, dataset.people >= FULL_SIZE
    report(query.title, best[TAGMA].ms, "ms", times(best), at_most=maximum, judged=judged)


def tgi_of_all(
    session: Session, dataset: Dataset, servers: list[Server], peers: list[DuckDb]
) -> None:
    best = session.measure(Query("TGI of 800 tags", tgi([])), dataset, servers, [])

    # Tagma chooses the bins, so DuckDB verifies the sums of their counts.
    def request(client: Client, _: int) -> Result:
        sums = {name: [0, 0] for name in WIDE_TAGS}
        for value in client.call("Tgi", target={"expr": TARGET}).values:
            sums[value.tag][0] += value.target
            sums[value.tag][1] += value.baseline
        return lambda: [[pair[side] for pair in sums.values()] for side in (0, 1)]

    counts = "SELECT count(COLUMNS(* EXCLUDE person)) FROM computed.tags"
    check = Query("sums", request, duckdb={"": f"{counts} WHERE {TARGET}; {counts}"})
    comparison = Comparison()
    for contender in contenders(check, dataset, servers[:1], peers) if peers else []:
        comparison.time(contender)
    what, judged = "TGI of 800 tags", dataset.people == FULL_SIZE
    report(what, best[TAGMA].ms, "ms", times(best), at_most=260, judged=judged)
