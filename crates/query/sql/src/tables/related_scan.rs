//! Reads rows of a parent table or its child for the leader, which places the children (ADR 135).

use std::future::ready;
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::SchemaRef;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::TaskContext;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use tagma_core::LogIndex;
use tagma_core::id::Owners;
use tagma_core::row_changes::{HiddenRows, RelatedRows, RowSet};
use tagma_core::schema::{Name, TableKind, TableSchema};

use super::combine::Counting;
use super::context::scan_context;
use super::error::Error;
use super::feed::slice_bytes;
use super::orders::stray_children;
use super::section_rows::converted;
use super::shard_table::ShardTable;
use super::superseded::origins;
use super::table_at::TableAt;
use crate::arrow_types::{FROM, ONEID, ORIGIN, SEQ, stored_schema};
use crate::columns::numbers;
use crate::run::{SectionMeta, widened};
use crate::runtime::SqlRuntime;

/// Each batch becomes one message, so a larger one with several rows is divided.
const BATCH_BYTES_MAX: usize = 1 << 20;

/// The rows of a result, and its columns.
struct Selection {
    rows: Counting,
    schema: SchemaRef,
}

/// The result of a `RelatedScan` with these tables and `rows`. Columns have their declared types,
/// and `_origin` is never NULL. No batch is empty.
///
/// # Errors
/// `Read` if the rows cannot be read, or if `rows` are children and there is no `child`.
pub fn scan_related(
    runtime: &SqlRuntime,
    parent: TableAt,
    child: Option<TableAt>,
    rows: RelatedRows,
) -> Result<BoxStream<'static, Result<RecordBatch, Error>>, Error> {
    let context = scan_context(runtime);
    let parent = parent.with_owners(Owners::All);
    let child = child.map(|child| child.with_owners(Owners::All));
    let child = child.ok_or_else(|| DataFusionError::Internal("the scan has no child".into()));
    let Selection { rows, schema } = match rows {
        RelatedRows::Strays { owners } => strays(parent, child?, owners, &context)?,
        RelatedRows::Listed { rows } => listed(child?, rows, &context)?,
        RelatedRows::MovedParents { after } => moved_parents(parent, after, &context)?,
        RelatedRows::ParentKeys { people, from } => parent_keys(parent, people, from, &context)?,
        RelatedRows::OwnParents { people } => own_parents(parent, people, &context)?,
        RelatedRows::ChildVersions => child_versions(child?, &context)?,
    };
    let rows = rows.and_then(move |batch| ready(declared(&batch, &schema)));
    let rows = rows.map_ok(|batch| stream::iter(divided(batch)).map(Ok::<_, DataFusionError>));
    Ok(rows.try_flatten().map_err(Error::from).boxed())
}

fn strays(
    parent: TableAt,
    child: TableAt,
    owners: Option<RowSet>,
    context: &TaskContext,
) -> Result<Selection> {
    let table = &child.schema;
    let key = table.parent_key().unwrap_or_default();
    let schema = result_schema(table, key.iter().chain(&table.time))?;
    let rows = stray_children(parent, with_erased_people(child), owners, context)?;
    Ok(Selection { rows, schema })
}

fn listed(child: TableAt, seqs: RowSet, context: &TaskContext) -> Result<Selection> {
    let table = &child.schema;
    let schema = result_schema(table, table.columns.iter().map(|column| &column.name))?;
    let mut child = with_erased_people(child);
    keep_runs(&mut child, |own| seqs.overlaps(own.seq.min, own.seq.max));
    select(child, schema, context, move |batch| {
        Ok(seqs.contains_each(numbers(batch, SEQ)?.values()))
    })
}

fn moved_parents(parent: TableAt, after: LogIndex, context: &TaskContext) -> Result<Selection> {
    let table = &parent.schema;
    let schema = result_schema(table, table.key.iter().chain(&table.time))?;
    let after = Some(after.0.cast_signed());
    let mut parent = with_erased_people(parent);
    keep_runs(&mut parent, |own| own.from.map(|from| from.max) > after);
    select(parent, schema, context, move |batch| {
        let froms = numbers(batch, FROM)?.iter();
        Ok(froms.map(|from| from > after).collect())
    })
}

fn parent_keys(
    parent: TableAt,
    people: RowSet,
    from: i64,
    context: &TaskContext,
) -> Result<Selection> {
    let schema = result_schema(&parent.schema, parent.schema.key.iter())?;
    let mut parent = with_every_version(parent);
    parent.erased = Arc::default();
    keep_runs(&mut parent, |own| {
        own.seq.max >= from && people.overlaps(own.oneid.min, own.oneid.max)
    });
    select(parent, schema, context, move |batch| {
        let is_own = people.contains_each(numbers(batch, ONEID)?.values());
        let rows = is_own.into_iter().zip(numbers(batch, SEQ)?.values().iter());
        Ok(rows.map(|(is_own, seq)| is_own && *seq >= from).collect())
    })
}

