//! What remains of expired rows when a shard rewrites its runs (ADR 104).
//!
//! An expired row becomes a *link*: its hidden columns, which undo and re-resolution read, and a
//! constant time, which keeps it expired wherever it moves. A row that still hides others becomes
//! a *tombstone* instead, which stays in its run with only its key, version and time.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, BooleanArray, Date32Array, RecordBatch, TimestampMicrosecondArray,
};
use arrow::compute::{filter_record_batch, nullif};
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use arrow::row::{RowConverter, Rows, SortField};
use tagma_core::groups::ADDRESSED_BY_ONEID;
use tagma_core::id::Owners;
use tagma_core::row_changes::{RowCutoff, RowSet, RowSetBuilder};
use tagma_core::schema::{ARRIVAL, HIDDEN_COLUMNS, Name, TableKind, TableSchema};
use tagma_core::time::{DATE_MIN, TIMESTAMP_MIN};

use super::expired::expired_rows;
use super::retracted::Retracted;
use crate::arrow_types::{FROM, ONEID, ORIGIN, SEQ, UTC};
use crate::columns::{Ids, numbers};
use crate::run::{BlockReader, Error, RowFilter, RunMerger, RunMeta, sorted};

type ArrowResult<T> = Result<T, ArrowError>;

/// A merger may split a person with more rows than this.
const WHOLE_PERSON_ROWS: usize = 100_000;

/// The removal of one table's expired rows from a shard's runs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ExpiredRemoval {
    cutoff: Arc<RowCutoff>,
    /// The columns that a tombstone keeps.
    ranking: Arc<TableSchema>,
    tombstones: RowSet,
}

/// The links that are never merged with others of the same identifiers.
#[derive(Debug, Clone)]
pub struct DistinctLinks {
    /// The rows of undone loads, which are not evidence of anything.
    pub retracted: Arc<Retracted>,
    /// The rows that have lost an identifier to a rule. Re-resolution may restore it.
    pub incomplete: RowSet,
}

impl ExpiredRemoval {
    /// Finds the tombstones among all `runs` of a table, except its link runs.
    ///
    /// # Errors
    /// As [`RunMerger::open`].
    #[tagma_macros::boxed]
    pub async fn plan(
        table: &TableSchema,
        runs: &[Arc<RunMeta>],
        cutoff: Arc<RowCutoff>,
        deletions: &RowSet,
        reader: &BlockReader,
    ) -> Result<Self, Error> {
        let names = table.key.iter().chain(&table.version).chain(&table.time);
        // A copy of a row ranks by the arrival of its original.
        let arrival = table.column(ARRIVAL).filter(|_| table.has_arrivals());
        let names = names.chain(arrival.map(|column| &column.name));
        let mut removal = Self {
            cutoff,
            ranking: Arc::new(with_columns(table, &Vec::from_iter(names))),
            tombstones: RowSet::default(),
        };
        if table.kind == TableKind::Attributes {
            removal.tombstones = deletions.clone();
        } else if table.kind.has_key() {
            let (own, deletions) = (removal.clone(), deletions.clone());
            let filter: RowFilter = Box::new(move |rows| own.outranking(rows, &deletions));
            let merger = RunMerger::open(&removal.ranking, runs, reader, usize::MAX).await?;
            removal.tombstones = arrivals(merger.filtered(filter)).await?;
        }
        Ok(removal)
    }

