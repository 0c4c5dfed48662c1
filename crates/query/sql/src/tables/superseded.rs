//! Superseded rows: those that no reader needs at an index or later, unless a load is undone.
//!
//! Owns which rows these are, and when a reader may skip a run of them. A row is superseded if it
//! is absent, or if rows *dominate* it: they belong to the same person, have the same origin,
//! arrived later, and outrank it. Rows that arrive or move in cannot change that, and a dominating
//! row never moves away without the rows that it dominates. Any subset of a table's rows can
//! therefore be classified alone (ADR 79).

use std::collections::hash_map::{Entry, HashMap};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::{DataType, Field, Schema};
use arrow::error::ArrowError;
use arrow::row::{RowConverter, Rows, SortField};
use tagma_core::LogIndex;
use tagma_core::groups::MARK_BYTES;
use tagma_core::id::RowSeq;
use tagma_core::row_changes::HiddenRows;
use tagma_core::schema::{CLEAR_COLUMN, TableKind, TableSchema, cleared_names};

use super::combine::Absent;
use super::retracted::Retracted;
use super::table_at::TableAt;
use crate::arrow_types::{ONEID, ORIGIN, SEQ};
use crate::columns::{Ids, numbers};
use crate::run::{BlockReader, Error, RowFilter, RunMerger, RunMeta};

/// A temporary column of row positions. No declared column can have this name.
const POSITION: &str = "#position";

/// One of the two parts into which the rows of runs are split.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SplitPart {
    /// The rows that readers need.
    Current,
    /// All other rows.
    Superseded,
}

/// Whether all rows of `run` are known to be superseded at `index`, for a reader of `table`.
///
/// Dominating rows arrived after the run's first row and before the split, so only the undo of a
/// load in that range can bring a dominated row back. `hidden` records when its rows come back.
pub fn is_superseded(
    table: &TableSchema,
    run: &RunMeta,
    retracted: &Retracted,
    hidden: &HiddenRows,
    index: LogIndex,
) -> bool {
    let Some((split, seq)) = run.superseded_at.zip(run.seq()) else {
        return false;
    };
    let undone = || retracted.between(split, index);
    split <= index
        && run.superseded_under == table.ranking_rule()
        && !undone().overlaps(seq.min, RowSeq::end_of(split).0 - 1)
        && !hidden.revives(split, index, seq.min, seq.max)
}

impl TableAt {
    /// The runs that may have rows in effect. A table that is read as `events` needs all of them.
    pub fn runs_to_read(&self) -> impl Iterator<Item = &Arc<RunMeta>> {
        let runs = self.runs.iter().filter(|run| run.links_removal.is_none());
        let (retracted, hidden) = (&self.retracted, &self.hidden);
        runs.filter(move |run| !is_superseded(&self.schema, run, retracted, hidden, self.index))
    }

    /// Merges one part of the rows of all its runs, which must not be newer than its index. The two
    /// parts together have every row once. `section_rows` is as in `RunOptions`.
    ///
    /// # Errors
    /// As [`RunMerger::open`].
    #[tagma_macros::boxed]
    pub async fn merge_part(
        &self,
        part: SplitPart,
        reader: &BlockReader,
        section_rows: usize,
    ) -> Result<RunMerger, Error> {
        let (table, absent) = (Arc::clone(&self.schema), Absent::of(self, None));
        let filter: RowFilter = Box::new(move |rows| {
            let current = current_rows(&table, &absent, rows)?.into_iter();
            let kept = current.map(|is_current| is_current == (part == SplitPart::Current));
            filter_record_batch(rows, &BooleanArray::from(Vec::from_iter(kept)))
        });
        let merger = RunMerger::open(&self.schema, &self.runs, reader, section_rows).await?;
        Ok(merger.filtered(filter))
    }

