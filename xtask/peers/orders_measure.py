"""The eleven queries of each shop, beside ClickHouse and DuckDB."""

import functools
import os
import shutil
import statistics
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

import orders_console as console
import orders_sql as sql
from orders_console import ShopServer
from orders_data import NIGHTS, Shop
from orders_engines import BY_MEMBER, BY_TIME, WAREHOUSES, Layout, Warehouse
from session import BASELINE_SPEED_MIN, EXTRA_ROUNDS, Session, report, times
from shop import short
from timing import BASELINE, TAGMA, Comparison, Contender, Result, fastest, race

# Members and lines. Ratios are judged at the first size, and times at the second.
FULL_SIZE = (2_000_000, 5_000_000)
LARGE_SIZE = (20_000_000, 50_000_000)
RATIO_MIN = 1
MEAN_RATIO_MIN = 3
BOTH = (BY_TIME, BY_MEMBER)


@dataclass(frozen=True)
class ShopQuery:
    title: str
    # The second argument of both is the member, for a query about one.
    tagma: Callable[[ShopServer, int], Result]
    peer: Callable[[Layout, int], Result]
    # The copies of the lines with which a peer may be fastest.
    layouts: Sequence[str] = (BY_TIME,)
    # True if every call is about another member.
    varies: bool = False
    # An untimed query that verifies what the timed results do not show.
    check: "ShopQuery | None" = None
    large_ms_max: float | None = None


# The names are the values of `--only`, as in `SHOP_PARTS` of `xtask/src/bench/peers.rs`.
QUERIES = {
    "category": ShopQuery(
        "bought a category twice in 90 days", console.category, sql.category, large_ms_max=1_000
    ),
    "win-back": ShopQuery(
        "a win-back audience", console.win_back, sql.win_back, BOTH, large_ms_max=1_000
    ),
    "overview": ShopQuery(
        "the overview's figures", console.overview, sql.overview, large_ms_max=1_000
    ),
    "weekly-sales": ShopQuery("sales by week and category", console.weekly_sales, sql.weekly_sales),
    "repurchase": ShopQuery("repurchase funnel", console.repurchase, sql.repurchase, [BY_MEMBER]),
    "retention": ShopQuery("monthly retention", console.retention, sql.retention, BOTH),
    "top-products": ShopQuery("top products in SQL", console.top_products, sql.top_products),
    "customer": ShopQuery(
        "a customer's page", console.customer, sql.customer, [BY_MEMBER], varies=True
    ),
    "rfm-tag": ShopQuery(
        "the RFM tag",
        console.rfm,
        sql.rfm,
        BOTH,
        check=ShopQuery("its values", console.rfm_values, sql.rfm_values),
    ),
    "ten-tags": ShopQuery(
        "ten purchase tags",
        console.ten_tags,
        sql.ten_tags,
        [BY_MEMBER],
        check=ShopQuery("their values", console.ten_tags_values, sql.ten_tags_values),
    ),
    "export": ShopQuery(
        "the next export, until results are current",
        console.export,
        sql.export,
        check=ShopQuery("the live tags' values", console.export_values, sql.export_values),
        large_ms_max=30_000,
    ),
}
EXPORT = QUERIES["export"]

# The fastest variant of each system.
Best = dict[str, Contender]


def selected_queries(session: Session) -> list[str]:
    return [name for name in QUERIES if name in session.only] or list(QUERIES)


def measure(kind: type[Shop], session: Session) -> None:
    if session.no_peers:
        print("Without the peers, results are compared only between calls and binaries.")
    shop = kind(Path(session.data), session.people, session.events, session.seed)
    programs = {TAGMA: session.program, BASELINE: session.baseline}
    servers = [
        ShopServer(name, Path(program), shop, session.memory)
        for name, program in programs.items()
        if program
    ]
    peers = [] if session.no_peers else WAREHOUSES
    ShopRun(session, servers, peers).measure(selected_queries(session))


