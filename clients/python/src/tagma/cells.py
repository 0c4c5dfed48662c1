"""Prepares values for a push: writes nested values as JSON, and removes floating-point noise."""

from __future__ import annotations

import datetime
import decimal
import json
from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa

COLLECTIONS = (list, tuple, set, frozenset, np.ndarray)
NESTED = (Mapping, *COLLECTIONS)
# The error that a few operations leave in a float, relative to its value.
RELATIVE_NOISE = 1e-15
# Bounds on the tolerance, in units of the column's last digit. The minimum covers the difference
# of two large numbers. The maximum keeps a further digit of a large number from counting as noise.
NOISE_MIN = 1e-6
NOISE_MAX = 1e-2


def with_json(rows: pd.DataFrame) -> pd.DataFrame:
    """The rows with each dict, list, tuple, set and array as JSON text."""
    rows = rows.copy(deep=False)
    for name, column in list(rows.items()):
        if column.dtype.kind not in "OV" or isinstance(column.dtype, pd.StringDtype):
            continue
        cells = column.tolist()
        if any(issubclass(kind, NESTED) for kind in set(map(type, cells))):
            texts = [json_text(cell) if isinstance(cell, NESTED) else cell for cell in cells]
            rows[name] = np.array(texts, dtype=object)
    return rows


def json_text(value: Any) -> str:
    """Unlike `json.dumps`, keeps the digits of a Decimal and never writes `NaN`."""
    if isinstance(value, Mapping):
        fields = (f"{json_text(str(key))}:{json_text(item)}" for key, item in value.items())
        return "{" + ",".join(fields) + "}"
    if isinstance(value, COLLECTIONS):
        items = [json_text(item) for item in value]
        return "[" + ",".join(sorted(items) if isinstance(value, set | frozenset) else items) + "]"
    if pd.isna(value):
        return "null"
    if isinstance(value, bool | np.bool_):
        return "true" if value else "false"
    if isinstance(value, int | np.integer):
        return str(int(value))
    if isinstance(value, float | np.floating | decimal.Decimal) and np.isfinite(float(value)):
        return str(value)
    if isinstance(value, datetime.date):
        value = value.isoformat()
    return (
        json.dumps(value, ensure_ascii=False) if isinstance(value, str) else json_text(str(value))
    )


def without_noise(rows: pd.DataFrame, types: Mapping[str, pa.DataType]) -> pd.DataFrame:
    """Rounds the floats that miss a value of their int or decimal column only by noise."""
    rows = rows.copy(deep=False)
    for name, column in list(rows.items()):
        wanted = types.get(name, pa.string())
        if not (pa.types.is_decimal(wanted) or pa.types.is_integer(wanted)):
            continue
        scale = wanted.scale if pa.types.is_decimal(wanted) else 0
        if pd.api.types.is_float_dtype(column):
            rows[name] = _rounded(column.to_numpy("float64", na_value=np.nan), scale)
        elif column.dtype == object:
            cells = column.to_numpy(copy=True)
            floats = [isinstance(cell, float) for cell in cells]
            cells[floats] = _rounded(cells[floats].astype("float64"), scale)
            rows[name] = cells
    return rows


def _rounded(values: np.ndarray, scale: int) -> np.ndarray:
    power = 10.0**scale
    with np.errstate(over="ignore", invalid="ignore"):
        scaled = values * power
        digits = np.rint(scaled)
        noise = np.abs(scaled) * RELATIVE_NOISE
        is_near = np.abs(scaled - digits) <= np.clip(noise, NOISE_MIN, NOISE_MAX)
        # From 16 digits on, scaling itself changes the last one.
        return np.where(is_near & (noise < 1), digits / power, values)
