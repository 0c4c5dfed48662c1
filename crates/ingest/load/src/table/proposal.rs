//! Completes the options of a new table from the proposal of an import of its first file.

use std::path::PathBuf;

use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind,
    schema::{ColumnType, KeyScope, Name, NextFile, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::{ColumnSample, ProposeImportRequest, TableSample};

use super::{related::listed_tables, target};
use crate::{
    IdColumn, LoadOptions, import_options,
    sample::{first_local_file, sample_for_load},
};

/// `options` with what an import proposes for the first of `files`. `None` if they leave nothing
/// open, the table exists, the file is not local, or nothing is proposed.
///
/// # Errors
/// As for every call. A file that cannot be read is left for the load to report.
#[tagma_macros::boxed(?Send)]
pub async fn proposed_options(
    connection: &Connection,
    files: &[PathBuf],
    options: &LoadOptions,
) -> Result<Option<LoadOptions>, Failure> {
    let lacks_ids = options.ids.is_empty() && options.kind != Some(TableKind::Reference);
    let lacks_time = is_kind_open(options) && options.time.is_none();
    if options.parent.is_some() || !(lacks_ids || lacks_time) {
        return Ok(None);
    }
    let Some(path) = first_local_file(files) else {
        return Ok(None);
    };
    let tables = listed_tables(connection).await?;
    if tables.iter().any(|one| one.name == options.table.as_str()) {
        return Ok(None);
    }
    let reading = options.clone();
    let sampled = tokio::task::spawn_blocking(move || sample_for_load(&path, &reading)).await;
    let sampled = sampled.map_err(|error| Failure::internal("cannot read the file", error))?;
    let Ok(sample) = sampled else {
        return Ok(None);
    };
    let request = ProposeImportRequest {
        samples: vec![sample.clone()],
        ..ProposeImportRequest::default()
    };
    let model = match connection.propose_import(request).await {
        Ok(model) => model,
        Err(error) if matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Timeout) => {
            return Err(error.into());
        }
        // A loader may lack the permission.
        Err(_) => return Ok(None),
    };
    let Some(planned) = model.tables.into_iter().find_map(|one| one.target) else {
        return Ok(None);
    };
    let proposed = match tables.iter().find(|one| one.name == planned.table) {
        Some(similar) => options_of(&target::from_wire(similar)?),
        None => import_options(&planned, "")?,
    };
    if lacks_ids {
        return Ok(with_proposal(options, proposed));
    }
    Ok(with_time(options, proposed.time, &sample))
}

/// Whether no option decides or implies the kind of the table.
fn is_kind_open(options: &LoadOptions) -> bool {
    options.kind.is_none()
        && options.key.is_empty()
        && options.key_scope.is_none()
        && options.version.is_none()
        && options.next_file.is_none()
}

/// For a file that an import would load into `table`, the proposal is that table's definition.
fn options_of(table: &TableSchema) -> LoadOptions {
    let mut options = LoadOptions::new(table.name.clone());
    for (identifier, column) in &table.identifiers {
        options.ids.push(IdColumn {
            identifier: identifier.clone(),
            column: column.clone(),
        });
    }
    options.kind = Some(table.kind);
    options.time.clone_from(&table.time);
    options.key.clone_from(&table.key);
    let row_key = super::next_file::row_key_name();
    if options.key.contains(&row_key) {
        options.key.clear();
    }
    options.key_scope = table.key_scope;
    options.keep_ids = table.keep_ids;
    if let Some(guests) = &table.guests {
        options.guests_by.clone_from(&guests.by);
        options.guests_by.retain(|column| *column != row_key);
    }
    options
}

/// Later files add to the table: only `--next-file` lets them delete its rows.
fn with_proposal(given: &LoadOptions, proposed: LoadOptions) -> Option<LoadOptions> {
    if proposed.ids.is_empty() {
        return None;
    }
    let mut options = given.clone();
    options.ids = proposed.ids;
    if options.comparisons.is_empty() {
        options.comparisons = proposed.comparisons;
    }
    if given.kind != Some(TableKind::Attributes) && given.time.is_none() {
        options.time = proposed.time;
    }
    if !is_kind_open(given) {
        return Some(options);
    }
    let has_rows = given.time.is_some() || given.event.is_some();
    if proposed.kind == Some(TableKind::Attributes) && !has_rows {
        options.kind = proposed.kind;
        return Some(options);
    }
    options.kind = Some(TableKind::Events);
    if !proposed.key.is_empty() && given.finds_duplicates && given.event.is_none() {
        options.kind = Some(TableKind::Keyed);
        options.key = proposed.key;
        options.key_scope = proposed.key_scope;
        options.keep_ids |= proposed.keep_ids;
        if options.key_scope == Some(KeyScope::Table) {
            options.next_file = Some(NextFile::Changes);
        }
    }
    if options.guests_by.is_empty() {
        options.guests_by = proposed.guests_by;
    }
    Some(options)
}

/// Declares the proposed time if it is the only date of the file, and every row has it.
fn with_time(given: &LoadOptions, time: Option<Name>, sample: &TableSample) -> Option<LoadOptions> {
    let time = time?;
    let is_date = |column: &&ColumnSample| {
        let column_type = ColumnType::named(&column.r#type);
        matches!(column_type, Some(ColumnType::Date | ColumnType::Timestamp))
    };
    let mut dates = sample.columns.iter().filter(is_date);
    let only = dates.next()?;
    let mut counts = sample.columns.iter().map(|column| column.value_count);
    let is_obvious = dates.next().is_none()
        && only.name == time.as_str()
        && counts.all(|count| count <= only.value_count)
        && !only.values.iter().any(String::is_empty)
        && given.types.iter().all(|typed| typed.column != time)
        && given.ids.iter().all(|id| id.column != time);
    is_obvious.then(|| LoadOptions {
        kind: Some(TableKind::Events),
        time: Some(time),
        ..given.clone()
    })
}