    /// The number of superseded rows in its runs; for an `attributes` table, an upper bound. It
    /// reads only the columns that identify and order rows.
    ///
    /// # Errors
    /// As [`RunMerger::open`].
    #[tagma_macros::boxed]
    pub async fn count_superseded(&self, reader: &BlockReader) -> Result<u64, Error> {
        if self.schema.has_table_keys() {
            return self.count_absent(reader).await;
        }
        let mut table = TableSchema::clone(&self.schema);
        table.event = None;
        let structural = Vec::from_iter(table.structural_columns().cloned());
        table.columns.retain(|c| structural.contains(&c.name));
        let narrow = Self {
            schema: Arc::new(table),
            ..self.clone()
        };
        let merger = narrow.merge_part(SplitPart::Superseded, reader, usize::MAX);
        let (mut merger, mut rows) = (merger.await?, 0);
        while let Some(batch) = merger.next_batch().await? {
            rows += batch.num_rows() as u64;
        }
        Ok(rows)
    }

    /// Under table-wide keys every dominated row is also outranked, so no keys need comparing, and
    /// a run in which no row can be absent is not read.
    async fn count_absent(&self, reader: &BlockReader) -> Result<u64, Error> {
        let mut narrow = TableSchema::clone(&self.schema);
        narrow.event = None;
        let time = self.schema.time.as_ref();
        narrow.columns.retain(|column| Some(&column.name) == time);
        let absent = Absent::of(self, None);
        let hidden = self.hidden.at(self.index);
        let has_lost_people = !self.departed.is_empty() || self.erased.hides_rows();
        let mut rows = 0;
        for run in &self.runs {
            let may_have_absent = run.seq().is_some_and(|seq| {
                seq.min < hidden.replaced_before
                    || hidden.outranked().overlaps(seq.min, seq.max)
                    || self.retracted.overlaps(seq.min, seq.max)
            });
            if !may_have_absent && !has_lost_people {
                continue;
            }
            let alone = std::slice::from_ref(run);
            let mut merger = RunMerger::open(&narrow, alone, reader, usize::MAX).await?;
            while let Some(batch) = merger.next_batch().await? {
                let stored = batch.num_rows();
                rows += (stored - absent.staying(batch)?.num_rows()) as u64;
            }
        }
        Ok(rows)
    }
}

/// For each of `rows`, which are in the table's order, whether a reader needs it.
fn current_rows(
    table: &TableSchema,
    absent: &Absent,
    rows: &RecordBatch,
) -> Result<Vec<bool>, ArrowError> {
    let mut fields = rows.schema_ref().fields().to_vec();
    fields.push(Arc::new(Field::new(POSITION, DataType::Int64, false)));
    let mut columns = rows.columns().to_vec();
    columns.push(Arc::new(Int64Array::from_iter_values(
        0..rows.num_rows() as i64,
    )));
    let present = absent.staying(RecordBatch::try_new(
        Arc::new(Schema::new(fields)),
        columns,
    )?)?;
    let seqs = numbers(&present, SEQ)?.values();
    let deletions = absent.deletions.contains_each(seqs);
    let needed = match table.kind {
        TableKind::Events => vec![true; present.num_rows()],
        TableKind::Attributes => needed_attributes(table, &present, &deletions)?,
        TableKind::Keyed | TableKind::Reference => needed_versions(table, &present, &deletions)?,
    };
    let mut current = vec![false; rows.num_rows()];
    for (position, is_needed) in numbers(&present, POSITION)?.values().iter().zip(needed) {
        current[*position as usize] = is_needed;
    }
    Ok(current)
}

