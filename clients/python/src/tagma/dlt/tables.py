"""Creates the Tagma tables for dlt's tables, and adds their new columns."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from tagma.catalog.v1 import catalog_service_pb2 as catalog
from tagma.catalog.v1.catalog_service_pb2_grpc import CatalogServiceStub
from tagma.catalog.v1.document_service_pb2 import GetDocumentsRequest
from tagma.catalog.v1.document_service_pb2_grpc import DocumentServiceStub
from tagma.client import Client
from tagma.dlt.package import SourceTable

Document = dict[str, Any]
# The key of a table whose resource has no primary key.
ROW_KEY = "dlt_row"
# Names that Tagma reserves. A source's column with such a name gets a prefix.
RESERVED = {"oneid", "_seq", "_from", "_origin", "_ids", "_clear", "_deleted"}


def column_name(name: str) -> str:
    """The name in Tagma of a root table's column."""
    return f"source_{name}" if name in RESERVED else name


def element_name(parent: catalog.Table, array: str, name: str) -> str:
    """The name in Tagma of a nested table's column, which must differ from the inherited ones."""
    is_taken = name in {*RESERVED, *parent.key, parent.time, "position", "ts"}
    return f"{array}__{name}" if is_taken else name


def variant_of(name: str) -> str:
    """`total` for `total__v_text`, where dlt puts the values that do not fit `total`."""
    return name.rpartition("__v_")[0]


class Tables:
    """The cluster's tables, and the keys that the user has declared for new ones."""

    def __init__(
        self, client: Client, declared: Mapping[str, Document], normalize: Mapping[str, str]
    ) -> None:
        self._client, self._declared, self._normalize = client, declared, normalize

    def find(self, name: str) -> catalog.Table | None:
        """The stored table with this name."""
        request = catalog.ListTablesRequest(for_writing=True)
        tables = self._client.call(CatalogServiceStub, "ListTables", request).tables
        return next((table for table in tables if table.name == name), None)

    def prepare(self, source: SourceTable) -> catalog.Table:
        """The table for `source`, with all of its columns and array tables."""
        table = self.find(source.name)
        if table is None:
            document = self._document(source)
            self._apply(*self._new_identifier_types(document), document)
            table = self.find(source.name)
            assert table is not None
        _check_merge(source, table)
        table = self._add_columns(source, table)
        # Other kinds cannot have array tables, so their arrays are only JSON text.
        if source.arrays and table.kind in ("events", "keyed") and not table.parent.table:
            self._update_array_tables(source, table)
        return table

    def _types(self, source: SourceTable) -> dict[str, str]:
        types = {column_name(name): kind for name, kind in source.types.items()}
        return types | dict(self._declared.get(source.name, {}).get("columns", {}))

    def _document(self, source: SourceTable) -> Document:
        declared = self._declared.get(source.name, {})
        if not declared.keys() & {"identifiers", "parent", "kind"}:
            example = {source.name: {"identifiers": {"phone": "mobile"}}}
            raise ValueError(
                f"table `{source.name}` does not exist, and its people are not declared: pass "
                f"tables={example}, or {{'kind': 'reference'}} if its rows belong to no person"
            )
        key = [column_name(name) for name in source.columns_with("primary_key")]
        disposition = source.hints.get("write_disposition")
        has_key = disposition == "replace" or (disposition == "merge" and key)
        kind = declared.get("kind", "keyed" if has_key or "parent" in declared else "events")
        document: Document = {"table": source.name, "kind": kind, "add_columns": True}
        if kind in ("keyed", "reference"):
            document["key"] = key or [ROW_KEY]
        if kind == "keyed":
            document["key_scope"] = "table"
        document |= declared
        identifiers = set(document.get("identifiers", {}).values())
        kept = identifiers if document.get("keep_ids") else identifiers & {*document.get("key", [])}
        if kept:
            document["keep_ids"] = True
        columns = _without(self._types(source), identifiers)
        return document | {"columns": columns | dict.fromkeys(sorted(kept), "text")}

    def _new_identifier_types(self, table: Document) -> list[Document]:
        """The types that the cluster lacks, weaker than its own and in the declared order."""
        request = catalog.ListIdentifierTypesRequest()
        known = self._client.call(CatalogServiceStub, "ListIdentifierTypes", request).types
        names = [
            name for name in table.get("identifiers", {}) if all(t.name != name for t in known)
        ]
        documents = []
        for priority, name in enumerate(names, max((t.priority for t in known), default=0) + 1):
            if name not in self._normalize:
                raise ValueError(
                    f"identifier type `{name}` does not exist: pass normalize={{'{name}': RULE}} "
                    "with a rule such as `phone:CN`, `email` or `trim`"
                )
            rule, _, region = self._normalize[name].partition(":")
            document = {"identifier": name, "priority": priority, "normalize": rule}
            documents.append(document | ({"region": region} if region else {}))
        return documents

    def _add_columns(self, source: SourceTable, table: catalog.Table) -> catalog.Table:
        types = _without(self._types(source), {known.column for known in table.identifiers})
        known = {column.name for column in table.columns}
        new = [catalog.Column(name=name, type=types[name]) for name in types if name not in known]
        if not new:
            return table
        request = catalog.AddColumnsRequest(table=table.name, columns=new)
        added: catalog.AddColumnsResponse = self._client.call(
            CatalogServiceStub, "AddColumns", request
        )
        self._client._wait_served(added.log_index)
        return added.table

    def _update_array_tables(self, source: SourceTable, parent: catalog.Table) -> None:
        request = GetDocumentsRequest(kind="table")
        listed = self._client.call(DocumentServiceStub, "GetDocuments", request).documents
        existing = {document.name: json.loads(document.json) for document in listed}
        for array, nested in source.arrays.items():
            link = {"table": parent.name, "array": array}
            declared = self._declared.get(nested.name, {})
            current = existing.get(nested.name)
            document = current or {"table": nested.name, **declared, "parent": link, "columns": {}}
            if document.get("parent") != link:
                raise ValueError(
                    f"table `{nested.name}` exists, but is not the array table of "
                    f"`{parent.name}.{array}`: delete it, or give the resource another name"
                )
            types = {element_name(parent, array, name): kind for name, kind in nested.types.items()}
            columns = types | declared.get("columns", {}) | document.get("columns", {})
            if current is None or columns.keys() != current.get("columns", {}).keys():
                self._apply(document | {"columns": columns})

    def _apply(self, *documents: Document) -> None:
        texts = [
            "".join(f"{key}: {json.dumps(one[key], ensure_ascii=False)}\n" for key in one)
            for one in documents
        ]
        self._client.apply(text="---\n".join(texts))


def _without(types: dict[str, str], identifiers: set[str]) -> dict[str, str]:
    """The columns other than the identifiers and their variants."""
    return {
        name: kind for name, kind in types.items() if not {name, variant_of(name)} & identifiers
    }


def _check_merge(source: SourceTable, table: catalog.Table) -> None:
    if source.hints.get("write_disposition") != "merge":
        return
    if source.columns_with("merge_key"):
        raise ValueError(f"`{table.name}` has a `merge_key`, but only `primary_key` is supported")
    key = [column_name(name) for name in source.columns_with("primary_key")]
    if key and table.kind != "attributes" and set(key) != set(table.key):
        raise ValueError(
            f"the resource merges by {key}, but table `{table.name}` has the key "
            f"{list(table.key)}: change it with `tagma table convert`"
        )
