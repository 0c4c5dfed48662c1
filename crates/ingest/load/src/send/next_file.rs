//! Whether a load follows its table's `next_file`, and the files that the table already has.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, Message, message,
    schema::{Name, NextFile, TableSchema},
    time::print_timestamp,
};
use tagma_proto::pb::{
    catalog::v1::ListTablesRequest,
    ingest::v1::{ComputeRowKeysRequest, ListDeadLettersRequest, Load, StoredDeadLetter},
};
use tokio::{runtime::Handle, task::block_in_place};

use super::{
    attempt::{is_deletion, suffix},
    load_files::{Run, Scanned},
    one_file::{open_columns, with_text_deletions},
};
use crate::{
    LoadError, LoadEvent, LoadMode, LoadOptions, LoadReport,
    read::{
        computed_key::ComputedKeyChunks,
        corrections::{Corrections, RejectedRow},
        partition::partition_path,
        scan::Scan,
    },
    table::plan::FilePlan,
    table_loads,
};

/// Files that were copied or unpacked together have times within this span, in any order.
const SAME_EXPORT_US: i64 = 60_000_000;
/// The largest page of dead letters.
const DEAD_LETTERS_MAX: u32 = 10_000;

/// Whether the table, and not the options, says what the rows do.
fn follows_table(options: &LoadOptions) -> bool {
    options.mode == LoadMode::Add && !options.appends
}

/// Whether the files become the whole contents of `table` without `--replace`.
pub(super) fn is_complete_list(options: &LoadOptions, table: &TableSchema) -> bool {
    follows_table(options) && table.next_file == Some(NextFile::Complete)
}

/// Whether the server decides what the files replace in `table`, and whether they are too old.
pub(super) fn is_compared(options: &LoadOptions, table: &TableSchema) -> bool {
    let has_parts = matches!(
        table.next_file,
        Some(NextFile::Range { .. } | NextFile::Changes)
    );
    follows_table(options) && has_parts && table.has_table_keys()
}

/// Whether the modification times of a table's files show which export is older.
pub(super) fn compares_file_times(table: &TableSchema) -> bool {
    match table.next_file {
        Some(NextFile::Complete) => true,
        Some(NextFile::Changes) => table.has_table_keys() && table.version.is_none(),
        Some(NextFile::Range { .. }) => table.parent.is_some(),
        // The exports of a preset can have equal versions.
        None => table.version.is_some(),
    }
}

/// The error for a caller who may only add rows.
pub(super) fn deletions_denied(table: &Name) -> Failure {
    let message = message!(
        "next_file_deletions_denied",
        "replacing rows of table `{table}` requires the `load` permission: ask an admin, or only \
         add the rows",
        table
    );
    Failure::local(ErrorKind::PermissionDenied, message)
}

/// The loads of a table that have rows and are not undone.
pub(super) struct TableHistory {
    loads: Vec<Load>,
    /// The index of its last replacement; 0: there is none.
    replaced_at: u64,
    /// The producer numbers of the loads of that replacement.
    replacing: Vec<u64>,
}

impl TableHistory {
    /// # Errors
    /// As for every call.
    pub(super) async fn read(connection: &Connection, table: &Name) -> Result<Self, Failure> {
        let mut loads = table_loads(connection, table).await?.loads;
        loads.retain(|load| load.undone_log_index == 0 && load.rows > 0);
        let listed = connection.list_tables(ListTablesRequest { for_writing: true });
        let mut tables = listed.await?.tables.into_iter();
        let listed = tables.find(|one| one.name == table.as_str());
        let replacement = listed.and_then(|one| one.replacement).unwrap_or_default();
        Ok(Self {
            loads,
            replaced_at: replacement.log_index,
            replacing: replacement.loads,
        })
    }

    /// The loads of the last replacement, and those after it.
    fn current(&self) -> impl Iterator<Item = &Load> {
        self.loads.iter().filter(|load| {
            load.last_log_index > self.replaced_at || self.replacing.contains(&load.producer)
        })
    }

