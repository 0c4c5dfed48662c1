//! Runs the scans of predicted tags over one shard: for training, and for the tag's values.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Decimal128Type, Float64Type, Int64Type};
use arrow::error::ArrowError;
use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use tagma_core::catalog::codec;
use tagma_core::journal::is_about_people;
use tagma_core::schema::{TableSchema, TagDefinition, TagKind};
use tagma_core::time::{self, Zone};
use tagma_core::{AsOf, OneId};
use tagma_engine::OrdinalSet;
use tagma_engine::section::{SectionBuilder, SectionFormat};
use tagma_ml::scan::{Cells, Membership, RowBatch, Scan, ScanResult, Scanner, Scores};
use tagma_sql::columns::numbers;
use tagma_sql::tables::EnginePeople;
use tagma_sql::tag_run::{ScannedTables, scan_rows};
use tagma_sql::{ShardAt, SqlRuntime, SqlThreads, Stop, TableAt, TagPart, TagSpec};
use tagma_store::crash_point;

use super::error::Result;
use super::run_tags::{self, Computed};
use super::snapshot::Snapshot;
use super::sql_part::PartStream;

/// The size of the messages in which a result is returned.
const PART_BYTES: usize = 1 << 20;

/// Streams the encoded result of `scan`, in pieces to be concatenated. `groups` are the treated
/// people and the control group of [`Scan::groups`]. Dropping the stream ends the work.
pub fn scan_for_model(
    threads: &SqlThreads,
    snapshot: Snapshot,
    scan: Scan,
    groups: Vec<OrdinalSet>,
) -> PartStream {
    let sql = threads.sql().clone();
    let stop = Stop::after(sql.time_limit());
    let until = stop.clone();
    let encoded = stream::once(async move {
        let result = run(&sql, &snapshot, scan, &groups, &until).await?;
        crash_point("training.after_scan");
        Result::<_>::Ok(Bytes::from(result.encode()))
    });
    let parts = encoded.map_ok(|bytes| {
        let starts = (0..bytes.len()).step_by(PART_BYTES);
        stream::iter(starts.map(move |at| Ok(bytes.slice(at..bytes.len().min(at + PART_BYTES)))))
    });
    threads.ahead(parts.try_flatten().boxed(), stop)
}

/// The values of a predicted tag. `scoring` is an encoded [`Scan`], or empty without a model.
///
/// # Errors
/// See [`super::Error`].
pub(super) async fn by_model(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    tag: &TagDefinition,
    scoring: &[u8],
    format: SectionFormat,
) -> Result<Computed> {
    let scan = (!scoring.is_empty()).then(|| codec::decode::<Scan>(scoring, "model scan"));
    let (scan, sql, snapshot) = (scan.transpose()?, threads.sql().clone(), snapshot.clone());
    let (name, kind) = (tag.name.clone(), tag.kind);
    let computing = async move {
        let mut scores = Scores::default();
        if let Some(scan) = scan {
            let stop = Stop::after(sql.time_limit());
            scores = run(&sql, &snapshot, scan, &[], &stop).await?.scores;
        }
        let mut builder = SectionBuilder::new(kind, snapshot.state.ordinals).with_format(format);
        let written = builder.push_raws(&scores.ordinals, &scores.values);
        written.map_err(|source| run_tags::Error::Values { tag: name, source })?;
        Result::<_>::Ok(Computed::from(builder.finish()))
    };
    threads.run(computing).await?
}

