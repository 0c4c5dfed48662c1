//! The steps of a tag that read all subgroups of a person, such as orders or categories.
//!
//! A batch of subgroups has whole people and is ordered by OneID, so no step keeps any state.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, UInt64Array};
use arrow::compute::{LexicographicalComparator, SortColumn};
use arrow::datatypes::Int64Type;
use datafusion::common::{Result, exec_err, internal_err};
use datafusion::logical_expr::EmitTo;
use datafusion::physical_expr::PhysicalSortExpr;

use crate::arrow_types::ONEID;
use crate::dense::Call;

/// The columns of `GROUP BY oneid`: the OneIDs, and then the result of each call.
pub(super) fn aggregated(batch: &RecordBatch, calls: &[Call]) -> Result<Vec<ArrayRef>> {
    let oneids = oneids(batch)?;
    let mut people = vec![0_i64; oneids.len()];
    let mut groups = Vec::with_capacity(oneids.len());
    let mut count = 0;
    let mut last = None;
    for oneid in oneids {
        count += usize::from(last != Some(*oneid));
        last = Some(*oneid);
        people[count - 1] = *oneid;
        groups.push(count - 1);
    }
    people.truncate(count);
    let mut columns: Vec<ArrayRef> = vec![Arc::new(Int64Array::from(people))];
    for call in calls {
        let mut accumulator = call.accumulator()?;
        call.update(accumulator.as_mut(), batch, &groups, count)?;
        columns.push(accumulator.evaluate(EmitTo::All)?);
    }
    Ok(columns)
}

/// `row_number() OVER (PARTITION BY oneid ORDER BY order)`. Fails if two rows of a person tie,
/// because their order could differ from that in the tag's own query.
pub(super) fn row_numbers(batch: &RecordBatch, order: &[PhysicalSortExpr]) -> Result<ArrayRef> {
    let columns = order.iter().map(|key| key.evaluate_to_sort_column(batch));
    let columns = columns.collect::<Result<Vec<SortColumn>>>()?;
    let comparator = LexicographicalComparator::try_new(&columns)?;
    let mut numbers = vec![1_u64; batch.num_rows()];
    let mut rows: Vec<usize> = Vec::new();
    let mut end = 0;
    let mut has_tie = false;
    for person in oneids(batch)?.chunk_by(|left, right| left == right) {
        end += person.len();
        if person.len() == 1 {
            continue;
        }
        rows.clear();
        rows.extend(end - person.len()..end);
        // A sort cannot order equal rows without comparing two of them.
        rows.sort_unstable_by(|left, right| {
            let ordering = comparator.compare(*left, *right);
            has_tie |= ordering.is_eq() && left != right;
            ordering
        });
        for (number, row) in (1_u64..).zip(&rows) {
            numbers[*row] = number;
        }
    }
    if has_tie {
        return exec_err!("the order of `row_number` has ties");
    }
    Ok(Arc::new(UInt64Array::from(numbers)))
}

fn oneids(batch: &RecordBatch) -> Result<&[i64]> {
    let column = batch.column_by_name(ONEID);
    match column.and_then(|column| column.as_primitive_opt::<Int64Type>()) {
        Some(oneids) => Ok(&oneids.values()[..]),
        None => internal_err!("subgroups must have a OneID"),
    }
}