/// A row is needed unless a later row of its key has at least its version, or is a deletion without
/// a version. Such a deletion also hides rows that move in later, so only another one replaces it.
fn needed_versions(
    table: &TableSchema,
    rows: &RecordBatch,
    deletions: &[bool],
) -> Result<Vec<bool>, ArrowError> {
    let key = table.key.iter().map(|name| column(rows, name.as_str()));
    let mut key = key.collect::<Result<Vec<_>, _>>()?;
    key.extend([column(rows, ONEID)?, Arc::new(origins(rows)?) as ArrayRef]);
    let version = table.version.as_ref();
    let version = version
        .map(|name| column(rows, name.as_str()))
        .transpose()?;
    let keys = comparable(&key)?;
    let versions = version.as_ref().map(std::slice::from_ref).map(comparable);
    let versions = versions.transpose()?;
    let (seqs, is_deletion) = (numbers(rows, SEQ)?.values(), |row: usize| deletions[row]);
    let rank = |row: usize| {
        let resets = is_deletion(row) && version.as_ref().is_some_and(|all| all.is_null(row));
        (resets, versions.as_ref().map(|all| all.row(row)))
    };
    let mut order = Vec::from_iter(0..rows.num_rows());
    order.sort_unstable_by_key(|row| std::cmp::Reverse(seqs[*row]));
    let mut needed = vec![true; rows.num_rows()];
    let mut highest = HashMap::with_capacity(rows.num_rows());
    for row in order {
        // The table was converted, and each row without a key stays in effect.
        if key.iter().any(|column| column.is_null(row)) {
            continue;
        }
        match highest.entry(keys.row(row)) {
            Entry::Vacant(first) => {
                first.insert(rank(row));
            }
            Entry::Occupied(later) if *later.get() >= rank(row) => needed[row] = false,
            Entry::Occupied(mut later) => *later.get_mut() = rank(row),
        }
    }
    Ok(needed)
}

/// A row is needed unless each column that it sets or clears is set or cleared by a row that is
/// later both in the table's order and in arrival. A deletion clears every column and always stays.
fn needed_attributes(
    table: &TableSchema,
    rows: &RecordBatch,
    deletions: &[bool],
) -> Result<Vec<bool>, ArrowError> {
    // Every row sets `oneid`, so a person whose rows have no values keeps one.
    let names = table.columns.iter().map(|column| column.name.as_str());
    let columns = names
        .chain([ONEID])
        .map(|name| Ok((name, column(rows, name)?)));
    let columns = columns.collect::<Result<Vec<_>, ArrowError>>()?;
    let clear = rows.column_by_name(CLEAR_COLUMN);
    let clear = clear.and_then(|column| column.as_string_opt::<i32>());
    let (oneids, seqs) = (numbers(rows, ONEID)?.values(), numbers(rows, SEQ)?.values());
    let (origins, is_deletion) = (origins(rows)?, |row: usize| deletions[row]);
    // A deletion of one account can uncover the rows that name other identifiers.
    let ids = Ids::of(rows);
    let marks = |row: usize| ids.row(row).map(|ids| ids.as_chunks::<MARK_BYTES>().0);
    let group = |row: usize| (oneids[row], origins.value(row), marks(row));
    let mut order = Vec::from_iter((0..rows.num_rows()).rev());
    order.sort_by_key(|row| group(*row));
    let mut needed = vec![false; rows.num_rows()];
    let mut last_arrivals = vec![i64::MIN; columns.len()];
    for own in order.chunk_by(|one, other| group(*one) == group(*other)) {
        last_arrivals.fill(i64::MIN);
        for row in own.iter().copied() {
            let cleared = clear.filter(|texts| texts.is_valid(row));
            let cleared = cleared.map_or("", |texts| texts.value(row));
            needed[row] = is_deletion(row);
            for ((name, values), last) in columns.iter().zip(&mut last_arrivals) {
                let decides = values.is_valid(row)
                    || is_deletion(row)
                    || cleared_names(cleared).any(|one| one.eq_ignore_ascii_case(name));
                if decides && seqs[row] > *last {
                    (*last, needed[row]) = (seqs[row], true);
                }
            }
        }
    }
    Ok(needed)
}

fn column(rows: &RecordBatch, name: &str) -> Result<ArrayRef, ArrowError> {
    Ok(Arc::clone(rows.column(rows.schema_ref().index_of(name)?)))
}

/// The OneID under which each row arrived.
pub(super) fn origins(rows: &RecordBatch) -> Result<Int64Array, ArrowError> {
    let both = numbers(rows, ORIGIN)?.iter().zip(numbers(rows, ONEID)?);
    Ok(both.map(|(origin, oneid)| origin.or(oneid)).collect())
}

/// Rows that compare like the values of `columns`, with null as the lowest.
fn comparable(columns: &[ArrayRef]) -> Result<Rows, ArrowError> {
    let fields = columns.iter();
    let fields = fields.map(|column| SortField::new(column.data_type().clone()));
    RowConverter::new(fields.collect())?.convert_columns(columns)
}