class ShopRun:
    """The systems that have one shop, and their results."""

    queries = QUERIES

    def __init__(
        self, session: Session, servers: list[ShopServer], peers: Sequence[type[Warehouse]] = ()
    ) -> None:
        """The first server is the measured one."""
        self._session = session
        self._shop = servers[0].shop
        self._servers = servers
        self._warehouses: list[Warehouse] = []
        self._results: list[tuple[ShopQuery, Best]] = []
        for server in servers:
            server.shop.generate()
        self._members = self._shop.regulars()
        self._peer_folders = {kind: kind.prepare(self._shop) for kind in peers}

    def measure(self, names: list[str]) -> None:
        self._load()
        if reads := [name for name in names if name != "export"]:
            with self._running():
                for name in reads:
                    with self._session.part(f"{self._shop.name}: {name}"):
                        self._report(self.queries[name], self._race(self.queries[name]))
        if "export" in names:
            with self._session.part(f"{self._shop.name}: export"), self._running_copies():
                self._report(EXPORT, self._exports())
        self._summarize()

    def _load(self) -> None:
        seconds = {}
        for server in self._servers:
            record = server.prepare(console.TAGS, self._session.reload)
            nights = [record[f"night {night}"] for night in range(NIGHTS + 1)]
            seconds[f"{server.name} lines s"] = nights[0]
            seconds[f"{server.name} members s"] = record["members"]
            seconds[f"{server.name} median export s"] = statistics.median(nights[1:])
        what, unit = f"{self._shop.name}: first load of the lines", "s, when the data was loaded"
        report(what, seconds.pop(f"{TAGMA} lines s"), unit, seconds)

    def _start(self, stack: ExitStack, folders: dict[type[Warehouse], Path]) -> None:
        self._warehouses = [
            stack.enter_context(closing(kind(self._shop, folder)))
            for kind, folder in folders.items()
        ]
        for server in self._servers:
            stack.enter_context(server.running())
            print(f"  {server.name} is process {server.pid} at {server.address}")

    @contextmanager
    def _running(self) -> Iterator[None]:
        with ExitStack() as stack:
            self._start(stack, self._peer_folders)
            yield

    @contextmanager
    def _running_copies(self) -> Iterator[None]:
        """Starts the systems on copies of their data, so that every run loads the same exports."""
        copies = self._shop.folder / "copies"
        shutil.rmtree(copies, ignore_errors=True)

        def copy(folder: Path, name: str) -> Path:
            return shutil.copytree(folder, copies / name, symlinks=True)

        for server in self._servers:
            server.folder = copy(server.folder, server.name)
        folders = {kind: copy(folder, folder.name) for kind, folder in self._peer_folders.items()}
        # Otherwise the first commits would wait for the copies to reach the disk.
        os.sync()
        with ExitStack() as stack:
            self._start(stack, folders)
            yield
        # After a failure, they stay with their logs.
        shutil.rmtree(copies)

    def _contenders(self, query: ShopQuery, night: Callable[[int], int]) -> list[Contender]:
        """`night` gives the last loaded export for the number of a call."""

        def member(number: int) -> int:
            return self._members[number % len(self._members)]

        def call_tagma(server: ShopServer, number: int) -> Result:
            return query.tagma(server, member(number))

        def call_peer(warehouse: Warehouse, table: str, settings: str, number: int) -> Result:
            return query.peer(Layout(warehouse, table, night(number), settings), member(number))

        found = [
            Contender(server.name, "", functools.partial(call_tagma, server))
            for server in self._servers
        ]
        for warehouse in self._warehouses:
            for table in query.layouts:
                for variant, settings in warehouse.settings(table).items():
                    call = functools.partial(call_peer, warehouse, table, settings)
                    found.append(Contender(warehouse.peer.name, variant, call))
        return found

    def _call_once(self, query: ShopQuery, night: int) -> tuple[list[Contender], Comparison]:
        for server in self._servers:
            server.refresh()
        everyone = self._contenders(query, lambda _: night)
        comparison = Comparison(query.varies)
        for contender in everyone:
            comparison.time(contender)
        return everyone, comparison

    def _race(self, query: ShopQuery) -> Best:
        runs, calls = self._session.runs, self._session.calls
        everyone, comparison = self._call_once(query, NIGHTS)
        best = race(everyone, comparison, runs, calls)
        if BASELINE in best and best[BASELINE].ms < BASELINE_SPEED_MIN * best[TAGMA].ms:
            race([best[TAGMA], best[BASELINE]], comparison, EXTRA_ROUNDS * runs, calls)
        if query.check:
            self._call_once(query.check, NIGHTS)
        return best

    def _exports(self) -> Best:
        """Each round is the next night. Its midnight run of the live tags is not timed."""
        for server in self._servers:
            server.define_live_tags()
        self._call_once(QUERIES["overview"], NIGHTS)
        everyone = self._contenders(EXPORT, lambda number: NIGHTS + 1 + number)
        comparison = Comparison(varies=True)
        for night in range(NIGHTS + 1, NIGHTS + 1 + self._session.runs):
            for server in self._servers:
                server.shop.files(night)
            for warehouse in self._warehouses:
                sql.midnight(Layout(warehouse, BY_MEMBER, night))
            for server in self._servers:
                server.midnight(night)
                server.wait_until_idle()
            servers = {server.name: server for server in self._servers}
            for contender in everyone:
                contender.round_ms.append(comparison.time(contender))
                # Its flush and compaction must not slow down the next system.
                if contender.system in servers:
                    servers[contender.system].wait_until_flushed()
            everyone.reverse()
            if EXPORT.check:
                self._call_once(EXPORT.check, night)
        return fastest(everyone)

    def _ratio(self, best: Best) -> float:
        return min(best[each.peer.name].ms for each in self._warehouses) / best[TAGMA].ms

    def _report(self, query: ShopQuery, best: Best) -> None:
        self._results.append((query, best))
        what, size = f"{self._shop.name}: {query.title}", (self._shop.people, self._shop.events)
        self._session.record_costs(what, {name: each.ms for name, each in best.items()})
        if self._warehouses:
            ratio, unit = self._ratio(best), "times the faster peer's speed"
            report(what, ratio, unit, times(best), at_least=RATIO_MIN, judged=size == FULL_SIZE)
        if size == LARGE_SIZE or not self._warehouses:
            limit = query.large_ms_max if size == LARGE_SIZE else None
            report(what, best[TAGMA].ms, "ms", times(best), at_most=limit)

    def _summarize(self) -> None:
        """Prints the results as a Markdown table, and reports the mean of their ratios."""
        others = [each.name for each in self._servers[1:]]
        others += [each.peer.name for each in self._warehouses]
        header = ["Query", "Tagma, ms", "First call", *others]
        header += ["Ratio"] if self._warehouses else []
        lines = [header, ["---", *["--:"] * (len(header) - 1)]]
        ratios = []
        for query, best in self._results:
            cells = [best[TAGMA].ms, best[TAGMA].cold_ms, *(best[other].ms for other in others)]
            if self._warehouses:
                ratios.append(self._ratio(best))
                cells.append(ratios[-1])
            lines.append([query.title, *map(short, cells)])
        print("", *(f"| {' | '.join(line)} |" for line in lines), "", sep="\n")
        if ratios:
            what = f"{self._shop.name}: geometric mean of {len(ratios)} ratios"
            judged = (self._shop.people, self._shop.events) == FULL_SIZE
            judged = judged and len(ratios) == len(QUERIES)
            mean = statistics.geometric_mean(ratios)
            report(what, mean, "times", {}, at_least=MEAN_RATIO_MIN, judged=judged)
