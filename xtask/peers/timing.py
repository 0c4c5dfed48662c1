"""Times one query on several systems in alternating rounds, and compares their results."""

import re
import statistics
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

Rows = Sequence[Sequence[object]]
# A complete response. Calling it converts it to rows, which is not timed.
Result = Callable[[], Rows]
# Runs a query. The argument is the number of the call, from 0.
Call = Callable[[int], Result]

TAGMA = "Tagma"
BASELINE = "baseline"
# A round repeats a query for this long.
ROUND_SECONDS = 0.25

DECIMAL = re.compile(r"-?\d+\.\d+")
TIMESTAMP = re.compile(r"(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(\.0+)?(Z|\+00:00)?")
SPELLINGS = {"True": "1", "true": "1", "False": "0", "false": "0", "None": ""}


def normalized(value: object) -> str:
    """The same text for the spellings of one value in different systems."""
    text = str(value)
    if DECIMAL.fullmatch(text):
        return text.rstrip("0").removesuffix(".")
    if match := TIMESTAMP.fullmatch(text):
        return f"{match[1]} {match[2]}"
    return SPELLINGS.get(text, text)


@dataclass
class Contender:
    """One way to run a query: a system, and for a peer its layout and settings."""

    system: str
    variant: str
    call: Call
    calls: int = 0
    cold_ms: float = 0.0
    round_ms: list[float] = field(default_factory=list)

    @property
    def ms(self) -> float:
        return statistics.median(self.round_ms)

    @property
    def label(self) -> str:
        return f"{self.system} ({self.variant})" if self.variant else self.system


class Comparison:
    """Checks that all results of a query are equal, in any order of their rows."""

    def __init__(self, varies: bool = False) -> None:
        # If the query varies, only calls with the same number have the same result.
        self._varies = varies
        self._first: dict[int, tuple[str, list[tuple[str, ...]]]] = {}

    def expect(self, label: str, number: int, rows: Rows) -> None:
        """Adds a result that was computed beforehand."""
        self.check(label, number, lambda: rows)

    def check(self, label: str, number: int, result: Result) -> None:
        rows = sorted(tuple(map(normalized, row)) for row in result())
        source, expected = self._first.setdefault(number if self._varies else 0, (label, rows))
        if rows != expected:
            missing, extra = set(expected) - set(rows), set(rows) - set(expected)
            raise RuntimeError(
                f"different results: {source} has {len(expected)} rows with {sorted(missing)[:5]}, "
                f"but {label} has {len(rows)} rows with {sorted(extra)[:5]}"
            )

    def time(self, contender: Contender) -> float:
        """Makes one call, checks its result, and returns its milliseconds."""
        started = time.perf_counter()
        result = contender.call(contender.calls)
        ms = (time.perf_counter() - started) * 1000
        self.check(contender.label, contender.calls, result)
        if contender.calls == 0:
            contender.cold_ms = ms
        contender.calls += 1
        return ms


def fastest(contenders: list[Contender]) -> dict[str, Contender]:
    """The fastest variant of each system."""
    best: dict[str, Contender] = {}
    for contender in contenders:
        if contender.ms <= best.get(contender.system, contender).ms:
            best[contender.system] = contender
    return best


def race(
    contenders: list[Contender], comparison: Comparison, rounds: int, calls: int
) -> dict[str, Contender]:
    """Runs rounds of at most `calls` calls, and returns the fastest variant of each system."""
    for _ in range(rounds):
        for contender in contenders:
            times = [comparison.time(contender)]
            while len(times) < calls and sum(times) < ROUND_SECONDS * 1000:
                times.append(comparison.time(contender))
            contender.round_ms.append(statistics.median(times))
        # A variant that takes twice as long as its system's best will not win later.
        best = fastest(contenders)
        contenders = [each for each in reversed(contenders) if each.ms <= 2 * best[each.system].ms]
    return fastest(contenders)
