//! Compares each file with the stored rows of its dates or parents, and sends it unless it is held.

use std::path::Path;

use arrow::array::RecordBatch;
use tagma_client::{Failure, thousands};
use tagma_core::{
    ErrorKind, Message, message,
    schema::{ColumnType, TableSchema},
    time::Zone,
};
use tagma_proto::pb::ingest::v1::RangeChange;

use super::{
    hold::{FileChange, Hold, ScopeChange},
    keys::{FileKeys, date_range},
};
use crate::{
    send::{
        load_files::{Run, Scanned},
        next_file::{TableHistory, deletions_denied},
        older_list::is_older_file,
    },
    table::{
        plan::{self, FilePlan},
        target::{self, Target},
    },
};

/// The value of `RangeChange.held` for a file that is older than its table's rows.
pub(in crate::send) const OLDER_EXPORT: &str = "older_export";

/// What loading a file into a range table does.
pub(in crate::send) struct RangePlan {
    pub(in crate::send) change: RangeChange,
    /// The deletions that follow the file's rows.
    pub(in crate::send) markers: Vec<RecordBatch>,
    /// The number of rows that cannot be parsed, which `change` omits.
    unparsed: u64,
}

impl Run<'_> {
    /// Sends one file after the other, up to the first one that is held.
    pub(in crate::send) async fn send_ranges(
        &mut self,
        planned: &[(&Scanned, FilePlan)],
        target: &Target,
    ) -> Result<(), Failure> {
        let connection = self.session.connection;
        let zone = target::zone(connection, &target.table).await?;
        for one in planned {
            let (file, plan) = one;
            let history = TableHistory::read(connection, &target.table.name).await?;
            if self.skip_loaded(&history, std::slice::from_ref(*file)) {
                continue;
            }
            let range = match self.plan_range(one, &target.table, zone, &history).await {
                Ok(range) => range,
                Err(failure) => {
                    self.fail(&file.source.path, failure)?;
                    continue;
                }
            };
            if !range.change.held.is_empty() {
                self.done.range = Some(range.change);
                break;
            }
            let loaded = self.done.loads.len();
            let alone = [(*file, plan.clone())];
            self.send(&alone, target, &range.markers).await?;
            let report = self.done.loads.get(loaded);
            if let Some(report) = report.filter(|report| !report.already_loaded) {
                // The server drops further rows, such as those without an identifier.
                let dropped = (report.rejected + report.suppressed).saturating_sub(range.unparsed);
                let mut change = range.change;
                change.added = change.added.saturating_sub(dropped);
                let change = described(change, None);
                self.done.range = Some(combined(self.done.range.take(), change));
            }
        }
        Ok(())
    }

    /// Compares a file with the table. Changes nothing.
    ///
    /// # Errors
    /// As for every call; a file that is unreadable or lacks a column of the scope; Conflict if
    /// its interrupted load can no longer be resumed.
    pub(in crate::send) async fn plan_range(
        &self,
        (file, plan): &(&Scanned, FilePlan),
        table: &TableSchema,
        zone: Zone,
        history: &TableHistory,
    ) -> Result<RangePlan, Failure> {
        let options = self.options;
        if options.allow_deletions && options.rejects_deletions {
            return Err(deletions_denied(&table.name));
        }
        let role = format!("is in the `range_scope` of table {}", table.name);
        for column in table.range_scope() {
            plan::require(&file.scan.file, &file.scan.headings(), column, &role)?;
        }
        let keys = FileKeys::new(table.clone(), zone);
        let (keys, rejected) = self.read_rows(file, plan, keys, FileKeys::add).await?;
        let time = table.time.as_ref().filter(|_| table.parent.is_none());
        let time = time.and_then(|name| table.column(name.as_str()));
        let mut change = FileChange {
            scopes: Vec::new(),
            rejected,
            has_computed_key: table.has_computed_key(),
            has_only_dates: time.is_some_and(|column| column.column_type == ColumnType::Date),
            is_child: table.parent.is_some(),
            may_continue_parents: false,
        };
        let mut ranges = Vec::new();
        let mut markers = Vec::new();
        let mut example_parent = String::new();
        if table.parent.is_some() {
            let stored = keys.stored_children(self.session.connection).await?;
            change.may_continue_parents = keys.may_continue_parents(&stored);
            example_parent = stored.example_parent();
            let rows = keys.children(&stored);
            let is_older = is_older_file(history, file);
            let compared = ScopeChange::new(&rows, &keys.all, &stored.rows, is_older);
            change.scopes.push(compared);
            markers.extend(stored.markers);
        } else {
            for (scope, rows) in &keys.by_scope {
                let range = date_range(scope, rows);
                let stored = keys.stored(self.session.connection, &range).await?;
                let is_older = stored.has_later_days;
                let compared = ScopeChange::new(rows, &keys.all, &stored.rows, is_older);
                change.scopes.push(compared);
                markers.extend(stored.markers);
                ranges.push(range);
            }
        }
        // A resumed load does not send its first rows again, and a later load may have deleted
        // them. Deleting that load's rows too would leave neither version.
        if let Some(load) = history
            .overtaken(&file.scan)
            .filter(|_| change.deleted() > 0)
        {
            let message = message!(
                "range_load_overtaken",
                "`{file}` was not loaded: its load {load} was interrupted, and the table has \
                 changed since. Undo that load with `tagma load undo {load}`, then load it again",
                file = file.scan.file.display(),
                load = load.producer
            );
            return Err(Failure::local(ErrorKind::Conflict, message));
        }
        // An interrupted load was accepted when it began, and its own rows would now hold it.
        let is_accepted = options.allow_deletions || history.is_resumed(&file.scan);
        let hold = if options.rejects_deletions && change.deleted() > 0 {
            Some(Hold::DeletionsDenied)
        } else {
            change.hold().filter(|_| !is_accepted)
        };
        let parent = table.parent.as_ref().map(|parent| parent.table.to_string());
        let counts = RangeChange {
            ranges,
            parent: parent.unwrap_or_default(),
            total: change.total(),
            deleted: change.deleted(),
            added: change.added(),
            ..RangeChange::default()
        };
        let held = hold.map(|hold| HeldFile {
            path: file.scan.file.as_path(),
            hold,
            example_parent: &example_parent,
        });
        let change = described(counts, held);
        Ok(RangePlan {
            change,
            markers,
            unparsed: rejected,
        })
    }
}

