"""Turns the rows of a dlt table into the DataFrame for its Tagma table."""

from __future__ import annotations

import collections
import hashlib
from typing import Any

import pandas as pd

from tagma.catalog.v1.catalog_service_pb2 import Table
from tagma.cells import json_text
from tagma.columns import DELETED
from tagma.dlt.package import Row, SourceTable
from tagma.dlt.tables import ROW_KEY, column_name, element_name, variant_of


def frame(source: SourceTable, table: Table, rows: list[Row], key_prefix: str) -> pd.DataFrame:
    """The rows in the order in which they apply. `key_prefix` starts the generated keys."""
    is_merge = source.hints.get("write_disposition") == "merge"
    if is_merge:
        rows = _winners_last(source, rows)
    identifiers = {known.column for known in table.identifiers}
    texts = identifiers | {column.name for column in table.columns if column.type == "text"}
    converted = [_convert(source, table, row, identifiers, texts) for row in rows]
    if is_merge and table.kind != "events" and (flags := source.columns_with("hard_delete")):
        for row, values in zip(rows, converted, strict=True):
            # As in dlt: true, or any value of a column that is not boolean.
            flag = row.get(flags[0])
            values[DELETED] = flag is not None and flag is not False
    if ROW_KEY in table.key:
        _add_keys(converted, key_prefix)
    # Inferred dtypes would turn large integers into floats.
    return pd.DataFrame(converted, dtype=object)


def _winners_last(source: SourceTable, rows: list[Row]) -> list[Row]:
    """The last row of a key wins in Tagma, and the first one by `dedup_sort` in dlt."""
    for name in source.columns_with("dedup_sort"):
        is_ascending = source.hints["columns"][name]["dedup_sort"] == "asc"
        ranked = [row for row in rows if row.get(name) is not None]
        ranked.sort(key=lambda row: row[name], reverse=is_ascending)
        return [row for row in rows if row.get(name) is None] + ranked
    return rows


def _convert(
    source: SourceTable, table: Table, row: Row, identifiers: set[str], texts: set[str]
) -> Row:
    values = {}
    for name, value in row.items():
        if value is None:
            continue
        if name in source.arrays and isinstance(value, list):
            value = [_element(table, name, element) for element in value]
        name = variant_of(name) if variant_of(name) in identifiers else column_name(name)
        values[name] = _text(value) if name in texts else value
    return values


def _element(table: Table, array: str, element: Row) -> Row:
    """Deeper arrays and JSON values are text, so that the array table reads them as one column."""
    return {
        element_name(table, array, name): _text(value) if isinstance(value, list | dict) else value
        for name, value in element.items()
    }


def _text(value: Any) -> str:
    if isinstance(value, list | dict | bool):
        return json_text(value)
    # An identifier such as 13800138000.0 was an integer once.
    return str(int(value) if isinstance(value, float) and value.is_integer() else value)


def _add_keys(rows: list[Row], prefix: str) -> None:
    """Keys come from the values, so that a replacement does not count equal rows as deleted."""
    seen: collections.Counter[str] = collections.Counter()
    for row in rows:
        digest = hashlib.sha256(json_text(dict(sorted(row.items()))).encode()).hexdigest()[:24]
        seen[digest] += 1
        row[ROW_KEY] = f"{prefix}{digest}-{seen[digest]}"
