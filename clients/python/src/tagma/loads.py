"""Loading files. The server reads them as `tagma load` does (docs/reference/uploads.md)."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, BinaryIO

from tagma.base import ClientBase, FilePath, revert_warning, warn
from tagma.children import await_children, waiting_warnings
from tagma.errors import TagmaError
from tagma.ingest.v1 import dead_letter_service_pb2 as letters
from tagma.ingest.v1 import ingest_service_pb2 as ingest
from tagma.ingest.v1 import upload_service_pb2 as uploads
from tagma.ingest.v1.dead_letter_service_pb2_grpc import DeadLetterServiceStub
from tagma.ingest.v1.ingest_service_pb2_grpc import IngestServiceStub
from tagma.ingest.v1.upload_service_pb2_grpc import UploadServiceStub
from tagma.lookup import names

# How often a file is sent if the server restarts or fails while it is being loaded.
LOAD_ATTEMPTS = 3
RETRIED_KINDS = ("unavailable", "timeout", "not_leader")
POLL_MS_MAX = 10_000


class LoadError(TagmaError):
    """The server has read the file, and could not load it."""

    failure: uploads.UploadFailure
    """Has `held` for a replacement that was held, and `incomplete_load` if rows remain."""

    def __init__(self, failure: uploads.UploadFailure) -> None:
        super().__init__(failure.message, failure.detail)
        self.failure = failure


class LoadMethods(ClientBase):
    """The methods of `Client` for files, loads and their rejected rows."""

    def load(
        self,
        path: FilePath,
        table: str,
        *,
        create: bool = False,
        kind: str = "",
        ids: Mapping[str, str] | None = None,
        normalize: Mapping[str, str] | None = None,
        time: str = "",
        event: str = "",
        key: Iterable[str] = (),
        key_scope: str = "",
        version: str = "",
        parent: str = "",
        parent_columns: Iterable[str] = (),
        guests_by: Iterable[str] = (),
        types: Mapping[str, str] | None = None,
        rename: Mapping[str, str] | None = None,
        exclude: Iterable[str] = (),
        delete: bool = False,
        replace: bool = False,
        allow_deletions: bool = False,
        append: bool = False,
        strict: bool = False,
        **options: Any,
    ) -> uploads.UploadReport:
        """Loads a CSV, Excel, NDJSON or Parquet file, and returns when queries see its rows.

        Each row is loaded once, however often this is called: an interrupted load resumes, and a
        file that the table already has is reported with `already_loaded`.

        The arguments are the flags of `tagma load` (docs/reference/loading.md).
        For a new table, `ids` maps
        identifier types to columns, highest priority first, and `normalize` maps new types to
        rules such as `phone:CN`. `options` override detection with the fields of `FileOptions`,
        such as `sheet`, `encoding` and `delimiter`.

        `parent` creates a child table, and `parent_columns` (`--on`) hold the parent's key, each as
        `COLUMN` or `COLUMN=KEY`. Child rows that wait for their parent cause a warning.
        """
        ids, normalize = ids or {}, normalize or {}
        if unknown := sorted(normalize.keys() - ids.keys()):
            raise ValueError(f"`normalize` names identifier types that `ids` lacks: {unknown}")
        target = uploads.UploadTarget(
            table=table,
            create=create,
            kind=kind,
            identifiers=[
                uploads.IdentifierMapping(type=name, column=column, normalize=normalize.get(name))
                for name, column in ids.items()
            ],
            time=time,
            event=event,
            key=names("key", key),
            key_scope=key_scope,
            version=version,
            parent=parent,
            parent_columns=names("parent_columns", parent_columns),
            guests_by=names("guests_by", guests_by),
            types=types,
            rename=rename,
            exclude=names("exclude", exclude),
            delete=delete,
            replace=replace,
            allow_deletions=allow_deletions,
            append=append,
        )
        request = uploads.LoadUploadRequest(
            options=uploads.FileOptions(**options), target=target, strict=strict
        )
        report = self._load_with_retries(Path(path), request)
        log_index = max(report.log_index, report.replacement.log_index)
        placed = await_children(self._line, table, log_index)
        self._wait_served(max(log_index, placed.settled_log_index))
        rejected = (
            f"{report.rejected} rows of {path} were rejected: see dead_letters(load={report.load})"
        )
        reverted = revert_warning(table, report.replacement.last_change_unix_us)
        warn([rejected if report.rejected else "", report.duplicates.message, reverted])
        warn(waiting_warnings(placed.waiting))
        return report

    def loads(self, table: str = "") -> list[ingest.Load]:
        """The loads of all tables or of one, newest first. `producer` is a load's ID."""
        request = ingest.ListLoadsRequest(page_size=2000)
        loads: list[ingest.Load] = []
        while True:
            page = self._call(IngestServiceStub, "ListLoads", request, ingest.ListLoadsResponse)
            loads += [load for load in page.loads if table.lower() in ("", load.table)]
            if not page.next_before:
                return loads
            request.before = page.next_before

    def undo_load(self, load: int) -> ingest.UndoLoadResponse:
        """Removes the rows of a load, and returns when identities are as they were without it."""
        request = ingest.UndoLoadRequest(producer=load)
        first = last = self._call(IngestServiceStub, "UndoLoad", request, ingest.UndoLoadResponse)
        # Each call waits a few seconds for the repair of identities.
        while not last.settled_log_index:
            last = self._call(IngestServiceStub, "UndoLoad", request, ingest.UndoLoadResponse)
        last.was_undone = first.was_undone
        self._wait_served(last.settled_log_index)
        return last

    def dead_letters(self, table: str = "", *, load: int = 0) -> Iterator[letters.StoredDeadLetter]:
        """The rejected rows of all tables, of one table or of one load, with their reasons."""
        request = letters.ListDeadLettersRequest(table=table, load=load)
        while True:
            page = self._call(
                DeadLetterServiceStub, "ListDeadLetters", request, letters.ListDeadLettersResponse
            )
            yield from page.letters
            if not page.next:
                return
            request.after, request.log_index = page.next, page.log_index

    def _load_with_retries(
        self, path: Path, request: uploads.LoadUploadRequest
    ) -> uploads.UploadReport:
        # One open file, so that every attempt sends the same content even if the path is replaced.
        with path.open("rb") as file:
            for _ in range(LOAD_ATTEMPTS - 1):
                try:
                    return self._load_once(path.name, file, request)
                except LoadError as error:
                    if error.kind not in RETRIED_KINDS:
                        raise
                except TagmaError as error:
                    # A coordinator that restarts loses its uploads.
                    if error.kind != "not_found":
                        raise
            return self._load_once(path.name, file, request)

    def _load_once(
        self, name: str, file: BinaryIO, request: uploads.LoadUploadRequest
    ) -> uploads.UploadReport:
        size = file.seek(0, os.SEEK_END)
        create = uploads.CreateUploadRequest(file=name, size_bytes=size)
        created = self._call(
            UploadServiceStub, "CreateUpload", create, uploads.CreateUploadResponse
        )
        request.id = created.upload.id
        self._send_parts(file, created)
        upload = self._run_load(request)
        # An upload that is left behind expires.
        with contextlib.suppress(TagmaError):
            delete = uploads.DeleteUploadRequest(id=request.id)
            self._call(UploadServiceStub, "DeleteUpload", delete, uploads.DeleteUploadResponse)
        if upload.state == uploads.UPLOAD_STATE_LOADED:
            return upload.report
        if upload.state == uploads.UPLOAD_STATE_CANCELLED:
            upload.failure.message = "the load was cancelled, and its rows were undone"
            upload.failure.detail.kind = "conflict"
        raise LoadError(upload.failure)

    def _send_parts(self, file: BinaryIO, created: uploads.CreateUploadResponse) -> None:
        size = created.upload.size_bytes
        file.seek(0)
        for offset in range(0, size, created.part_bytes_max):
            data = file.read(min(created.part_bytes_max, size - offset))
            part = uploads.PutUploadPartRequest(id=created.upload.id, offset=offset, data=data)
            self._call(UploadServiceStub, "PutUploadPart", part, uploads.PutUploadPartResponse)
        if file.tell() != size or file.read(1):
            raise ValueError(f"{created.upload.file} changed while it was sent: nothing was loaded")

    def _run_load(self, request: uploads.LoadUploadRequest) -> uploads.Upload:
        """Starts the load, and returns the upload when it has ended."""
        started = self._call(UploadServiceStub, "LoadUpload", request, uploads.LoadUploadResponse)
        upload = started.upload
        wait_ms = max(1, min(POLL_MS_MAX, int(self._line.timeout * 500)))
        poll = uploads.GetUploadRequest(id=request.id, wait_ms=wait_ms)
        while upload.state == uploads.UPLOAD_STATE_LOADING:
            polled = self._call(UploadServiceStub, "GetUpload", poll, uploads.GetUploadResponse)
            upload = polled.upload
        return upload
