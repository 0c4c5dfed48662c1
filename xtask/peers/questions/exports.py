"""The shop's exported files: members, products, orders, and items that name only their order.

Times and amounts are as in `orders_data.py`. Night 0 exports everything. Each later night exports
the orders and items of 30 days, in which orders advance, are cancelled or are refunded.
"""

import zlib
from pathlib import Path
from typing import Any

import duckdb

from data import cents, kept, literal, quoted, skewed, sometimes, uniform
from orders_data import (
    CATEGORIES,
    DAY,
    EXPORT_DAYS,
    FIRST_DAY,
    HISTORY_DAYS,
    PRODUCTS,
    SKU,
    Shop,
    day_after,
    timestamp,
    updated_at,
)

# The exports that follow the first import, before any question.
NIGHTS = 2
TODAY = day_after(NIGHTS)
# The data is the same for all seeds of the questions, so that it is loaded only once.
DATA_SEED = 7
GUEST_PERCENT = 5

# The values of each text column, from the most frequent. That is also their sort order, except
# for statuses.
VALUES = {
    "gender": ["female", "male"],
    "city": [f"city_{number:03}" for number in range(300)],
    "level": ["basic", "bronze", "gold", "platinum"],
    "status": ["completed", "cancelled", "refunded", "shipped", "paid", "pending"],
    "store": [f"store_{number:02}" for number in range(40)],
    "channel": ["app", "marketplace", "retail", "web"],
    "payment_method": ["alipay", "card", "cash", "wechat"],
    "coupon": [f"SAVE{number:02}" for number in range(12)],
    "category": CATEGORIES,
    "brand": [f"brand_{number:03}" for number in range(200)],
}
COUNTED = ["completed", "paid", "shipped"]
PRICE = "(990 + product * 7919 % 200 * 100)"


def drawn(column: str) -> str:
    values = VALUES[column]
    return f"[{quoted(values)}][1 + {skewed(len(values), column)}]"


