"""Rows of a DataFrame into a table, each exactly once.

Owns the producer, its sequences and its position: which rows of the DataFrame were sent. It is
committed with the rows, so that nothing has to be remembered here (docs/reference/streaming.md).
"""

from __future__ import annotations

import collections
import dataclasses
import hashlib
import secrets
import warnings
from collections.abc import Iterator
from typing import Any

import grpc
import pandas as pd
import pyarrow as pa

from tagma import cells, columns, positions
from tagma.base import revert_warning
from tagma.catalog.v1 import catalog_service_pb2 as catalog
from tagma.catalog.v1.catalog_service_pb2_grpc import CatalogServiceStub
from tagma.cluster.v1 import cluster_service_pb2 as cluster
from tagma.cluster.v1.cluster_service_pb2_grpc import ClusterServiceStub
from tagma.common.v1.error_pb2 import ErrorDetail
from tagma.errors import TagmaError
from tagma.ingest.v1 import dead_letter_service_pb2 as letters
from tagma.ingest.v1 import ingest_service_pb2 as ingest
from tagma.ingest.v1.dead_letter_service_pb2_grpc import DeadLetterServiceStub
from tagma.ingest.v1.ingest_service_pb2_grpc import IngestServiceStub
from tagma.line import MESSAGE_BYTES_MAX, Line
from tagma.segment.v1 import segment_service_pb2 as segment
from tagma.segment.v1.segment_service_pb2_grpc import SegmentServiceStub

ROWS_PER_REQUEST = 50_000
# Requests that are on their way at once.
IN_FLIGHT = 4
# Dead letters that are told; `rejected` counts all.
LETTERS_MAX = 10_000


@dataclasses.dataclass(frozen=True)
class Pushed:
    """What became of the rows of a DataFrame."""

    rows: int
    """Rows that are in the table."""
    rejected: int
    """Rows that could not be taken."""
    created: int
    """People who were not known before."""
    taken_before: int
    """Rows that an earlier call under the same name had brought: they were not sent again."""
    log_index: int
    """From this index on all of them are counted; 0: there were none to send."""
    dead_letters: pd.DataFrame
    """Of the first 10,000 rejected rows `row`, its place in the DataFrame from 0, and `reason`."""
    deleted: int = 0
    """With `replace`: rows of the table that were missing from the DataFrame and are deleted."""
    load: int = 0
    """With `replace`: the ID of the load, for `tagma load undo`."""
    waiting: int = 0
    """Rows of the table or of its child tables whose parent has not arrived, from any writer."""


