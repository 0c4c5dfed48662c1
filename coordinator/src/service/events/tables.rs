//! The tables to which a write key writes SDK events: their names, creation and new columns.

use std::{collections::BTreeSet, slice};

use tagma_cells::MissingScales;
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::accounts::TokenKind,
    document::ToDocument,
    limits::ADDED_COLUMNS_MAX,
    schema::{Name, NewColumn, TableSchema},
};
use tagma_load::events::{EventTable, Records, UNIONID_TYPE};

use crate::{
    error::{Error, Result},
    service::{
        Context,
        authn::Caller,
        catalog::{definitions::CatalogService, drafts::Drafts},
    },
};

/// The sender of SDK events.
#[derive(Debug, Clone)]
pub(crate) struct EventSource {
    /// The start of its tables' names.
    pub(crate) name: Name,
    /// Whether it may merge two accounts.
    pub(super) is_trusted: bool,
}

/// The name of the event source that a write key writes to: `my-shop.ios` writes to `my_shop`.
pub(crate) fn source_name(key_name: &str) -> Result<Name> {
    let source = key_name.split('.').next().unwrap_or_default();
    let name = Name::new(&source.replace('-', "_")).ok();
    name.filter(|_| source.len() <= 64).ok_or_else(|| {
        let message = "the name of a write key names its tables, so it must start with a letter \
                       and have at most 64 letters, digits, `_` and `-` before any `.`";
        Error::new(ErrorKind::Invalid, message)
    })
}

/// The source that a caller writes to. If authentication is off, the caller chooses it and is
/// trusted.
pub(crate) fn source_of(
    context: &Context,
    caller: &Caller,
    requested: &str,
) -> Result<EventSource> {
    let source = |key_name: &str, is_trusted| {
        let name = source_name(key_name)?;
        Ok(EventSource { name, is_trusted })
    };
    let Some(principal) = caller.principal() else {
        return source(requested, true);
    };
    let catalog = context.catalog();
    let token = principal
        .token_id
        .as_ref()
        .and_then(|id| catalog.accounts.tokens.get(id));
    match token {
        Some(token) if matches!(token.kind, TokenKind::Standalone(_)) => {
            source(&token.name, token.trusted)
        }
        _ => {
            let message = "events require a write key: create one with \
                           `tagma token create NAME --role collector`";
            Err(Error::new(ErrorKind::PermissionDenied, message))
        }
    }
}

/// One table of a source of SDK events.
pub(super) struct SourceTable {
    pub(super) name: Name,
    kind: EventTable,
    /// Columns that could not be added under the definitions of `rejected_at`.
    rejected: BTreeSet<Name>,
    rejected_at: LogIndex,
}

impl SourceTable {
    pub(super) fn new(name: Name, kind: EventTable) -> Self {
        Self {
            name,
            kind,
            rejected: BTreeSet::new(),
            rejected_at: LogIndex::ZERO,
        }
    }

    /// The table's schema, after creating the table if it does not exist.
    pub(super) async fn ensure(&self, context: &Context) -> Result<TableSchema> {
        loop {
            let catalog = context.catalog();
            if let Some(table) = catalog.table_at(self.name.as_str(), catalog.applied) {
                self.kind
                    .check(table)
                    .map_err(|why| Error::new(ErrorKind::Invalid, why))?;
                return Ok(table.clone());
            }
            let drafts = Drafts {
                files: vec![(self.name.to_string(), self.kind.documents(&self.name))],
                keep_identifiers: true,
                // A definition that a user applies meanwhile must not be replaced.
                planned: Some(catalog.defined),
                ..Drafts::default()
            };
            let definitions = CatalogService::new(context.clone());
            let applied = Box::pin(definitions.apply(drafts, None)).await;
            if context.catalog().defined == catalog.defined {
                applied?;
                return Err(Error::new(
                    ErrorKind::Unavailable,
                    "the table is being created",
                ));
            }
        }
    }

    /// Widens decimal columns to `scales`, except where that would break a definition.
    pub(super) async fn widen(
        &self,
        context: &Context,
        table: &mut TableSchema,
        scales: MissingScales,
    ) -> Result<()> {
        if !scales.0.is_empty() {
            let definitions = CatalogService::new(context.clone());
            definitions.widen_columns(&self.name, scales).await?;
            *table = self.ensure(context).await?;
        }
        Ok(())
    }

    /// Makes the unionid an identifier when a Mini Program first sends one.
    pub(super) async fn add_unionid(
        &self,
        context: &Context,
        table: &mut TableSchema,
        records: &Records,
    ) -> Result<()> {
        loop {
            let catalog = context.catalog();
            let current = catalog.table_at(self.name.as_str(), catalog.applied);
            let extended = current.and_then(|current| records.with_unionid(current));
            let Some(extended) = extended else {
                return Ok(());
            };
            let text = format!("{UNIONID_TYPE}---\n{}", extended.to_document().to_yaml());
            let drafts = Drafts {
                files: vec![(self.name.to_string(), text)],
                keep_identifiers: true,
                planned: Some(catalog.defined),
                ..Drafts::default()
            };
            let definitions = CatalogService::new(context.clone());
            let applied = Box::pin(definitions.apply(drafts, None)).await;
            *table = self.ensure(context).await?;
            match applied {
                Err(_) if context.catalog().defined != catalog.defined => {}
                // The identity then stays an anonymous ID.
                Err(error) if error.kind() == ErrorKind::Invalid => return Ok(()),
                other => return other.map(drop),
            }
        }
    }

    /// Adds those of `columns` that the table allows.
    pub(super) async fn extend(
        &mut self,
        context: &Context,
        table: &mut TableSchema,
        mut columns: Vec<NewColumn>,
    ) -> Result<()> {
        if columns.is_empty() {
            return Ok(());
        }
        let defined = context.catalog().defined;
        if std::mem::replace(&mut self.rejected_at, defined) != defined {
            self.rejected.clear();
        }
        columns.retain(|column| !self.rejected.contains(&column.name));
        columns.truncate(ADDED_COLUMNS_MAX.saturating_sub(table.columns.len()));
        if columns.is_empty() || try_add(context, table, &columns).await? {
            return Ok(());
        }
        for column in columns {
            if !try_add(context, table, slice::from_ref(&column)).await? {
                self.rejected.insert(column.name);
            }
        }
        Ok(())
    }
}

/// Adds all of `columns`, or returns false if one is rejected.
async fn try_add(
    context: &Context,
    table: &mut TableSchema,
    columns: &[NewColumn],
) -> Result<bool> {
    let definitions = CatalogService::new(context.clone());
    let added = definitions.add_columns_by(&table.name, columns, TableSchema::with_event_columns);
    let added = Box::pin(added).await;
    match added {
        Ok((extended, _)) => *table = extended.schema,
        Err(error) if error.kind() == ErrorKind::Invalid => return Ok(false),
        Err(error) => return Err(error),
    }
    Ok(true)
}