    /// The expired rows that outrank an unexpired row of the same person and key, and the
    /// deletions of table-wide keys, which belong to no person.
    fn outranking(&self, rows: &RecordBatch, deletions: &RowSet) -> ArrowResult<RecordBatch> {
        let names = self.ranking.key.iter().map(Name::as_str).chain([ONEID]);
        let (key, keys) = comparable(rows, &Vec::from_iter(names))?;
        let names = self.ranking.version.iter().map(Name::as_str).chain([SEQ]);
        let (rank, ranks) = comparable(rows, &Vec::from_iter(names))?;
        let (oneids, seqs) = (numbers(rows, ONEID)?, numbers(rows, SEQ)?.values());
        let expired = expired_rows(&self.cutoff, rows)?;
        // The lowest rank among the unexpired rows of each key.
        let mut lowest = HashMap::new();
        for row in (0..rows.num_rows()).filter(|row| !expired[*row]) {
            let known = lowest.entry(keys.row(row)).or_insert(ranks.row(row));
            *known = ranks.row(row).min(*known);
        }
        let outranks = |row: usize| {
            // A deletion without a version also ends the effect of earlier tombstones.
            let is_reset = rank[0].is_null(row) && deletions.contains(seqs[row]);
            lowest
                .get(&keys.row(row))
                .is_some_and(|rank| is_reset || ranks.row(row) > *rank)
        };
        let is_partial = rows.num_rows() > WHOLE_PERSON_ROWS;
        let stays = (0..rows.num_rows()).map(|row| {
            expired[row]
                && key.iter().all(|column| column.is_valid(row))
                && (is_partial || oneids.value(row) == 0 || outranks(row))
        });
        filter_record_batch(rows, &BooleanArray::from(Vec::from_iter(stays)))
    }

    /// For each row of a batch, whether it has expired and whether it becomes a link.
    fn classify(&self, batch: &RecordBatch) -> Result<(Vec<bool>, Vec<bool>), ArrowError> {
        let expired = expired_rows(&self.cutoff, batch)?;
        let tombstones = self.tombstones.contains_each(numbers(batch, SEQ)?.values());
        let both = expired.iter().zip(tombstones);
        let links = both.map(|(is_expired, is_tombstone)| *is_expired && !is_tombstone);
        let links = links.collect();
        Ok((expired, links))
    }

