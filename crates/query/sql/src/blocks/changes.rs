//! Finds the people whose rows of a table differ between an earlier index and the table's own.

use arrow::array::{Array, RecordBatch};
use datafusion::common::{DataFusionError, Result};
use tagma_core::LogIndex;
use tagma_core::id::RowSeq;
use tagma_core::schema::{Derivation, LineLink, Name, TableKind, TableSchema};

use crate::arrow_types::{FROM, SEQ};
use crate::columns::numbers;
use crate::runtime::SqlRuntime;
use crate::tables::{ChangedPeople, ChangedRows, RowCache, TableAt};

/// With more changed people than one for so many rows, new blocks cost less than repairs.
const ROWS_PER_CHANGED_PERSON: u64 = 32;
const CHANGED_PEOPLE_MIN: usize = 4_096;

/// The time column of `table`, if a change of a stored row affects only the rows of its own time.
/// A person's earlier rows then need not be read again.
pub(super) fn change_time(table: &TableSchema) -> Option<&Name> {
    let time = table.time.as_ref()?;
    let has_separate_rows = |stored: &TableSchema| {
        stored.derivation.is_none()
            && (stored.kind == TableKind::Events || stored.has_table_keys())
            && stored.time_type() == table.time_type()
    };
    let is_local = match table.derivation.as_deref() {
        None => has_separate_rows(table),
        // A line joins only an order with its own time.
        Some(Derivation::Lines(join)) if join.link == LineLink::Child && join.time == *time => {
            let orders = &join.orders.rows.sources.first()?.table;
            let lines = &join.lines.as_ref()?.rows.sources.first()?.table;
            orders.time == table.time && has_separate_rows(orders) && has_separate_rows(lines)
        }
        Some(_) => false,
    };
    is_local.then_some(time)
}

/// `None` if they are unknown or too many. Erasures and expiries are not among the changes, because
/// they apply to every index.
pub(super) async fn changed_people(
    runtime: &SqlRuntime,
    at: &TableAt,
    after: LogIndex,
) -> Result<Option<ChangedPeople>> {
    let limit = CHANGED_PEOPLE_MIN.max((at.row_count() / ROWS_PER_CHANGED_PERSON) as usize);
    let mut people = ChangedPeople::default();
    for table in at.stored_tables() {
        let has_history = table.history.is_some_and(|history| history.floor <= after);
        // An index between a replacement and its undo has other rows than both ends.
        let is_known = has_history && !table.hidden.revives(after, at.index, 0, i64::MAX);
        let changed = is_known.then(|| ChangedRows::between(table, after, at.index));
        let Some(changed) = changed.flatten() else {
            return Ok(None);
        };
        let mut searched = table.clone();
        if !changed.has_earlier_rows() {
            let older = table.hot.iter().take_while(|own| is_visible_at(own, after));
            searched.hot.drain(..older.count());
        }
        let rows = RowCache::empty(runtime);
        let found = rows.people_of(&searched, &changed, limit).await;
        match found.map_err(|error| DataFusionError::External(Box::new(error)))? {
            // A row of a reference table may change those of any person.
            Some(found) if found.oneids.is_empty() || table.schema.kind.is_of_people() => {
                people.extend(&found.oneids, found.first_time);
            }
            _ => return Ok(None),
        }
        let left = table.departed.left(after, at.index);
        if table.schema.kind.is_of_people() && !left.is_empty() {
            people.extend(&Vec::from_iter(left.iter().map(|own| own.get())), i64::MIN);
        }
    }
    Ok((people.oneids.len() <= limit).then_some(people))
}

/// Whether the hot rows of one log entry had arrived at `index`.
fn is_visible_at(batch: &RecordBatch, index: LogIndex) -> bool {
    let (Ok(seqs), Ok(froms)) = (numbers(batch, SEQ), numbers(batch, FROM)) else {
        return false;
    };
    batch.num_rows() == 0
        || (seqs.value(0) < RowSeq::end_of(index).0
            && (froms.is_null(0) || froms.value(0) <= index.0.cast_signed()))
}
