"""Arrow into pandas: which dtype the values of a tag, a column or an identifier have.

Owns the dtypes. Numbers stay exact and what is missing is `NA`, never a 0 or a float.
"""

from __future__ import annotations

import itertools
from collections.abc import Sequence

import numpy as np
import pandas as pd
import pyarrow as pa


def read(stream: bytes) -> pa.Table:
    """The table of an Arrow IPC stream. Repeated column names are numbered: `id`, `id:1`."""
    with pa.ipc.open_stream(stream) as reader:
        table = reader.read_all()
    given = table.column_names
    if len(set(given)) == len(given):
        return table
    names: list[str] = []
    for name in given:
        if name in names:
            numbered = (f"{name}:{number}" for number in itertools.count(1))
            name = next(one for one in numbered if one not in given and one not in names)
        names.append(name)
    return table.rename_columns(names)


def read_members(stream: bytes) -> pa.Table:
    """A batch of members, with the column `oneid` even if the server has packed it."""
    table = read(stream)
    if table.column_names[0] != "oneid_base":
        return table
    oneids = pa.chunked_array([unpacked(batch) for batch in table.to_batches()], pa.int64())
    return pa.table([oneids], schema=pa.schema([pa.field("oneid", pa.int64(), nullable=False)]))


def unpacked(batch: pa.RecordBatch) -> pa.Array:
    """The OneIDs of a packed batch."""
    lists = batch["oneid_offsets"]
    # Arrow's pool reuses memory, and adding in place needs no temporary arrays.
    buffer = pa.allocate_buffer(8 * len(lists.values))
    values = np.frombuffer(buffer, np.int64)
    values[:] = lists.values.to_numpy()
    ends = lists.offsets.to_pylist()
    for row, base in enumerate(batch["oneid_base"].to_pylist()):
        values[ends[row] : ends[row + 1]] += base
    return pa.Array.from_buffers(pa.int64(), len(values), [None, buffer])


def frame(tables: Sequence[pa.Table]) -> pd.DataFrame:
    """The rows of tables with the same columns."""
    if not tables:
        return pd.DataFrame()
    rows = pa.concat_tables(tables).to_pandas(types_mapper=dtype)
    if "oneid" in rows and not rows["oneid"].hasnans:
        rows["oneid"] = rows["oneid"].astype("int64")
    return rows


def dtype(of: pa.DataType) -> pd.api.extensions.ExtensionDtype | None:
    """The dtype of an Arrow type; `None`: pandas knows best."""
    if pa.types.is_int64(of):
        return pd.Int64Dtype()
    if pa.types.is_boolean(of):
        return pd.BooleanDtype()
    if pa.types.is_string(of) or pa.types.is_large_string(of):
        return pd.StringDtype("pyarrow")
    if pa.types.is_decimal(of) or pa.types.is_date(of) or pa.types.is_list(of):
        return pd.ArrowDtype(of)
    return None
