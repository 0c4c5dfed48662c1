//! Attribute tables: of each person and column the latest value that is not null, unless a later
//! row has cleared it or deleted its account or person.

use std::collections::{BTreeMap, HashSet};

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, RecordBatch, RecordBatchOptions, StringArray,
    UInt32Array,
};
use arrow::compute::{concat_batches, filter_record_batch, take};
use arrow::datatypes::Int64Type;
use arrow::error::ArrowError;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::SendableRecordBatchStream;
use futures::{Stream, TryStreamExt, stream};
use tagma_core::groups::DeletedAccount;
use tagma_core::row_changes::RowSet;
use tagma_core::schema::{CLEAR_COLUMN, Name, cleared_names};

use crate::arrow_types::{ONEID, SEQ};
use crate::columns::{Ids, numbers};

/// One row a person out of `rows`, which are ordered by (oneid, time, _seq).
pub(super) fn latest_per_column(
    rows: SendableRecordBatchStream,
    deletions: RowSet,
    time: Option<Name>,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let state = Some(Latest {
        rows,
        open: None,
        deletions,
        time,
        person: 0,
        deleted_through: BTreeMap::new(),
    });
    stream::try_unfold(state, |state| async move {
        let Some(mut latest) = state else {
            return Ok(None);
        };
        while let Some(batch) = latest.rows.try_next().await? {
            if let Some(done) = latest.add(&batch)? {
                return Ok(Some((done, Some(latest))));
            }
        }
        let last = latest
            .open
            .map(|rows| collapse(&rows, &[(0, rows.num_rows())]));
        Ok(last.transpose()?.map(|last| (last, None)))
    })
}

struct Latest {
    rows: SendableRecordBatchStream,
    /// The reduced rows of the person who may have more in the next batch.
    open: Option<RecordBatch>,
    deletions: RowSet,
    time: Option<Name>,
    /// The OneID of the last row.
    person: i64,
    /// The `_seq` of that person's last deletions without a time, by account.
    deleted_through: BTreeMap<Option<DeletedAccount>, i64>,
}

impl Latest {
    /// The people that are complete with `batch`.
    fn add(&mut self, batch: &RecordBatch) -> Result<Option<RecordBatch>> {
        if batch.num_rows() == 0 {
            return Ok(None);
        }
        let carried = self.open.as_ref().map_or(0, RecordBatch::num_rows);
        let rows = match self.open.take() {
            Some(open) => concat_batches(&batch.schema(), [&open, batch])?,
            None => batch.clone(),
        };
        let rows = self.without_deleted(rows, carried)?;
        let mut people = people_of(&rows)?;
        let last = people.pop();
        self.open = last.map(|last| self.reduced(&rows, last)).transpose()?;
        if people.is_empty() {
            return Ok(None);
        }
        Ok(Some(collapse(&rows, &people)?))
    }

    /// A deletion removes the person's rows that precede it. One without a time precedes the rows
    /// that have one, and removes the rows and deletions that arrived before it. If it names an
    /// account, both hold only for that account. The first `carried` rows have been here before.
    fn without_deleted(&mut self, rows: RecordBatch, carried: usize) -> Result<RecordBatch> {
        if self.deletions.is_empty() {
            return Ok(rows);
        }
        let oneids = numbers(&rows, ONEID)?.values();
        let seqs = numbers(&rows, SEQ)?.values();
        let times = self.time.as_ref();
        let times = times.and_then(|time| rows.column_by_name(time.as_str()));
        let is_deletion = self.deletions.contains_each(seqs);
        let mut stays = vec![false; rows.num_rows()];
        let ids = Ids::of(&rows);
        let ids = |row: usize| ids.row(row).unwrap_or_default();
        // The current person's rows that no deletion has removed so far.
        let mut undeleted = Vec::from_iter(0..carried);
        if oneids[0] != self.person {
            // All rows of the last person so far were deleted, so an earlier one was carried.
            undeleted.drain(..).for_each(|row| stays[row] = true);
        }
        for (row, (oneid, seq)) in oneids.iter().zip(seqs).enumerate().skip(carried) {
            if *oneid != self.person {
                self.person = *oneid;
                self.deleted_through.clear();
                undeleted.drain(..).for_each(|row| stays[row] = true);
            }
            let account = DeletedAccount::of(ids(row));
            let is_reached_by = |deleted: Option<DeletedAccount>| match deleted {
                Some(_) if is_deletion[row] => deleted == account,
                Some(deleted) => deleted.covers(ids(row)),
                None => true,
            };
            let mut earlier = self.deleted_through.iter();
            if earlier.any(|(deleted, last)| seq <= last && is_reached_by(*deleted)) {
                continue;
            }
            if !is_deletion[row] {
                undeleted.push(row);
                continue;
            }
            undeleted.retain(|other| account.is_some_and(|one| !one.covers(ids(*other))));
            if times.is_none_or(|times| times.is_null(row)) {
                self.deleted_through.insert(account, *seq);
            }
        }
        undeleted.into_iter().for_each(|row| stays[row] = true);
        Ok(filter_record_batch(&rows, &BooleanArray::from(stays))?)
    }

