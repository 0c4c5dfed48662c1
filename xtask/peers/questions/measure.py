"""Asks the questions of a seed in every system, and then loads the next exports."""

import functools
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from random import Random

from orders_engines import LAYOUTS
from orders_sql import joined
from session import Session, heading
from timing import BASELINE, TAGMA, Call, Comparison, Contender, Result, race

from . import audiences, charts
from .exports import DATA_SEED, NIGHTS, Exports
from .grammar import KINDS, NumberedQuestion, numbered
from .imported import STORED_TAGS, ImportedServer
from .outcome import (
    EXPORT,
    Outcome,
    PeerRecord,
    PeerRecords,
    as_text,
    print_question_header,
    summarize,
)
from .question import Question, Read, Tag
from .tables import LAYOUT
from .text import CLICKHOUSE, DUCKDB, SPELLINGS, render
from .vocabulary import Draw
from .warehouses import PEERS, ImportedWarehouse

# Members and items. The targets are judged at this size, for this many questions.
FULL_SIZE = (2_000_000, 6_000_000)
QUESTIONS = 100
# The calls of one round, unless `--calls` is less.
CALLS_MAX = 5


def selected(session: Session) -> list[NumberedQuestion]:
    """`--only` names kinds among the first `--questions`, and further questions by number."""
    if unknown := [p for p in session.only if not p.isdigit() and p not in [*KINDS, EXPORT]]:
        raise SystemExit(f"--only accepts numbers, {', '.join(KINDS)} and {EXPORT}: {unknown}")
    first = (numbered(session.seed, n + 1) for n in range(session.questions or QUESTIONS))
    numbers = {each.number for each in first if session.selects(each.kind)}
    numbers |= {int(part) for part in session.only if part.isdigit()}
    return [numbered(session.seed, number) for number in sorted(numbers)]


def peer_texts(question: Question, peer: str) -> list[tuple[str, str]]:
    """Each different spelling for a peer, with that of the query for its table `scratch`."""
    scratch = question.scratch if isinstance(question, Tag) else ""
    targets = [(peer, number) for number in range(SPELLINGS)]
    return list(dict.fromkeys((render(question.peers, t), render(scratch, t)) for t in targets))


def peer_variants(question: Question, warehouse: ImportedWarehouse) -> dict[str, Call]:
    """A call for each spelling, sort order and setting, by its name."""

    def call(sql: str, scratch: str, settings: str, _: int) -> Result:
        if isinstance(question, Tag):
            return warehouse.store(sql, question.type, scratch, settings)
        result = warehouse.run(sql + settings)
        return lambda: question.finish(result())

    calls: dict[str, Call] = {}
    for number, texts in enumerate(peer_texts(question, warehouse.peer.name), 1):
        layouts = list(LAYOUTS) if any(LAYOUT in text for text in texts) else list(LAYOUTS)[:1]
        for layout in layouts:
            sql, scratch = (text.replace(LAYOUT, layout) for text in texts)
            for name, settings in warehouse.settings(layout).items():
                calls[f"{name}, spelling {number}"] = functools.partial(
                    call, sql, scratch, settings
                )
    return calls


def print_questions(session: Session) -> None:
    for each in selected(session):
        print(each)
        for peer in (DUCKDB, CLICKHOUSE) if not session.no_peers else ():
            for sql, scratch in peer_texts(each.question, peer):
                print(f"    {peer}: {scratch and f'WITH scratch AS ({scratch}) '}{sql}")


class RecordedComparison(Comparison):
    """Compares with a record's results of one kind, or adds the first result to the record."""

    def __init__(self, record: PeerRecord, kind: str) -> None:
        super().__init__()
        self._record = record
        self._kind = kind
        if kind in record.results:
            self.expect("the peers' record", 0, record.results[kind])

    def check(self, label: str, number: int, result: Result) -> None:
        rows = result()
        super().check(label, number, lambda: rows)
        if self._kind not in self._record.results:
            self._record.results[self._kind] = as_text(rows)