/// The change of the `earlier` files and the `next` one, none of which is held.
pub(in crate::send) fn combined(earlier: Option<RangeChange>, next: RangeChange) -> RangeChange {
    let Some(mut sum) = earlier else {
        return next;
    };
    sum.ranges.extend(next.ranges);
    sum.total += next.total;
    sum.deleted += next.deleted;
    sum.added += next.added;
    described(sum, None)
}

/// Names the stored rows that a change replaces. `None` if its file has no dates.
fn replaced_rows(change: &RangeChange) -> Option<Message> {
    if !change.parent.is_empty() {
        return Some(message!(
            "range_of_parents",
            "the rows of the parents that it names in `{parent}`",
            parent = change.parent.as_str()
        ));
    }
    let first = change.ranges.iter().map(|range| &range.first_day).min()?;
    let last = change.ranges.iter().map(|range| &range.last_day).max()?;
    Some(message!(
        "range_of_dates",
        "the rows from {first} to {last}",
        first,
        last
    ))
}

/// A file that is not loaded.
#[derive(Clone, Copy)]
struct HeldFile<'a> {
    path: &'a Path,
    hold: Hold,
    /// The key of a parent that would lose rows. Empty: there is none.
    example_parent: &'a str,
}

/// Adds the message, and the reason if a file is held.
fn described(mut change: RangeChange, held: Option<HeldFile<'_>>) -> RangeChange {
    let [total, added, deleted] = [change.total, change.added, change.deleted].map(thousands);
    let message = match (replaced_rows(&change), held) {
        (None, _) => message!(
            "range_without_dates",
            "no row has a date, so nothing is replaced"
        ),
        (Some(rows), None) => message!(
            "range_replaced",
            "replaces {rows}: adds {added}, and deletes {deleted} of {total}",
            rows,
            added,
            deleted,
            total
        ),
        (Some(rows), Some(held)) => message!(
            "range_held",
            "`{file}` was not loaded: {reason}. To replace {rows}, it would add {added}, and \
             delete {deleted} of {total}",
            file = held.path.display(),
            reason = held.hold.reason(held.example_parent),
            rows,
            added,
            deleted,
            total
        ),
    };
    change.held = held.map_or("", |held| held.hold.name()).to_owned();
    change.detail = tagma_proto::message_detail(&message);
    change.message = message.text;
    change
}
