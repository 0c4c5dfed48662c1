//! Removes the rows of undone loads from a shard's runs.
//!
//! This happens once no index before the undo is readable. The rows of the built-in identity tables
//! stay, since they hold the values of identifiers that other rows may refer to.

use std::sync::Arc;

use tagma_core::journal::{DEAD_LETTERS, is_about_people};
use tagma_sql::run::RunMeta;

use super::error::Result;
use super::maintenance::Maintenance;
use super::manifest::TableManifest;
use super::rewrite::{POINTS, delete_on_error, keys, largest_bytes, replace_runs, rewrite};

/// Removes the rows of undone loads that are due, and returns whether it rewrote any runs.
///
/// # Errors
/// See [`super::Error`]. After any error but `Lost`, the shard is unchanged.
pub async fn drop_undone(upkeep: &mut Maintenance) -> Result<bool> {
    let manifest = &upkeep.checkpoint.manifest;
    // Once an undo is flushed, all rows of its load are in runs.
    let through = upkeep.shard.state().floor().min(manifest.flushed);
    if !manifest.retracted.has_between(manifest.cleared, through) {
        return Ok(false);
    }
    let undone = Arc::new(manifest.retracted.between(manifest.cleared, through));
    let deleted = Arc::clone(&manifest.deleted);
    // Dead letters from a deleted table's streams are in no undone range, so match them by table
    // name.
    let has_deleted = deleted.has_between(manifest.cleared, through);
    let runs_of = |table: &TableManifest| {
        let by_name = has_deleted && table.schema.name.as_str() == DEAD_LETTERS;
        let may_hold = |run: &&RunMeta| {
            let seq = run.seq();
            by_name || seq.is_some_and(|seq| undone.overlaps(seq.min, seq.max))
        };
        let runs = table.runs.iter().filter(may_hold).cloned().map(Arc::new);
        (table.schema.clone(), runs.collect::<Vec<_>>())
    };
    let tables = manifest.tables.iter();
    let tables = tables.filter(|table| !is_about_people(table.schema.name.as_str()));
    let tables: Vec<_> = tables
        .map(runs_of)
        .filter(|(_, old)| !old.is_empty())
        .collect();
    let mut next = upkeep.checkpoint.clone();
    next.manifest.cleared = through;
    if tables.is_empty() {
        // The next manifest stores the new `cleared` index.
        upkeep.checkpoint = next;
        return Ok(false);
    }
    let run_bytes = largest_bytes(tables.iter().flat_map(|(_, old)| old));
    let Some(_memory) = upkeep.reserve_memory(run_bytes).await else {
        return Ok(false);
    };
    let mut rewritten = Vec::with_capacity(tables.len());
    let mut put = Vec::new();
    for (schema, old) in tables {
        let mut new = Vec::with_capacity(old.len());
        for run in &old {
            let (undone, deleted) = (Arc::clone(&undone), Arc::clone(&deleted));
            let has_letters = schema.name.as_str() == DEAD_LETTERS;
            let stays = move |mut batch| {
                if has_letters {
                    batch = deleted.staying_letters(batch)?;
                }
                undone.staying(batch, through)
            };
            let written = rewrite(upkeep, &schema, run, stays).await;
            let written = delete_on_error(upkeep, &put, written).await?;
            put.extend(written.iter().map(|run| run.key.clone()));
            new.extend(written);
        }
        replace_runs(&mut next, &schema, &old, &new);
        rewritten.push((schema.name, keys(&old), new));
    }
    upkeep.replace(next, POINTS).await?;
    for (table, old, new) in rewritten {
        upkeep.shard.rewritten(table.as_str(), &old, new);
    }
    Ok(true)
}
