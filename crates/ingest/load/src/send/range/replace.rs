//! Compares each file with the table's rows of its dates, and sends it unless it is held.

use std::path::Path;

use arrow::array::RecordBatch;
use tagma_client::{Failure, thousands};
use tagma_core::{
    message,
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
            if self.done.loads.len() > loaded {
                self.done.range = Some(combined(self.done.range.take(), range.change));
            }
        }
        Ok(())
    }

    /// Compares a file with the table. Changes nothing.
    ///
    /// # Errors
    /// As for every call; a file that is unreadable or lacks a column of the scope.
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
        let time = table.time.as_ref();
        let time = time.and_then(|name| table.column(name.as_str()));
        let mut change = FileChange {
            scopes: Vec::new(),
            rejected,
            has_computed_key: table.has_computed_key(),
            has_only_dates: time.is_some_and(|column| column.column_type == ColumnType::Date),
        };
        let mut ranges = Vec::new();
        let mut markers = Vec::new();
        for (scope, rows) in &keys.by_scope {
            let range = date_range(scope, rows);
            let stored = keys.stored(self.session.connection, &range).await?;
            let compared = ScopeChange::new(rows, &keys.all, &stored.rows, stored.has_later_days);
            change.scopes.push(compared);
            markers.extend(stored.markers);
            ranges.push(range);
        }
        // An interrupted load was accepted when it began, and its own rows would now hold it.
        let is_accepted = options.allow_deletions || history.is_resumed(&file.scan);
        let hold = if options.rejects_deletions && change.deleted() > 0 {
            Some(Hold::DeletionsDenied)
        } else {
            change.hold().filter(|_| !is_accepted)
        };
        let counts = RangeChange {
            ranges,
            total: change.total(),
            deleted: change.deleted(),
            added: change.added(),
            ..RangeChange::default()
        };
        let change = described(counts, hold.map(|hold| (file.scan.file.as_path(), hold)));
        Ok(RangePlan { change, markers })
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

/// Adds the message, and the reason if a file is held.
fn described(mut change: RangeChange, held: Option<(&Path, Hold)>) -> RangeChange {
    let first = change.ranges.iter().map(|range| &range.first_day).min();
    let last = change.ranges.iter().map(|range| &range.last_day).max();
    let [total, added, deleted] = [change.total, change.added, change.deleted].map(thousands);
    let message = match (first.zip(last), held) {
        (None, _) => message!(
            "range_without_dates",
            "no row has a date, so nothing is replaced"
        ),
        (Some((first, last)), None) => message!(
            "range_replaced",
            "replaces the {total} rows from {first} to {last}: adds {added} and deletes {deleted}",
            total,
            first,
            last,
            added,
            deleted
        ),
        (Some((first, last)), Some((file, hold))) => message!(
            "range_held",
            "`{file}` was not loaded: {reason}. It would add {added} rows, and delete {deleted} of \
             the {total} from {first} to {last}",
            file = file.display(),
            reason = hold.reason(),
            added,
            deleted,
            total,
            first,
            last
        ),
    };
    change.held = held.map_or("", |(_, hold)| hold.name()).to_owned();
    change.detail = tagma_proto::message_detail(&message);
    change.message = message.text;
    change
}
