"""Reads the tables of a dlt load package, with nested rows as arrays in their parent row."""

from __future__ import annotations

import base64
import collections
import dataclasses
from collections.abc import Iterator
from typing import Any

import pyarrow.parquet as pq
from dlt.common import json as dlt_json
from dlt.common.schema import Schema
from dlt.common.storages import FileStorage
from dlt.common.storages.load_package import PackageStorage

Row = dict[str, Any]
INTERNAL_PREFIX = "_dlt"
# dlt's other types are stored as text.
TYPES = {
    "bigint": "int",
    "double": "float",
    "bool": "bool",
    "date": "date",
    "timestamp": "timestamp",
}


@dataclasses.dataclass(frozen=True)
class SourceTable:
    """A table of dlt's schema, without dlt's internal columns."""

    name: str
    hints: dict[str, Any]
    """dlt's definition of the table."""
    types: dict[str, str]
    """The Tagma type of each column, including the arrays."""
    arrays: dict[str, SourceTable]
    """The nested tables, by the column that holds their rows."""

    def columns_with(self, hint: str) -> list[str]:
        """The columns that have a hint such as `primary_key`."""
        return [name for name, column in self.hints["columns"].items() if column.get(hint)]


class Package:
    """A package whose jobs are all completed. Its rows have the same order on every read."""

    def __init__(self, schema: Schema, storage: PackageStorage, load_id: str) -> None:
        self._schema = schema
        self._files: dict[str, list[str]] = collections.defaultdict(list)
        jobs = storage.get_load_package_jobs(load_id)["completed_jobs"]
        for job in sorted(jobs, key=lambda job: job.file_name()):
            path = storage.get_job_file_path(load_id, "completed_jobs", job.file_name())
            self._files[job.table_name].append(storage.storage.make_full_path(path))
        state = storage.get_load_package_state(load_id)
        refreshed = [*state.get("dropped_tables", []), *state.get("truncated_tables", [])]
        self._refreshed = {table["name"] for table in refreshed}

    def tables(self) -> list[SourceTable]:
        """The root tables that the package changes."""
        names = (self._files.keys() | self._refreshed) & self._schema.tables.keys()
        tables = [self._table(name) for name in sorted(names) if not _is_internal(name)]
        return [table for table in tables if not table.hints.get("parent")]

    def replaces(self, table: SourceTable) -> bool:
        """Whether the package has the table's whole contents."""
        return table.hints.get("write_disposition") == "replace" or table.name in self._refreshed

    def rows(self, table: SourceTable) -> list[Row]:
        """The rows of a root table."""
        return [_without_internal(row) for row in self._with_arrays(table)]

    def _table(self, name: str) -> SourceTable:
        hints = self._schema.tables[name]
        types = {
            column: _column_type(definition)
            for column, definition in hints["columns"].items()
            if definition.get("data_type") and not _is_internal(column)
        }
        arrays = {
            nested.removeprefix(f"{name}__"): self._table(nested)
            for nested, definition in self._schema.tables.items()
            if definition.get("parent") == name
        }
        return SourceTable(name, hints, types | dict.fromkeys(arrays, "text"), arrays)

    def _with_arrays(self, table: SourceTable) -> Iterator[Row]:
        arrays = {column: self._by_parent(nested) for column, nested in table.arrays.items()}
        for path in self._files.get(table.name, []):
            for row in _read(path):
                for column, elements in arrays.items():
                    # A source can have a plain value in place of the array.
                    if row.get(column) is None:
                        row[column] = elements.get(row.get("_dlt_id", ""), [])
                yield {name: _cell(value) for name, value in row.items()}

    def _by_parent(self, table: SourceTable) -> dict[str, list[Row]]:
        found = collections.defaultdict(list)
        for row in sorted(self._with_arrays(table), key=lambda row: row["_dlt_list_idx"]):
            found[row["_dlt_parent_id"]].append(_without_internal(row))
        return found


def _read(path: str) -> Iterator[Row]:
    if path.endswith(".parquet"):
        yield from pq.read_table(path).to_pylist()
        return
    with FileStorage.open_zipsafe_ro(path) as file:
        for line in file:
            if line.strip():
                rows = dlt_json.typed_loads(line)
                yield from rows if isinstance(rows, list) else [rows]


def _column_type(column: dict[str, Any]) -> str:
    if column["data_type"] != "decimal":
        return TYPES.get(column["data_type"], "text")
    if not column.get("precision"):
        return "decimal(38,9)"
    precision, scale = column["precision"], column.get("scale") or 0
    return f"decimal({precision},{scale})" if precision <= 38 else "text"


def _cell(value: Any) -> Any:
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


def _is_internal(name: str) -> bool:
    return name.startswith(INTERNAL_PREFIX)


def _without_internal(row: Row) -> Row:
    return {name: value for name, value in row.items() if not _is_internal(name)}