    /// The files of the last replacement, and those that were loaded after it.
    pub(super) fn current_files(&self) -> impl Iterator<Item = &Path> {
        self.current().map(|load| Path::new(&load.file))
    }

    /// Whether a file was loaded after the last replacement, or without any.
    pub(super) fn has_added_files(&self) -> bool {
        let mut loads = self.loads.iter();
        loads.any(|load| load.last_log_index > self.replaced_at)
    }

    /// Whether the load with this producer number is one of those files.
    pub(super) fn is_current(&self, producer: u64) -> bool {
        self.current().any(|load| load.producer == producer)
    }

    /// Why `files` look like an older export, if they were modified before one of those files.
    pub(super) fn older_modification(&self, files: &[Scanned]) -> Option<Message> {
        let file = files.iter().max_by_key(|file| file.source.exported_us)?;
        let stored = self.current().max_by_key(|load| load.modified_unix_us)?;
        let time = file.source.exported_us?;
        let stored_time = stored.modified_unix_us?;
        if time + SAME_EXPORT_US >= stored_time {
            return None;
        }
        let seconds = |micros: i64| print_timestamp(micros - micros % 1_000_000);
        Some(message!(
            "list_modified_earlier",
            "`{file}` was not loaded: it was last modified at {time}, and the table already has \
             `{stored}` of {stored_time}, so this looks like an older export",
            file = file.scan.file.display(),
            time = seconds(time),
            stored = stored.file.as_str(),
            stored_time = seconds(stored_time)
        ))
    }

    /// The newest load of a file's content.
    fn newest(&self, scan: &Scan) -> Option<&Load> {
        let is_same = |load: &&Load| {
            load.content == scan.content
                && partition_path(Path::new(&load.file)) == scan.partition
                && !is_deletion(load)
        };
        let same = self.loads.iter().filter(is_same);
        same.max_by_key(|load| load.producer)
    }

    /// The load in which a file took effect. One whose replacement is held or was interrupted has
    /// not yet.
    pub(super) fn completed(&self, scan: &Scan) -> Option<&Load> {
        self.newest(scan).filter(|load| {
            load.finished && (suffix(load).is_empty() || load.last_log_index <= self.replaced_at)
        })
    }

    /// The interrupted load of a file, if another load has written to the table since.
    pub(super) fn overtaken(&self, scan: &Scan) -> Option<&Load> {
        let newest = self.newest(scan);
        newest.filter(|load| !load.finished && !self.is_resumed(scan))
    }

    /// Whether the table's last load is an interrupted one of this file.
    pub(super) fn is_resumed(&self, scan: &Scan) -> bool {
        self.resumed(scan).is_some()
    }

    /// The interrupted load of a file, if it is the table's last.
    pub(super) fn resumed(&self, scan: &Scan) -> Option<&Load> {
        let last = self.loads.iter().map(|load| load.last_log_index).max();
        self.newest(scan)
            .filter(|load| !load.finished && Some(load.last_log_index) == last)
    }

    /// Whether no export has been completed since `load` began.
    pub(super) fn is_unfinished_since(&self, load: &Load) -> bool {
        let mut later = self
            .loads
            .iter()
            .filter(|one| one.last_log_index >= load.first_log_index);
        later.all(|one| one.awaits_cover)
    }

