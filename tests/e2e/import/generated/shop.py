"""Generates a shop from a seed: its files, its true totals, and what its owner knows."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from random import Random

from history import Figures, draw_history, true_figures
from layout import Layout, chance, draw_layout
from other_files import other_files
from sales_files import sales_files
from table import Cells, Naming, Table
from values import Language, Values

STYLES = ("en", "zh", "anonymous")


@dataclass(frozen=True)
class Knowledge:
    """What the owner knows about the files. Columns have their loaded names."""

    orders_table: str
    lines_table: str | None  # The table with `line_amount`, which can be that of the orders.
    customer: str
    order_key: list[str]
    total: str | None  # The column with the order's total. Without it, the lines add up.
    line_amount: str | None  # An expression, in which an empty cell is 0.
    refund_table: str | None
    refund: str | None  # The column of `refund_table` with the refunded amount.
    negative_rows: bool
    cents: bool
    guest: str  # What the customer column has for a guest.
    status: str | None
    status_classes: dict[str, str]  # `counted`, `pending`, `cancelled` or `refunded` by status.
    flag: str | None
    flag_counts: bool  # Whether the rows that count are those with the flag.
    flag_true: str  # How the files write a flag that is set.


@dataclass(frozen=True)
class Shop:
    seed: int
    style: str
    layout: Layout
    tables: list[Table]  # The first one has the orders.
    truth: Figures
    knowledge: Knowledge

    def write(self, directory: Path) -> Path:
        """Writes `truth.json` and the directory to import, and returns the latter."""
        files = directory / "files"
        files.mkdir(parents=True)
        for table in self.tables:
            table.write(files)
        summary = {
            "features": self.layout.features(),
            "truth": asdict(self.truth),
            "knowledge": asdict(self.knowledge),
            "columns": {
                table.name: {column.name: column.meaning for column in table.columns}
                for table in self.tables
            },
        }
        text = json.dumps(summary, ensure_ascii=False, indent=2)
        (directory / "truth.json").write_text(text + "\n", encoding="utf-8")
        return files


def line_amount(layout: Layout, lines: Table) -> str:
    if net := lines.name_of("net", "line_amount"):
        return net
    gross = lines.name_of("gross") or f"{lines.name_of('price')} * {lines.name_of('quantity')}"
    if not layout.amounts.discount_on_lines:
        return gross
    discount = lines.name_of(f"{layout.amounts.discount}_off")
    return {
        "amount": f"{gross} - {discount}",
        "fraction": f"{gross} * (1 - {discount})",
        "percent": f"{gross} * (1 - {discount} * 0.01)",
        "multiplier": f"{gross} * {discount}",
    }[layout.amounts.discount]


def describe(layout: Layout, tables: list[Table], values: Values) -> Knowledge:
    orders = tables[0]
    lines = tables[1] if layout.shape == "related" else orders
    refunds = next((one for one in tables if one.name_of("refund", "refund_amount")), None)
    key = ["store", "time", "receipt"] if layout.numbering == "restarting" else ["order"]
    classes = {
        word: "counted" if state == "partly_refunded" else state
        for state, words in values.statuses.items()
        for word in words
    }
    return Knowledge(
        orders_table=orders.name,
        lines_table=lines.name if layout.amounts.lines else None,
        customer=str(orders.name_of(layout.identifier)),
        order_key=[str(orders.name_of(meaning)) for meaning in key],
        total=orders.name_of("total"),
        line_amount=line_amount(layout, lines) if layout.amounts.lines else None,
        refund_table=refunds.name if refunds else None,
        refund=refunds.name_of("refund", "refund_amount") if refunds else None,
        negative_rows=layout.returns == "negative_rows",
        cents=layout.amounts.cents,
        guest=values.guest(),
        status=orders.name_of("status"),
        status_classes=dict(classes) if layout.status != "none" else {},
        flag=orders.name_of(layout.flag) if layout.flag else None,
        flag_counts=layout.flag == "is_paid",
        flag_true=values.yes,
    )


def reorder(rng: Random, content: Cells) -> Cells:
    """Shuffles the columns of some files, so that a position does not reveal a meaning."""
    first, *others = content
    if chance(rng, 30):
        rng.shuffle(others)
    return {meaning: content[meaning] for meaning in (first, *others)}


def generate(seed: int, style: str) -> Shop:
    """The styles of a seed have the same orders and columns, and differ only in their words.

    An `anonymous` shop is the English one for an even seed and the Chinese one for an odd seed,
    with the headers c1, c2 and so on.
    """
    anonymous = style == "anonymous"
    language: Language = "zh" if style == "zh" or (anonymous and seed % 2) else "en"
    layout = draw_layout(Random(f"layout {seed}"))
    history = draw_history(Random(f"history {seed}"), layout)
    values = Values(Random(f"values {seed}"), layout, history, language)
    rng = Random(f"files {seed}")
    files = sales_files(rng, layout, history, values) | other_files(rng, layout, history, values)
    naming = Naming(Random(f"headers {seed}"), layout, language, anonymous)
    tables = [naming.table(role, reorder(rng, content)) for role, content in files.items()]
    truth = true_figures(layout, history)
    return Shop(seed, style, layout, tables, truth, describe(layout, tables, values))
