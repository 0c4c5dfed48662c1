//! Columns for the new keys of messages, in a table with `add_columns: true`.
//!
//! A type is chosen from the first few values, so it is the one that later values most likely fit.

use std::{collections::BTreeMap, slice, time::Duration};

use tagma_cells::{Cell, key_column};
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind,
    limits::ADDED_COLUMNS_MAX,
    schema::{ColumnType, Name, TableSchema, looks_sensitive, proposal::KeyRole},
    time::{parse_date, parse_timestamp},
};
use tokio_util::sync::CancellationToken;

use super::{entry::Entry, rows::RowsBuilder, send::passes};
use crate::table::add_columns::{NewColumn, add_columns};

/// Digits of an integer that a float holds exactly.
const FLOAT_DIGITS: usize = 15;

/// The delay before a retry.
const PAUSE: Duration = Duration::from_millis(200);

/// The columns that `entries` need and that the table of `rows` has room for, in order. `declared`
/// gives the type of a key whose source has declared one.
pub(super) fn find(
    rows: &mut RowsBuilder,
    entries: &[Entry],
    declared: &dyn Fn(&str) -> Option<ColumnType>,
) -> Vec<NewColumn> {
    let room = ADDED_COLUMNS_MAX.saturating_sub(rows.table().columns.len());
    if !rows.adds_columns() || room == 0 {
        return Vec::new();
    }
    let (mut columns, mut positions) = (Vec::<NewColumn>::new(), BTreeMap::<Name, usize>::new());
    for value in entries.iter().flat_map(|entry| &entry.rows) {
        for (path, cell) in rows.unknown_keys(value) {
            let name = key_column(&path).filter(|name| !rows.table().is_reserved(name));
            let (Some(name), Some(column_type)) = (name, type_of(&path, &cell)) else {
                continue;
            };
            let column_type = declared(&path).unwrap_or(column_type);
            let is_personal = is_personal(&name, &cell);
            if let Some(position) = positions.get(&name) {
                let known = &mut columns[*position];
                known.column_type = common_type(known.column_type, column_type);
                known.is_personal |= is_personal;
            } else if columns.len() < room {
                positions.insert(name.clone(), columns.len());
                let is_plain = Name::new(&path.replace('.', "_")).is_ok();
                columns.push(NewColumn {
                    name,
                    column_type,
                    display_name: (!is_plain).then(|| path.into_owned()),
                    is_personal,
                });
            }
        }
    }
    columns
}

/// Whether a value makes its column sensitive.
pub(crate) fn is_personal(name: &Name, cell: &Cell<'_>) -> bool {
    matches!(cell, Cell::Text(text) if looks_sensitive(name.as_str(), text))
}

/// Whether a key is named like `order_id`. A later value can have letters or leading zeros.
fn is_code(path: &str) -> bool {
    let word = path
        .rsplit(['.', '_'])
        .next()
        .unwrap_or(path)
        .to_lowercase();
    ["id", "no", "sn"].contains(&word.as_str())
        || ["Id", "ID", "No"].iter().any(|end| path.ends_with(end))
        || key_column(path).is_some_and(|name| KeyRole::of(&name) == KeyRole::Record)
}

/// `None` for null. A number is a float, because a price of `10` can be followed by `9.99`, unless
/// it is a code or an integer that a float would round. `path` is its key.
pub(crate) fn type_of(path: &str, cell: &Cell<'_>) -> Option<ColumnType> {
    Some(match cell {
        Cell::Null => return None,
        Cell::Bool(_) => ColumnType::Bool,
        Cell::Number(number) => {
            let digits = number.trim_start_matches('-');
            if digits.contains(['.', 'e', 'E']) || digits.len() <= FLOAT_DIGITS && !is_code(path) {
                ColumnType::Float
            } else {
                ColumnType::Text
            }
        }
        Cell::Text(text) if parse_date(text).is_ok() => ColumnType::Date,
        Cell::Text(text) if parse_timestamp(text).is_ok() => ColumnType::Timestamp,
        Cell::Text(_) | Cell::Json(_) => ColumnType::Text,
    })
}

pub(crate) fn common_type(first: ColumnType, second: ColumnType) -> ColumnType {
    use ColumnType::{Date, Float, Int, Text, Timestamp};
    match (first, second) {
        _ if first == second => first,
        (Date, Timestamp) | (Timestamp, Date) => Timestamp,
        (Int, Float) | (Float, Int) => Float,
        _ => Text,
    }
}

/// Adds those of `columns` that the cluster accepts, and returns the table as it is afterwards.
/// Messages that need a rejected column become dead letters, and do not stop the stream.
///
/// # Errors
/// Errors that a retry cannot fix; [`Failure::Interrupted`].
pub(super) async fn add(
    connection: &Connection,
    table: &TableSchema,
    columns: &[NewColumn],
    stop: &CancellationToken,
) -> Result<TableSchema, Failure> {
    if let Some(extended) = try_add(connection, &table.name, columns, stop).await? {
        return Ok(extended);
    }
    let mut table = table.clone();
    if columns.len() > 1 {
        for column in columns {
            let extended = try_add(connection, &table.name, slice::from_ref(column), stop).await?;
            table = extended.unwrap_or(table);
        }
    }
    Ok(table)
}

/// Adds all of `columns`; `None` if the cluster rejects one of them.
async fn try_add(
    connection: &Connection,
    table: &Name,
    columns: &[NewColumn],
    stop: &CancellationToken,
) -> Result<Option<TableSchema>, Failure> {
    loop {
        match add_columns(connection, table, columns).await {
            Ok(target) => return Ok(Some(target.table)),
            Err(Failure::Remote(error)) if error.kind == ErrorKind::Invalid => return Ok(None),
            Err(Failure::Remote(error)) if passes(&error) => {
                if stop.is_cancelled() {
                    return Err(Failure::Interrupted(error.message));
                }
                tokio::time::sleep(PAUSE).await;
            }
            Err(failure) => return Err(failure),
        }
    }
}