class Sender:
    """A producer that sends one DataFrame."""

    def __init__(
        self, line: Line, table: catalog.Table, opened: ingest.OpenProducerResponse | ingest.Load
    ) -> None:
        status = line.call(ClusterServiceStub, "Status", cluster.StatusRequest())
        self.line, self.table, self.zone = line, table.name, table.timezone or status.timezone
        self.types = columns.types(table)
        self.producer, self.epoch = opened.producer, opened.epoch
        self.sequence = opened.last_sequence
        if isinstance(opened, ingest.Load):
            self.taken, self.letters_of = opened.rows + opened.rejected, {"load": opened.producer}
        else:
            self.taken = positions.committed_rows(opened.position)
            self.letters_of = {"source": opened.name}
        # Only a named push has one.
        self.position: positions.Position | None = None

    def requests(self, rows: pd.DataFrame, first: int) -> Iterator[ingest.WriteRequest]:
        """The rows, which begin at place `first`, in requests that are small enough."""
        request = ingest.WriteRequest(
            producer=self.producer,
            epoch=self.epoch,
            table=self.table,
            first_row=first + 1,
        )
        values = cells.without_noise(rows, self.types)
        try:
            arrays = [self._array(values, name) for name in rows.columns]
            batch = pa.RecordBatch.from_arrays(arrays, names=list(rows.columns))
            sink = pa.BufferOutputStream()
            with pa.ipc.new_stream(sink, batch.schema) as writer:
                writer.write_batch(batch)
            request.rows_ipc = sink.getvalue().to_pybytes()
        except columns.Unfit:
            request.rows.extend(columns.single_rows(values, self.types))
        if len(rows) > 1 and request.ByteSize() > MESSAGE_BYTES_MAX // 2:
            half = len(rows) // 2
            yield from self.requests(rows.iloc[:half], first)
            yield from self.requests(rows.iloc[half:], first + half)
            return
        if self.position is not None:
            self.position.advance(rows)
            request.position = str(self.position)
        self.sequence += 1
        request.sequence = self.sequence
        yield request

    def _array(self, rows: pd.DataFrame, name: str) -> pa.Array:
        # The server says what is wrong about a column that it does not know.
        return columns.arrow(rows[name], self.types.get(name, pa.string()), self.zone)

    def send(self, rows: pd.DataFrame) -> Iterator[ingest.WriteResponse]:
        """Sends what is not taken yet, several requests at once; their answers in order."""
        waiting: collections.deque[tuple[ingest.WriteRequest, Any]] = collections.deque()
        for start in range(self.taken, len(rows), ROWS_PER_REQUEST):
            for request in self.requests(rows.iloc[start : start + ROWS_PER_REQUEST], start):
                write = self.line.method(IngestServiceStub, "Write")
                waiting.append((request, write.future(request, timeout=self.line.timeout)))
                if len(waiting) == IN_FLIGHT:
                    yield self._answer(*waiting.popleft())
        while waiting:
            yield self._answer(*waiting.popleft())

    def _answer(self, request: ingest.WriteRequest, sent: Any) -> ingest.WriteResponse:
        """The answer to a request: one that was taken is answered as often as it is sent."""
        try:
            return sent.result()
        except grpc.RpcError as error:
            failed = TagmaError.of(error)
        # Its predecessor may have been lost on the way; by now it is there.
        if failed.kind in ("invalid", "not_found") or failed.reason == "fenced":
            raise failed
        return self.line.call(IngestServiceStub, "Write", request)

    def dead_letters(self, log_index: int) -> pd.DataFrame:
        """The letters of the rows that were sent now."""
        found: list[dict[str, Any]] = []
        request = letters.ListDeadLettersRequest(
            table=self.table, log_index=log_index, **self.letters_of
        )
        while len(found) < LETTERS_MAX:
            page = self.line.call(DeadLetterServiceStub, "ListDeadLetters", request)
            for letter in page.letters:
                if letter.source_row > self.taken:
                    found.append({"row": letter.source_row - 1, "reason": letter.reason})
            request.after = page.next
            if not page.next:
                break
        return _letters(found[:LETTERS_MAX])


def _declared(line: Line, table: str) -> catalog.Table:
    request = catalog.ListTablesRequest(for_writing=True)
    tables = line.call(CatalogServiceStub, "ListTables", request).tables
    declared = next((one for one in tables if one.name == table.lower()), None)
    if declared is None:
        message = f"table `{table}` does not exist: declare it first (see docs/reference/tables.md)"
        raise TagmaError(message, ErrorDetail(kind="not_found"))
    return declared


def _prepared(rows: pd.DataFrame) -> pd.DataFrame:
    """The rows with lower-case column names, nested values as JSON, and `_deleted` as booleans."""
    rows = rows.rename(columns=lambda column: str(column).lower())
    if repeated := list(rows.columns[rows.columns.duplicated()]):
        raise ValueError(f"column names must be distinct, ignoring case: {repeated}")
    rows = cells.with_json(rows)
    flags = rows.get(columns.DELETED)
    if flags is not None and flags.dropna().isin([0, 1]).all():
        return rows.assign(**{columns.DELETED: flags.astype("boolean")})
    return rows


def _require_keys(table: catalog.Table, argument: str) -> None:
    if table.kind == "events":
        message = (
            f"`{argument}` requires a keyed, attributes or reference table, but `{table.name}` is "
            "an events table: change it with `tagma table convert`"
        )
        raise TagmaError(message, ErrorDetail(kind="invalid"))


def push(line: Line, table: str, rows: pd.DataFrame, name: str, delete: bool = False) -> Pushed:
    """Sends rows to a table: see `Client.push`."""
    declared, rows = _declared(line, table), _prepared(rows)
    if delete:
        _require_keys(declared, "delete")
        if columns.DELETED in [*rows.columns, *(column.name for column in declared.columns)]:
            raise ValueError("`delete` cannot be used with a column named `_deleted`")
        rows = rows.assign(**{columns.DELETED: True})
    request = ingest.OpenProducerRequest(name=f"python/{declared.name}/{name}" if name else "")
    opened = line.call(IngestServiceStub, "OpenProducer", request)
    sender = Sender(line, declared, opened)
    if name:
        sender.position = positions.resume(opened.position, rows, name)
    return _send(sender, rows)


