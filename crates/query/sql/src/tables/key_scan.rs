//! Reads the keys and versions of a table's stored rows for a coordinator (ADR 78).

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray, RecordBatch};
use arrow::compute::kernels::cmp::{gt_eq, lt_eq};
use arrow::compute::{and, filter_record_batch};
use arrow::error::ArrowError;
use arrow::row::{RowConverter, SortField};
use datafusion::common::{Column, ScalarValue};
use datafusion::logical_expr::{Expr, lit};
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use tagma_core::Value;
use tagma_core::id::Owners;
use tagma_core::row_changes::{HiddenAt, HiddenRows, IS_DELETION, KeyScan, RowSet, ScannedRows};
use tagma_core::schema::{ARRIVAL, TableKind, TableSchema};

use super::context::scan_context;
use super::erased::Erased;
use super::error::Error;
use super::shard_table::ShardTable;
use super::superseded::origins;
use super::table_at::TableAt;
use crate::arrow_types::{IDS, ONEID, ORIGIN, SEQ, UTC};
use crate::columns::numbers;
use crate::runtime::SqlRuntime;

/// Selects the rows and columns of a scan's result.
struct KeyFilter {
    scan: KeyScan,
    columns: Vec<String>,
    hidden: HiddenAt,
    deletions: RowSet,
    erased: Arc<Erased>,
}

/// The result of `scan` over `table`, which has its schema. No batch is empty.
///
/// # Errors
/// `Read` if the rows cannot be read.
pub fn scan_keys(
    runtime: &SqlRuntime,
    mut table: TableAt,
    scan: KeyScan,
) -> Result<BoxStream<'static, Result<RecordBatch, Error>>, Error> {
    if scan.table.derivation.is_some() {
        return Ok(stream::empty().boxed());
    }
    if scan.rows == ScannedRows::People {
        return super::expired::scan_people(runtime, table, scan);
    }
    if let ScannedRows::Planned { people, earliest } = &scan.rows {
        return super::planned::scan_planned(runtime, table, &scan, people.clone(), *earliest);
    }
    table.owners = Owners::All;
    let deletions = table.hidden.deletions().clone();
    let mut hidden = HiddenAt::default();
    let erased = Arc::clone(&table.erased);
    let has_deletions =
        !deletions.is_empty() || (scan.table.has_table_keys() && erased.hides_rows());
    match scan.rows {
        ScannedRows::Deletions if !has_deletions => return Ok(stream::empty().boxed()),
        ScannedRows::Erased if !erased.hides_rows() => return Ok(stream::empty().boxed()),
        ScannedRows::NotOutranked | ScannedRows::Reranked(_) => {
            hidden = table.hidden.at(table.index)
        }
        _ => {}
    }
    // The reader needs the accounts to tell which people a deletion has left in the table.
    let needs_identifiers = table.needs_identifiers()
        && matches!(scan.rows, ScannedRows::Deletions | ScannedRows::Unexpired);
    hidden.replaced_before = scan.from;
    if !matches!(scan.rows, ScannedRows::Sample { .. }) {
        // Rows of an events table are neither merged nor combined.
        table.schema = Arc::new(TableSchema {
            kind: TableKind::Events,
            ..scan.table.clone()
        });
        table.hidden = match scan.rows {
            ScannedRows::Unexpired => table.only_expired(),
            _ => HiddenRows::default(),
        };
        table.erased = Arc::default();
        let runs = &mut table.runs;
        let may_have_rows = |min: i64, max: i64| match &scan.rows {
            _ if erased.hides_rows() || deletions.overlaps(min, max) => true,
            ScannedRows::Deletions => false,
            ScannedRows::Reranked(ranges) => {
                hidden.outranked().overlaps(min, max)
                    || ranges
                        .iter()
                        .any(|(start, end)| *start <= max && min < *end)
            }
            _ => true,
        };
        runs.retain(|run| {
            let seq = run.seq().filter(|seq| seq.max >= scan.from);
            seq.is_some_and(|seq| may_have_rows(seq.min, seq.max))
        });
    }
    let mut columns = vec![ONEID.to_owned(), SEQ.to_owned()];
    let ranking = scan.table.key.iter().chain(scan.table.rank_column());
    let time = scan.table.time.iter().filter(|_| scan.places);
    for name in ranking.chain(time).chain(&scan.columns) {
        if !columns.iter().any(|known| known == name.as_str()) {
            columns.push(name.to_string());
        }
    }
    columns.extend(scan.places.then(|| ORIGIN.to_owned()));
    columns.extend(scan.table.has_arrivals().then(|| ARRIVAL.to_owned()));
    columns.extend(needs_identifiers.then(|| IDS.to_owned()));
    let names = Vec::from_iter(columns.iter().map(String::as_str));
    let zone = table.zone;
    let bounds = scan.within.as_ref().map(|within| {
        let column = || Expr::Column(Column::new_unqualified(within.column.as_str()));
        [
            column().gt_eq(lit(bound(&within.min))),
            column().lt_eq(lit(bound(&within.max))),
        ]
    });
    let filters = Vec::from_iter(bounds.into_iter().flatten());
    let parts = ShardTable::new(table, zone).streams(&scan_context(runtime), &names, &filters)?;
    let filter = KeyFilter {
        scan,
        columns,
        hidden,
        deletions,
        erased,
    };
    let rows = stream::iter(parts).flatten().map_err(Error::from);
    let rows = rows.try_filter_map(move |batch| {
        let selected = filter.apply(&batch).map_err(Error::from);
        std::future::ready(selected.map(|rows| (rows.num_rows() > 0).then_some(rows)))
    });
    Ok(rows.boxed())
}

