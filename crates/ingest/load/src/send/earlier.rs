//! Keeps a file from being loaded twice when it is read differently than before.
//!
//! A load is identified by its content and its mapping. Detection can change both, compared with a
//! version that had no detection or a command that used flags. So earlier loads are also looked up
//! by content alone.

use std::{collections::BTreeSet, path::Path};

use tagma_client::{Connection, Failure, thousands};
use tagma_core::{
    catalog::LoadInfo,
    schema::{CLEAR_COLUMN, ColumnType, Name, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::{ListLoadsRequest, Load};

use super::attempt::suffix;
use crate::{
    LoadReport,
    read::{
        partition::partition_path,
        scan::{Scan, ScannedColumn},
    },
    table::plan,
};

/// The loads of a table that have rows and have the content of one of the files.
pub(super) struct EarlierLoads(Vec<Load>);

impl EarlierLoads {
    /// For deletions and dumps, which may repeat the content of any load.
    pub(super) const NONE: Self = Self(Vec::new());

    /// # Errors
    /// As for every call.
    pub(super) async fn of(
        connection: &Connection,
        table: &Name,
        scans: &[&Scan],
    ) -> Result<Self, Failure> {
        let request = ListLoadsRequest {
            contents: scans.iter().copied().flat_map(lookup_keys).collect(),
            ..ListLoadsRequest::default()
        };
        let mut loads = connection.list_loads(request).await?.loads;
        loads.retain(|load| {
            let is_in_table = load.table == table.as_str() && load.undone_log_index == 0;
            is_in_table && load.rows > 0 && suffix(load).is_empty()
        });
        Ok(Self(loads))
    }

    /// A load of the same file that was read in another way. `None` if there is also a load with
    /// this `mapping`, which then resumes or is already complete.
    pub(super) fn other_reading(&self, scan: &Scan, mapping: &str) -> Option<&Load> {
        let is_same = |load: &Load| load.content == scan.content && load.mapping == mapping;
        let keys = lookup_keys(scan);
        let is_same_file = |load: &&Load| {
            let has_content = keys.contains(&load.content);
            // The same file has no partition if it is named from within its directory.
            let partition = partition_path(Path::new(&load.file));
            let is_unknown = partition.is_empty() || scan.partition.is_empty();
            has_content && (is_unknown || partition == scan.partition)
        };
        let found = self.0.iter().find(is_same_file);
        found.filter(|_| !self.0.iter().any(is_same))
    }
}

/// The contents by which earlier loads of a file are listed. A folded load of a partition has that
/// partition in its key. For the current digest, the server checks that key when the load opens.
fn lookup_keys(scan: &Scan) -> Vec<String> {
    let mut keys = vec![scan.content.clone()];
    for content in &scan.released {
        keys.extend([content.clone(), format!("{content}/{}", scan.partition)]);
    }
    keys
}

/// Whether detection has no say in how a file is read. Only then does another mapping show that
/// the user wants another load, and not that a flag or a version has changed.
pub(super) fn is_plain(scan: &Scan, table: &TableSchema, earlier: Option<&Load>) -> bool {
    // An empty column is how a file clears an attribute.
    let null_clears = table.column(CLEAR_COLUMN).is_some();
    let types = plan::column_types(table);
    let flags = scan.spelling;
    let has_nulls = scan
        .rules
        .text
        .dialect
        .nulls
        .iter()
        .any(|null| !null.is_empty());
    let depends_on_notation = |column: &ScannedColumn| match types.get(&column.name) {
        // A table that added columns left it out of the earlier load.
        _ if column.guess.is_none() && earlier.is_some() && !null_clears => true,
        None | Some(ColumnType::Text) => false,
        Some(_) if has_nulls || column.has_null_markers => true,
        Some(ColumnType::Date | ColumnType::Timestamp) => flags.date_order.is_some(),
        Some(_) => flags.decimal_comma || flags.thousands.is_some(),
    };
    let was_partition = |load: &Load| !partition_path(Path::new(&load.file)).is_empty();
    !(scan.is_overridden
        || !scan.released.is_empty()
        || table.add_columns
        || !scan.partition.is_empty()
        || earlier.is_some_and(was_partition)
        || scan.columns.iter().any(depends_on_notation))
        && plan::decisions(scan, table).is_empty()
}

/// A warning if files were skipped as already loaded, although other loads have changed the table
/// since: a source that returns to an earlier state exports the same file again.
///
/// # Errors
/// As for every call.
pub(super) async fn superseded(
    connection: &Connection,
    table: &TableSchema,
    scans: &[&Scan],
    reports: &[LoadReport],
) -> Result<Option<String>, Failure> {
    let skipped = || reports.iter().filter(|report| report.already_loaded);
    if table.kind == TableKind::Events || skipped().next().is_none() {
        return Ok(None);
    }
    let own: BTreeSet<u64> = reports.iter().map(|report| report.producer).collect();
    let listed = crate::table_loads(connection, &table.name).await?;
    // The order of folded loads is unknown, so any that the command does not name may be later.
    let is_summary = |load: &Load| load.file == LoadInfo::SUMMARY_FILE;
    let is_other = |load: &Load| {
        !own.contains(&load.producer)
            || (is_summary(load) && load.file_bytes > folded_bytes(scans, reports))
    };
    let loads = listed.loads.iter();
    let others = loads.filter(|load| load.undone_log_index == 0 && load.rows > 0 && is_other(load));
    let Some(later) = others.max_by_key(|load| load.last_log_index) else {
        return Ok(None);
    };
    let summary = listed
        .loads
        .iter()
        .find(|load| is_summary(load) && load.undone_log_index == 0);
    let folded_from = summary.map_or(0, |summary| summary.first_log_index);
    let stale = skipped().find(|report| {
        let earliest = if report.folded {
            folded_from
        } else {
            report.index
        };
        earliest < later.last_log_index
    });
    Ok(stale.map(|report| {
        let remedy = if report.folded {
            "export its rows again, in another order".to_owned()
        } else {
            format!(
                "run `tagma load undo {}` and load it again",
                report.producer
            )
        };
        format!(
            "warning: `{}` was not loaded again, although load {} (`{}`) may have changed or \
             deleted its rows since. If it is the newer state, {remedy}; for full dumps, use \
             --replace",
            report.file, later.producer, later.file
        )
    }))
}

/// The total size of the folded files among `scans`. Copies of a file are one load.
fn folded_bytes(scans: &[&Scan], reports: &[LoadReport]) -> u64 {
    let folded = reports.iter().filter(|report| report.folded);
    let files: BTreeSet<&Path> = folded.map(|report| Path::new(&report.file)).collect();
    let scans = scans
        .iter()
        .filter(|scan| files.contains(scan.file.as_path()));
    let loads = BTreeSet::from_iter(scans.map(|scan| (&scan.content, &scan.partition, scan.bytes)));
    loads.iter().map(|(.., bytes)| bytes).sum()
}

/// What to do about an earlier load that was read in another way.
pub(super) fn advice(load: &Load) -> String {
    if load.file == LoadInfo::SUMMARY_FILE {
        return "its content was loaded by an old load, which can no longer be undone".to_owned();
    }
    let state = if load.finished { "" } else { "partly " };
    format!(
        "its content was {state}loaded as load {0} ({1} rows from `{2}`), with other options or by \
         an earlier version. To replace those rows, run `tagma load undo {0}`",
        load.producer,
        thousands(load.rows),
        load.file,
    )
}