def replace_table(line: Line, table: str, rows: pd.DataFrame, allow_deletions: bool) -> Pushed:
    """Makes rows the contents of a table: see `Client.push`."""
    declared, rows = _declared(line, table), _prepared(rows)
    _require_keys(declared, "replace")
    if rows.empty:
        raise ValueError(f"the DataFrame has no rows, so table `{declared.name}` was not replaced")
    sender = Sender(line, declared, _open_load(line, declared, rows))
    pushed = _send(sender, rows)
    _close(sender)
    replaced = replace_with(line, declared.name, sender.producer, allow_deletions)
    if warning := revert_warning(declared.name, replaced.last_change_unix_us):
        warnings.warn(warning, stacklevel=3)
    return dataclasses.replace(
        pushed, log_index=replaced.log_index, deleted=replaced.deleted, load=sender.producer
    )


def load_once(
    line: Line, table: catalog.Table, request: ingest.OpenLoadRequest, rows: pd.DataFrame
) -> ingest.Load:
    """Starts or resumes the load of these rows, and returns it when it is complete."""
    load = line.call(IngestServiceStub, "OpenLoad", request).load
    if load.finished:
        return load
    sender = Sender(line, table, load)
    _send(sender, _prepared(rows))
    return _close(sender)


def replace_with(
    line: Line, table: str, load: int, allow_deletions: bool
) -> ingest.ReplaceTableResponse:
    """Makes a complete load the contents of its table, and returns when queries see that."""
    request = ingest.ReplaceTableRequest(
        table=table, loads=[load], allow_deletions=allow_deletions, keep_newer=True
    )
    replaced = line.call(IngestServiceStub, "ReplaceTable", request)
    if replaced.held:
        message = (
            f"table `{table}` was not replaced, because {replaced.held}: call again with "
            f"allow_deletions=True, or remove the new rows with `tagma load undo {load}`"
        )
        raise TagmaError(message, ErrorDetail(kind="conflict"))
    _wait_served(line, replaced.log_index)
    return replaced


def _close(sender: Sender) -> ingest.Load:
    request = ingest.CloseLoadRequest(
        producer=sender.producer, epoch=sender.epoch, sequences=sender.sequence
    )
    return sender.line.call(IngestServiceStub, "CloseLoad", request).load


def _open_load(line: Line, table: catalog.Table, rows: pd.DataFrame) -> ingest.Load:
    """The table's last load if it is an interrupted or held one of these rows, or a new load."""
    digest = hashlib.sha256(repr(list(rows.columns)).encode())
    digest.update(pd.util.hash_pandas_object(rows, index=False).to_numpy().tobytes())
    request = ingest.OpenLoadRequest(
        table=table.name, mapping=secrets.token_hex(32), content=digest.hexdigest(), file="python"
    )
    request.has_valid_row_keys = True
    newest = ingest.ListLoadsRequest(table=table.name, page_size=1000)
    loads = line.call(IngestServiceStub, "ListLoads", newest).loads
    live = (load for load in loads if load.table == table.name and not load.undone_log_index)
    last = next(live, None)
    if last and last.content == request.content and last.producer not in table.replacement.loads:
        request.mapping = last.mapping
    return line.call(IngestServiceStub, "OpenLoad", request).load


def _wait_served(line: Line, log_index: int) -> None:
    request = segment.CountRequest(expr="TRUE", at=segment.ReadAt(at_least=log_index))
    line.call(SegmentServiceStub, "Count", request)


def _send(sender: Sender, rows: pd.DataFrame) -> Pushed:
    told = ingest.WriteResponse()
    for answer in sender.send(rows):
        told.rows += answer.rows
        told.rejected += answer.rejected
        told.created += answer.created
        told.log_index = answer.log_index
    if told.log_index:
        _wait_served(sender.line, told.log_index)
    return Pushed(
        rows=told.rows,
        rejected=told.rejected,
        created=told.created,
        taken_before=sender.taken,
        log_index=told.log_index,
        dead_letters=sender.dead_letters(told.log_index) if told.rejected else _letters([]),
    )


def _letters(found: list[dict[str, Any]]) -> pd.DataFrame:
    return pd.DataFrame(found, columns=["row", "reason"]).astype({"row": "int64"})