    /// Whether only the parts of its own export were loaded since `load` began.
    pub(super) fn is_last_export(&self, load: &Load) -> bool {
        self.loads.iter().all(|one| {
            one.last_log_index < load.first_log_index || one.export_digest == load.export_digest
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.loads.is_empty()
    }
}

/// The `corrections` with those rows of `file` that need a new key; `None` if it has its own keys,
/// or is already loaded.
pub(super) fn corrections_in(
    file: &Scanned,
    plan: &FilePlan,
    corrections: &Corrections,
    history: &TableHistory,
) -> Result<Option<Corrections>, LoadError> {
    let text_plan = with_text_deletions(&file.scan, plan);
    let own = (text_plan.as_ref().unwrap_or(plan)).without_computed_key(&file.scan);
    let Some(own) = own.filter(|_| history.completed(&file.scan).is_none()) else {
        return Ok(None);
    };
    let resumed = history.resumed(&file.scan);
    let written = resumed.map_or(0, |load| load.rows + load.rejected + load.suppressed);
    let chunks = ComputedKeyChunks::new(open_columns(&file.source, &file.scan, &own)?, &own);
    let mut corrections = corrections.clone();
    block_in_place(|| corrections.find_rows(chunks, written as usize))?;
    Ok(Some(corrections))
}

impl Run<'_> {
    /// The table's rejected rows, if it has any and files without a key are appended to it.
    pub(super) async fn corrections(
        &self,
        table: &TableSchema,
        files: &[Scanned],
    ) -> Result<Option<(Corrections, TableHistory)>, Failure> {
        if !self.options.appends || !self.options.finds_duplicates || !table.has_computed_key() {
            return Ok(None);
        }
        let connection = self.session.connection;
        let history = TableHistory::read(connection, &table.name).await?;
        if history.current().all(|load| load.rejected == 0) {
            return Ok(None);
        }
        let request = ListDeadLettersRequest {
            table: table.name.to_string(),
            page_size: DEAD_LETTERS_MAX,
            ..ListDeadLettersRequest::default()
        };
        let page = match connection.list_dead_letters(request).await {
            Err(error) if error.kind == ErrorKind::PermissionDenied => None,
            listed => Some(listed?),
        };
        let mut kept = 0_usize;
        if page.as_ref().is_none_or(|page| page.next != 0) {
            let response = connection.compute_row_keys(ComputeRowKeysRequest::default());
            let expired = response.await?.expired_dead_letters_log_index;
            let loads = history
                .current()
                .filter(|load| load.last_log_index > expired);
            kept = loads.map(|load| load.rejected as usize).sum();
        }
        let dead_letters = page.map(|page| page.letters).unwrap_or_default();
        let resumed = files.iter().find_map(|file| history.resumed(&file.scan));
        let others = history.loads.iter().filter(|load| Some(*load) != resumed);
        let last = others.max_by_key(|load| load.last_log_index);
        let last = last.filter(|_| self.is_one);
        let rejected_row = |one: StoredDeadLetter| RejectedRow {
            is_uncorrected: last.is_some_and(|load| load.first_log_index <= one.log_index),
            original: one.original,
            reason: one.reason,
        };
        let corrections = Corrections {
            connection: Arc::new(connection.clone()),
            runtime: Handle::current(),
            table: table.name.clone(),
            unread: kept.saturating_sub(dead_letters.len()),
            dead_letters: dead_letters.into_iter().map(rejected_row).collect(),
            rows: BTreeSet::new(),
        };
        Ok(Some((corrections, history)))
    }

    /// Reports `files` as already loaded if all of them are, and returns whether they are.
    pub(super) fn skip_loaded(&mut self, history: &TableHistory, files: &[Scanned]) -> bool {
        let loads = files.iter().map(|file| history.completed(&file.scan));
        let Some(loads) = loads.collect::<Option<Vec<&Load>>>() else {
            return false;
        };
        for (file, load) in files.iter().zip(loads) {
            let report = LoadReport {
                file: file.scan.file.display().to_string(),
                table: self.options.table.to_string(),
                producer: load.producer,
                rows: file_rows(load, &file.scan),
                rejected: load.rejected,
                suppressed: load.suppressed,
                guests: load.guests,
                created: load.created,
                index: load.last_log_index,
                already_loaded: true,
                seconds: file.reading.as_secs_f64(),
                ..LoadReport::default()
            };
            self.tell(LoadEvent::Loaded(&report));
            self.done.loads.push(report);
        }
        !files.is_empty()
    }
}

/// The rows of a load, without the deletions that version 0.5.0 added to those of its file.
fn file_rows(load: &Load, scan: &Scan) -> u64 {
    let dropped = load.rejected + load.suppressed;
    load.rows.min(scan.rows.saturating_sub(dropped))
}
