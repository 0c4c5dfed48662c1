"""Streaming members and SQL results to files, and running scheduled exports."""

from __future__ import annotations

import dataclasses
import os
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, BinaryIO

import pyarrow as pa
import pyarrow.parquet as pq

from tagma import frames
from tagma.base import ClientBase, FilePath, expression_field, warn
from tagma.common.v1.error_pb2 import ErrorDetail
from tagma.errors import TagmaError
from tagma.export.v1 import export_service_pb2 as export
from tagma.export.v1 import scheduled_export_service_pb2 as scheduled
from tagma.export.v1.export_service_pb2_grpc import ExportServiceStub
from tagma.export.v1.scheduled_export_service_pb2_grpc import ScheduledExportServiceStub
from tagma.line import Attempts, Line, is_retryable
from tagma.lookup import names
from tagma.parameters import bind
from tagma.segment.v1.expression_pb2 import Expression
from tagma.segment.v1.segment_service_pb2 import MembersRequest, MembersResponse, ReadAt
from tagma.segment.v1.segment_service_pb2_grpc import SegmentServiceStub
from tagma.sql.v1.sql_service_pb2 import QueryRequest
from tagma.sql.v1.sql_service_pb2_grpc import SqlServiceStub
from tagma.tag.v1.tag_service_pb2 import AwaitRefreshRequest
from tagma.tag.v1.tag_service_pb2_grpc import TagServiceStub

# Seconds for which a query or a workbook may take to begin. The server has limits of its own.
SILENCE_MAX = 24 * 60 * 60.0
POLL_SECONDS = 0.2
ROW_GROUP_BYTES = 64 * 1024 * 1024
SPREADSHEETS = {".csv": export.FILE_FORMAT_CSV, ".xlsx": export.FILE_FORMAT_XLSX}


@dataclasses.dataclass(frozen=True)
class Exported:
    """A file that was written completely."""

    path: Path
    log_index: int
    """The log index at which the data was read."""
    omitted: int = 0
    """The number of members who are not in the file, for a refusal or the control group."""


def check_omitted(request: MembersRequest, part: MembersResponse) -> None:
    """Fails if an older server has ignored `purpose` or `third_party`."""
    if (request.purpose or request.third_party) and not part.HasField("omitted"):
        raise ValueError("this server is too old for `purpose` and `third_party`: upgrade it")


def report_omitted(request: MembersRequest, omitted: int) -> None:
    """Says how many members are missing from a list that states no purpose."""
    if omitted and not request.purpose and not request.third_party:
        warn([f"a list with contact details is marketing, so it omits {omitted} of the members"])


def await_refresh(line: Line, request: MembersRequest | QueryRequest) -> None:
    """Waits until the tags of a request without a log index cover the rows that are there now."""
    if request.at.HasField("log_index"):
        return
    wait = AwaitRefreshRequest(export=True)
    if isinstance(request, QueryRequest):
        wait.sql = request.sql
    else:
        wait.expressions.append(request.expr)
        wait.tags.extend(getattr(request, "with"))
        wait.all_tags = request.HasField("tree")
    while True:
        try:
            state = line.call(TagServiceStub, "AwaitRefresh", wait)
        except TagmaError as error:
            # An older server does not have the call.
            if error.kind == "incompatible":
                return
            raise
        if not state.waiting:
            break
        wait.since_unix_us = state.since_unix_us
    if state.log_index > request.at.at_least:
        request.at.at_least = state.log_index