#[tagma_macros::boxed]
async fn run(
    sql: &SqlRuntime,
    snapshot: &Snapshot,
    scan: Scan,
    groups: &[OrdinalSet],
    stop: &Stop,
) -> Result<ScanResult> {
    let (tag, person, zone) = (scan.tag.clone(), scan.person, time::zone(&scan.zone)?);
    let failed = |error| run_tags::Error::of_sql(&tag, error);
    let alive = snapshot.state.people.at(snapshot.index)?;
    let shard = ShardAt {
        shard: snapshot.shard,
        // The model's input queries never call `now()`.
        as_of: AsOf(0),
        tables: Vec::new(),
        people: Arc::new(EnginePeople::new(alive.clone(), Vec::new())),
    };
    let (mut scanner, mut inputs) = (Scanner::new(scan)?, Vec::new());
    for query in scanner.queries() {
        let mut sources = query.sources;
        let sorts_by_time = !sources.is_empty();
        if sources.is_empty() {
            sources.push((query.table, query.before));
        }
        let tables = source_tables(snapshot, &sources, zone)?;
        let spec = TagSpec {
            name: tag.clone(),
            kind: TagKind::Int,
            sql: query.sql,
            zone,
            timeout: None,
            omits_unfit: false,
            default: None,
            part: TagPart::Values,
        };
        let tables = ScannedTables {
            tables,
            person,
            sorts_by_time,
        };
        let rows = scan_rows(sql, &spec, &shard, tables, stop);
        inputs.push((rows.await.map_err(failed)?, query.has_time));
    }
    let membership = |person: OneId| {
        let ordinal = person.ordinal();
        let is_in = |group: usize| groups.get(group).is_some_and(|set| set.contains(ordinal));
        match (alive.contains(ordinal), is_in(0), is_in(1)) {
            (false, ..) => Membership::Absent,
            (_, true, false) => Membership::Treated,
            (_, false, true) => Membership::Control,
            _ => Membership::Other,
        }
    };
    while let Some(input) = scanner.wanted() {
        let (rows, has_time) = &mut inputs[input];
        let batch = stop.within(rows.try_next()).await?.map_err(failed)?;
        let batch = batch.as_ref().map(|batch| row_batch(batch, *has_time));
        scanner.push(batch.transpose()?, &membership)?;
        tokio::task::yield_now().await;
    }
    Ok(scanner.finish()?)
}

/// The tables that one input query of a model reads, each with its limit: the value of its rank
/// column before which rows are read. The stored tables behind a derived table get the limits of
/// the `sources` with their names.
fn source_tables(
    snapshot: &Snapshot,
    sources: &[(TableSchema, Option<i64>)],
    zone: Zone,
) -> Result<Vec<(TableAt, Option<i64>)>> {
    let keep_undone_rows = |at: &mut TableAt| {
        if is_about_people(at.schema.name.as_str()) {
            at.retracted = Arc::default();
        }
    };
    let mut tables = Vec::with_capacity(sources.len());
    for (schema, before) in sources {
        let mut schema = schema.clone();
        // The table's key scope may have changed since the model was trained.
        schema.change_stored(&|stored| stored.key_scope = None);
        let mut at = snapshot.table(Arc::new(schema), zone)?;
        keep_undone_rows(&mut at);
        for input in &mut at.inputs {
            keep_undone_rows(input);
            let own = sources.iter().find(|one| one.0.name == input.schema.name);
            input.before = own.and_then(|(_, before)| *before);
        }
        tables.push((at, *before));
    }
    Ok(tables)
}

fn row_batch(batch: &RecordBatch, has_time: bool) -> Result<RowBatch<'_>, ArrowError> {
    let (mut columns, mut times) = (batch.columns().iter().skip(1), Vec::new());
    if has_time && let Some(column) = columns.next() {
        let column = cast(column, &DataType::Int64)?;
        times = column.as_primitive::<Int64Type>().iter().collect();
    }
    Ok(RowBatch {
        oneids: numbers(batch, "oneid")?.values(),
        times,
        columns: columns.map(cells).collect::<Result<_, _>>()?,
    })
}

fn cells(column: &ArrayRef) -> Result<Cells<'_>, ArrowError> {
    let mut numbers: Vec<f64> = match column.data_type() {
        DataType::Utf8 => return Ok(Cells::Texts(column.as_string::<i32>().iter().collect())),
        DataType::Decimal128(..) => {
            let unscaled = column.as_primitive::<Decimal128Type>().values();
            // Converting from 64 bits is much faster. With a range check per value, the compiled
            // code would perform both conversions.
            if unscaled.iter().all(|wide| i64::try_from(*wide).is_ok()) {
                unscaled.iter().map(|wide| *wide as i64 as f64).collect()
            } else {
                unscaled.iter().map(|wide| *wide as f64).collect()
            }
        }
        DataType::Float64 => column.as_primitive::<Float64Type>().values().to_vec(),
        _ => {
            let integers = cast(column, &DataType::Int64)?;
            let integers = integers.as_primitive::<Int64Type>().values();
            integers.iter().map(|integer| *integer as f64).collect()
        }
    };
    if let Some(nulls) = column.nulls() {
        for row in (!nulls.inner()).set_indices() {
            numbers[row] = f64::NAN;
        }
    }
    Ok(Cells::Numbers(numbers))
}
