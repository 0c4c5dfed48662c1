//! Removes expired dead letters from a shard's runs.
//!
//! A run with only expired dead letters is dropped. One that also has newer ones is rewritten with
//! just those.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use tagma_core::LogIndex;
use tagma_core::id::RowSeq;
use tagma_core::journal::DEAD_LETTERS;
use tagma_core::schema::HIDDEN_COLUMNS;
use tagma_sql::columns::numbers;
use tagma_sql::run::RunMeta;

use super::error::Result;
use super::maintenance::Maintenance;
use super::rewrite::{POINTS, delete_on_error, keys, largest_bytes, replace_runs, rewrite};

/// Drops the dead letters that arrived up to `through`, and returns whether it dropped any.
///
/// # Errors
/// See [`super::Error`]. After any error but `Lost`, the shard is unchanged.
pub async fn expire_letters(upkeep: &mut Maintenance, through: LogIndex) -> Result<bool> {
    let end = RowSeq::end_of(through).0;
    let mut tables = upkeep.checkpoint.manifest.tables.iter();
    let table = tables.find(|table| table.schema.name.as_str() == DEAD_LETTERS);
    let is_old = |run: &&RunMeta| run.seq().is_none_or(|seq| seq.min < end);
    let Some((schema, old)) = table.map(|table| {
        let old = table.runs.iter().filter(is_old).cloned().map(Arc::new);
        (table.schema.clone(), old.collect::<Vec<_>>())
    }) else {
        return Ok(false);
    };
    if through == LogIndex::ZERO || old.is_empty() {
        return Ok(false);
    }
    let Some(_memory) = upkeep.reserve_memory(largest_bytes(&old)).await else {
        return Ok(false);
    };
    let [_, seq, ..] = HIDDEN_COLUMNS;
    let is_young = move |batch: RecordBatch| {
        let seqs = numbers(&batch, seq)?.values();
        let stays: BooleanArray = seqs.iter().map(|seq| Some(*seq >= end)).collect();
        filter_record_batch(&batch, &stays)
    };
    let (mut young, mut put) = (Vec::new(), Vec::new());
    for run in &old {
        if run.seq().is_some_and(|seq| seq.max >= end) {
            let written = rewrite(upkeep, &schema, run, is_young).await;
            let written = delete_on_error(upkeep, &put, written).await?;
            put.extend(written.iter().map(|run| run.key.clone()));
            young.extend(written);
        }
    }
    let mut next = upkeep.checkpoint.clone();
    replace_runs(&mut next, &schema, &old, &young);
    upkeep.replace(next, POINTS).await?;
    upkeep.shard.letters_expired(end, &keys(&old), young);
    Ok(true)
}
