"""The imported shop in ClickHouse and DuckDB, laid out as in `orders_engines.py`.

Each peer has the orders, and the items with the columns of their order and product, both in two
sort orders, and a wide table of members with their tags. Keys, times and amounts are integers, and
texts are enums. A missing text is '', a missing tag 0, and a guest is the member -1.
"""

from pathlib import Path
from typing import Any

from data import quoted
from orders_data import DAY, Shop
from orders_engines import (
    LAYOUTS,
    ClickHouseWarehouse,
    DuckDbWarehouse,
    Warehouse,
    exported,
    number,
)
from timing import Result

from .exports import NIGHTS, VALUES
from .question import Tag, Type
from .tables import IS_COUNTED, ORDER_PROPERTIES, TAGS

# Keeps the products of a checksum within 64 bits.
MODULUS = 1_000_003
DUCKDB_MACROS = {
    "toInt16(an_enum)": "enum_code(an_enum) + 1",
    "toDate(day)": "DATE '1970-01-01' + day::INTEGER",
    "toYear(date)": "year(date)",
    "toMonth(date)": "month(date)",
    "toYYYYMM(date)": "year(date) * 100 + month(date)",
    "arrayJoin(elements)": "unnest(elements)",
}


def enums(*names: str) -> str:
    return ", ".join(f"{name} Enum({quoted(['', *VALUES[name]])})" for name in names)


def or_empty(*names: str) -> str:
    return ", ".join(f"coalesce({name}, '')" for name in names)


def hundredths(amount: str) -> str:
    return f"toInt32({amount} * 100)"


OF_ORDER = f"order_id INTEGER, member INTEGER, ts INTEGER, {enums('status', *ORDER_PROPERTIES)}"
TABLES = {
    "orders": f"{OF_ORDER}, amount INTEGER, refund INTEGER, version INTEGER",
    "lines": f"{OF_ORDER}, order_amount INTEGER, sku SMALLINT, {enums('category', 'brand')}, "
    "quantity TINYINT, unit_price INTEGER, amount INTEGER, refund INTEGER",
}
MEMBERS = (
    f"member INTEGER, {enums(*TAGS)}, birthday SMALLINT, joined_on SMALLINT, points SMALLINT, "
    "spent INTEGER, order_count SMALLINT, last_order SMALLINT"
)