    /// Reduces the rows of a person to what the next batch needs.
    fn reduced(&self, rows: &RecordBatch, (start, end): (usize, usize)) -> Result<RecordBatch> {
        if self.deletions.is_empty() {
            return Ok(collapse(rows, &[(start, end)])?);
        }
        // A deletion that is still to come removes one account's rows, and uncovers another's.
        let own = rows.slice(start, end - start);
        let ids = Ids::of(&own);
        let cleared = Cleared::of(&own);
        let mut decided = HashSet::new();
        let mut is_needed = vec![false; own.num_rows()];
        for (column, field) in own.columns().iter().zip(own.schema_ref().fields()) {
            decided.clear();
            for (row, is_needed) in is_needed.iter_mut().enumerate().rev() {
                let decides = column.is_valid(row) || cleared.names(row, field.name());
                *is_needed |= decides && decided.insert(ids.row(row));
            }
        }
        Ok(filter_record_batch(&own, &BooleanArray::from(is_needed))?)
    }
}

/// Start and end of each person's rows.
fn people_of(rows: &RecordBatch) -> Result<Vec<(usize, usize)>> {
    let oneids = rows.column_by_name(ONEID).ok_or_else(|| {
        DataFusionError::Internal("rows of an attribute table have no `oneid` column".into())
    })?;
    let oneids = oneids.as_primitive::<Int64Type>().values();
    let mut people = Vec::new();
    let mut start = 0;
    for row in 1..=oneids.len() {
        if row == oneids.len() || oneids[row] != oneids[start] {
            people.push((start, row));
            start = row;
        }
    }
    Ok(people)
}

fn collapse(rows: &RecordBatch, people: &[(usize, usize)]) -> Result<RecordBatch, ArrowError> {
    if let (Some((start, _)), Some((_, end))) = (people.first(), people.last())
        && end - start == people.len()
    {
        // Each person has one row.
        return Ok(rows.slice(*start, people.len()));
    }
    let cleared = Cleared::of(rows);
    let columns = rows.columns().iter().zip(rows.schema_ref().fields());
    let columns = columns.map(|(column, field)| {
        let is_cleared = |row| cleared.names(row, field.name());
        let latest = people.iter().map(|p| latest_row(column, *p, is_cleared));
        take(column, &latest.collect::<UInt32Array>(), None)
    });
    let columns: Vec<ArrayRef> = columns.collect::<Result<_, _>>()?;
    let options = RecordBatchOptions::new().with_row_count(Some(people.len()));
    RecordBatch::try_new_with_options(rows.schema(), columns, &options)
}

/// The row that has what counts of a column; a row that has a value and clears it has the value.
fn latest_row(
    column: &ArrayRef,
    (start, end): (usize, usize),
    is_cleared: impl Fn(usize) -> bool,
) -> Option<u32> {
    let mut rows = (start..end).rev();
    let last = rows.find(|row| column.is_valid(*row) || is_cleared(*row))?;
    column.is_valid(last).then_some(last as u32)
}

/// What rows take away, where the table has a column for that.
struct Cleared<'r>(Option<&'r StringArray>);

impl<'r> Cleared<'r> {
    fn of(rows: &'r RecordBatch) -> Self {
        let texts = rows.column_by_name(CLEAR_COLUMN);
        let texts = texts.and_then(|column| column.as_string_opt::<i32>());
        Self(texts.filter(|texts| texts.null_count() < texts.len()))
    }

    fn names(&self, row: usize, column: &str) -> bool {
        let texts = self.0.filter(|texts| texts.is_valid(row));
        texts.is_some_and(|texts| {
            let mut names = cleared_names(texts.value(row));
            names.any(|name| name.eq_ignore_ascii_case(column))
        })
    }
}
