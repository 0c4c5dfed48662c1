"""The shop: members, products, and its order tables as they are exported on each night.

Times are seconds on the shop's wall clock since 1970, and amounts are cents. Night 0 exports two
years. Each later night exports 30 days, in which orders advance, are refunded or change owners.
"""

import datetime
import zlib
from pathlib import Path
from typing import Any, ClassVar

import duckdb

from data import Dataset, cents, kept, literal, skewed, sometimes, uniform

ZONE = "Asia/Shanghai"
ZONE_OFFSET_SECONDS = 8 * 3_600
DAY = 86_400
EPOCH = datetime.date(1970, 1, 1)
# In the future, since a run for a past day does not set the clock of a live tag. The last night
# must be before 2038, where the 32-bit times of the peers end.
FIRST_DAY = (datetime.date(2030, 6, 11) - EPOCH).days
HISTORY_DAYS = 730
EXPORT_DAYS = 30
# The exports that follow the first load, before any query.
NIGHTS = 7

PRODUCTS = 5_000
CATEGORIES = [f"category_{number:02}" for number in range(20)]
STATUSES = [
    *["unpaid", "paid", "shipped", "done", "closed", "refunded"],
    *["sold", "void"],
    *["requested", "repaid", "rejected"],
]

COMMON_DOCUMENTS = """
{table: products, kind: reference, key: [sku], columns: {sku: text, category: text}}
---
table: order_lines
kind: keyed
key: [order_no, line]
key_scope: table
version: updated_at
time: placed_at
identifiers: {crm_id: crm_id}
columns: {order_no: text, line: int, placed_at: timestamp, updated_at: timestamp, status: text,
  sku: text, quantity: int, paid: 'decimal(12,2)'%s}
"""

ONE_SOURCE_DOCUMENTS = """
business_event: purchase
kind: purchase
sources:
  - table: order_lines
    occurrence: order_no
    amount: paid
    status: {value: status, counted: [paid, shipped, done], pending: [unpaid],
      cancelled: [closed], refunded: [refunded]}
    refunds: {column: returned}
    lookups: [{table: products, on: {sku: sku}}]
    properties: {sku: sku, category: products.category}
"""

RELATED_DOCUMENTS = """
{table: products, kind: reference, key: [sku], columns: {sku: text, category: text}}
---
table: orders
kind: keyed
key: [order_no]
key_scope: table
version: updated_at
time: placed_at
identifiers: {crm_id: crm_id}
columns: {order_no: text, placed_at: timestamp, updated_at: timestamp, status: text}
---
table: order_items
key: [order_no, line]
version: updated_at
parent: {table: orders, on: {order_no: order_no}}
columns: {order_no: text, line: int, updated_at: timestamp, is_removed: bool, sku: text,
  quantity: int, paid: 'decimal(12,2)', returned: 'decimal(12,2)'}
---
business_event: purchase
kind: purchase
sources:
  - table: orders
    occurrence: order_no
    status: {value: status, counted: [paid, shipped, done], pending: [unpaid],
      cancelled: [closed], refunded: [refunded]}
    lines:
      table: order_items
      where: NOT is_removed
      amount: paid
      refund: returned
      lookups: [{table: products, on: {sku: sku}}]
      properties: {sku: sku, category: products.category}
"""

TWO_SOURCES_DOCUMENTS = """
table: refunds
kind: keyed
key: [refund_no]
key_scope: table
version: updated_at
time: requested_at
identifiers: {crm_id: crm_id}
columns: {refund_no: text, order_no: text, requested_at: timestamp, updated_at: timestamp,
  status: text, sku: text, total: 'decimal(12,2)'}
---
table: receipts
kind: keyed
key: [receipt_no, line]
key_scope: table
version: updated_at
time: sold_at
identifiers: {crm_id: crm_id}
columns: {receipt_no: text, line: int, sold_at: timestamp, updated_at: timestamp, status: text,
  item: text, quantity: int, price: 'decimal(12,2)'}
---
business_event: purchase
kind: purchase
sources:
  - table: order_lines
    occurrence: order_no
    amount: paid
    status: {value: status, counted: [paid, shipped, done], pending: [unpaid],
      cancelled: [closed], refunded: [refunded]}
    lookups: [{table: products, on: {sku: sku}}]
    properties: {sku: sku, category: products.category}
    refunds:
      table: refunds
      occurrence: order_no
      amount: total
      status: {value: status, counted: [repaid], pending: [requested], cancelled: [rejected]}
      lookups: [{table: products, on: {sku: sku}}]
      properties: {sku: sku, category: products.category}
  - table: receipts
    occurrence: receipt_no
    amount: price * quantity
    status: {value: status, counted: [sold], cancelled: [void]}
    lookups: [{table: products, on: {item: sku}}]
    properties: {sku: item, category: products.category}
"""