    /// The unexpired rows and the tombstones of a batch of stored rows.
    ///
    /// # Errors
    /// `SchemaError` if it lacks `_seq`.
    pub fn staying(&self, batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
        let (expired, links) = self.classify(&batch)?;
        if !expired.contains(&true) {
            return Ok(batch);
        }
        let (expired, mut columns) = (BooleanArray::from(expired), Vec::new());
        for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
            let name = field.name().as_str();
            let is_kept = HIDDEN_COLUMNS.contains(&name) || self.ranking.column(name).is_some();
            columns.push(if is_kept {
                Arc::clone(column)
            } else {
                nullif(column, &expired)?
            });
        }
        let stays = Vec::from_iter(links.into_iter().map(|is_link| !is_link));
        let cleared = RecordBatch::try_new(batch.schema(), columns)?;
        filter_record_batch(&cleared, &BooleanArray::from(stays))
    }

    /// The schema of link runs.
    pub fn link_schema(&self) -> TableSchema {
        let mut schema = with_columns(&self.ranking, &Vec::from_iter(&self.ranking.time));
        (schema.key, schema.version) = (Vec::new(), None);
        // The order is the same, and only an events table gets a timeline index.
        if schema.kind == TableKind::Events {
            schema.kind = TableKind::Keyed;
        }
        schema
    }

    /// Merges the links of `runs`, which may include link runs.
    ///
    /// # Errors
    /// As [`RunMerger::open`].
    #[tagma_macros::boxed]
    pub async fn merge_links(
        &self,
        runs: &[Arc<RunMeta>],
        distinct: DistinctLinks,
        reader: &BlockReader,
    ) -> Result<RunMerger, Error> {
        let (own, schema) = (self.clone(), self.link_schema());
        let merger = RunMerger::open(&schema, runs, reader, usize::MAX).await?;
        Ok(merger.filtered(Box::new(move |rows| {
            let links = own.needed_links(rows, &distinct)?;
            let links = own.without_times(filter_record_batch(rows, &links)?)?;
            sorted(&schema, &links).map_err(|error| ArrowError::ExternalError(Box::new(error)))
        })))
    }

    /// Of the equal links of loads that can no longer be undone, only the first and the last are
    /// needed: the first for the order of a replay, and the last as the person's latest activity.
    fn needed_links(
        &self,
        rows: &RecordBatch,
        distinct: &DistinctLinks,
    ) -> Result<BooleanArray, ArrowError> {
        let (_, mut needed) = self.classify(rows)?;
        let (oneids, seqs) = (numbers(rows, ONEID)?, numbers(rows, SEQ)?.values());
        let (origins, froms, ids) = (numbers(rows, ORIGIN)?, numbers(rows, FROM)?, Ids::of(rows));
        let places = oneids.iter().zip(origins.iter().zip(froms));
        let mut ends: HashMap<_, [usize; 2]> = HashMap::new();
        for (row, place) in places.enumerate() {
            let seq = seqs[row];
            // Guests' and waiting rows link no identifiers.
            needed[row] &= ids.row(row) != Some(ADDRESSED_BY_ONEID)
                && Owners::People.includes(oneids.value(row));
            if !needed[row]
                || seq >= self.cutoff.arrived_before
                || distinct.incomplete.contains(seq)
                || distinct.retracted.overlaps(seq, seq)
            {
                continue;
            }
            needed[row] = false;
            let [first, last] = ends.entry((place, ids.row(row))).or_insert([row, row]);
            if seq < seqs[*first] {
                *first = row;
            } else if seq > seqs[*last] {
                *last = row;
            }
        }
        for row in ends.into_values().flatten() {
            needed[row] = true;
        }
        Ok(BooleanArray::from(needed))
    }

    /// Replaces each time with the earliest possible one.
    fn without_times(&self, links: RecordBatch) -> Result<RecordBatch, ArrowError> {
        let Some(time) = &self.ranking.time else {
            return Ok(links);
        };
        let (rows, mut columns) = (links.num_rows(), links.columns().to_vec());
        let times = &mut columns[links.schema_ref().index_of(time.as_str())?];
        let nulls = times.nulls().cloned();
        *times = match times.data_type() {
            DataType::Date32 => {
                Arc::new(Date32Array::new(vec![DATE_MIN; rows].into(), nulls)) as ArrayRef
            }
            _ => {
                let earliest = vec![TIMESTAMP_MIN; rows].into();
                Arc::new(TimestampMicrosecondArray::new(earliest, nulls).with_timezone(UTC))
            }
        };
        RecordBatch::try_new(links.schema(), columns)
    }
}

/// The `_seq` of every row in `runs` of `table`.
///
/// # Errors
/// As [`RunMerger::open`].
#[tagma_macros::boxed]
pub async fn stored_arrivals(
    table: &TableSchema,
    runs: &[Arc<RunMeta>],
    reader: &BlockReader,
) -> Result<RowSet, Error> {
    let narrow = with_columns(table, &Vec::from_iter(&table.time));
    arrivals(RunMerger::open(&narrow, runs, reader, usize::MAX).await?).await
}

async fn arrivals(mut merger: RunMerger) -> Result<RowSet, Error> {
    let mut found = RowSetBuilder::default();
    while let Some(batch) = merger.next_batch().await? {
        for seq in numbers(&batch, SEQ)?.values() {
            found.insert(*seq);
        }
    }
    Ok(found.finish())
}

/// Some columns of `batch`, and rows that compare like their values, with null as the lowest.
fn comparable(batch: &RecordBatch, names: &[&str]) -> ArrowResult<(Vec<ArrayRef>, Rows)> {
    let (mut columns, mut fields) = (Vec::new(), Vec::new());
    for name in names {
        let column = batch.column(batch.schema_ref().index_of(name)?);
        fields.push(SortField::new(column.data_type().clone()));
        columns.push(Arc::clone(column));
    }
    let rows = RowConverter::new(fields)?.convert_columns(&columns)?;
    Ok((columns, rows))
}

fn with_columns(table: &TableSchema, names: &[&Name]) -> TableSchema {
    let mut narrow = table.clone();
    narrow.event = None;
    narrow.columns.retain(|own| names.contains(&&own.name));
    narrow
}
