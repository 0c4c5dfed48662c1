//! One person's lines of a business event, with the values of the event's columns.
//!
//! Planning SQL takes far longer than reading them, so they are computed row by row from a bound
//! plan. Of each reference table, only the rows that these lines look up are ranked and hashed.

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use datafusion::execution::TaskContext;
use futures::TryStreamExt;
use futures::stream::select_all;
use tagma_core::schema::Name;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{LinePlan, RowQuery, RowSource};
use tagma_core::time::Zone;
use tagma_core::{OneId, Value};

use super::batch::{PreparedNode, RowBatch, declared};
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::lookup::Lookups;
use super::pruning::{needed, of_person};
use super::reader::table;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;
use crate::run::BlockReader;
use crate::session::{SqlRuntime, scan_context};
use crate::tables::{ShardTable, TableAt};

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
    let context = scan_context(runtime);
    let Some(batches) = stored_rows(&context, own, source, query, person).await? else {
        return Ok(None);
    };
    let Some(first) = batches.first() else {
        return Ok(Some(Vec::new()));
    };
    let stored = concat_batches(first.schema_ref(), &batches)?;
    let references = looked_up(&context, tables, source, &stored).await?;
    let lookups = Lookups::load(&context, source, &references).await?;
    let batch = lookups.batch(source, &stored, &mut CodeResults::default())?;
    let conditions = query.tests.iter().chain(&query.checks);
    let conditions = Vec::from_iter(conditions.map(PreparedNode::new));
    let columns = Vec::from_iter(plan.values.iter().map(PreparedNode::new));
    let mut lines = Vec::new();
    let mut bytes = 0;
    for row in 0..batch.rows() {
        match line(&batch, &conditions, &columns, row) {
            Ok(Some(values)) => {
                bytes += values.iter().map(text_bytes).sum::<usize>();
                lines.push(values);
            }
            Ok(None) => {}
            Err(_) => return Ok(None),
        }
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
        let oneids = numbers(&batch, ONEID)?.values();
        let start = oneids.partition_point(|oneid| *oneid < person.get());
        let end = oneids.partition_point(|oneid| *oneid <= person.get());
        if start == end {
            continue;
        }
        let batch = batch.slice(start, end - start);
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

/// The reference tables of the source's lookups, reduced to the keys of `stored`.
async fn looked_up(
    context: &TaskContext,
    tables: &[TableAt],
    source: &RowSource,
    stored: &RecordBatch,
) -> Result<Vec<TableAt>, Error> {
    // The keys of a lookup through another are not known yet.
    if source.lookups.iter().any(|join| join.through.is_some()) {
        return Ok(tables.to_vec());
    }
    let mut references = Vec::with_capacity(source.lookups.len());
    for (number, join) in source.lookups.iter().enumerate() {
        let mut keys = Vec::with_capacity(join.on.len());
        for (own, key) in &join.on {
            keys.push((key, declared(&source.table, stored, own)?));
        }
        let mut columns = Vec::new();
        for column in &source.columns {
            if column.lookup == Some(number) {
                columns.push(&column.name);
            }
        }
        let whole = table(tables, &join.table)?;
        references.push(whole.with_keys(context, &keys, &columns).await?);
    }
    Ok(references)
}

/// The `values` and the `_seq` of a row; `None` unless all `conditions` are true.
fn line(
    batch: &RowBatch,
    conditions: &[PreparedNode<'_>],
    values: &[PreparedNode<'_>],
    row: usize,
) -> Result<Option<Vec<Value>>, EvalError> {
    for condition in conditions {
        if batch.eval(condition, row)? != Value::Bool(true) {
            return Ok(None);
        }
    }
    let mut line = Vec::with_capacity(values.len() + 1);
    for value in values {
        line.push(batch.eval(value, row)?);
    }
    line.push(Value::Int(batch.seqs.value(row).into()));
    Ok(Some(line))
}

fn text_bytes(value: &Value) -> usize {
    match value {
        Value::Text(text) => text.len(),
        _ => 0,
    }
}
