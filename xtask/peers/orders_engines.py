"""The shop in ClickHouse and DuckDB: one table of all lines, in two sort orders.

Both get the same SQL, with ClickHouse's function names, unless one has a faster form of its own.
Keys, times and amounts are integers, and every line has its category. A refund from a table of
refunds is a line without a paid amount.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import duckdb

from data import kept, literal, quoted
from engines import ClickHouse, DuckDb, Peer
from orders_data import CATEGORIES, DAY, EXPORT_DAYS, NIGHTS, STATUSES, Shop, day_after
from timing import Result

BY_TIME, BY_MEMBER = "by_time", "by_member"
LAYOUTS = {BY_TIME: "ts", BY_MEMBER: "member, ts"}

# The types have the same names in both systems.
CATEGORY = f"Enum({quoted(['', *CATEGORIES])})"
COLUMNS = (
    "id INTEGER, version INTEGER, member INTEGER, ts INTEGER, order_id INTEGER, is_refund BOOLEAN, "
    f"product SMALLINT, category {CATEGORY}, status Enum({quoted(STATUSES)}), "
    "paid INTEGER, refunded INTEGER"
)

DUCKDB_MACROS = {
    "intDiv(a, b)": "a // b",
    "toInt32(a)": "a::INTEGER",
    "toInt64(a)": "a::BIGINT",
    "toUnixTimestamp(a)": "epoch_ms(a) // 1000",
    "toInt8(an_enum)": "enum_code(an_enum) + 1",
}


def number(code: str) -> str:
    """SQL for the digits of a code such as `E000000000042`."""
    return f"toInt32(substring({code}, 2))"


def as_lines(shop: Shop, table: str, file: str) -> str:
    """A query that converts one of the exported files to `COLUMNS`."""
    order, time, sku = "order_no", "placed_at", "sku"
    paid, refunded = "paid", "0" if shop.has_refund_lines else "returned"
    if table == "receipts":
        order, time, sku, paid = "receipt_no", "sold_at", "item", "price * quantity"
    key = f"{number(order)} * 4 + line"
    if table == "refunds":
        key, time, paid, refunded = f"-{number('refund_no')}", "requested_at", "0", "total"
    return (
        f"SELECT {key}, toUnixTimestamp(updated_at), {number('crm_id')}, toUnixTimestamp({time}), "
        f"{number(order)}, {table == 'refunds'}, {number(f'e.{sku}')}, coalesce(category, ''), "
        f"status, toInt32({paid} * 100), toInt32({refunded} * 100) "
        f"FROM {file} AS e LEFT JOIN products AS p ON e.{sku} = p.sku"
    )


class Warehouse(ABC):
    """One peer with the shop's lines."""

    peer: Peer
    # The prefix of the tables that hold tags.
    computed = ""

    def __init__(self, shop: Shop, folder: Path) -> None:
        self.shop = shop
        self.folder = folder

    @classmethod
    def prepare(cls, shop: Shop) -> Path:
        """Loads the first files and a week of exports, unless that is done. Returns the folder."""
        folder = shop.folder / cls._folder_name()
        kept(folder, lambda: cls(shop, folder)._load())
        return folder

    def _load(self) -> dict[str, Any]:
        self._create("products", f"sku VARCHAR, category {CATEGORY}", "sku")
        self.run(f"INSERT INTO products SELECT * FROM {self._file(self.shop.file('products'))}")
        self._create("loaded", COLUMNS, "ts")
        self._insert("loaded", 0)
        for night in range(1, NIGHTS + 1):
            self.stage(night, "loaded")
            self.replace("loaded", night)
        for layout, order in LAYOUTS.items():
            self._create(layout, COLUMNS, order)
            self._copy_sorted("loaded", layout, order)
        self.run("DROP TABLE loaded")
        self.close()
        return {}

    def _insert(self, table: str, night: int) -> None:
        for source, file in self.shop.files(night).items():
            self.run(f"INSERT INTO {table} {as_lines(self.shop, source, self._file(file))}")

    def stage(self, night: int, table: str) -> None:
        """Reads an export, and puts the lines that `table` lacks in this version into `changed`."""
        version = "toInt64(id) * 4294967296 + version"
        self.run(self.scratch("staged", f"SELECT * FROM {table} LIMIT 0"))
        self._insert("staged", night)
        known = f"SELECT {version} FROM {table} WHERE {exported(night)}"
        self.run(self.scratch("changed", f"SELECT * FROM staged WHERE {version} NOT IN ({known})"))

    def replace(self, table: str, night: int) -> None:
        """Replaces the lines of `table` that have the key of a line in `changed`."""
        self.run(f"DELETE FROM {table} WHERE {exported(night)} AND id IN (SELECT id FROM changed)")
        self.run(f"INSERT INTO {table} SELECT * FROM changed")

    def run(self, sql: str) -> Result:
        return self.peer.execute(sql)

    def close(self) -> None:
        self.peer.close()

    def settings(self, layout: str) -> dict[str, str]:
        """The clauses with which a query of this layout may be fastest, by their name."""
        return {layout: ""}

    @abstractmethod
    def scratch(self, table: str, query: str) -> str:
        """The statement that keeps a result in memory."""

    @abstractmethod
    def stored(self, table: str, query: str, is_updated: bool = False) -> str:
        """The statement that stores a row per member on disk, as `computed` + `table`."""

    @classmethod
    @abstractmethod
    def _folder_name(cls) -> str: ...

    @abstractmethod
    def _file(self, path: Path) -> str: ...

    @abstractmethod
    def _create(self, table: str, columns: str, order: str) -> None: ...

    @abstractmethod
    def _copy_sorted(self, source: str, table: str, order: str) -> None: ...