class ImportedWarehouse(Warehouse):
    """One peer with the files of `Exports`."""

    def _load(self) -> dict[str, Any]:
        files = self.shop.files(0)
        self._create("products", f"sku SMALLINT, {enums('category', 'brand')}", "sku")
        self.run(
            f"INSERT INTO products SELECT {number('sku')}, category, brand "
            f"FROM {self._file(files['products'])}"
        )
        for table, columns in TABLES.items():
            self._create(f"{table}_loaded", columns, "ts")
        self.run(f"INSERT INTO orders_loaded {self._orders(0)}")
        self.run(f"INSERT INTO lines_loaded {self._lines(0, 'orders_loaded')}")
        for night in range(1, NIGHTS + 1):
            self.load_export(night, ["loaded"])
        self._load_members(self._file(files["members"]))
        for table, columns in TABLES.items():
            for layout, order in LAYOUTS.items():
                self._create(f"{table}_{layout}", columns, order)
                self._copy_sorted(f"{table}_loaded", f"{table}_{layout}", order)
            self.run(f"DROP TABLE {table}_loaded")
        self.close()
        return {}

    def _items(self, night: int) -> str:
        return (
            f"(SELECT {number('order_id')} AS of_order, {number('sku')} AS product, quantity, "
            f"{hundredths('unit_price')} AS price, {hundredths('amount')} AS paid, "
            f"{hundredths('refund_amount')} AS repaid "
            f"FROM {self._file(self.shop.files(night)['order_items'])})"
        )

    def _orders(self, night: int) -> str:
        refunds = (
            f"SELECT of_order, sum(repaid) AS refunded FROM {self._items(night)} AS i "
            "WHERE repaid > 0 GROUP BY of_order"
        )
        return (
            f"SELECT {number('order_id')}, coalesce({number('member_id')}, -1), "
            f"toUnixTimestamp(ordered_at), {or_empty('status', *ORDER_PROPERTIES)}, "
            f"{hundredths('total')}, coalesce(refunded, 0), toUnixTimestamp(updated_at) "
            f"FROM {self._file(self.shop.files(night)['orders'])} AS o "
            f"LEFT JOIN ({refunds}) AS r ON {number('order_id')} = of_order"
        )

    def _lines(self, night: int, orders: str) -> str:
        return (
            f"SELECT order_id, member, ts, status, {', '.join(ORDER_PROPERTIES)}, amount, product, "
            f"category, brand, quantity, price, paid, repaid FROM {self._items(night)} AS i "
            f"JOIN {orders} AS o ON of_order = order_id JOIN products AS p ON product = p.sku"
        )

    def _load_members(self, file: str) -> None:
        def day(date: str) -> str:
            return f"coalesce(date_diff('day', DATE '1970-01-01', {date}), 0)"

        buyers = (
            f"SELECT member, sum(amount - refund) AS net, count(*) AS n, intDiv(max(ts), {DAY}) "
            f"AS latest FROM orders_loaded WHERE {IS_COUNTED} GROUP BY member"
        )
        for table in ("members_loaded", "members"):
            self._create(table, MEMBERS, "member")
        self.run(
            f"INSERT INTO members_loaded SELECT {number('member_id')}, {or_empty(*TAGS)}, "
            f"{day('birthday')}, {day('joined_on')}, points, coalesce(net, 0), coalesce(n, 0), "
            f"coalesce(latest, 0) FROM {file} AS m "
            f"LEFT JOIN ({buyers}) AS b ON {number('member_id')} = b.member"
        )
        self._copy_sorted("members_loaded", "members", "member")
        self.run("DROP TABLE members_loaded")

    def load_export(self, night: int, layouts: list[str]) -> None:
        """Replaces the orders that have a new version, and their lines."""
        version = "toInt64(order_id) * 4294967296 + version"
        known = f"SELECT {version} FROM orders_{layouts[0]} WHERE {exported(night)}"
        for table in TABLES:
            self.run(self.scratch(f"new_{table}", f"SELECT * FROM {table}_{layouts[0]} LIMIT 0"))
        self.run(self.scratch("staged", "SELECT * FROM new_orders"))
        self.run(f"INSERT INTO staged {self._orders(night)}")
        self.run(f"INSERT INTO new_orders SELECT * FROM staged WHERE {version} NOT IN ({known})")
        self.run(f"INSERT INTO new_lines {self._lines(night, 'new_orders')}")
        is_replaced = f"{exported(night)} AND order_id IN (SELECT order_id FROM new_orders)"
        for table in TABLES:
            for layout in layouts:
                self.run(f"DELETE FROM {table}_{layout} WHERE {is_replaced}")
                self.run(f"INSERT INTO {table}_{layout} SELECT * FROM new_{table}")

    def store(self, values: str, kind: Type, scratch: str, settings: str) -> Result:
        """Stores a tag, and counts its members."""
        if scratch:
            self.run(self.scratch("scratch", scratch + settings))
        value = "value" if kind in (Type.TEXT, Type.SET, Type.BOOL) else "toInt32(value)"
        self.run(self.stored("tag", f"SELECT member, {value} AS stored FROM ({values}){settings}"))
        return self.run(f"SELECT count(*) FROM {self.computed}tag")

    def checksums(self, tag: Tag) -> Result:
        """The rows of `ImportedServer.checksums`, for the tag that was stored last."""
        value = "arrayJoin(stored)" if tag.type is Type.SET else "stored"
        rows = (
            f"(SELECT {value} AS value, toInt64(points) + 1 AS weight "
            f"FROM {self.computed}tag AS t JOIN members USING (member))"
        )
        if tag.type in (Type.TEXT, Type.SET, Type.BOOL):
            return self.run(f"SELECT value, count(*), sum(weight) FROM {rows} GROUP BY value")
        return self.run(
            f"SELECT count(*), coalesce(sum(value % {MODULUS} * weight), 0) FROM {rows}"
        )


class ImportedClickHouse(ImportedWarehouse, ClickHouseWarehouse):
    pass


class ImportedDuckDb(ImportedWarehouse, DuckDbWarehouse):
    def __init__(self, shop: Shop, folder: Path) -> None:
        super().__init__(shop, folder)
        for call, body in DUCKDB_MACROS.items():
            self.run(f"CREATE TEMPORARY MACRO {call} AS {body}")


PEERS: list[type[ImportedWarehouse]] = [ImportedClickHouse, ImportedDuckDb]
