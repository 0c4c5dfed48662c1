"""The generated data: Parquet files that DuckDB writes as a function of their size and a seed."""

import json
import shutil
import zlib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import duckdb

# The events cover 90 days from 2025-01-01 UTC.
START_SECONDS = 1_735_689_600
SPAN_SECONDS = 90 * 86_400

# Event types, with the cumulative percentage of the events.
EVENTS = {"view": 50, "search": 65, "cart": 83, "order": 93, "pay": 100}
PROJECTS = [f"project_{number:02}" for number in range(35)]
CATEGORIES = {
    "gender": ["f", "m"],
    "city": [f"city_{number:03}" for number in range(300)],
    "tier": ["basic", "bronze", "silver", "gold", "platinum"],
    "channel": ["ads", "app", "mail", "partner", "referral", "search", "social", "store"],
}


def quoted(values: list[str]) -> str:
    return ", ".join(f"'{value}'" for value in values)


def literal(path: Path) -> str:
    return "'" + str(path).replace("'", "''") + "'"


def uniform(bound: int, stream: str) -> str:
    """SQL for a random integer below `bound`, from the random key `k` of a row."""
    return f"(hash(xor(k, {zlib.crc32(stream.encode())}::UBIGINT)) % {bound})::BIGINT"


def skewed(bound: int, stream: str) -> str:
    return f"least({uniform(bound, stream)}, {uniform(bound, stream + '2')})"


def cents(number: str) -> str:
    return f"(({number})::DECIMAL(12, 0) * 0.01)::DECIMAL(12, 2)"


def sometimes(percent: int, stream: str, value: str) -> str:
    return f"CASE WHEN {uniform(100, stream + '?')} < {percent} THEN {value} END"


def category(name: str, index: Callable[[int, str], str]) -> str:
    return f"[{quoted(CATEGORIES[name])}][1 + {index(len(CATEGORIES[name]), name)}]"


# The 11 attributes of every data set, each of which is a tag.
ATTRIBUTES = {
    "vip": f"{uniform(100, 'vip')} < 10",
    "app": f"{uniform(100, 'app')} < 35",
    "churned": f"{uniform(100, 'churned')} < 2",
    "gender": sometimes(95, "gender", category("gender", uniform)),
    "city": sometimes(95, "city", category("city", skewed)),
    "tier": category("tier", skewed),
    "channel": category("channel", uniform),
    "age": sometimes(90, "age", f"16 + {uniform(30, 'age')} + {uniform(40, 'age2')}"),
    "orders": skewed(30, "orders"),
    "ltv": cents(f"{uniform(3_000, 'ltv')} * {uniform(3_000, 'ltv2')}"),
    "joined": f"DATE '2020-01-01' + {uniform(1_800, 'joined')}::INTEGER",
}


def further_attribute(number: int) -> str:
    """Attributes of six kinds; a third of them has a value for only 60% of the people."""
    name = f"attribute_{number}"
    kinds = [
        f"{uniform(100, name)} < 20",
        f"'value_' || {skewed(8, name)}",
        f"'value_' || {skewed(200, name)}",
        skewed(1_000, name),
        cents(skewed(1_000_000, name)),
        f"DATE '2020-01-01' + {uniform(1_800, name)}::INTEGER",
    ]
    value = kinds[number % len(kinds)]
    return sometimes(60, name, value) if number // len(kinds) % 3 == 0 else value


WIDE_ATTRIBUTES = ATTRIBUTES | {f"attribute_{n}": further_attribute(n) for n in range(11, 100)}


def kept(folder: Path, create: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Fills `folder` unless an earlier run finished doing so. Returns what `create` recorded."""
    record = folder / "complete.json"
    if not record.exists():
        print(f"  preparing {folder}")
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        record.write_text(json.dumps(create()))
    return dict(json.loads(record.read_text()))


@dataclass(frozen=True)
class Dataset:
    """The tables `customers` and, unless `events` is 0, `events`."""

    root: Path
    people: int
    events: int
    seed: int
    # With 100 attributes, and a project and an amount in every event.
    is_wide: bool = False

    @property
    def folder(self) -> Path:
        # The checksum keeps a changed generator from reusing old data.
        checksum = zlib.crc32(str(self.tables()).encode())
        name = "wide" if self.is_wide else "shop"
        return self.root / f"{name}-{self.people}-{self.events}-{checksum:08x}"

    def tables(self) -> dict[str, str]:
        tables = {"customers": self.customers(range(self.people))}
        return tables | {"events": self._events()} if self.events else tables

    def file(self, table: str) -> Path:
        return self.folder / "parquet" / f"{table}.parquet"

    def person(self, call: int) -> int:
        """The person whose profile is read by the call with this number."""
        return (call + 1) * 7_368_787 % self.people

    def generate(self) -> None:
        def write() -> dict[str, Any]:
            with duckdb.connect() as connection:
                for table, sql in self.tables().items():
                    connection.execute(f"COPY ({sql}) TO {literal(self.file(table))}")
            return {}

        kept(self.folder / "parquet", write)

    def _rows(self, end: int, table: str, start: int = 0) -> str:
        salt = zlib.crc32(f"{table}{self.seed}".encode()) << 30
        bounds = f"{start}, {end}" if start else end
        return f"(SELECT i, hash(i + {salt}) AS k FROM range({bounds}) AS numbers(i))"

    def customers(self, people: range) -> str:
        """The query that generates these people's rows."""
        attributes = WIDE_ATTRIBUTES if self.is_wide else ATTRIBUTES
        columns = ", ".join(f"{sql} AS {name}" for name, sql in attributes.items())
        rows = self._rows(people.stop, "customers", people.start)
        return f"SELECT printf('C%09d', i) AS crm_id, {columns} FROM {rows}"

    def _events(self) -> str:
        # The systems order simultaneous events differently, so no person has any: the events of
        # one second belong to people with different remainders modulo `stride`.
        stride = self.events // SPAN_SECONDS + 1
        groups = self.people // stride
        if groups == 0:
            raise SystemExit(f"{self.events} events need at least {stride} people; raise --people")
        # Squaring favors a few heavy users, and the prime scatters them over all people.
        rank = f"floor(pow({uniform(1 << 30, 'person')} / {1 << 30}, 2) * {groups})::BIGINT"
        person = f"{rank} * 15485863 % {groups} * {stride} + i % {stride}"
        second = f"{START_SECONDS} + i * {SPAN_SECONDS} // {self.events}"
        cases = " ".join(f"WHEN share < {bound} THEN '{name}'" for name, bound in EVENTS.items())
        amount = uniform(200_000, "amount")
        if self.is_wide:
            project = f"[{quoted(PROJECTS)}][1 + {uniform(len(PROJECTS), 'project')}]"
            rest = f"{project} AS project, {cents(amount)} AS amount"
        else:
            paid = f"CASE WHEN share >= {EVENTS['order']} THEN {amount} ELSE 0 END"
            rest = f"{cents(paid)} AS amount"
        return (
            f"SELECT printf('C%09d', {person}) AS crm_id, "
            f"make_timestamp(({second}) * 1000000) AS happened, CASE {cases} END AS event, {rest} "
            f"FROM (SELECT *, {uniform(100, 'event')} AS share "
            f"FROM {self._rows(self.events, 'events')})"
        )