def exported(night: int) -> str:
    """The condition for the lines that a night's export can replace."""
    return f"ts >= {(day_after(night) - EXPORT_DAYS) * DAY}"


class ClickHouseWarehouse(Warehouse):
    # With these, a deletion writes a small patch instead of a mask for the whole part.
    PATCHES = "SETTINGS enable_block_number_column = 1, enable_block_offset_column = 1"

    def __init__(self, shop: Shop, folder: Path) -> None:
        super().__init__(shop, folder)
        self.peer = ClickHouse(folder)
        self.run("SET lightweight_delete_mode = 'lightweight_update_force'")

    def settings(self, layout: str) -> dict[str, str]:
        in_order = {f"{layout}, in order": " SETTINGS optimize_aggregation_in_order = 1"}
        return super().settings(layout) | (in_order if layout == BY_MEMBER else {})

    def scratch(self, table: str, query: str) -> str:
        return f"CREATE OR REPLACE TABLE {table} ENGINE = Memory AS {query}"

    def stored(self, table: str, query: str, is_updated: bool = False) -> str:
        engine = f"MergeTree ORDER BY member {self.PATCHES if is_updated else ''}"
        return f"CREATE OR REPLACE TABLE {table} ENGINE = {engine} AS {query}"

    @classmethod
    def _folder_name(cls) -> str:
        import chdb

        return f"clickhouse-{chdb.engine_version}"

    def _file(self, path: Path) -> str:
        return "file({}, Parquet)".format(literal(path).replace("\\", "\\\\"))

    def _create(self, table: str, columns: str, order: str) -> None:
        self.run(
            f"CREATE TABLE {table} ({columns}) ENGINE = MergeTree ORDER BY ({order}) {self.PATCHES}"
        )

    def _copy_sorted(self, source: str, table: str, order: str) -> None:
        self.run(f"INSERT INTO {table} SELECT * FROM {source}")
        self.run(f"OPTIMIZE TABLE {table} FINAL")


class DuckDbWarehouse(Warehouse):
    computed = "computed."

    def __init__(self, shop: Shop, folder: Path) -> None:
        super().__init__(shop, folder)
        self.peer = DuckDb(folder)
        for call, body in DUCKDB_MACROS.items():
            self.run(f"CREATE TEMPORARY MACRO {call} AS {body}")

    def scratch(self, table: str, query: str) -> str:
        return f"CREATE OR REPLACE TEMPORARY TABLE {table} AS {query}"

    def stored(self, table: str, query: str, is_updated: bool = False) -> str:
        return f"CREATE OR REPLACE TABLE computed.{table} AS {query}"

    @classmethod
    def _folder_name(cls) -> str:
        return f"duckdb-{duckdb.__version__}"

    def _file(self, path: Path) -> str:
        return literal(path)

    def _create(self, table: str, columns: str, order: str) -> None:
        self.run(f"CREATE TABLE {table} ({columns})")

    def _copy_sorted(self, source: str, table: str, order: str) -> None:
        self.run("SET preserve_insertion_order = true")
        self.run(f"INSERT INTO {table} SELECT * FROM {source} ORDER BY {order}; CHECKPOINT")


WAREHOUSES: list[type[Warehouse]] = [ClickHouseWarehouse, DuckDbWarehouse]


@dataclass(frozen=True)
class Layout:
    """One way to query a peer on the day after a night: a copy of the lines, and settings."""

    warehouse: Warehouse
    table: str
    night: int
    settings: str = ""

    @property
    def today(self) -> int:
        return day_after(self.night)

    @property
    def is_clickhouse(self) -> bool:
        return isinstance(self.warehouse, ClickHouseWarehouse)

    def select(self, sql: str) -> Result:
        return self.warehouse.run(sql + self.settings)

    def in_last(self, days: int) -> str:
        """The condition for this many calendar days, of which the last is today."""
        return f"ts >= {(self.today - days + 1) * DAY} AND ts < {(self.today + 1) * DAY}"

    def lines(self, days: int | None = None) -> str:
        """`TABLE WHERE …` for the counted lines, including refund lines."""
        window = f" AND {self.in_last(days)}" if days else ""
        return f"{self.table} WHERE status IN ({quoted(self.warehouse.shop.counted)}){window}"

    @property
    def is_purchase(self) -> str:
        """The condition that excludes refund lines."""
        return "NOT is_refund" if self.warehouse.shop.has_refund_lines else "true"

    @property
    def only_purchases(self) -> str:
        """The clause with which an aggregate ignores refund lines."""
        return "FILTER (WHERE NOT is_refund)" if self.warehouse.shop.has_refund_lines else ""

    def purchases(self, days: int | None = None) -> str:
        return f"{self.lines(days)} AND {self.is_purchase}"
