"""The shop in related tables: its times beside those of the flat shop, and its memory."""

import http.client
import re
import statistics
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import orders_console as console
from orders_console import ShopServer
from orders_data import Related, Shop
from orders_measure import FULL_SIZE, QUERIES, Best, ShopQuery, ShopRun, selected_queries
from session import MIB, Session, report, times
from shop import short
from timing import TAGMA, Result
from usage import repeating

FLAT = "flat"
MEAN_RATIO_MAX = 1.5
# Memory is also measured with the same members, and the lines divided by this number.
FEWER_LINES = 4
MEMORY_CALLS = 3
SAMPLE_SECONDS = 0.002


def counted_customer(server: ShopServer, member: int) -> Result:
    """A customer's page without its uncounted lines, of which `Related` omits the removed ones."""
    page = console.customer(server, member)
    return lambda: [row for row in page() if row[0] != "line" or row[-1]]


def related_shop(session: Session, lines: int) -> Related:
    return Related(Path(session.data), session.people, lines, session.seed)


def shop_server(session: Session, name: str, shop: Shop) -> ShopServer:
    return ShopServer(name, Path(session.program), shop, session.memory)


def print_table(header: list[str], rows: dict[str, list[float]]) -> None:
    lines = [header, ["---", *["--:"] * (len(header) - 1)]]
    lines += [[title, *map(short, cells)] for title, cells in rows.items()]
    print("", *(f"| {' | '.join(line)} |" for line in lines), "", sep="\n")


def measure_times(session: Session) -> None:
    shop = related_shop(session, session.events)
    servers = [shop_server(session, TAGMA, shop), shop_server(session, FLAT, shop.flat)]
    RelatedRun(session, servers).measure(selected_queries(session))


class RelatedRun(ShopRun):
    """One binary with both forms of the shop, whose results must be equal."""

    queries = QUERIES | {"customer": replace(QUERIES["customer"], tagma=counted_customer)}

    def _ratio(self, best: Best) -> float:
        return best[TAGMA].ms / best[FLAT].ms

    def _report(self, query: ShopQuery, best: Best) -> None:
        self._results.append((query, best))
        report(f"related: {query.title}", self._ratio(best), "times the flat time", times(best))

    def _summarize(self) -> None:
        rows = {
            query.title: [best[TAGMA].ms, best[TAGMA].cold_ms, best[FLAT].ms, self._ratio(best)]
            for query, best in self._results
        }
        print_table(["Query", "Related, ms", "First call", "Flat, ms", "Ratio"], rows)
        if ratios := [self._ratio(best) for _, best in self._results]:
            what = f"related: geometric mean of {len(ratios)} ratios"
            judged = (self._shop.people, self._shop.events) == FULL_SIZE
            judged = judged and len(ratios) == len(QUERIES)
            mean = statistics.geometric_mean(ratios)
            report(what, mean, "times the flat time", {}, at_most=MEAN_RATIO_MAX, judged=judged)


def measure_memory(session: Session) -> None:
    """Reports by how much the memory of each query, except the export, grows with the lines."""
    fewer = related_shop(session, session.events // FEWER_LINES)
    shop = related_shop(session, session.events)
    shops = {
        f"{fewer.events:,} lines": fewer,
        f"{shop.events:,} lines": shop,
        f"{shop.events:,} flat lines": shop.flat,
    }
    servers = [shop_server(session, name, each) for name, each in shops.items()]
    for server in servers:
        server.shop.generate()
        server.prepare(console.TAGS, session.reload)
    rows = {}
    for query in (QUERIES[name] for name in selected_queries(session) if name != "export"):
        sizes = [query_bytes(server, query) for server in servers]
        growth = (sizes[1] - sizes[0]) / (shop.events - fewer.events)
        beside = {f"{name} MiB": size / MIB for name, size in zip(shops, sizes, strict=True)}
        report(f"related: memory of {query.title}", growth, "bytes per added line", beside)
        rows[query.title] = [*beside.values(), growth]
    print_table(["Query", *(f"{name}, MiB" for name in shops), "Bytes per added line"], rows)


def query_bytes(server: ShopServer, query: ShopQuery) -> int:
    """The peak of anonymous memory above that of the idle server, without the column cache.

    The server is started for this query, because an allocator reuses the memory of earlier ones.
    """
    members = server.shop.regulars()[:MEMORY_CALLS]
    with server.running():
        server.refresh()
        idle = server.memory_bytes("RssAnon") - column_cache_bytes(server)
        samples = []

        def sample() -> None:
            samples.append(server.memory_bytes("RssAnon"))

        with repeating(sample, SAMPLE_SECONDS):
            for member in members:
                query.tagma(server, member)
                sample()
        # The cache's metric is updated periodically.
        server.wait_until_idle()
        return max(max(samples) - column_cache_bytes(server) - idle, 0)


def column_cache_bytes(server: ShopServer) -> int:
    """The cache has a fixed limit, but grows with the lines until it reaches it."""
    with closing(http.client.HTTPConnection(server.metrics_address)) as connection:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    values = re.findall(r"^tagma_sql_column_cache_bytes\S* (\S+)$", text, re.MULTILINE)
    return round(sum(map(float, values)))
