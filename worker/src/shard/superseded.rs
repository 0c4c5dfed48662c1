//! Splits a table's runs into current and superseded ones, which queries skip (ADR 79).
//!
//! Owns when a table is checked and when a split is worth its cost. No row is dropped. Superseded
//! runs are not inputs of later splits, unless their rows may have come back.

use std::collections::BTreeMap;
use std::sync::Arc;

use tagma_core::LogIndex;
use tagma_core::schema::{Name, TableKind};
use tagma_core::time::Zone;
use tagma_sql::TableAt;
use tagma_sql::run::{self, RunMeta};
use tagma_sql::tables::{SplitPart, is_superseded};

use super::compaction::{Output, on_blocking_thread, write_runs};
use super::error::Result;
use super::maintenance::Maintenance;
use super::manifest::{ShardManifest, TableManifest};
use super::rewrite::{POINTS, keys, or_take_back, replace_runs};
use crate::metrics;

/// A table is checked when its current runs have grown by one part in this many.
const GROWTH_DIVISOR: u64 = 5;

/// A split must move aside one row in this many.
const GAIN_DIVISOR: u64 = 10;

/// A split must also move aside the flush threshold's rows divided by this: 1,024 by default.
const FLUSH_ROWS_DIVISOR: u64 = 256;

/// How fast rows arrive at a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteLoad {
    /// Nothing is unflushed, or rows are flushed because of their age.
    Light,
    /// Rows are flushed because of their size. A table is then checked only when it has doubled.
    Heavy,
}

/// The last check of each table. A new owner checks every table once.
#[derive(Debug, Default)]
pub struct SplitProgress(BTreeMap<Name, LastCheck>);

#[derive(Debug, Default)]
struct LastCheck {
    /// The table's generation, the `_seq` below which a dump has replaced its rows, and its
    /// ranking rule.
    contents: (LogIndex, i64, String),
    /// The rows in its current runs afterwards.
    rows: u64,
}

/// Takes the kind of converted tables into the manifest; whether there were any.
pub async fn adopt_conversions(upkeep: &mut Maintenance) -> bool {
    let home = (&upkeep.home, upkeep.cluster_id.as_str());
    let applied = upkeep.shard.state().applied;
    let refresh = upkeep.schemas.refresh(home, applied, upkeep.limits.age);
    refresh.await;
    let manifest = &mut upkeep.checkpoint.manifest;
    let mut has_converted = false;
    for table in &mut manifest.tables {
        let generation = manifest.deleted.dropped_at(table.schema.name.as_str());
        if let Some(declared) = upkeep.schemas.known(&table.schema.name, generation)
            && table.schema.is_converted_by(&declared)
            && declared.covers(&table.schema)
        {
            // The next manifest stores it.
            table.schema = declared;
            has_converted = true;
        }
    }
    has_converted
}

/// Checks the tables that are due, and splits the first one that has enough superseded rows.
/// Returns whether it split one.
///
/// # Errors
/// See [`super::Error`]. After any but `Lost`, everything is as before.
pub async fn split_superseded(
    upkeep: &mut Maintenance,
    progress: &mut SplitProgress,
    load: WriteLoad,
) -> Result<bool> {
    for number in 0..upkeep.checkpoint.manifest.tables.len() {
        let manifest = &upkeep.checkpoint.manifest;
        let table = &manifest.tables[number];
        if table.schema.kind == TableKind::Events {
            continue;
        }
        let name = &table.schema.name;
        let generation = manifest.deleted.dropped_at(name.as_str());
        let replaced = manifest.hidden_rows(name).replaced_before(manifest.flushed);
        let last = progress.0.entry(name.clone()).or_default();
        let contents = (generation, replaced, table.schema.ranking_rule());
        if last.contents != contents {
            (last.contents, last.rows) = (contents, 0);
        }
        let checked = &mut last.rows;
        let rows: u64 = inputs(manifest, table).map(|run| run.rows).sum();
        let is_revived = inputs(manifest, table).any(|run| run.superseded_at.is_some());
        *checked = rows.min(*checked);
        let growth = match load {
            WriteLoad::Light => *checked / GROWTH_DIVISOR,
            WriteLoad::Heavy => *checked,
        };
        if !is_revived && rows - *checked < growth.max(1) {
            continue;
        }
        let table = flushed_table(manifest, table);
        if !is_revived && !is_worth_splitting(upkeep, &table, rows).await? {
            *checked = rows;
            continue;
        }
        let Some(current) = split(upkeep, &table).await? else {
            return Ok(false);
        };
        *checked = current;
        return Ok(true);
    }
    Ok(false)
}