class ExportMethods(ClientBase):
    """The methods of `Client` that write files."""

    def export_members(
        self,
        expr: str | Expression,
        path: FilePath,
        *,
        with_tags: Iterable[str] = (),
        identifiers: Iterable[str] = (),
        at: ReadAt | None = None,
        purpose: str = "",
        third_party: bool = False,
        internal: bool = False,
        overwrite: bool = False,
    ) -> Exported:
        """Writes the columns of `members` to a .parquet, .csv or .xlsx file.

        The file appears only when it is complete. An interrupted stream starts again.
        Warnings of the launch check are issued as `UserWarning`.

        `purpose="marketing"` omits the people who refuse it, and the control group; "service"
        omits those who refuse all messages, and "operations" no one. `third_party` omits the
        people who refuse sharing. A file with phone numbers or addresses is marketing unless it has
        another purpose, and then omits those people too, unless it is `internal`.
        """
        request = MembersRequest(
            at=at, identifiers=names("identifiers", identifiers), **expression_field(expr)
        )
        getattr(request, "with").extend(names("with_tags", with_tags))
        request.with_warnings = True
        request.purpose, request.third_party = purpose, third_party
        request.internal = internal
        if purpose or third_party:
            # A spreadsheet's stream does not say whether they were applied.
            probe = MembersRequest(expr="FALSE", limit=1, purpose=purpose, third_party=third_party)
            for part in self._line.messages(SegmentServiceStub, "Members", probe):
                check_omitted(probe, part)
        await_refresh(self._line, request)
        omitted = 0

        def read_head(part: MembersResponse | export.ExportMembersResponse) -> None:
            nonlocal omitted
            warn(part.warnings)
            if part.HasField("omitted"):
                omitted = part.omitted

        def batches() -> Iterator[tuple[int, bytes]]:
            for part in self._line.messages(SegmentServiceStub, "Members", request):
                read_head(part)
                yield part.log_index, part.members_ipc

        def write(file: BinaryIO, spreadsheet: export.ExportFile | None) -> int:
            if spreadsheet is None:
                return _write_parquet(file, batches())
            whole = export.ExportMembersRequest(members=request, file=spreadsheet)
            return self._copy(file, "ExportMembers", whole, read_head)

        repeat = is_retryable(SegmentServiceStub, "Members", request)
        exported = self._export(Path(path), write, overwrite, repeat=repeat)
        report_omitted(request, omitted)
        return dataclasses.replace(exported, omitted=omitted)

    def export_sql(
        self,
        query: str,
        path: FilePath,
        *,
        params: Iterable[Any] = (),
        at: ReadAt | None = None,
        overwrite: bool = False,
    ) -> Exported:
        """Writes the result of a SELECT to a .parquet, .csv or .xlsx file; `params` as in `sql`.

        The file appears only when it is complete. A query that has begun is not repeated.
        """
        request = QueryRequest(sql=query, at=at, parameters=bind(params))

        def batches() -> Iterator[tuple[int, bytes]]:
            await_refresh(self._line, request)
            for part in self._line.messages(SqlServiceStub, "Query", request, SILENCE_MAX):
                warn(part.warnings)
                yield part.log_index, part.rows_ipc

        def write(file: BinaryIO, spreadsheet: export.ExportFile | None) -> int:
            if spreadsheet is None:
                return _write_parquet(file, batches())
            whole = export.ExportQueryRequest(query=request, file=spreadsheet)
            return self._copy(file, "ExportQuery", whole, lambda part: warn(part.warnings))

        repeat = is_retryable(SqlServiceStub, "Query", request)
        return self._export(Path(path), write, overwrite, repeat=repeat)

    def scheduled_exports(self) -> list[scheduled.ScheduledExport]:
        """The exports that `export:` documents define, with their `state` and `snapshots`."""
        return list(
            self._call(
                ScheduledExportServiceStub,
                "ListScheduledExports",
                scheduled.ListScheduledExportsRequest(),
                scheduled.ListScheduledExportsResponse,
            ).exports
        )

    def run_export(self, name: str) -> scheduled.ExportSnapshot:
        """Makes a scheduled export write a snapshot now, and returns it when it is complete."""
        request = self._call(
            ScheduledExportServiceStub,
            "ControlScheduledExport",
            scheduled.ControlScheduledExportRequest(name=name, action="run"),
            scheduled.ControlScheduledExportResponse,
        ).request
        while True:
            found = next((e for e in self.scheduled_exports() if e.name == name.lower()), None)
            if found is None:
                problem = "it was deleted"
            elif found.finished_request >= request:
                if found.snapshots and not found.HasField("last_error"):
                    warn(found.warnings)
                    return found.snapshots[0]
                problem = found.last_error.message or "the snapshot has expired: raise `max_age`"
            elif found.state != "running":
                problem = f"it is {found.state} now"
            else:
                time.sleep(POLL_SECONDS)
                continue
            raise TagmaError(f"export `{name}`: {problem}", ErrorDetail(kind="conflict"))

    def _copy(
        self, file: BinaryIO, method: str, request: Any, read_head: Callable[[Any], None]
    ) -> int:
        """Copies a file that the server writes, and returns its log index."""
        log_index = 0
        for part in self._line.messages(ExportServiceStub, method, request, SILENCE_MAX):
            read_head(part)
            file.write(part.data)
            log_index = max(log_index, part.log_index)
        return log_index

    def _export(
        self,
        path: Path,
        write: Callable[[BinaryIO, export.ExportFile | None], int],
        overwrite: bool,
        repeat: bool,
    ) -> Exported:
        suffix = path.suffix.lower()
        if suffix != ".parquet" and suffix not in SPREADSHEETS:
            raise ValueError(f"{path} must end in .parquet, .csv or .xlsx")
        if path.exists() and not overwrite:
            raise FileExistsError(f"{path} exists: pass overwrite=True to replace it")
        spreadsheet = (
            export.ExportFile(format=SPREADSHEETS[suffix]) if suffix in SPREADSHEETS else None
        )
        partial = path.with_name(f".{uuid.uuid4().hex}.partial")
        attempts = None
        try:
            while True:
                try:
                    with partial.open("wb") as file:
                        log_index = write(file, spreadsheet)
                        file.flush()
                        os.fsync(file.fileno())
                    partial.replace(path)
                    return Exported(path, log_index)
                except TagmaError as error:
                    # The time for retries starts at the first failure: an export can take longer.
                    attempts = attempts or Attempts(self._line, self._line.timeout, repeat)
                    attempts.wait_after(error)
        finally:
            partial.unlink(missing_ok=True)


def _write_parquet(file: BinaryIO, batches: Iterable[tuple[int, bytes]]) -> int:
    """Writes Arrow IPC streams, each with its log index, and returns that index."""
    log_index, buffered_bytes = 0, 0
    buffered: list[pa.Table] = []
    writer: pq.ParquetWriter | None = None
    try:
        for log_index, stream in batches:  # noqa: B007
            if not stream:
                continue
            buffered.append(frames.read(stream))
            writer = writer or pq.ParquetWriter(file, buffered[0].schema, compression="zstd")
            buffered_bytes += len(stream)
            if buffered_bytes >= ROW_GROUP_BYTES:
                writer.write_table(pa.concat_tables(buffered))
                buffered, buffered_bytes = [], 0
        if writer is None:
            raise ValueError("the server sent no columns")
        if buffered:
            writer.write_table(pa.concat_tables(buffered))
    finally:
        if writer is not None:
            writer.close()
    return log_index
