//! Connector documents in `plan` and `apply`. Only a change needs `manage_connectors`.

use serde_json::Value as Json;
use tagma_channels::SecretValues;
use tagma_core::{
    ErrorKind, LogIndex, Message,
    access::Permission,
    catalog::{ApplyDocuments, Catalog},
    document::{KeyChange, OpaqueDocument},
    message,
    schema::{Name, TableKind, TableSchema},
    segment::nearest,
};
use tagma_load::connector::{ConnectorDocument, RunRequest, Trigger};

use super::{StoredConnector, contacts, secrets};
use crate::{
    error::{Error, Result},
    service::{Context, staging::takeover::takeover_warning},
};

/// Adds the changes of connectors to `documents`, and returns warnings.
///
/// # Errors
/// Invalid; PermissionDenied; those of [`check_change`].
pub(in crate::service) fn stage(
    context: &Context,
    written: &[OpaqueDocument],
    documents: &mut ApplyDocuments,
    prunes: bool,
) -> Result<Vec<Message>> {
    let catalog = context.catalog();
    let known = StoredConnector::all(&catalog)?;
    let (mut others, mut warnings) = (Vec::new(), Vec::new());
    for stored in &known {
        if written.iter().any(|new| new.name == stored.document.name) {
            continue;
        }
        if prunes && stored.from_repository {
            context.caller.require(Permission::ManageConnectors)?;
            documents.records.extend(stored.delete());
            documents.planned = documents.planned.or(Some(catalog.defined));
        } else {
            others.push(stored.document.clone());
        }
    }
    for OpaqueDocument { name, json } in written {
        let new = ConnectorDocument::from_json(json)
            .map_err(|error| Error::new(error.kind(), format!("connector `{name}`: {error}")))?;
        let old = known.iter().find(|one| one.document.name == *name);
        if !old.is_some_and(|old| old.from_repository && old.document.keys == new.keys) {
            context.caller.require(Permission::ManageConnectors)?;
        }
        if old.is_some_and(|old| !old.from_repository) {
            warnings.push(takeover_warning("connector", name.as_str()));
        }
        warnings.extend(check_change(
            &catalog,
            &documents.tables,
            &new,
            old,
            &others,
        )?);
        let revision = old.map_or(LogIndex::ZERO, |old| old.revision);
        documents
            .records
            .push(StoredConnector::put(&new, true, revision));
        let before = old.map(|old| &old.document);
        let secrets = secrets::stage(context, &catalog, before, &new, &SecretValues::new())?;
        documents.records.extend(secrets.change);
        let warning = |missing| format!("{missing}; see `tagma connector set-secret --help`");
        warnings.extend(secrets.missing.map(warning).map(Message::from));
        others.push(new);
    }
    Ok(warnings)
}

/// Checks a connector against its table, its earlier version and the other connectors. May return a
/// warning, such as that a changed query keeps its position or that its table is not declared yet.
///
/// # Errors
/// NotFound for an unknown table; Invalid if it does not suit its table; Conflict if it is a
/// duplicate or would load rows twice.
pub(super) fn check_change(
    catalog: &Catalog,
    new_tables: &[TableSchema],
    new: &ConnectorDocument,
    old: Option<&StoredConnector>,
    others: &[ConnectorDocument],
) -> Result<Option<Message>> {
    let (name, table) = (&new.name, new.table.as_str());
    catalog.check_user_table(&new.table)?;
    if new.has_contacts() {
        return contacts::check(catalog, new_tables, new, old, others);
    }
    let staged = new_tables.iter().find(|one| one.name == new.table);
    let Some(schema) = staged.or(catalog.table_at(table, catalog.applied)) else {
        // The table can be proposed from the first request.
        if new.kind.trigger == Trigger::Requests && others.iter().all(|one| one.name != *name) {
            return Ok(Some(message!(
                "connector_awaits_table",
                "connector `{name}` rejects every request until table `{table}` is declared",
                name,
                table
            )));
        }
        let known = catalog.table_names_at(catalog.applied).into_iter();
        let near = nearest(table, known.map(Name::as_str));
        return Err(Error::unknown("table", table, near));
    };
    let suits_table = new.check_run(schema, &RunRequest::default());
    suits_table
        .map_err(|error| Error::new(error.kind(), format!("connector `{name}`: {error}")))?;
    let conflict = |problem: Message| {
        Err(Error::new(
            ErrorKind::Conflict,
            Message::new(format!("connector `{name}` {problem}"), *problem.diagnostic),
        ))
    };
    if others.iter().any(|other| other.name == *name) {
        return conflict("is defined more than once".into());
    }
    if let Some(other) = others.iter().find(|other| other.shares_position_with(new)) {
        return conflict(message!(
            "connector_duplicate",
            "has the same source and table as `{other}`: keep one of them, or give each Kafka \
             cluster its own `cluster` name",
            other = other.name
        ));
    }
    let restarts = old.map(|old| &old.document).is_some_and(|old| {
        old.table == new.table && !old.shares_position_with(new) && old.totals(catalog).rows > 0
    });
    if restarts && new.kind() == "database" && schema.kind == TableKind::Events {
        return conflict(message!(
            "connector_cursor_changed",
            "would load all rows into `{table}` again, because its `cursor` has changed: if that \
             is intended, give the connector a new name",
            table
        ));
    }
    let old = old.map(|old| &old.document);
    let keeps_position = old
        .filter(|old| new.changes_source_of(old))
        .is_some_and(|old| {
            let totals = old.totals(catalog);
            !totals.position.is_empty()
                && (schema.kind == TableKind::Events || !totals.knows_source)
        });
    Ok(keeps_position.then(|| {
        message!(
            "connector_keeps_position",
            "connector `{name}` keeps its position although its query or database changes, so \
             earlier rows are not read: see `tagma connector reset --help`",
            name
        )
    }))
}

/// The keys of a connector's document whose values differ between two catalogs.
///
/// # Errors
/// NotFound if either has no such connector.
pub(in crate::service) fn key_changes(
    before: &Catalog,
    after: &Catalog,
    name: &str,
) -> Result<Vec<KeyChange>> {
    let old = StoredConnector::named(before, name)?.document.keys;
    let new = StoredConnector::named(after, name)?.document.keys;
    let text = |value: &Json| {
        value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned)
    };
    let changes = ConnectorDocument::known_keys().map(|key| KeyChange {
        key,
        before: old.get(key).map(text),
        after: new.get(key).map(text),
    });
    Ok(changes.filter(|key| key.before != key.after).collect())
}
