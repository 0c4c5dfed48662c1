"""Checks the generator: recomputes each shop's totals from its files and its owner's knowledge."""

import csv
import sys
import tempfile
from collections import defaultdict
from fractions import Fraction
from pathlib import Path

from expressions import evaluate
from history import Figures
from options import shop_parser
from table import loaded_name

from shop import Knowledge, Shop, generate

Rows = list[dict[str, str]]


def read(path: Path) -> Rows:
    with path.open(encoding="utf-8", newline="") as file:
        headers, *records = csv.reader(file)
    names = [loaded_name(header) for header in headers]
    assert len(set(names)) == len(names), f"{path.name} repeats a header"
    return [dict(zip(names, record, strict=True)) for record in records]


def numbers(expression: str | None, rows: Rows) -> list[Fraction]:
    values = evaluate(expression or "", rows)
    assert values is not None, f"cannot evaluate {expression}"
    return values


def counts(known: Knowledge, order: dict[str, str], has_refunds_file: bool) -> bool:
    if known.flag and (order[known.flag] == known.flag_true) != known.flag_counts:
        return False
    name = known.status_classes[order[known.status]] if known.status else "counted"
    return name == "counted" or (name == "refunded" and has_refunds_file)


def recompute(shop: Shop, files: Path) -> Figures:
    known = shop.knowledge
    tables = {path.stem: read(path) for path in files.iterdir()}
    assert len(tables) == len(shop.tables), "two files have the same name"
    links = {table.name: [table.name_of("order") or ""] for table in shop.tables}
    links[known.orders_table] = known.order_key

    def by_order(table: str | None) -> dict[tuple[str, ...], Rows]:
        groups = defaultdict(list)
        if table:
            for row in tables[table]:
                groups[tuple(row[name] for name in links[table])].append(row)
        return groups

    lines, refunds = by_order(known.lines_table), by_order(known.refund_table)
    has_refunds_file = known.refund_table not in (None, known.orders_table, known.lines_table)
    repeats = shop.layout.shape == "repeated_total"
    net, orders, buyers = Fraction(0), 0, set()
    for key, rows in by_order(known.orders_table).items():
        assert len({row[known.customer] for row in rows}) == 1, f"{key} has several customers"
        if not counts(known, rows[0], has_refunds_file):
            continue
        if known.total:
            amounts = numbers(known.total, rows[:1] if repeats else rows)
        else:
            amounts = numbers(known.line_amount, lines[key])
        net += sum(amounts)
        if known.refund:
            net -= sum(numbers(known.refund, refunds[key][:1] if repeats else refunds[key]))
        if max(amounts) > 0:
            orders += 1
            buyers.add(rows[0][known.customer])
    cents = net if known.cents else net * 100
    assert cents.denominator == 1, "the sales have a fraction of a cent"
    return Figures(int(cents), orders, len(buyers - {known.guest}))


def main() -> int:
    parser = shop_parser(__doc__)
    parser.add_argument("--out", type=Path, help="new directory in which to keep the shops")
    options = parser.parse_args()
    failures = 0
    for seed in options.seeds:
        shops = [generate(seed, style) for style in options.styles]
        columns = [[[one.meaning for one in t.columns] for t in shop.tables] for shop in shops]
        assert all(one == columns[0] for one in columns), f"the styles of seed {seed} differ"
        for shop in shops:
            with tempfile.TemporaryDirectory() as temporary:
                directory = (options.out or Path(temporary)) / f"{seed}-{shop.style}"
                found = recompute(shop, shop.write(directory))
            if not found == shop.truth == shops[0].truth:
                failures += 1
                print(f"seed {seed} {shop.style}: expected {shop.truth}; the files have {found}")
    print(f"{len(options.seeds) * len(options.styles)} shops, {failures} with other totals")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
