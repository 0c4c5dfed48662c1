//! How scans omit the rows that have expired (ADR 104).
//!
//! A table with a key omits them after its rows are combined, so that an expired row still
//! replaces the older versions of its key. Other tables omit them when they are read.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, Int64Array, RecordBatch};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use tagma_core::row_changes::{HiddenRows, KeyScan, RowChange, RowCutoff};
use tagma_core::schema::{Name, TableKind, TableSchema};

use super::combine::Counting;
use super::context::scan_context;
use super::error::Error;
use super::shard_table::ShardTable;
use super::table_at::TableAt;
use crate::arrow_types::{ONEID, SEQ};
use crate::columns::numbers;
use crate::run::{RunMeta, SectionMeta};
use crate::runtime::SqlRuntime;

/// Whether a section may have an expired row.
pub fn may_have_expired_rows(cutoff: &RowCutoff, section: &SectionMeta) -> bool {
    cutoff.may_cover(section.seq.min, section.time.map(|time| time.min))
}

/// For each row of `batch`, whether it has expired. A batch without the time column has no times.
pub(super) fn expired_rows(
    cutoff: &RowCutoff,
    batch: &RecordBatch,
) -> Result<Vec<bool>, ArrowError> {
    let seqs = numbers(batch, SEQ)?.values();
    let name = cutoff.column.as_ref();
    let times: Int64Array = match name.and_then(|name| batch.column_by_name(name.as_str())) {
        None => Int64Array::new_null(seqs.len()),
        Some(times) => cast(times, &DataType::Int64)?.as_primitive().clone(),
    };
    let rows = seqs.iter().zip(&times);
    Ok(rows.map(|(seq, time)| cutoff.covers(*seq, time)).collect())
}

/// The combined rows of a table with a key that have not expired.
pub(super) fn unexpired_versions(rows: Counting, cutoff: Option<Arc<RowCutoff>>) -> Counting {
    let Some(cutoff) = cutoff else {
        return rows;
    };
    let unexpired = rows.map(move |batch| -> datafusion::common::Result<RecordBatch> {
        let batch = batch?;
        let stays = expired_rows(&cutoff, &batch)?.into_iter();
        let stays = Vec::from_iter(stays.map(|is_expired| !is_expired));
        Ok(filter_record_batch(&batch, &BooleanArray::from(stays))?)
    });
    unexpired.boxed()
}

impl TableAt {
    /// The cutoff that applies to stored rows, before they are combined.
    fn stored_cutoff(&self) -> Option<&Arc<RowCutoff>> {
        self.hidden.cutoff().filter(|_| !self.schema.kind.has_key())
    }

    /// Whether [`TableAt::omit_expired`] may omit rows of a section.
    pub(super) fn omits_expired(&self, section: &SectionMeta) -> bool {
        self.stored_cutoff()
            .is_some_and(|cutoff| may_have_expired_rows(cutoff, section))
    }

    /// The column by which rows expire, in addition to `_seq`.
    pub(super) fn expiry_column(&self) -> Option<&str> {
        self.hidden.cutoff()?.column.as_ref().map(Name::as_str)
    }

    /// `visible`, which has an item for each row of `batch`, without the expired rows. A deletion
    /// of attributes never expires, because the values that it deleted may be younger.
    pub(super) fn omit_expired(
        &self,
        batch: &RecordBatch,
        visible: BooleanArray,
    ) -> Result<BooleanArray, ArrowError> {
        let Some(cutoff) = self.stored_cutoff() else {
            return Ok(visible);
        };
        let mut expired = expired_rows(cutoff, batch)?;
        let deletions = self.hidden.deletions();
        if !deletions.is_empty() {
            let deletes = deletions.contains_each(numbers(batch, SEQ)?.values());
            for (is_expired, is_deletion) in expired.iter_mut().zip(deletes) {
                *is_expired &= !is_deletion;
            }
        }
        let rows = visible.values().iter().zip(expired);
        let stays = rows.map(|(is_visible, is_expired)| is_visible && !is_expired);
        Ok(BooleanArray::from(Vec::from_iter(stays)))
    }

    /// Hidden rows that consist only of the table's expired rows.
    pub(super) fn only_expired(&self) -> HiddenRows {
        let change = RowChange {
            cutoff: self.hidden.cutoff().map(|cutoff| RowCutoff::clone(cutoff)),
            ..RowChange::new(self.schema.name.clone())
        };
        let mut hidden = HiddenRows::default();
        hidden.apply(self.index, &change);
        hidden
    }
}

/// The result of a key scan for `ScannedRows::People`. It includes the links of expired rows.
pub(super) fn scan_people(
    runtime: &SqlRuntime,
    mut table: TableAt,
    scan: KeyScan,
) -> Result<BoxStream<'static, Result<RecordBatch, Error>>, Error> {
    let from = scan.from;
    table.schema = Arc::new(TableSchema {
        kind: TableKind::Events,
        ..scan.table
    });
    table.hidden = HiddenRows::default();
    let runs = std::mem::take(&mut table.runs).into_iter();
    let recent = runs.filter(|run| run.seq().is_some_and(|seq| seq.max >= from));
    table.runs.extend(recent.map(|run| {
        Arc::new(RunMeta {
            links_removal: None,
            ..Arc::unwrap_or_clone(run)
        })
    }));
    let zone = table.zone;
    let parts = ShardTable::new(table, zone).streams(&scan_context(runtime), &[SEQ], &[])?;
    let rows = stream::iter(parts).flatten().map_err(Error::from);
    let people = rows.try_filter_map(move |batch| {
        std::future::ready(people_since(&batch, from).map_err(Error::from))
    });
    Ok(people.boxed())
}

fn people_since(batch: &RecordBatch, from: i64) -> Result<Option<RecordBatch>, ArrowError> {
    let (oneids, seqs) = (numbers(batch, ONEID)?, numbers(batch, SEQ)?);
    let rows = oneids.values().iter().zip(seqs.values());
    let recent = rows.filter(|(_, seq)| **seq >= from);
    let mut people = Vec::from_iter(recent.map(|(oneid, _)| *oneid));
    people.dedup();
    if people.is_empty() {
        return Ok(None);
    }
    let people: ArrayRef = Arc::new(Int64Array::from(people));
    RecordBatch::try_from_iter([(ONEID, people)]).map(Some)
}
