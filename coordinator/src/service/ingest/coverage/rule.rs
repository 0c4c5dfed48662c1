//! Which stored rows the files of a table replace, and who may replace them.

use tagma_core::{
    ErrorKind,
    business_event::{EventKind, EventSource},
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL},
    message,
    schema::{ColumnType, Name, NextFile, TableSchema},
};
use tagma_journal::CoverRule;
use tagma_load::RecordColumns;

use crate::{
    error::{Error, Result},
    service::Context,
};

/// The rule of a table; `None` if its files only add rows, or replace all of them.
pub(super) fn cover_rule(catalog: &Catalog, table: &TableSchema) -> Option<CoverRule> {
    let is_range = match table
        .next_file
        .as_ref()
        .filter(|_| table.has_table_keys())?
    {
        NextFile::Complete => return None,
        NextFile::Range { .. } => true,
        NextFile::Changes => false,
    };
    let orders = |columns, is_optional| CoverRule::Orders {
        columns,
        is_optional,
    };
    match table.parent_key() {
        Some(link) if is_range || table.has_computed_key() => Some(orders(link.to_vec(), false)),
        None if is_range => Some(CoverRule::Dates),
        // A source with versions exports single lines when they change.
        _ if table.version.is_some() || catalog.level < SAFE_DEFAULTS_LEVEL => None,
        _ => {
            let events = catalog.business_events_at(catalog.applied).into_iter();
            let purchases = events.filter(|event| event.kind == EventKind::Purchase);
            let mut sources = purchases.flat_map(|event| &event.sources);
            let columns = sources.find_map(|source| order_columns(source, table))?;
            Some(orders(columns, true))
        }
    }
}

/// The columns that the lines of one order share, if the rows of `table` are the lines of `source`.
fn order_columns(source: &EventSource, table: &TableSchema) -> Option<Vec<Name>> {
    if let Some(link) = table.parent_key() {
        return (source.lines_table() == Some(&table.name)).then(|| link.to_vec());
    }
    let key = &source.occurrence;
    let has_lines = source.table == table.name
        && !key.is_empty()
        && !table.has_computed_key()
        && table.key.iter().any(|name| !key.contains(name));
    // A return can repeat the number of its sale, and so can another store. Neither has its time.
    let time = table
        .time
        .as_ref()
        .filter(|_| table.time_type() == Some(ColumnType::Timestamp));
    let stores = RecordColumns::of(table).stores;
    let mut columns = Vec::from_iter(
        key.iter()
            .chain([time.filter(|_| has_lines)?])
            .chain(&stores)
            .cloned(),
    );
    columns.retain(|name| {
        table
            .column(name.as_str())
            .is_some_and(|one| one.column_type.fits_key())
    });
    columns.sort();
    columns.dedup();
    key.iter()
        .all(|name| columns.contains(name))
        .then_some(columns)
}

/// Checks that the caller may delete rows of `table`, and sees all of them.
///
/// # Errors
/// PermissionDenied.
pub(super) fn authorize_covering(context: &Context, table: &Name) -> Result<()> {
    context.authorize_row_removal(table)?;
    if context.caller.row_scope().is_none() {
        return Ok(());
    }
    let message = message!(
        "range_with_row_scope",
        "a caller with a row scope cannot replace rows of table `{table}`: ask an admin, or only \
         add the rows",
        table
    );
    Err(Error::new(ErrorKind::PermissionDenied, message))
}
