//! Checks a sample of a file before it is loaded. A loader holds the file back if the sample has an
//! unclassified status or a new spelling of consent, would remove stored values, or repeats or
//! hides stored rows.

use std::time::Duration;

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_cells::RowLimit;
use tagma_core::{
    ErrorKind, Message,
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{Name, TableKind, TableSchema},
};
use tagma_delivery::consent::ConsentColumn;
use tagma_load::{CHECKED_ROWS_MAX, COMPARED_KEYS_MAX, Replacements};
use tokio::time::timeout;

use super::{
    statuses::{StatusColumns, unclassified},
    stored_matches::{lost_columns, repeated_rows, replaced_rows},
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        ingest::consent_values::respelled_consent,
        read::point::{ReadPoint, ReadRequest},
    },
};

/// The time that each check may add to the load of a file.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// The same for each request that compares keys, which has more rows.
const KEYS_TIMEOUT: Duration = Duration::from_secs(25);

/// A sample of a file, as in `CheckRowsRequest`.
pub(crate) struct RowSample {
    pub(crate) rows_ipc: Bytes,
    pub(crate) key: Vec<Name>,
    pub(crate) omitted_columns: Vec<Name>,
    pub(crate) status_rows_ipc: Bytes,
}

/// What is checked for a table, and what is wrong with a sample, as in `CheckRowsResponse`.
#[derive(Default)]
pub(crate) struct RowVerdict {
    pub(crate) is_enabled: bool,
    pub(crate) has_rows: bool,
    pub(crate) columns: StatusColumns,
    pub(crate) consent_columns: Vec<Name>,
    pub(crate) unclassified: Option<Message>,
    pub(crate) lost_columns: Vec<Name>,
    pub(crate) repeated_rows: u64,
    pub(crate) replaced: Replacements,
    pub(crate) uncompared: Option<String>,
}

/// Checks a sample of a file. A check that fails or times out does not block the load, since the
/// table check covers the rows afterwards.
///
/// # Errors
/// NotFound for an unknown table; Invalid for a malformed or long sample.
#[tagma_macros::boxed]
pub(crate) async fn check_rows(
    context: &Context,
    name: &Name,
    sample: RowSample,
) -> Result<RowVerdict> {
    let catalog = context.catalog();
    let table = catalog.table_at(name.as_str(), catalog.applied);
    let table = table.ok_or_else(|| Error::unknown("table", name.as_str(), None))?;
    if catalog.level < SAFE_DEFAULTS_LEVEL {
        return Ok(RowVerdict::default());
    }
    let mut verdict = RowVerdict {
        is_enabled: true,
        has_rows: catalog.rows_of(name).rows > 0,
        columns: StatusColumns::of(&catalog, table),
        ..RowVerdict::default()
    };
    for column in ConsentColumn::expected_in(&catalog, name, |one| !one.has_weak_name())? {
        verdict.columns.conditions.remove(&column.column);
        verdict.columns.statuses.insert(column.column.clone());
        verdict.consent_columns.push(column.column);
    }
    if let Some(rows) = decode(table, sample.status_rows_ipc, CHECKED_ROWS_MAX)? {
        match limited(CHECK_TIMEOUT, unknown_values(context, table, &rows)).await {
            Ok(found) => verdict.unclassified = found,
            // Log only the error's kind, because its message may quote values of the rows.
            Err(error) => tracing::info!(table = %name, kind = ?error.kind(), "statuses unchecked"),
        }
    }
    let compares_keys = table.kind == TableKind::Keyed && !sample.key.is_empty();
    let rows_max = if compares_keys {
        COMPARED_KEYS_MAX
    } else {
        CHECKED_ROWS_MAX
    };
    let Some(rows) = decode(table, sample.rows_ipc, rows_max)? else {
        return Ok(verdict);
    };
    let compared = if table.kind == TableKind::Events {
        let repeated = limited(
            CHECK_TIMEOUT,
            repeated_rows(context, table, &rows, &sample.key),
        )
        .await;
        repeated.map(|count| verdict.repeated_rows = count)
    } else if compares_keys {
        let replaced = limited(KEYS_TIMEOUT, replaced_rows(context, table, &rows)).await;
        replaced.map(|found| verdict.replaced = found)
    } else {
        let lost = limited(
            CHECK_TIMEOUT,
            lost_columns(context, table, &rows, sample.omitted_columns),
        )
        .await;
        lost.map(|columns| verdict.lost_columns = columns)
    };
    verdict.uncompared = compared.err().map(|error| error.to_string());
    Ok(verdict)
}

async fn unknown_values(
    context: &Context,
    table: &TableSchema,
    rows: &RecordBatch,
) -> Result<Option<Message>> {
    match respelled_consent(context, &table.name, rows).await? {
        None => unclassified(context, table, rows).await,
        found => Ok(found),
    }
}

/// A snapshot with everything that is committed, such as the previous file of the same command.
pub(in super::super) async fn latest_point(context: &Context) -> Result<ReadPoint> {
    let read = ReadRequest::linearizable();
    ReadPoint::resolve(context, &read).await
}

async fn limited<T>(limit: Duration, check: impl Future<Output = Result<T>>) -> Result<T> {
    let seconds = limit.as_secs();
    let slow = |_| {
        Error::new(
            ErrorKind::Timeout,
            format!("the check took over {seconds} s"),
        )
    };
    timeout(limit, check).await.map_err(slow)?
}

/// Decodes a sample, and checks its size. `None` if `ipc` is empty.
fn decode(table: &TableSchema, ipc: Bytes, rows_max: usize) -> Result<Option<RecordBatch>> {
    if ipc.is_empty() {
        return Ok(None);
    }
    let rows = RowLimit::of_estimate(table.columns.len()).read(ipc)?;
    if rows.num_rows() > rows_max {
        let message = format!("a sample can have at most {rows_max} rows");
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(Some(rows))
}
