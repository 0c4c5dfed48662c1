"""One run of the benchmark: its options, and the figures that it reports to `cargo xtask`."""

import fcntl
import functools
import io
import json
import signal
import sys
import time
import traceback
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from data import Dataset
from engines import ClickHouse, Peer
from queries import Query
from server import Server
from timing import BASELINE, TAGMA, Comparison, Contender, Result, race

MIB = 1024 * 1024
# A row is noticeably slower than with the baseline if it has less than this part of its speed.
BASELINE_SPEED_MIN = 0.85
# A query that seems slower gets this many times its rounds again, to tell that from noise.
EXTRA_ROUNDS = 4


@dataclass
class Session:
    """The fields up to `print_only` are those of `Plan` in `xtask/src/bench/peers.rs`."""

    data: str
    program: str
    baseline: str | None
    people: int
    events: int
    tag_people: int
    seed: int
    runs: int
    calls: int
    memory: str | None
    no_peers: bool
    reload: bool
    only: list[str]
    questions: int | None
    print_only: bool
    failures: list[str] = field(default_factory=list)
    # For each row that the baseline also ran: its cost, such as a time, and the baseline's.
    costs: dict[str, tuple[float, float]] = field(default_factory=dict)

    def selects(self, part: str, group: str = "") -> bool:
        return not self.only or part in self.only or group in self.only

    def dataset(
        self, people: int, events: int, is_wide: bool = False, kind: type[Dataset] = Dataset
    ) -> Dataset:
        dataset = kind(Path(self.data), people, events, self.seed, is_wide)
        dataset.generate()
        return dataset

    def servers(self, dataset: Dataset) -> list[Server]:
        """The measured binary, followed by the baseline if there is one."""
        programs = {TAGMA: self.program, BASELINE: self.baseline}
        return [
            Server(name, Path(program), dataset, self.memory)
            for name, program in programs.items()
            if program
        ]

    @contextmanager
    def part(self, name: str) -> Iterator[None]:
        """Records a failure, so that the remaining parts of a long run are still measured."""
        try:
            yield
        except Exception:
            traceback.print_exc()
            print(f"  FAILED: {name}")
            self.failures.append(name)

    def measure(
        self, query: Query, dataset: Dataset, servers: list[Server], peers: Sequence[Peer]
    ) -> dict[str, Contender]:
        """Times a first call and `runs` rounds. Returns the fastest variant of each system."""
        comparison = Comparison(query.varies)
        everyone = contenders(query, dataset, servers, peers)
        for contender in everyone:
            comparison.time(contender)
        best = race(everyone, comparison, self.runs, self.calls)
        if BASELINE in best and best[BASELINE].ms < BASELINE_SPEED_MIN * best[TAGMA].ms:
            race([best[TAGMA], best[BASELINE]], comparison, EXTRA_ROUNDS * self.runs, self.calls)
        self.record_costs(query.title, {name: each.ms for name, each in best.items()})
        if query.check:
            comparison = Comparison()
            for contender in contenders(query.check, dataset, servers, peers):
                comparison.time(contender)
        return best

    def record_costs(self, row: str, costs: dict[str, float]) -> None:
        """Keeps a row's costs by system, of which less is better, if the baseline has one."""
        if BASELINE in costs:
            self.costs[row] = (costs[TAGMA], costs[BASELINE])

    def judge_against_baseline(self) -> None:
        """Prints all recorded rows. At any scale, the slowest must keep `BASELINE_SPEED_MIN`."""
        speeds = {row: theirs / ours for row, (ours, theirs) in self.costs.items()}
        if not speeds:
            return
        print("\n| Row | This binary | Baseline | Speed | |\n| --- | --: | --: | --: | --- |")
        for row, (ours, theirs) in self.costs.items():
            verdict = "slower" if speeds[row] < BASELINE_SPEED_MIN else ""
            print(f"| {row} | {ours:,.2f} | {theirs:,.2f} | {speeds[row]:.2f} | {verdict} |")
        row = min(speeds, key=speeds.__getitem__)
        what, unit = f"slowest of {len(speeds)} rows ({row})", "times the baseline's speed"
        report(what, speeds[row], unit, speeds, at_least=BASELINE_SPEED_MIN)


@contextmanager
def open_session(session: Session | None = None) -> Iterator[Session]:
    """By default the run that the script's argument describes. Locks its data, and judges it."""
    session = session or Session(**json.loads(sys.argv[1]))
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    # Exiting by an exception stops the servers.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("interrupted"))
    with open(Path(session.data) / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(f"waiting for another run that uses {session.data}")
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield session
    session.judge_against_baseline()
    if session.failures:
        what = f"errors or different results ({', '.join(session.failures)})"
        report(what, len(session.failures), "parts", {}, at_most=0)


def contenders(
    query: Query, dataset: Dataset, servers: list[Server], peers: Sequence[Peer]
) -> list[Contender]:
    def person(number: int) -> int:
        return dataset.person(number if query.varies else 0)

    def call_tagma(server: Server, number: int) -> Result:
        return query.tagma(server.client, person(number))

    def call_peer(peer: Peer, sql: str, number: int) -> Result:
        run = peer.stream if query.streams else peer.execute
        statements = sql.replace("{person}", str(person(number))).split(";")
        results = [run(statement) for statement in statements]
        if sql.startswith("CREATE"):
            del results[0]
        return lambda: [row for result in results for row in result()]

    found = [Contender(each.name, "", functools.partial(call_tagma, each)) for each in servers]
    for peer in peers:
        variants = query.clickhouse if isinstance(peer, ClickHouse) else query.duckdb
        for variant, sql in variants.items():
            found.append(Contender(peer.name, variant, functools.partial(call_peer, peer, sql)))
    return found


def report(
    what: str,
    value: float,
    unit: str,
    beside: dict[str, float],
    *,
    at_least: float | None = None,
    at_most: float | None = None,
    judged: bool = True,
) -> None:
    """Prints a `Figure` of `xtask/src/bench/report.rs`. Only a `judged` target can fail the run."""
    bounds = {"at_least": at_least, "at_most": at_most}
    target = {kind: bound for kind, bound in bounds.items() if bound is not None}
    if target and not judged:
        beside = beside | {"target at full size": next(iter(target.values()))}
    figure = {"what": what, "value": value, "unit": unit, "beside": beside}
    print(json.dumps(figure | {"target": target} if target and judged else figure))


def times(best: dict[str, Contender]) -> dict[str, float]:
    """The times of all systems, as secondary figures."""
    figures = {}
    for contender in best.values():
        figures[f"{contender.label} ms"] = contender.ms
        figures[f"{contender.system} first call ms"] = contender.cold_ms
    if BASELINE in best:
        figures["times faster than the baseline"] = best[BASELINE].ms / best[TAGMA].ms
    return figures


def heading(text: str) -> None:
    print(f"\n==> {time.strftime('%T')} {text}")
