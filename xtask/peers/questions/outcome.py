"""The times of each question, the peers' records for later runs, and the summary of a run."""

import hashlib
import json
import statistics
from dataclasses import asdict, dataclass, field
from pathlib import Path

from session import report
from shop import short
from timing import BASELINE, TAGMA, Rows, normalized

from .text import CLICKHOUSE, DUCKDB

MEAN_RATIO_MIN = 2
EXPORT_RATIO_MIN = 0.5
EXPORT = "export"


def as_text(rows: Rows) -> list[list[str]]:
    return [[normalized(cell) for cell in row] for row in rows]


@dataclass
class PeerRecord:
    """What the peers returned, and the time of each one's fastest variant."""

    ms: dict[str, float] = field(default_factory=dict)
    # The rows of each kind of result, such as a count and a tag's checksums.
    results: dict[str, list[list[str]]] = field(default_factory=dict)


class PeerRecords:
    """The records of a data set, by the peers' SQL, so that none outlives a change of it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        folder.mkdir(exist_ok=True)

    def _file(self, sql: str) -> Path:
        return self._folder / f"{hashlib.sha256(sql.encode()).hexdigest()[:20]}.json"

    def read(self, sql: str) -> PeerRecord:
        file = self._file(sql)
        return PeerRecord(**json.loads(file.read_text())) if file.exists() else PeerRecord()

    def write(self, sql: str, record: PeerRecord) -> None:
        self._file(sql).write_text(json.dumps(asdict(record)))


@dataclass(frozen=True)
class Outcome:
    name: str
    kind: str
    # For each binary, the time of each spelling.
    ms: dict[str, list[float]]
    first_call_ms: float
    peer_ms: dict[str, float]

    def mean_ms(self, binary: str = TAGMA) -> float:
        return statistics.geometric_mean(self.ms[binary])

    def ratio(self, binary: str = TAGMA) -> float:
        return min(self.peer_ms.values()) / self.mean_ms(binary)

    @property
    def spread(self) -> float:
        return max(self.ms[TAGMA]) / min(self.ms[TAGMA])

    def row(self) -> str:
        cells = [self.name, self.kind]
        cells += [" / ".join(map(short, times)) for times in self.ms.values()]
        cells.append(short(self.first_call_ms))
        if self.peer_ms:
            cells += [*(short(self.peer_ms[peer]) for peer in (CLICKHOUSE, DUCKDB))]
            cells.append(f"{self.ratio():.2f}")
        return f"| {' | '.join(cells)} |"


def print_header(*titles: str) -> None:
    print(f"\n| {' | '.join(titles)} |\n| --- |{' --: |' * (len(titles) - 1)}")


def print_question_header(binaries: list[str], is_recorded: bool) -> None:
    peers = [f"{peer}{', recorded' if is_recorded else ''}" for peer in (CLICKHOUSE, DUCKDB)]
    times = (f"{binary}, ms" for binary in binaries)
    print_header("Question", "Kind", *times, "First call", *peers, "Ratio")


def mean_ratio(outcomes: list[Outcome], binary: str = TAGMA) -> float:
    return statistics.geometric_mean(each.ratio(binary) for each in outcomes)


def summarize(outcomes: list[Outcome], is_recorded: bool, judged: bool) -> None:
    """Prints the means by kind as a Markdown table, and reports the figures that have targets."""
    unit = f"times the faster peer's {'recorded ' if is_recorded else ''}speed"
    questions = [each for each in outcomes if each.kind != EXPORT]
    groups = {each.kind: [one for one in questions if one.kind == each.kind] for each in questions}
    if questions:
        titles = ["Tagma, ms", "Under 1 s", "Ratio", "Above 1", "Worst"]
        print_header("Geometric means", "Questions", *titles)
        for kind, group in (groups | {"all": questions}).items():
            print(f"| {' | '.join([kind, *summary_cells(group)])} |")
        print()
    if compared := [each for each in questions if each.peer_ms]:
        beside = {"share above 1": sum(each.ratio() > 1 for each in compared) / len(compared)}
        if BASELINE in compared[0].ms:
            beside["mean of the baseline"] = mean_ratio(compared, BASELINE)
        what, mean = f"geometric mean of {len(compared)} ratios", mean_ratio(compared)
        report(what, mean, unit, beside, at_least=MEAN_RATIO_MIN, judged=judged)
    if respelled := [each for each in questions if len(each.ms[TAGMA]) > 1]:
        worst = max(respelled, key=lambda each: each.spread)
        what = f"worst spread among the spellings of {len(respelled)} questions ({worst.name})"
        beside = {"median": statistics.median(each.spread for each in respelled)}
        report(what, worst.spread, "times", beside)
    for export in (each for each in outcomes if each.kind == EXPORT and each.peer_ms):
        what, beside = "the next export, until results are current", {"ms": export.mean_ms()}
        report(what, export.ratio(), unit, beside, at_least=EXPORT_RATIO_MIN, judged=judged)


def summary_cells(group: list[Outcome]) -> list[str]:
    times = [each.mean_ms() for each in group]
    quick = sum(ms < 1_000 for ms in times) / len(times)
    cells = [str(len(group)), short(statistics.geometric_mean(times)), f"{quick:.0%}"]
    if compared := [each for each in group if each.peer_ms]:
        worst = min(compared, key=Outcome.ratio)
        ahead = sum(each.ratio() > 1 for each in compared) / len(compared)
        cells += [f"{mean_ratio(compared):.2f}", f"{ahead:.0%}"]
        cells.append(f"{worst.ratio():.2f} (question {worst.name})")
    return cells
