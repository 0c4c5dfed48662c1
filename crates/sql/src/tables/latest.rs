//! Attribute tables: of each person and column the latest value that is not null, unless a later
//! row has taken it away.

use arrow::array::{
    Array, ArrayRef, AsArray, RecordBatch, RecordBatchOptions, StringArray, UInt32Array,
};
use arrow::compute::{concat_batches, take};
use arrow::datatypes::Int64Type;
use arrow::error::ArrowError;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::SendableRecordBatchStream;
use futures::{Stream, TryStreamExt, stream};
use tagma_core::schema::{CLEAR_COLUMN, cleared_names};

use crate::arrow_types::ONEID;

/// One row a person out of `rows`, which are ordered by (oneid, time, _seq).
pub(super) fn latest_per_column(
    rows: SendableRecordBatchStream,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let state = Some(Latest { rows, open: None });
    stream::try_unfold(state, |state| async move {
        let Some(mut latest) = state else {
            return Ok(None);
        };
        while let Some(batch) = latest.rows.try_next().await? {
            if let Some(done) = latest.add(&batch)? {
                return Ok(Some((done, Some(latest))));
            }
        }
        Ok(latest.open.map(|last| (last, None)))
    })
}

struct Latest {
    rows: SendableRecordBatchStream,
    /// The person whose rows may go on in the next batch, as one row.
    open: Option<RecordBatch>,
}

impl Latest {
    /// The people that are complete with `batch`.
    fn add(&mut self, batch: &RecordBatch) -> Result<Option<RecordBatch>> {
        if batch.num_rows() == 0 {
            return Ok(None);
        }
        let rows = match self.open.take() {
            Some(open) => concat_batches(&batch.schema(), [&open, batch])?,
            None => batch.clone(),
        };
        let mut people = people_of(&rows)?;
        let last = people.pop();
        self.open = last.map(|last| collapse(&rows, &[last])).transpose()?;
        if people.is_empty() {
            return Ok(None);
        }
        Ok(Some(collapse(&rows, &people)?))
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