class Exports(Shop):
    """`events` is the number of items in the first two years, and half as many are orders."""

    def tables(self) -> dict[str, str]:
        return {"members": self._members(), "products": self._products(), **self.export(0)}

    def generate(self) -> None:
        for night in range(NIGHTS + 1):
            self.directory(night)

    def files(self, night: int) -> dict[str, Path]:
        return {file.stem: file for file in self.directory(night).iterdir()}

    def directory(self, night: int) -> Path:
        """The directory of a night's files, which are written on first use."""
        folder = self.folder / f"night-{night}"

        def write() -> dict[str, Any]:
            (folder / "export").mkdir()
            with duckdb.connect() as connection:
                connection.execute("SET enable_progress_bar = false")
                for table, sql in (self.export(night) if night else self.tables()).items():
                    file = folder / "export" / f"{table}.parquet"
                    connection.execute(f"COPY ({sql}) TO {literal(file)}")
            return {}

        kept(folder, write)
        return folder / "export"

    def _members(self) -> str:
        joined = f"DATE '2025-01-01' + {uniform(1_980, 'joined')}::INTEGER"
        born = f"DATE '1977-01-01' + ({uniform(6_500, 'born')} + {uniform(6_500, 'b2')})::INTEGER"
        return (
            "SELECT printf('C%09d', i) AS member_id, "
            f"{sometimes(95, 'gender', drawn('gender'))} AS gender, "
            f"{sometimes(95, 'city', drawn('city'))} AS city, {drawn('level')} AS level, "
            f"{sometimes(80, 'born', born)} AS birthday, {joined} AS joined_on, "
            f"{skewed(5_000, 'points')} AS points FROM {self._rows(self.people, 'members')}"
        )

    def _products(self) -> str:
        # The largest category has 22% of the products, and the smallest 2%.
        category = f"floor(pow(product * 37 % 101 / 101, 2) * {len(CATEGORIES)})::INTEGER"
        return (
            f"SELECT {SKU} AS sku, printf('Product %d', product) AS product_name, "
            f"printf('category_%02d', {category}) AS category, {drawn('brand')} AS brand, "
            f"{cents(PRICE)} AS list_price "
            f"FROM (SELECT i AS product, k FROM {self._rows(PRODUCTS, 'products')})"
        )

    def _orders(self, night: int) -> str:
        """The orders of a night's export, with the times of all their later changes."""
        count = max(self.events // 2, 1)
        start, span, now = FIRST_DAY * DAY, HISTORY_DAYS * DAY, day_after(night) * DAY
        since = now - EXPORT_DAYS * DAY if night else start
        first, end = ((time - start) * count // span for time in (since, now))
        # The heaviest buyers have 50 times the average number of orders, at any size. The prime
        # scatters them over all members.
        share = f"({uniform(1 << 30, 'buyer')} / {1 << 30})"
        rank = f"floor({share} * ({share} + 0.02) / 1.02 * {self.people})::BIGINT"
        buyer = sometimes(100 - GUEST_PERCENT, "buyer", f"{rank} * 15485863 % {self.people}")
        # Up to 63 million orders, no two have the same second, so "the latest" has one meaning.
        return (
            f"(SELECT * FROM (SELECT i AS n, {start} + i * {span} // {count} AS placed, "
            f"placed + {uniform(7_200, 'settled')} AS settled, "
            f"placed + {DAY} + {uniform(2 * DAY, 'shipped')} AS shipped, "
            f"shipped + {3 * DAY} + {uniform(5 * DAY, 'done')} AS done, "
            f"done + {uniform(15 * DAY, 'returned')} AS returned, "
            f"{uniform(100, 'fate')} AS fate, fate < 8 AS is_abandoned, fate >= 98 AS is_returned, "
            f"{buyer} AS buyer, {drawn('store')} AS store, {drawn('channel')} AS channel, "
            f"{drawn('payment_method')} AS payment_method, "
            f"{sometimes(15, 'coupon', drawn('coupon'))} AS coupon, "
            f"if(channel != 'retail' AND {uniform(4, 'shipping')} = 0, 600, 0) AS shipping, "
            f"[1, 1, 1, 1, 2, 2, 2, 3, 3, 4][1 + {uniform(10, 'items')}] AS items "
            f"FROM {self._rows(end + 1, 'orders', first)}) "
            f"WHERE placed >= {since} AND placed < {now})"
        )

    def _item(self, line: str) -> dict[str, str]:
        """The random values of the item with this number in the order `n`."""
        salt = zlib.crc32(f"items{self.seed}".encode()) << 30
        key = f"hash(n * 4 + {line} + {salt})"
        drawn_values = {
            "product": skewed(PRODUCTS, "product"),
            "quantity": f"(1 + {skewed(3, 'quantity')})",
            "is_claimed": f"({uniform(100, 'claim')} < 4)",
        }
        return {name: sql.replace("xor(k,", f"xor({key},") for name, sql in drawn_values.items()}

    def export(self, night: int) -> dict[str, str]:
        now = day_after(night) * DAY
        status = (
            f"CASE WHEN is_abandoned AND shipped < {now} THEN 'cancelled' "
            f"WHEN is_abandoned OR settled >= {now} THEN 'pending' "
            f"WHEN is_returned AND returned < {now} THEN 'refunded' "
            f"WHEN done < {now} THEN 'completed' WHEN shipped < {now} THEN 'shipped' "
            "ELSE 'paid' END"
        )
        amounts, claims = [], []
        for line in range(1, 5):
            item = self._item(str(line))
            price = PRICE.replace("product", item["product"])
            amounts.append(f"if(items >= {line}, {price} * {item['quantity']}, 0)")
            claims.append(f"(items >= {line} AND {item['is_claimed']})")
        version = updated_at(
            now,
            "placed",
            "if(is_abandoned, NULL, settled)",
            "shipped",
            "if(is_abandoned, NULL, done)",
            f"if(NOT is_abandoned AND (is_returned OR {' OR '.join(claims)}), returned, NULL)",
        )
        total = f"{' + '.join(amounts)} + shipping - if(coupon IS NULL, 0, 500)"
        item_columns = ", ".join(f"{sql} AS {name}" for name, sql in self._item("line").items())
        is_refunded = f"is_claimed AND NOT is_abandoned AND NOT is_returned AND returned < {now}"
        return {
            "orders": "SELECT printf('E%012d', n) AS order_id, "
            f"printf('C%09d', buyer) AS member_id, {timestamp('placed')} AS ordered_at, {version}, "
            f"{status} AS status, store, channel, payment_method, coupon, {cents(total)} AS total "
            f"FROM {self._orders(night)}",
            "order_items": "SELECT n * 4 + line AS order_item_id, "
            f"printf('E%012d', n) AS order_id, {SKU} AS sku, quantity, "
            f"{cents(PRICE)} AS unit_price, {cents(f'{PRICE} * quantity')} AS amount, "
            f"{cents(f'if({is_refunded}, {PRICE}, 0)')} AS refund_amount "
            f"FROM (SELECT *, {item_columns} "
            f"FROM (SELECT *, unnest(range(1, items + 1)) AS line FROM {self._orders(night)}))",
        }