SKU = "printf('P%04d', product)"
# A number that differs between members, by which checksums notice a value under the wrong one.
WEIGHT = "({} % 997 + 1)"


def day_after(night: int) -> int:
    """The day, counted from 1970, at whose start this night's export is taken."""
    return FIRST_DAY + HISTORY_DAYS + night


def timestamp(seconds: str) -> str:
    return f"make_timestamp(({seconds}) * 1000000)"


def updated_at(now: int, created: str, *changes: str) -> str:
    past = ", ".join(f"CASE WHEN {change} < {now} THEN {change} END" for change in changes)
    return f"{timestamp(f'greatest({created}, {past})')} AS updated_at"


class Shop(Dataset):
    """`events` is the number of lines in the first two years."""

    name: ClassVar[str]
    documents: ClassVar[str]
    # The statuses of the lines that are part of the totals.
    counted: ClassVar[list[str]]
    has_refund_lines: ClassVar[bool]

    def export(self, night: int) -> dict[str, str]:
        """The query that generates each table's export."""
        raise NotImplementedError

    def tables(self) -> dict[str, str]:
        weight = WEIGHT.format("crm_id[2:]::INTEGER")
        # The largest category has 22% of the products, and the smallest 2%.
        category = f"floor(pow(product * 37 % 101 / 101, 2) * {len(CATEGORIES)})::INTEGER"
        tables = {
            "customers": f"SELECT *, {weight} AS weight "
            f"FROM ({self.customers(range(self.people))})",
            # One product in 250 is missing from the catalogue.
            "products": f"SELECT {SKU} AS sku, printf('category_%02d', {category}) AS category "
            f"FROM range({PRODUCTS}) AS numbers(product) WHERE product % 250 != 249",
        }
        for night in range(NIGHTS + 1):
            tables |= {f"{table}-{night}": sql for table, sql in self.export(night).items()}
        return tables

    def files(self, night: int) -> dict[str, Path]:
        """A night's file of each table. Those after `NIGHTS` are written on first use."""
        if night <= NIGHTS:
            return {table: self.file(f"{table}-{night}") for table in self.export(night)}
        folder = self.folder / f"night-{night}"
        files = {table: folder / f"{table}.parquet" for table in self.export(night)}

        def write() -> dict[str, Any]:
            with duckdb.connect() as connection:
                for table, sql in self.export(night).items():
                    connection.execute(f"COPY ({sql}) TO {literal(files[table])}")
            return {}

        kept(folder, write)
        return files

    def regulars(self) -> list[int]:
        """Up to 1,000 members with several orders, which fit on one page of their timeline."""

        def choose() -> dict[str, Any]:
            files = " UNION ALL ".join(
                f"SELECT crm_id FROM {literal(file)}" for file in self.files(0).values()
            )
            sql = (
                f"SELECT crm_id[2:]::INTEGER FROM ({files}) GROUP BY crm_id "
                "HAVING count(*) <= 30 ORDER BY count(*) < 8, hash(crm_id) LIMIT 1000"
            )
            with duckdb.connect() as connection:
                return {"members": [row[0] for row in connection.execute(sql).fetchall()]}

        return list(kept(self.folder / "regulars", choose)["members"])

    def _member(self, stream: str) -> str:
        # The heaviest buyers have 50 times the average number of orders, at any size. The prime
        # scatters them over all members.
        share = f"{uniform(1 << 30, stream)} / {1 << 30}"
        rank = f"floor(({share}) * ({share} + 0.02) / 1.02 * {self.people})::BIGINT"
        return f"{rank} * 15485863 % {self.people}"

    def _lines(self, night: int, days: int) -> str:
        """The lines of the last `days` days, or of all on night 0, with all their later changes.

        The last change of a line comes less than `EXPORT_DAYS` days after it was placed.
        """
        orders = max(self.events * 2 // 5, 1)
        start, span, now = FIRST_DAY * DAY, HISTORY_DAYS * DAY, day_after(night) * DAY
        since = now - days * DAY if night else start
        # Every ten lines are four orders, of one to four lines.
        first, end = (((time - start) * orders // span // 4) * 10 for time in (since, now))
        salt = zlib.crc32(f"orders{self.seed}".encode()) << 30
        numbered = (
            "SELECT i, k AS line_key, i // 10 * 4 + [0, 1, 1, 2, 2, 2, 3, 3, 3, 3][1 + i % 10] AS n"
            ", [1, 1, 2, 1, 2, 3, 1, 2, 3, 4][1 + i % 10] AS line "
            f"FROM {self._rows(end + 10, 'lines', first)}"
        )
        moves = f"CASE WHEN {uniform(500, 'moves')} = 0 THEN {uniform(20 * DAY, 'moved')} END"
        of_orders = (
            f"SELECT * EXCLUDE k, {start} + n * {span} // {orders} AS placed, "
            f"placed + {uniform(7_200, 'settled')} AS settled, "
            f"placed + {DAY} + {uniform(2 * DAY, 'shipped')} AS shipped, "
            f"shipped + {3 * DAY} + {uniform(5 * DAY, 'done')} AS done, "
            f"placed + {moves} AS moved, {uniform(100, 'abandoned')} < 8 AS is_abandoned, "
            f"{uniform(100, 'store')} < 30 AS in_store, "
            f"{self._member('buyer')} AS buyer, {self._member('owner')} AS owner "
            f"FROM (SELECT *, hash(n + {salt}) AS k FROM ({numbered}))"
        )
        claim = sometimes(6, "claim", f"done + {uniform(15 * DAY, 'claimed')}")
        return (
            f"(SELECT *, printf('C%09d', if(moved < {now}, owner, buyer)) AS crm_id, "
            f"{skewed(PRODUCTS, 'product')} AS product, 1 + {skewed(3, 'quantity')} AS quantity, "
            "990 + product * 7919 % 200 * 100 AS price, "
            f"is_abandoned OR {uniform(100, 'closed')} < 3 AS is_closed, "
            f"CASE WHEN NOT is_closed THEN {claim} END AS claimed, "
            f"claimed + {DAY} AS decided, {uniform(10, 'granted')} < 9 AS is_granted, "
            f"{uniform(2, 'whole')} = 0 AS is_whole, "
            "price * quantity // if(is_whole, 1, 3) AS refund "
            f"FROM (SELECT *, line_key AS k FROM ({of_orders})) "
            f"WHERE placed >= {since} AND placed < {now})"
        )

    def _order_lines(self, night: int, more_columns: str = "") -> str:
        now = day_after(night) * DAY
        status = (
            f"CASE WHEN is_closed AND shipped < {now} THEN 'closed' "
            f"WHEN is_abandoned OR settled >= {now} THEN 'unpaid' "
            f"WHEN is_granted AND is_whole AND decided < {now} THEN 'refunded' "
            f"WHEN done < {now} THEN 'done' WHEN shipped < {now} THEN 'shipped' ELSE 'paid' END"
        )
        version = updated_at(
            now,
            "placed",
            "if(is_abandoned, NULL, settled)",
            "shipped",
            "if(is_closed, NULL, done)",
            "if(is_granted, decided, NULL)",
            "moved",
        )
        return (
            f"SELECT crm_id, printf('E%012d', n) AS order_no, line, "
            f"{timestamp('placed')} AS placed_at, {version}, {status} AS status, {SKU} AS sku, "
            f"quantity, {cents('price * quantity')} AS paid{more_columns} "
            f"FROM {self._lines(night, EXPORT_DAYS)}"
        )


class OneSource(Shop):
    """One table of order lines, with a column for refunds."""

    name = "one-source"
    documents = COMMON_DOCUMENTS % ", returned: 'decimal(12,2)'" + "---" + ONE_SOURCE_DOCUMENTS
    counted: ClassVar[list[str]] = ["paid", "shipped", "done"]
    has_refund_lines = False

    def export(self, night: int) -> dict[str, str]:
        returned = f"if(is_granted AND decided < {day_after(night) * DAY}, refund, 0)"
        return {"order_lines": self._order_lines(night, f", {cents(returned)} AS returned")}


class Related(Shop):
    """The lines of `OneSource`, as orders and items that name only their order.

    There, a single line can be closed or refunded. Here, such an item is marked as removed, and an
    order is closed or refunded only if all its lines are.
    """

    name = "related"
    documents = RELATED_DOCUMENTS
    counted = OneSource.counted
    has_refund_lines = False

    @property
    def flat(self) -> OneSource:
        return OneSource(self.root, self.people, self.events, self.seed)

    def export(self, night: int) -> dict[str, str]:
        lines = f"({self.flat.export(night)['order_lines']})"
        has_ended = "status IN ('closed', 'refunded')"
        # The lines of an order that have not ended share their status.
        orders = (
            "SELECT crm_id, order_no, placed_at, max(updated_at) AS updated_at, "
            f"coalesce(min(status) FILTER (WHERE NOT {has_ended}), min(status)) AS status "
            f"FROM {lines} GROUP BY ALL"
        )
        return {
            "orders": f"{orders} ORDER BY order_no",
            # An item does not change while its order advances.
            "order_items": "SELECT order_no, line, "
            f"if(l.{has_ended} OR returned > 0, o.updated_at, o.placed_at) AS updated_at, "
            "l.status != o.status AS is_removed, sku, quantity, paid, returned "
            f"FROM {lines} AS l JOIN ({orders}) AS o USING (order_no) ORDER BY order_no, line",
        }

    def regulars(self) -> list[int]:
        self.flat.generate()
        return self.flat.regulars()


class TwoSources(Shop):
    """Online orders with a table of refunds, and the receipts of stores."""

    name = "two-sources"
    documents = COMMON_DOCUMENTS % "" + "---" + TWO_SOURCES_DOCUMENTS
    # A refunded line counts here, because its refund offsets it.
    counted: ClassVar[list[str]] = ["paid", "shipped", "done", "refunded", "sold", "repaid"]
    has_refund_lines = True

    def export(self, night: int) -> dict[str, str]:
        now = day_after(night) * DAY
        since = now - EXPORT_DAYS * DAY if night else 0
        return {
            "order_lines": f"{self._order_lines(night)} WHERE NOT in_store",
            "refunds": "SELECT crm_id, printf('R%012d', i) AS refund_no, "
            f"printf('E%012d', n) AS order_no, {timestamp('claimed')} AS requested_at, "
            f"{updated_at(now, 'claimed', 'decided', 'moved')}, "
            f"CASE WHEN decided >= {now} THEN 'requested' WHEN is_granted THEN 'repaid' "
            f"ELSE 'rejected' END AS status, {SKU} AS sku, {cents('refund')} AS total "
            f"FROM {self._lines(night, 2 * EXPORT_DAYS)} "
            f"WHERE NOT in_store AND claimed >= {since} AND claimed < {now}",
            "receipts": "SELECT crm_id, printf('T%012d', n) AS receipt_no, line, "
            f"{timestamp('placed')} AS sold_at, "
            f"{updated_at(now, 'placed', 'if(is_closed, shipped, NULL)', 'moved')}, "
            f"if(is_closed AND shipped < {now}, 'void', 'sold') AS status, {SKU} AS item, "
            f"quantity, {cents('price')} AS price "
            f"FROM {self._lines(night, EXPORT_DAYS)} WHERE in_store",
        }


SHOPS: list[type[Shop]] = [OneSource, TwoSources]
