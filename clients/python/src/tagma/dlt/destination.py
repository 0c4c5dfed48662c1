"""The destination, which writes each table of a load package as one Tagma load.

dlt's jobs only collect the files. The rows are written when the package is completed, because a
row and its nested rows are in different files. If that fails, dlt keeps the package and repeats it
in the next run, and the server recognizes each load by the package's ID.
"""

from __future__ import annotations

import dataclasses
import hashlib
import warnings
from collections.abc import Mapping
from typing import Any

from dlt.common.configuration import configspec
from dlt.common.configuration.container import Container
from dlt.common.destination import Destination, DestinationCapabilitiesContext
from dlt.common.destination.client import DestinationClientConfiguration, JobClientBase
from dlt.common.schema import Schema
from dlt.common.storages.load_package import LoadPackageStateInjectableContext
from dlt.destinations.job_impl import FinalizedLoadJob

from tagma.children import await_children, waiting_warnings
from tagma.client import Client
from tagma.common.v1.error_pb2 import ErrorDetail
from tagma.dlt import naming
from tagma.dlt.package import Package, Row, SourceTable
from tagma.dlt.rows import frame
from tagma.dlt.tables import Document, Tables
from tagma.errors import TagmaError
from tagma.ingest.v1.ingest_service_pb2 import OpenLoadRequest
from tagma.push import load_once, replace_with

MAPPING = hashlib.sha256(b"dlt").hexdigest()


class RejectedRowsError(TagmaError):
    """With `strict`: the server has rejected rows, and stored them as dead letters."""


@configspec
class Configuration(DestinationClientConfiguration):
    """What dlt resolves. The options are arguments of `TagmaDestination`."""

    destination_type: str = dataclasses.field(default="tagma", init=False, compare=False)


class TagmaDestination(Destination):
    """Loads dlt's tables into Tagma, each row once. Nested tables become array tables."""

    spec = Configuration

    def __init__(
        self,
        client: Client | None = None,
        *,
        tables: Mapping[str, Document] | None = None,
        normalize: Mapping[str, str] | None = None,
        allow_deletions: bool = False,
        strict: bool = False,
        **dlt_options: Any,
    ) -> None:
        """`tables` has keys of the document for each new table, such as `identifiers` and `time`.

        `normalize` maps new identifier types to rules such as `phone:CN`. `allow_deletions`
        completes a replacement that the server would hold. With `strict`, rejected rows fail the
        run, and otherwise they cause a warning. `client` defaults to `Client()`.
        """
        super().__init__(**dlt_options)
        self._writer = Writer(
            client or Client(), tables or {}, normalize or {}, allow_deletions, strict
        )

    @property
    def client_class(self) -> type[JobClient]:
        return JobClient

    def client(self, schema: Schema, initial_config: Configuration | None = None) -> JobClient:
        job_client: JobClient = super().client(schema, initial_config)
        job_client.writer = self._writer
        return job_client

    def _raw_capabilities(self) -> DestinationCapabilitiesContext:
        capabilities = DestinationCapabilitiesContext.generic_capabilities("typed-jsonl")
        capabilities.supported_loader_file_formats = ["typed-jsonl", "parquet"]
        capabilities.supported_merge_strategies = ["delete-insert"]
        capabilities.naming_convention = naming.__name__
        capabilities.max_identifier_length = naming.NAME_BYTES_MAX
        capabilities.max_column_identifier_length = naming.NAME_BYTES_MAX
        return capabilities


class JobClient(JobClientBase):
    """What dlt's load step calls."""

    writer: Writer

    def __enter__(self) -> JobClient:
        return self

    def __exit__(self, *raised: object) -> None:
        """The connection belongs to the caller."""

    def initialize_storage(self, truncate_tables: object = None) -> None:
        """Nothing is truncated: a replacement is atomic, and follows its rows."""

    def is_storage_initialized(self) -> bool:
        return True

    def drop_storage(self) -> None:
        raise NotImplementedError("dlt cannot drop Tagma's tables: use `tagma table delete`")

    def create_load_job(
        self, table: object, file_path: str, load_id: str, restore: bool = False
    ) -> FinalizedLoadJob:
        return FinalizedLoadJob(file_path)

    def complete_load(self, load_id: str) -> None:
        storage = Container()[LoadPackageStateInjectableContext].storage
        self.writer.write(Package(self.schema, storage, load_id), f"{self.schema.name}/{load_id}")


@dataclasses.dataclass(frozen=True)
class Writer:
    """Writes packages with the options of a `TagmaDestination`."""

    client: Client
    declared: Mapping[str, Document]
    normalize: Mapping[str, str]
    allow_deletions: bool
    strict: bool

    def write(self, package: Package, package_id: str) -> None:
        """Loads the tables, parents first. A repeated call sends only what is missing."""
        for source in sorted(package.tables(), key=self._is_child):
            self._load(source, package.rows(source), package.replaces(source), package_id)

    def _is_child(self, source: SourceTable) -> bool:
        return "parent" in self.declared.get(source.name, {})

    def _load(self, source: SourceTable, rows: list[Row], replaces: bool, package_id: str) -> None:
        tables, line = Tables(self.client, self.declared, self.normalize), self.client._line
        if not rows and not (replaces and tables.find(source.name)):
            return
        table = tables.prepare(source)
        if replaces and table.kind == "events":
            if self._has_other_loads(table.name, package_id):
                raise ValueError(
                    f"the rows of `{table.name}` cannot be replaced, because it is an events "
                    "table: change it with `tagma table convert`, or delete it"
                )
            replaces = False
        request = OpenLoadRequest(
            table=table.name, mapping=MAPPING, content=_digest(package_id), file=f"dlt/{package_id}"
        )
        values = frame(source, table, rows, "" if replaces else f"{package_id}/")
        load = load_once(line, table, request, values)
        if load.rejected:
            self._report_rejected(table.name, load.producer, load.rejected)
        log_index = max(load.last_log_index, load.settled_log_index)
        if replaces:
            log_index = replace_with(
                line, table.name, load.producer, self.allow_deletions
            ).log_index
        placed = await_children(line, table.name, log_index)
        self.client._wait_served(max(log_index, placed.settled_log_index))
        for warning in waiting_warnings(placed.waiting):
            warnings.warn(warning, stacklevel=1)

    def _has_other_loads(self, table: str, package_id: str) -> bool:
        loads = [load for load in self.client.loads(table) if not load.undone_log_index]
        return any(load.content != _digest(package_id) for load in loads)

    def _report_rejected(self, table: str, load: int, count: int) -> None:
        first = next(self.client.dead_letters(table, load=load), None)
        reason = f" (first: {first.reason})" if first else ""
        message = f"{count} rows for `{table}` were rejected{reason}: see dead_letters(load={load})"
        if self.strict:
            advice = "run the pipeline without `strict` to continue"
            raise RejectedRowsError(f"{message}, and {advice}", ErrorDetail(kind="invalid"))
        warnings.warn(message, stacklevel=1)


def _digest(package_id: str) -> str:
    return hashlib.sha256(package_id.encode()).hexdigest()