fn own_parents(mut parent: TableAt, people: RowSet, context: &TaskContext) -> Result<Selection> {
    let schema = result_schema(&parent.schema, parent.schema.key.iter())?;
    keep_runs(&mut parent, |own| {
        people.overlaps(own.oneid.min, own.oneid.max)
    });
    select(parent, schema, context, move |batch| {
        Ok(people.contains_each(numbers(batch, ONEID)?.values()))
    })
}

fn child_versions(child: TableAt, context: &TaskContext) -> Result<Selection> {
    let key = child.schema.parent_key().unwrap_or_default();
    let schema = result_schema(&child.schema, key.iter())?;
    let deletions = child.hidden.deletions().clone();
    select(with_every_version(child), schema, context, move |batch| {
        let is_marker = deletions.contains_each(numbers(batch, SEQ)?.values());
        Ok(is_marker.into_iter().map(|is_marker| !is_marker).collect())
    })
}

/// The same table with the rows of erased people. Rows that were erased by `_seq` stay hidden.
fn with_erased_people(mut table: TableAt) -> TableAt {
    let rows = table.erased.through(LogIndex::ZERO, table.erased.last());
    table.erased = Arc::new(rows);
    table
}

/// The same rows as an events table, in which none replaces another or expires.
fn with_every_version(mut table: TableAt) -> TableAt {
    table.schema = Arc::new(TableSchema {
        kind: TableKind::Events,
        ..TableSchema::clone(&table.schema)
    });
    table.hidden = HiddenRows::default();
    table
}

/// Drops the runs without a needed section. Under table-wide keys, that changes no other row.
fn keep_runs(table: &mut TableAt, is_needed: impl Fn(&SectionMeta) -> bool) {
    table.runs.retain(|run| run.sections.iter().any(&is_needed));
}

/// `oneid`, `_seq`, `_origin`, and each of the columns `names` once.
fn result_schema<'a>(
    table: &TableSchema,
    names: impl Iterator<Item = &'a Name>,
) -> Result<SchemaRef> {
    let stored = stored_schema(table);
    let mut columns = Vec::new();
    for name in [ONEID, SEQ, ORIGIN]
        .into_iter()
        .chain(names.map(Name::as_str))
    {
        let column = stored.index_of(name)?;
        if !columns.contains(&column) {
            columns.push(column);
        }
    }
    Ok(Arc::new(stored.project(&columns)?))
}

/// The rows of `table` that `wanted` selects. It can read `_from` and the columns of `schema`.
fn select(
    table: TableAt,
    schema: SchemaRef,
    context: &TaskContext,
    wanted: impl Fn(&RecordBatch) -> Result<Vec<bool>> + Send + 'static,
) -> Result<Selection> {
    let names = schema.fields().iter().map(|field| field.name().as_str());
    let names = Vec::from_iter(names.chain([FROM]));
    let zone = table.zone;
    let parts = ShardTable::new(table, zone).streams(context, &names, &[])?;
    let rows = stream::iter(parts)
        .flatten()
        .map(move |batch| -> Result<_> {
            let batch = batch?;
            Ok(filter_record_batch(
                &batch,
                &BooleanArray::from(wanted(&batch)?),
            )?)
        });
    Ok(Selection {
        rows: rows.boxed(),
        schema,
    })
}

/// The columns `schema` of `batch`. A run may have stored them with wider types.
fn declared(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch> {
    let mut columns: Vec<ArrayRef> = Vec::with_capacity(schema.fields().len());
    for field in schema.fields() {
        if field.name() == ORIGIN {
            columns.push(Arc::new(origins(batch)?));
            continue;
        }
        let stored = batch.column(batch.schema_ref().index_of(field.name())?);
        let column = converted(stored, field.data_type())?;
        columns.push(widened(column.as_ref())?.unwrap_or(column));
    }
    Ok(RecordBatch::try_new(Arc::clone(schema), columns)?)
}

/// The rows of `batch` in slices that are not empty, and not too large unless they have one row.
fn divided(batch: RecordBatch) -> Vec<RecordBatch> {
    let rows = batch.num_rows();
    if rows == 0 {
        return Vec::new();
    }
    if rows == 1 || slice_bytes(&batch) <= BATCH_BYTES_MAX {
        return vec![batch];
    }
    let mut slices = divided(batch.slice(0, rows / 2));
    slices.extend(divided(batch.slice(rows / 2, rows - rows / 2)));
    slices
}
