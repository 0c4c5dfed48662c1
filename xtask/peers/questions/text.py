"""Query text that has up to three equivalent spellings for each system.

A node of the grammar is a string in which `variants` has embedded the texts that differ. Nodes are
therefore combined by f-strings, and `render` chooses the same spelling throughout a question.
"""

import re
from collections.abc import Callable, Sequence

from engines import ClickHouse, DuckDb
from timing import TAGMA

CLICKHOUSE, DUCKDB = ClickHouse.name, DuckDb.name
SPELLINGS = 3
# A system, and the number of a spelling.
Target = tuple[str, int]
TARGETS = [(system, n) for system in (TAGMA, CLICKHOUSE, DUCKDB) for n in range(SPELLINGS)]
VARIANTS = re.compile("⟦([^⟧]*)⟧")

Spellings = str | Sequence[str]


def render(text: str, target: Target) -> str:
    return VARIANTS.sub(lambda found: found[1].split("¦")[TARGETS.index(target)], text)


def by_target(write: Callable[[Target], str]) -> str:
    return f"⟦{'¦'.join(render(write(target), target) for target in TARGETS)}⟧"


def variants(tagma: Spellings, peers: Spellings, clickhouse: Spellings | None = None) -> str:
    """ClickHouse has the text of `peers`, unless it has one of its own."""
    systems = {TAGMA: tagma, DUCKDB: peers, CLICKHOUSE: peers if clickhouse is None else clickhouse}

    def write(target: Target) -> str:
        system, number = target
        texts = systems[system]
        return texts if isinstance(texts, str) else texts[number % len(texts)]

    return by_target(write)


def by_peer(duckdb: Spellings, clickhouse: Spellings) -> str:
    return variants("", duckdb, clickhouse)


def spellings(text: str, system: str) -> list[str]:
    """The different texts for one system."""
    return list(dict.fromkeys(render(text, (system, n)) for n in range(SPELLINGS)))
