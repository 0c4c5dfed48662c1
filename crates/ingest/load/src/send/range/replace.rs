//! Has each export compared with its table, sends it unless it is held, and completes it.

use tagma_client::Failure;
use tagma_core::{ErrorKind, message, schema::TableSchema};
use tagma_proto::pb::ingest::v1::{CompareFilesRequest, CoverLoadsRequest, RangeChange};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    exports::{COMPARED_ROWS_MAX, FileKeys, RowHashes},
    messages::{combined, held},
};
use crate::{
    merges_landed,
    send::{
        load_files::{Run, Scanned},
        next_file::{TableHistory, deletions_denied},
        older_list::{is_named_newer, is_older_file},
    },
    table::{
        next_file::replaces_part,
        plan::{self, FilePlan},
        target::{self, Target},
    },
};

type PlannedFile<'s> = (&'s Scanned, FilePlan);

/// A file of an export.
struct Part<'p, 's> {
    planned: &'p PlannedFile<'s>,
    keys: FileKeys,
    /// The number of its rows that cannot be parsed.
    unparsed: u64,
}

/// The files of a command, export by export.
pub(in crate::send) struct Exports<'p, 's> {
    table: &'p TableSchema,
    /// The columns that the server compares.
    columns: Vec<String>,
    is_one_file: bool,
    unread: std::slice::Iter<'p, PlannedFile<'s>>,
    /// The first file of the next export.
    next: Option<Part<'p, 's>>,
}

/// What loading an export does.
#[derive(Default)]
pub(in crate::send) struct ExportPlan<'s> {
    /// The files that are not loaded yet.
    new: Vec<PlannedFile<'s>>,
    loaded: Vec<PlannedFile<'s>>,
    /// The loads that an interrupted command has finished, but not completed as an export.
    pending: Vec<u64>,
    /// The other loads of its files, whose rows stay.
    kept: Vec<u64>,
    /// Identifies the new and the pending files together.
    digest: u64,
    /// Whether it replaces a part of the table.
    pub(in crate::send) covers: bool,
    /// What it changes, or why it is held; `None` if it only adds rows.
    pub(in crate::send) change: Option<RangeChange>,
    unparsed: u64,
}

impl ExportPlan<'_> {
    fn deletions(&self) -> u64 {
        self.change.as_ref().map_or(0, |change| change.deleted)
    }
}