/// The runs that a query at the flushed index reads.
fn inputs<'a>(
    manifest: &'a ShardManifest,
    table: &'a TableManifest,
) -> impl Iterator<Item = &'a RunMeta> {
    let runs = table.runs.iter().filter(|run| run.links_removal.is_none());
    let hidden = manifest.hidden_rows(&table.schema.name);
    let (retracted, index) = (&manifest.retracted, manifest.flushed);
    runs.filter(move |run| !is_superseded(&table.schema, run, retracted, &hidden, index))
}

fn flushed_table(manifest: &ShardManifest, table: &TableManifest) -> TableAt {
    TableAt {
        schema: Arc::new(table.schema.clone()),
        zone: Zone::UTC,
        index: manifest.flushed,
        hot: Vec::new(),
        runs: inputs(manifest, table).cloned().map(Arc::new).collect(),
        departed: Arc::clone(&manifest.departed),
        retracted: Arc::clone(&manifest.retracted),
        erased: Arc::clone(&manifest.erased),
        hidden: manifest.hidden_rows(&table.schema.name),
    }
}

async fn is_worth_splitting(upkeep: &Maintenance, table: &TableAt, rows: u64) -> Result<bool> {
    let least = (rows / GAIN_DIVISOR).max(upkeep.limits.rows as u64 / FLUSH_ROWS_DIVISOR);
    if rows < least {
        return Ok(false);
    }
    let (table, blocks) = (table.clone(), upkeep.blocks.clone());
    let count = async move { Ok(table.count_superseded(&blocks).await?) };
    Ok(on_blocking_thread(upkeep, count).await? >= least.max(1))
}

/// Returns the number of current rows, or `None` if a flush became due while it waited for memory.
async fn split(upkeep: &mut Maintenance, table: &TableAt) -> Result<Option<u64>> {
    let bytes: u64 = table.runs.iter().map(|run| run.bytes).sum();
    let run_bytes = bytes.min(upkeep.limits.run_bytes as u64);
    let Some(_memory) = upkeep.reserve_memory(run_bytes).await else {
        return Ok(None);
    };
    let mut put = Vec::new();
    let outputs = write_parts(upkeep, table, &mut put).await;
    let outputs = or_take_back(upkeep, &put, outputs).await?;
    let rows = |is_current: bool| -> u64 {
        let runs = outputs.iter();
        let part = runs.filter(|run| run.superseded_at.is_none() == is_current);
        part.map(|run| run.rows).sum()
    };
    let (current, superseded) = (rows(true), rows(false));
    let mut next = upkeep.checkpoint.clone();
    replace_runs(&mut next, &table.schema, &table.runs, &outputs);
    upkeep.replace(next, POINTS).await?;
    let name = table.schema.name.as_str();
    upkeep.shard.rewritten(name, &keys(&table.runs), outputs);
    metrics::superseded(superseded);
    Ok(Some(current))
}

/// Writes one part after the other, so that only one run is in memory.
async fn write_parts(
    upkeep: &Maintenance,
    table: &TableAt,
    put: &mut Vec<String>,
) -> Result<Vec<RunMeta>> {
    let mut outputs = Vec::new();
    for part in [SplitPart::Current, SplitPart::Superseded] {
        let (at, blocks) = (table.clone(), upkeep.blocks.clone());
        let section_rows = upkeep.limits.section_rows;
        let open = async move { Ok(at.merge_part(part, &blocks, section_rows).await?) };
        let merger = on_blocking_thread(upkeep, open).await?;
        let output = Output {
            schema: &table.schema,
            partition: None,
            level: 0,
            superseded_at: (part == SplitPart::Superseded).then_some(table.index),
        };
        outputs.extend(write_runs(upkeep, merger, &output, put).await?);
    }
    let read: u64 = table.runs.iter().map(|run| run.rows).sum();
    let written: u64 = outputs.iter().map(|run| run.rows).sum();
    if read != written {
        let table = table.schema.name.to_string();
        let reason = format!("a split of {read} rows wrote {written}");
        return Err(run::Error::Shape { table, reason }.into());
    }
    Ok(outputs)
}