impl KeyFilter {
    fn apply(&self, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let seqs = numbers(batch, SEQ)?.values();
        let mut is_deletion = self.deletions.contains_each(seqs);
        let mut wanted = match self.scan.rows {
            ScannedRows::All | ScannedRows::NotOutranked => self.hidden.shows_each(seqs),
            ScannedRows::Unexpired | ScannedRows::People => self.hidden.shows_each(seqs),
            ScannedRows::Deletions | ScannedRows::Planned { .. } => vec![false; seqs.len()],
            ScannedRows::Reranked(ref ranges) => {
                let is_listed = |seq: i64| {
                    let next = ranges.get(ranges.partition_point(|(_, end)| *end <= seq));
                    next.is_some_and(|(start, _)| *start <= seq)
                };
                let rows = seqs.iter().zip(self.hidden.shows_each(seqs));
                rows.map(|(seq, shows)| *seq >= self.scan.from && (!shows || is_listed(*seq)))
                    .collect()
            }
            ScannedRows::Erased => {
                let people = &self.erased.unpurged().people;
                people.contains_each(numbers(batch, ONEID)?.values())
            }
            ScannedRows::Sample { one_in } => self.sample(batch, one_in)?,
        };
        if self.scan.rows != ScannedRows::Erased {
            self.erased_as_deletions(batch, &mut wanted, &mut is_deletion)?;
            for (row, is_wanted) in wanted.iter_mut().enumerate() {
                *is_wanted |= is_deletion[row] && seqs[row] >= self.scan.from;
            }
        }
        let mut columns = Vec::with_capacity(self.columns.len() + 1);
        for name in &self.columns {
            let values: ArrayRef = match name.as_str() {
                ORIGIN => Arc::new(origins(batch)?),
                _ => column(batch, name)?,
            };
            columns.push((name.as_str(), values));
        }
        columns.push((IS_DELETION, Arc::new(BooleanArray::from(is_deletion))));
        let rows = RecordBatch::try_from_iter(columns)?;
        let mut wanted = BooleanArray::from(wanted);
        if let Some(within) = &self.scan.within {
            let values = column(&rows, within.column.as_str())?;
            wanted = and(&wanted, &gt_eq(&values, &bound(&within.min).to_scalar()?)?)?;
            wanted = and(&wanted, &lt_eq(&values, &bound(&within.max).to_scalar()?)?)?;
        }
        filter_record_batch(&rows, &wanted)
    }

    /// Omits erased rows, or under table-wide keys turns them into deletions, so that they still
    /// outrank other people's rows. One without a version would reset its key, and is omitted.
    ///
    /// A child of an erased person is ranked as a row until the purge: its parent may be another
    /// person's by now, and only a key's winner can be copied there.
    fn erased_as_deletions(
        &self,
        batch: &RecordBatch,
        wanted: &mut [bool],
        is_deletion: &mut [bool],
    ) -> Result<(), ArrowError> {
        if !self.erased.hides_rows() {
            return Ok(());
        }
        let table = &self.scan.table;
        let versions = table.rank_column().map(|name| column(batch, name.as_str()));
        let versions = versions.transpose()?;
        let mut erased = self.erased.hides_each(table.name.as_str(), batch)?;
        let is_ranking = !matches!(
            self.scan.rows,
            ScannedRows::Unexpired | ScannedRows::Sample { .. }
        );
        if is_ranking && table.parent_key().is_some() {
            let rows = &self.erased.unpurged().rows;
            erased = rows.contains_each(numbers(batch, SEQ)?.values());
        }
        for row in (0..batch.num_rows()).filter(|row| erased[*row]) {
            let has_rank = versions.as_ref().is_none_or(|all| all.is_valid(row));
            wanted[row] = false;
            is_deletion[row] = table.has_table_keys() && (has_rank || is_deletion[row]);
        }
        Ok(())
    }

    fn sample(&self, batch: &RecordBatch, one_in: u64) -> Result<Vec<bool>, ArrowError> {
        let key = self.scan.table.key.iter();
        let key = key.map(|name| column(batch, name.as_str()));
        let key = key.collect::<Result<Vec<_>, _>>()?;
        let fields = key
            .iter()
            .map(|one| SortField::new(one.data_type().clone()));
        let keys = RowConverter::new(fields.collect())?.convert_columns(&key)?;
        let sampled = keys.iter().map(|key| {
            let mut hasher = DefaultHasher::new();
            hasher.write(key.as_ref());
            hasher.finish().is_multiple_of(one_in)
        });
        Ok(sampled.collect())
    }
}

/// A bound of a scan, in the stored type of its column.
fn bound(value: &Value) -> ScalarValue {
    match value {
        Value::Int(number) => ScalarValue::Int64(i64::try_from(*number).ok()),
        Value::Date(day) => ScalarValue::Date32(Some(*day)),
        Value::Timestamp(time) => ScalarValue::TimestampMicrosecond(Some(*time), Some(UTC.into())),
        other => ScalarValue::Utf8(Some(other.to_text())),
    }
}

fn column(batch: &RecordBatch, name: &str) -> Result<ArrayRef, ArrowError> {
    Ok(Arc::clone(batch.column(batch.schema_ref().index_of(name)?)))
}
