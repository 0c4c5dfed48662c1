"""Waiting until child rows are with their parents (docs/reference/tables.md#child-tables)."""

from __future__ import annotations

from collections.abc import Iterable

from tagma.catalog.v1.catalog_service_pb2 import ListTablesRequest, Table
from tagma.catalog.v1.catalog_service_pb2_grpc import CatalogServiceStub
from tagma.ingest.v1.ingest_service_pb2 import AwaitMergesRequest, AwaitMergesResponse, WaitingRows
from tagma.ingest.v1.ingest_service_pb2_grpc import IngestServiceStub
from tagma.line import Line


def await_children(line: Line, table: str, log_index: int) -> AwaitMergesResponse:
    """Waits until child rows have followed the writes to `table` up to `log_index`.

    `waiting` has only that table and its children. The response is empty if nothing was written,
    or if the table is neither a child nor a parent.
    """
    if not log_index:
        return AwaitMergesResponse()
    table = table.lower()
    listed = line.call(CatalogServiceStub, "ListTables", ListTablesRequest(for_writing=True))
    if not _is_related(listed.tables, table):
        return AwaitMergesResponse()
    request = AwaitMergesRequest(log_index=log_index, table=table)
    while True:
        # Each call waits a few seconds.
        placed = line.call(IngestServiceStub, "AwaitMerges", request)
        if not placed.pending:
            own = [rows for rows in placed.waiting if table in (rows.table, rows.parent)]
            return AwaitMergesResponse(settled_log_index=placed.settled_log_index, waiting=own)


def waiting_warnings(waiting: Iterable[WaitingRows]) -> list[str]:
    """A warning for each table that has rows whose parent has not arrived."""
    return [
        f"{one.rows} rows of `{one.table}` are waiting for a parent in `{one.parent}`, and are "
        "not counted until it is loaded"
        for one in waiting
        if one.rows
    ]


def _is_related(tables: Iterable[Table], name: str) -> bool:
    """Whether `name` is a stored child table or the parent of one."""
    return any(name in (one.name, one.parent.table) for one in tables if one.parent.columns)
