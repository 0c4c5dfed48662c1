"""One exported file: its columns, what they mean, and the choice of their headers."""

import csv
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Literal, TypeVar

from headers import FILE_NAMES, HEADERS
from layout import Layout, chance
from values import Language

T = TypeVar("T")

# The cells of each column, by its key in HEADERS.
Cells = dict[str, list[str]]
MONEY = {
    *("total", "subtotal", "shipping", "tax", "amount_off", "refund", "refund_amount", "spent"),
    *("price", "line_amount", "gross", "net", "cost", "order_cost", "list_price"),
    *("salary", "payable", "stock_value"),
}
# Two files usually, but not always, use the same header for these.
SHARED = {"order", "customer_number", "email", "phone", "account", "sku", "staff_id"}
OWN_KEYS = {"orders": "order", "members": "customer_number", "products": "sku"}
Case = Literal["title", "snake", "camel"]


def cells(rows: Iterable[T], columns: dict[str, Callable[[T], object]]) -> Cells:
    records = list(rows)
    return {meaning: [str(cell(row)) for row in records] for meaning, cell in columns.items()}


def loaded_name(header: str) -> str:
    """The name that Tagma gives a column or a table."""
    return re.sub(r"\W+", "_", header.lower()).strip("_")


@dataclass(frozen=True)
class Column:
    meaning: str  # A key of HEADERS.
    header: str
    values: list[str]

    @property
    def name(self) -> str:
        return loaded_name(self.header)


@dataclass(frozen=True)
class Table:
    role: str  # A key of FILE_NAMES.
    name: str
    columns: list[Column]

    def name_of(self, *meanings: str) -> str | None:
        """The loaded name of the column with the first of these meanings that the table has."""
        names = {column.meaning: column.name for column in self.columns}
        return next((names[meaning] for meaning in meanings if meaning in names), None)

    def rows(self) -> list[dict[str, str]]:
        names = [column.name for column in self.columns]
        records = zip(*(column.values for column in self.columns), strict=True)
        return [dict(zip(names, record, strict=True)) for record in records]

    def write(self, directory: Path) -> None:
        with (directory / f"{self.name}.csv").open("w", encoding="utf-8", newline="") as file:
            writer = csv.writer(file, lineterminator="\n")
            writer.writerow(column.header for column in self.columns)
            writer.writerows(row.values() for row in self.rows())


class Naming:
    """Chooses the file names and headers of one shop."""

    def __init__(self, rng: Random, layout: Layout, language: Language, anonymous: bool) -> None:
        self.rng = rng
        self.layout = layout
        self.chinese = language == "zh"
        self.anonymous = anonymous
        cases: list[Case] = ["title", "title", "snake", "snake", "camel"]
        self.case = rng.choice(cases)
        # A database dump calls each table's own key `id`.
        self.bare_ids = not self.chinese and self.case == "snake" and chance(rng, 35)
        self.shared: dict[str, str] = {}

    def spell(self, meaning: str, words: str) -> str:
        in_cents = meaning in MONEY and self.layout.amounts.unit == "cents_named"
        if self.chinese:
            return f"{words}(分)" if in_cents else words
        if self.case == "title":
            return f"{words} (cents)" if in_cents else words
        words = f"{words} Cents" if in_cents else words
        return words.lower().replace(" ", "_") if self.case == "snake" else words.replace(" ", "")

    def header(self, role: str, meaning: str, used: set[str]) -> str:
        if self.bare_ids and OWN_KEYS.get(role) == meaning and "id" not in used:
            return "id"
        words = HEADERS[meaning][self.chinese].split("|")
        amounts = self.layout.amounts
        adjusted = amounts.shipping or amounts.tax or amounts.discount != "none"
        if meaning == "total" and role == "orders" and not adjusted:
            words += HEADERS["only_amount"][self.chinese].split("|")
        synonyms = [self.spell(meaning, one) for one in words]
        free = [header for header in synonyms if loaded_name(header) not in used]
        if self.shared.get(meaning) in free and chance(self.rng, 85):
            return self.shared[meaning]
        header = self.rng.choice(free)
        if meaning in SHARED:
            self.shared.setdefault(meaning, header)
        return header

    def table(self, role: str, content: Cells) -> Table:
        name = self.rng.choice(FILE_NAMES[role][self.chinese].split("|"))
        columns: list[Column] = []
        for position, (meaning, values) in enumerate(content.items(), 1):
            header = self.header(role, meaning, {column.name for column in columns})
            columns.append(Column(meaning, f"c{position}" if self.anonymous else header, values))
        return Table(role, name, columns)
