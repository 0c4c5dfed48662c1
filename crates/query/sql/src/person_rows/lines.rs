//! One person's lines of a business event, with the values of the event's columns.
//!
//! Planning SQL takes far longer than reading them, so they are computed from a bound plan.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use datafusion::execution::TaskContext;
use futures::TryStreamExt;
use futures::stream::select_all;
use tagma_blocks::{Column, Numbers};
use tagma_core::schema::Name;
use tagma_core::segment::{LinePlan, RowQuery, RowSource};
use tagma_core::time::Zone;
use tagma_core::{OneId, Value, ValueType};

use super::cells::cell_of;
use super::pruning::{needed, of_person};
use super::reader::table;
use super::recent::rows_of_person;
use super::references::References;
use super::row_exprs::RowExprs;
use crate::arrow_types::SEQ;
use crate::run::BlockReader;
use crate::runtime::SqlRuntime;
use crate::tables::{Error, ShardTable, TableAt, scan_context};

/// SQL is faster for a person with more stored rows, and streams them within its memory limit.
const ROWS_MAX: usize = 8_192;

/// The same limit in bytes: for the stored rows, and for the strings of the result.
const BYTES_MAX: usize = 4 << 20;

/// After this many rows, other tasks get a turn and the request can be cancelled.
const YIELD_ROWS: usize = 512;

/// The values of each of the person's lines, followed by its `_seq`, in any order. `tables` are at
/// least those that the plan names.
///
/// `None` if the lines are too many or too large, or a value cannot be computed. SQL then streams
/// them or reports the error.
///
/// # Errors
/// See [`Error`].
#[tagma_macros::boxed]
pub async fn person_lines(
    runtime: &SqlRuntime,
    tables: &[TableAt],
    plan: &LinePlan,
    person: OneId,
) -> Result<Option<Vec<Vec<Value>>>, Error> {
    let ([source], [query]) = (plan.rows.sources.as_slice(), plan.rows.queries.as_slice()) else {
        return Err(Error::Shape("lines need one source and one query"));
    };
    let mut own = table(tables, &source.table)?.of_person(person)?;
    retain_runs_with(person, &mut own, runtime.reader());
    let context = Arc::new(scan_context(runtime));
    let Some(batches) = stored_rows(&context, own, source, query, person).await? else {
        return Ok(None);
    };
    let Some(first) = batches.first() else {
        return Ok(Some(Vec::new()));
    };
    let stored = concat_batches(first.schema_ref(), &batches)?;
    let references = References::load(&context, source, tables).await?;
    let columns = match line_columns(RowExprs::new(source, &references), plan, &stored) {
        Err(Error::Row(_)) => return Ok(None),
        other => other?,
    };
    let mut lines = Vec::new();
    let mut bytes = 0;
    for row in 0..columns.last().map_or(0, |(arrivals, _)| arrivals.rows()) {
        let mut line = Vec::with_capacity(columns.len());
        for (column, value_type) in &columns {
            line.push(cell_of(column, row).map_err(Error::Row)?.value(*value_type));
        }
        bytes += line.iter().map(text_bytes).sum::<usize>();
        lines.push(line);
        if bytes > BYTES_MAX {
            return Ok(None);
        }
        if row % YIELD_ROWS == YIELD_ROWS - 1 {
            tokio::task::yield_now().await;
        }
    }
    Ok(Some(lines))
}

/// Removes the runs that are known to have no row of `person`, also from a derived table's inputs.
fn retain_runs_with(person: OneId, at: &mut TableAt, reader: &BlockReader) {
    let runs = at.runs_to_read();
    let runs = runs.filter(|run| !reader.sections_with_person(run, person.get()).is_empty());
    at.runs = Vec::from_iter(runs.cloned());
    for input in &mut at.inputs {
        if input.schema.kind.is_of_people() {
            retain_runs_with(person, input, reader);
        }
    }
}

/// At least the person's rows in effect that `query` selects; `None` beyond the limits.
async fn stored_rows(
    context: &TaskContext,
    own: TableAt,
    source: &RowSource,
    query: &RowQuery,
    person: OneId,
) -> Result<Option<Vec<RecordBatch>>, Error> {
    let mut batches = Vec::new();
    if !own.may_have_rows() {
        return Ok(Some(batches));
    }
    let time = source.time_column().map(|column| &column.name);
    let mut names = Vec::from_iter(source.stored_columns().chain(time).map(Name::as_str));
    names.push(SEQ);
    let mut filters = vec![of_person(person)];
    filters.extend(needed(source, &[query]));
    let streams = ShardTable::new(own, Zone::UTC).streams(context, &names, &filters)?;
    // Sections that are not cached wait for the store at the same time.
    let mut streams = select_all(streams);
    let mut rows = 0;
    let mut bytes = 0;
    while let Some(batch) = streams.try_next().await? {
        let batch = rows_of_person(&batch, person)?;
        if batch.num_rows() == 0 {
            continue;
        }
        rows += batch.num_rows();
        for column in batch.columns() {
            bytes += column.to_data().get_slice_memory_size()?;
        }
        if rows > ROWS_MAX || bytes > BYTES_MAX {
            return Ok(None);
        }
        batches.push(batch);
    }
    Ok(Some(batches))
}

/// The plan's values and `_seq`, each with its type, for the rows of `stored` that it selects.
fn line_columns(
    mut exprs: RowExprs,
    plan: &LinePlan,
    stored: &RecordBatch,
) -> Result<Vec<(Column, ValueType)>, Error> {
    let query = &plan.rows.queries[0];
    let selection = exprs.selection(&query.tests, &query.checks)?;
    let values = plan.values.iter().map(|value| exprs.formula(value));
    let values = values.collect::<Result<Vec<_>, _>>()?;
    let arrival = exprs.stored(SEQ);
    let people = Numbers::constant(0, stored.num_rows());
    let lines = selection.rows(&exprs.frame(people, Some(stored))?)?;
    let mut columns = Vec::with_capacity(values.len() + 1);
    for (formula, value) in values.iter().zip(&plan.values) {
        columns.push((formula.values(&lines)?, value.value_type));
    }
    columns.push((arrival.evaluate(&lines)?, ValueType::Int));
    Ok(columns)
}

fn text_bytes(value: &Value) -> usize {
    match value {
        Value::Text(text) => text.len(),
        _ => 0,
    }
}