impl Run<'_> {
    /// Sends one export after the other, up to the first one that is held.
    pub(in crate::send) async fn send_exports(
        &mut self,
        planned: &[PlannedFile<'_>],
        target: &Target,
    ) -> Result<(), Failure> {
        let Some(mut exports) = self.exports(planned, &target.table).await? else {
            return self.send(planned, target, None).await;
        };
        while let Some(mut export) = self.plan_export(&mut exports).await? {
            if let Some(change) = export.change.take_if(|change| !change.held.is_empty()) {
                self.done.range = Some(change);
                break;
            }
            // A file that has failed may be a part of this export, and have the rows that it lacks.
            let first = export.new.first().or(export.loaded.first());
            let is_unsafe = export.deletions() > 0 && !self.done.failed.is_empty();
            if let Some((file, _)) = first.filter(|_| is_unsafe) {
                let message = message!(
                    "range_beside_failed_file",
                    "`{file}` was not loaded: it would delete rows, which a file that has failed \
                     may have. Correct that file, or load the others without it",
                    file = file.scan.file.display()
                );
                return self.fail(
                    &file.source.path,
                    Failure::local(ErrorKind::Invalid, message),
                );
            }
            self.send_export(export, target).await?;
        }
        Ok(())
    }

    async fn send_export(
        &mut self,
        export: ExportPlan<'_>,
        target: &Target,
    ) -> Result<(), Failure> {
        let connection = self.session.connection;
        let table = &target.table;
        if replaces_part(table) && !export.loaded.is_empty() {
            let history = TableHistory::read(connection, &table.name).await?;
            for (file, _) in &export.loaded {
                self.skip_loaded(&history, std::slice::from_ref(*file));
            }
        } else if !export.loaded.is_empty() {
            self.send(&export.loaded, target, None).await?;
        }
        let reported = self.done.loads.len();
        let failed = self.done.failed.len();
        let covers = export.covers;
        let deletions = export.deletions();
        if !export.new.is_empty() {
            self.send(&export.new, target, covers.then_some(export.digest))
                .await?;
        }
        // Without one of its files, an export would delete that file's rows.
        if self.done.failed.len() > failed {
            return Ok(());
        }
        let reports = self.done.loads[reported..]
            .iter()
            .filter(|one| !one.already_loaded);
        let dropped: u64 = reports
            .clone()
            .map(|one| one.rejected + one.suppressed)
            .sum();
        let mut loads = export.pending;
        loads.extend(reports.map(|one| one.producer));
        let mut change = export.change;
        if covers && !loads.is_empty() {
            let request = CoverLoadsRequest {
                table: table.name.to_string(),
                loads,
                allow_deletions: self.options.allow_deletions,
                expected_deletions: deletions,
                kept_loads: export.kept,
                only_adds: self.options.rejects_deletions,
            };
            let replaced = connection.cover_loads(request).await?;
            if replaced.log_index == 0 && self.options.rejects_deletions {
                return Err(deletions_denied(&table.name));
            } else if replaced.log_index == 0 {
                let message = message!(
                    "range_rejected_after_load",
                    "the new rows are loaded, but {deleted} earlier rows are not deleted, \
                     because {rejected} rows were rejected. Undo the load and correct the file, or \
                     repeat it with --allow-deletions",
                    deleted = replaced.deleted,
                    rejected = replaced.rejected
                );
                return Err(Failure::local(ErrorKind::Invalid, message));
            }
            let progress = self.session.progress;
            merges_landed(
                connection,
                progress,
                table.name.as_str(),
                replaced.log_index,
            )
            .await?;
            if let Some(change) = &mut change {
                change.deleted = replaced.deleted;
            }
        }
        if let Some(mut change) = change {
            // The server drops further rows, such as those without an identifier.
            change.added = change
                .added
                .saturating_sub(dropped.saturating_sub(export.unparsed));
            self.done.range = Some(combined(self.done.range.take(), change));
        }
        Ok(())
    }

    /// The exports of some files; `None` if they need no comparison with their table.
    ///
    /// # Errors
    /// As for every call; PermissionDenied for a caller who must replace rows, and may not.
    pub(in crate::send) async fn exports<'p, 's>(
        &self,
        planned: &'p [PlannedFile<'s>],
        table: &'p TableSchema,
    ) -> Result<Option<Exports<'p, 's>>, Failure> {
        let connection = self.session.connection;
        if self.options.allow_deletions && self.options.rejects_deletions {
            return Err(deletions_denied(&table.name));
        }
        let history = TableHistory::read(connection, &table.name).await?;
        let rows: u64 = planned.iter().map(|(file, _)| file.scan.rows).sum();
        if history.is_empty() && rows > COMPARED_ROWS_MAX {
            return Ok(None);
        }
        let request = CompareFilesRequest {
            table: table.name.to_string(),
            is_older: planned
                .iter()
                .any(|(file, _)| is_older_file(&history, file)),
            ..CompareFilesRequest::default()
        };
        let columns = connection.compare_files(vec![request]).await?.columns;
        Ok((!columns.is_empty()).then(|| Exports {
            table,
            columns,
            is_one_file: planned.len() == 1,
            unread: planned.iter(),
            next: None,
        }))
    }

    /// Reads the files of the next export; none after the last.
    async fn read_export<'p, 's>(
        &mut self,
        exports: &mut Exports<'p, 's>,
        history: &TableHistory,
    ) -> Result<Vec<Part<'p, 's>>, Failure> {
        let table = exports.table;
        let zone = target::zone(self.session.connection, table).await?;
        let mut parts = Vec::from_iter(exports.next.take());
        let mut rows = RowHashes::default();
        parts
            .iter()
            .flat_map(|part| &part.keys.rows)
            .for_each(|own| rows.extend(own));
        for planned in exports.unread.by_ref() {
            let (file, plan) = planned;
            let keys = FileKeys::new(table, zone, &exports.columns, exports.is_one_file);
            let load = history.completed(&file.scan);
            let is_loaded = load.is_some_and(|load| !load.awaits_cover);
            let read = if is_loaded
                && (exports.is_one_file || !(replaces_part(table) || table.parent.is_some()))
            {
                Ok((keys, 0))
            } else {
                self.read_keys(file, plan, keys, table).await
            };
            let (mut keys, unparsed) = match read {
                Ok(read) => read,
                Err(failure) => {
                    self.fail(&file.source.path, failure)?;
                    continue;
                }
            };
            keys.batches.retain(|_| !is_loaded);
            let part = Part {
                planned,
                keys,
                unparsed,
            };
            if let Some(own) = &part.keys.rows {
                if rows.is_exported_again(own) {
                    exports.next = Some(part);
                    break;
                }
                rows.extend(own);
            }
            parts.push(part);
        }
        Ok(parts)
    }

    async fn read_keys(
        &self,
        file: &Scanned,
        plan: &FilePlan,
        keys: FileKeys,
        table: &TableSchema,
    ) -> Result<(FileKeys, u64), Failure> {
        let role = format!("is in the `range_scope` of table {}", table.name);
        for column in table.range_scope() {
            plan::require(&file.scan.file, &file.scan.headings(), column, &role)?;
        }
        self.read_rows(file, plan, keys, FileKeys::add).await
    }

    /// Compares the next export with the table; `None` after the last. Changes nothing.
    ///
    /// # Errors
    /// As for every call; a file that is unreadable or lacks a column of the scope; Conflict if
    /// an interrupted load can no longer be resumed.
    pub(in crate::send) async fn plan_export<'s>(
        &mut self,
        exports: &mut Exports<'_, 's>,
    ) -> Result<Option<ExportPlan<'s>>, Failure> {
        let table = exports.table;
        let history = TableHistory::read(self.session.connection, &table.name).await?;
        let parts = self.read_export(exports, &history).await?;
        if parts.is_empty() {
            return Ok(None);
        }
        let load_of = |part: &Part<'_, '_>| history.completed(&part.planned.0.scan);
        let (new, loaded): (Vec<_>, Vec<_>) =
            parts.into_iter().partition(|part| load_of(part).is_none());
        let mut export = ExportPlan {
            new: new.iter().map(|part| part.planned.clone()).collect(),
            loaded: loaded.iter().map(|part| part.planned.clone()).collect(),

            ..ExportPlan::default()
        };
        let is_pending = |part: &Part<'_, '_>| {
            load_of(part).is_some_and(|load| {
                load.awaits_cover && (new.is_empty() || history.is_unfinished_since(load))
            })
        };
        let (mut covering, complete): (Vec<_>, Vec<_>) = loaded.into_iter().partition(is_pending);
        let producer_of = |part: &Part<'_, '_>| Some(load_of(part)?.producer);
        export
            .pending
            .extend(covering.iter().filter_map(producer_of));
        covering.extend(new);
        export.unparsed = covering.iter().map(|part| part.unparsed).sum();
        let rows = Vec::from_iter(covering.iter().flat_map(|part| &part.keys.rows));
        let shares_a_part = |own: &RowHashes| rows.iter().any(|rows| rows.shares_a_part(own));
        let kept = complete
            .iter()
            .filter(|part| part.keys.rows.as_ref().is_some_and(shares_a_part));
        export.kept.extend(kept.filter_map(producer_of));
        if !covering.is_empty() {
            self.compare_export(&mut export, covering, table, &history)
                .await?;
        }
        Ok(Some(export))
    }

    /// Sets `covers` and `change` of an export. Its `parts` are the new and the pending ones.
    async fn compare_export(
        &self,
        export: &mut ExportPlan<'_>,
        parts: Vec<Part<'_, '_>>,
        table: &TableSchema,
        history: &TableHistory,
    ) -> Result<(), Failure> {
        let files = Vec::from_iter(parts.iter().map(|part| part.planned.0));
        let resumed = files.iter().find_map(|file| history.resumed(&file.scan));
        export.covers = !export.pending.is_empty() || resumed.is_some_and(|load| load.awaits_cover);
        let mut messages = vec![CompareFilesRequest {
            table: table.name.to_string(),
            rejected: export.unparsed,
            is_older: files.iter().any(|file| is_older_file(history, file)),
            is_newer: files
                .iter()
                .all(|file| is_named_newer(history, std::slice::from_ref(*file))),
            only_adds: self.options.rejects_deletions,
            kept_loads: export.kept.clone(),
            awaits_cover: export.covers,
            ..CompareFilesRequest::default()
        }];
        for (file, part) in (0..).zip(parts) {
            messages.extend(
                part.keys
                    .batches
                    .into_iter()
                    .map(|rows_ipc| CompareFilesRequest {
                        file,
                        rows_ipc,
                        ..CompareFilesRequest::default()
                    }),
            );
        }
        let compared = self.session.connection.compare_files(messages).await?;
        let mut change = compared.change.unwrap_or_default();
        // A resumed load does not send its first rows again, and a later load may have deleted
        // them. Deleting that load's rows too would leave neither version.
        let overtaken = files
            .iter()
            .find_map(|file| Some((file, history.overtaken(&file.scan)?)));
        if let Some((file, load)) = overtaken.filter(|_| change.deleted > 0) {
            let message = message!(
                "range_load_overtaken",
                "`{file}` was not loaded: its load {load} was interrupted, and the table has \
                 changed since. Undo that load with `tagma load undo {load}`, then load it again",
                file = file.scan.file.display(),
                load = load.producer
            );
            return Err(Failure::local(ErrorKind::Conflict, message));
        }
        // The rows of an interrupted export would now mislead the rules for holds. It stays
        // accepted if it has exactly the files with which it began, and overwrites no later export.
        let identities = files
            .iter()
            .map(|file| format!("{} {}", file.scan.content, file.scan.partition));
        export.digest = identities.fold(0, |sum, one| sum.wrapping_add(xxh3_64(one.as_bytes())));
        let finished = files
            .iter()
            .filter_map(|file| history.completed(&file.scan));
        let mut started = finished.chain(resumed);
        let is_accepted = self.options.allow_deletions
            || started.any(|load| {
                load.export_digest == export.digest
                    && (export.new.is_empty() || history.is_last_export(load))
            });
        export.covers |= resumed.map_or(compared.covers, |_| replaces_part(table));
        let is_denied = self.options.rejects_deletions && change.deleted > 0;
        if is_accepted && !is_denied {
            change.held.clear();
        }
        export.change = if change.held.is_empty() {
            Some(change)
                .filter(|change| export.covers && (replaces_part(table) || change.deleted > 0))
        } else {
            Some(held(change, &files[0].scan.file))
        };
        Ok(())
    }
}
