"""ClickHouse and DuckDB, embedded in this process, with the data in each of their layouts."""

import functools
import os
import time
from pathlib import Path
from typing import Any

import duckdb
import pyarrow.ipc

from data import CATEGORIES, EVENTS, PROJECTS, Dataset, kept, literal, quoted
from timing import Result, Rows

BITMAP_TAGS = ["vip", "app", "churned", "gender", "city", "tier", "channel", "age", "orders"]
# The sort orders of the copies of `events`.
EVENT_LAYOUTS = {
    "by_person": "person, ts",
    "by_event": "event, person, ts",
    "by_time": "event, ts",
}


class ClickHouse:
    """One connection. Missing values are '' and 0, because Nullable columns are slower."""

    name = "ClickHouse"

    def __init__(self, folder: Path) -> None:
        # Importing it takes long, and only some parts of the benchmark need it.
        import chdb

        self._folder = folder
        self._connection = chdb.connect(str(folder / "data"))
        self.execute(
            "SET session_timezone = 'UTC', use_query_condition_cache = 0, "
            "output_format_arrow_compression_method = 'none'"
        )

    @classmethod
    def open(cls, dataset: Dataset) -> tuple["ClickHouse", dict[str, Any]]:
        """A connection, and the seconds that loading each table took."""
        import chdb

        folder = dataset.folder / f"clickhouse-{chdb.engine_version}"
        connect = functools.cache(lambda: cls(folder))
        seconds = kept(folder, lambda: connect()._load(dataset))
        return connect(), seconds

    def _load(self, dataset: Dataset) -> dict[str, Any]:
        seconds = {}
        for table in self._definitions(dataset):
            seconds[table] = self.create(dataset, table)
            self.execute(f"OPTIMIZE TABLE {table} FINAL")
        return seconds

    def create(self, dataset: Dataset, table: str) -> float:
        """Creates and fills one table, and returns the seconds that it took."""
        started = time.perf_counter()
        self.execute(f"CREATE TABLE {table} {self._definitions(dataset)[table]}")
        return time.perf_counter() - started

    def _definitions(self, dataset: Dataset) -> dict[str, str]:
        def source(table: str) -> str:
            path = literal(dataset.file(table)).replace("\\", "\\\\")
            return f"file({path}, Parquet)"

        person = "toUInt32(substring(crm_id, 2))"
        enums = (f"{name} Enum({quoted(['', *values])})" for name, values in CATEGORIES.items())
        names = ", ".join(f"ifNull({name}, '')" for name in CATEGORIES)
        bitmaps = " UNION ALL ".join(
            f"SELECT '{tag}', toString({tag}) AS value, groupBitmapState(person) FROM people "
            f"WHERE value != '' GROUP BY {tag}"
            for tag in BITMAP_TAGS
        )
        tables = {
            "people": f"(person UInt32, vip Bool, app Bool, churned Bool, {', '.join(enums)}, "
            "age UInt8, orders UInt8, ltv Decimal(9, 2), joined Date) "
            f"ENGINE = MergeTree ORDER BY person AS SELECT {person}, vip, app, churned, {names}, "
            f"ifNull(age, 0), orders, ltv, joined FROM {source('customers')}",
            "bitmaps": "(tag String, value String, bits AggregateFunction(groupBitmap, UInt32)) "
            f"ENGINE = MergeTree ORDER BY (tag, value) SETTINGS index_granularity = 1 AS {bitmaps}",
        }
        for layout, order in EVENT_LAYOUTS.items():
            tables[layout] = (
                f"(person UInt32, ts DateTime('UTC'), event Enum({quoted(list(EVENTS))}), "
                f"amount Decimal(9, 2)) ENGINE = MergeTree ORDER BY ({order}) "
                f"AS SELECT {person}, happened, event, amount FROM {source('events')}"
            )
        return tables

    def another(self) -> "ClickHouse":
        return ClickHouse(self._folder)

    def close(self) -> None:
        self._connection.close()

    def execute(self, sql: str) -> Result:
        text = self._connection.query(sql, "TSV").bytes()
        return lambda: [line.split("\t") for line in text.decode().replace("\\N", "").splitlines()]

    def stream(self, sql: str) -> Result:
        """Returns the result in Arrow format, and reports the number of its rows."""
        data = self._connection.query(sql, "ArrowStream").bytes()
        return lambda: [[pyarrow.ipc.open_stream(data).read_all().num_rows if data else 0]]

    def table_bytes(self, table: str) -> int:
        sql = f"SELECT sum(bytes_on_disk) FROM system.parts WHERE active AND table = '{table}'"
        return int(str(self.execute(sql)()[0][0]))


class DuckDb:
    """A connection to a database file. Results of tag jobs go to a second file, `computed`."""

    name = "DuckDB"

    def __init__(self, folder: Path) -> None:
        # The rest of the memory is for the servers and ClickHouse.
        memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2
        config = {"memory_limit": f"{memory}B", "storage_compatibility_version": "latest"}
        self._connection = duckdb.connect(folder / "loaded.duckdb", config=config)
        self.execute("SET preserve_insertion_order = false; SET enable_progress_bar = false")
        self.execute(f"ATTACH {literal(folder / 'computed.duckdb')} AS computed")

    @classmethod
    def open(cls, dataset: Dataset) -> tuple["DuckDb", dict[str, Any]]:
        """A connection, and the seconds that loading each table took."""
        folder = dataset.folder / f"duckdb-{duckdb.__version__}"
        seconds = kept(folder, lambda: cls(folder)._load(dataset))
        return cls(folder), seconds

    def _load(self, dataset: Dataset) -> dict[str, Any]:
        person = "crm_id[2:]::INTEGER AS person"
        types = [f"{name}::ENUM({quoted(values)}) AS {name}" for name, values in CATEGORIES.items()]
        types += ["age::UTINYINT AS age", "orders::UTINYINT AS orders", "ltv::DECIMAL(9, 2) AS ltv"]
        tables = {
            "people": f"SELECT {person}, * EXCLUDE crm_id REPLACE ({', '.join(types)}) "
            f"FROM {literal(dataset.file('customers'))}"
        }
        project = f"project::ENUM({quoted(PROJECTS)}) AS project, " if dataset.is_wide else ""
        for layout in ["by_person"] if dataset.is_wide else EVENT_LAYOUTS:
            tables[layout] = (
                f"SELECT {person}, happened AS ts, event::ENUM({quoted(list(EVENTS))}) AS event, "
                f"{project}amount::DECIMAL(9, 2) AS amount FROM {literal(dataset.file('events'))} "
                f"ORDER BY {EVENT_LAYOUTS[layout]}"
            )
        self.execute("SET preserve_insertion_order = true")
        seconds = {}
        for table, sql in tables.items():
            started = time.perf_counter()
            self.execute(f"CREATE TABLE {table} AS {sql}; CHECKPOINT")
            seconds[table] = time.perf_counter() - started
        self.close()
        return seconds

    def close(self) -> None:
        self._connection.close()

    def execute(self, sql: str) -> Result:
        rows: Rows = self._connection.execute(sql).fetchall()
        return lambda: rows

    def stream(self, sql: str) -> Result:
        """Returns the result in Arrow format, and reports the number of its rows."""
        table = self._connection.sql(sql).to_arrow_table()
        return lambda: [[table.num_rows]]

    def computed_bytes(self) -> int:
        sql = (
            "SELECT used_blocks * block_size FROM pragma_database_size() "
            "WHERE database_name = 'computed'"
        )
        return int(str(self.execute(sql)()[0][0]))


Peer = ClickHouse | DuckDb