class Run:
    """The systems with the shop. Their kept data is only copied or read."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._exports = Exports(Path(session.data), session.people, session.events, DATA_SEED)
        self._exports.generate()
        self._copies = self._exports.folder / "copies"
        self._records = PeerRecords(self._exports.folder / "records")
        peers = [] if session.no_peers else PEERS
        self._peer_folders = {kind: kind.prepare(self._exports) for kind in peers}
        programs = {TAGMA: session.program, BASELINE: session.baseline}
        self._servers = [
            ImportedServer(name, Path(program), self._exports, session.memory)
            for name, program in programs.items()
            if program
        ]
        self._outcomes: list[Outcome] = []

    def measure(self) -> None:
        session, questions = self._session, selected(self._session)
        shutil.rmtree(self._copies, ignore_errors=True)
        for server in self._servers:
            seconds = server.prepare(STORED_TAGS, session.reload)["night 0"]
            print(f"  {server.name}: the first import took {seconds:.1f} s")
            server.folder = self._copy(server.folder, server.name)
        heading(f"seed {session.seed}: {session.people:,} members and {session.events:,} items")
        with ExitStack() as stack:
            for server in self._servers:
                stack.enter_context(server.running())
                print(f"  {server.name} is process {server.pid} at {server.address}")
            print_question_header([server.name for server in self._servers], session.no_peers)
            with self._open_peers(self._peer_folders) as peers:
                for each in questions:
                    self._add(
                        str(each.number), functools.partial(self._ask, each, peers), str(each)
                    )
            if session.selects(EXPORT):
                folders = {kind: self._copy(f, f.name) for kind, f in self._peer_folders.items()}
                with self._open_peers(folders) as peers:
                    self._add(EXPORT, functools.partial(self._load_exports, peers), "")
        is_complete = not session.only and not session.no_peers and len(questions) >= QUESTIONS
        judged = is_complete and (session.people, session.events) == FULL_SIZE
        summarize(self._outcomes, session.no_peers, judged)
        # After a failure, the copies stay with their logs.
        if not session.failures:
            shutil.rmtree(self._copies)

    def _copy(self, folder: Path, name: str) -> Path:
        copy = shutil.copytree(folder, self._copies / name, symlinks=True)
        # Otherwise the first commits would wait for the copy to reach the disk.
        os.sync()
        return copy

    @contextmanager
    def _open_peers(
        self, folders: dict[type[ImportedWarehouse], Path]
    ) -> Iterator[list[ImportedWarehouse]]:
        with ExitStack() as stack:
            yield [stack.enter_context(closing(k(self._exports, f))) for k, f in folders.items()]

    def _add(self, name: str, measure: Callable[[], Outcome], text: str) -> None:
        with self._session.part(name):
            outcome = measure()
            self._outcomes.append(outcome)
            print(outcome.row())
        if name in self._session.failures:
            print(text)

    def _record(self, key: str) -> PeerRecord:
        return self._records.read(key) if self._session.no_peers else PeerRecord()

    def _ask(self, asked: NumberedQuestion, peers: list[ImportedWarehouse]) -> Outcome:
        question, names = asked.question, [f"q{asked.number}{letter}" for letter in "abc"]
        texts = dict(zip(names, asked.spellings, strict=False))
        key = str([peer_texts(question, peer) for peer in (CLICKHOUSE, DUCKDB)])
        record = self._record(key)
        results = RecordedComparison(record, "result")
        checksums = RecordedComparison(record, "checksums")
        everyone = []
        for peer in peers:
            for variant, call in peer_variants(question, peer).items():
                everyone.append(Contender(peer.peer.name, variant, call))
                results.time(everyone[-1])
                if isinstance(question, Tag):
                    checksums.check(everyone[-1].label, 0, peer.checksums(question))
        ours: dict[str, list[Contender]] = {server.name: [] for server in self._servers}
        for server in self._servers:
            if isinstance(question, Tag):
                server.define(texts)
            server.refresh()
            for name, text in texts.items():
                call = functools.partial(call_tagma, question, server, name, text)
                # Each spelling is a system of its own, so that the race keeps the slow ones.
                contender = Contender(f"{server.name} {name}", "", call)
                results.time(contender)
                if isinstance(question, Tag):
                    checksums.check(contender.label, 0, server.checksums(name, question.type))
                ours[server.name].append(contender)
            everyone += ours[server.name]
        best = race(everyone, results, self._session.runs, min(self._session.calls, CALLS_MAX))
        if isinstance(question, Tag):
            for server in self._servers:
                for name in texts:
                    server.delete_tag(name)
        if peers:
            record.ms = {peer.peer.name: best[peer.peer.name].ms for peer in peers}
            self._records.write(key, record)
        times = {binary: [each.ms for each in spelled] for binary, spelled in ours.items()}
        return Outcome(str(asked.number), asked.kind, times, ours[TAGMA][0].cold_ms, record.ms)

    def _load_exports(self, peers: list[ImportedWarehouse]) -> Outcome:
        """Each round imports the next night, and reads a chart and an audience."""
        reads = after_export()
        key = str([peer_texts(read, DUCKDB) for read in reads])
        record = self._record(key)

        def read_tagma(server: ImportedServer) -> Result:
            server.refresh()
            return joined(*[read.send(server, render(read.tagma, (TAGMA, 0))) for read in reads])

        def read_peer(peer: ImportedWarehouse) -> Result:
            # Both read recent orders, for which the first variant is sorted by time.
            return joined(*[next(iter(peer_variants(read, peer).values()))(0) for read in reads])

        def in_tagma(server: ImportedServer, number: int) -> Result:
            server.night = NIGHTS + 1 + number
            server.load_export(server.night)
            return read_tagma(server)

        def in_peer(peer: ImportedWarehouse, number: int) -> Result:
            peer.load_export(NIGHTS + 1 + number, list(LAYOUTS))
            return read_peer(peer)

        servers = {server.name: server for server in self._servers}
        everyone = [Contender(p.peer.name, "", functools.partial(in_peer, p)) for p in peers]
        ours = [Contender(n, "", functools.partial(in_tagma, s)) for n, s in servers.items()]
        everyone += ours
        for server in self._servers:
            read_tagma(server)
        for peer in peers:
            read_peer(peer)
        for night in range(NIGHTS + 1, NIGHTS + 1 + self._session.runs):
            self._exports.directory(night)
            comparison = RecordedComparison(record, f"night {night}")
            for contender in everyone:
                contender.round_ms.append(comparison.time(contender))
                # Its flush and compaction must not slow down the next system.
                if contender.system in servers:
                    servers[contender.system].wait_until_flushed()
            everyone.reverse()
        if peers:
            record.ms = {each.system: each.ms for each in everyone if each.system not in servers}
            self._records.write(key, record)
        times = {each.system: [each.ms] for each in ours}
        return Outcome("next export", EXPORT, times, ours[0].cold_ms, record.ms)


def call_tagma(question: Question, server: ImportedServer, tag: str, text: str, _: int) -> Result:
    return server.store(tag) if isinstance(question, Tag) else question.send(server, text)


def after_export() -> list[Read]:
    draw = Draw(Random(0), is_sql=False)
    return [charts.overview(draw), audiences.count(audiences.recent_repeat_buyers(draw))]
