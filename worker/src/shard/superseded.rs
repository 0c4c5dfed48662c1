//! Splits a table's runs into current ones, and superseded ones that queries skip (ADR 79).
//!
//! Owns when a table is checked and when a split is worth its cost. No row is dropped. Superseded
//! runs are not inputs of later splits, unless their rows may have come back. Under table-wide
//! keys, each month is checked and split alone (ADR 133).

use std::collections::BTreeMap;
use std::sync::Arc;

use tagma_core::LogIndex;
use tagma_core::id::Owners;
use tagma_core::schema::{Name, TableKind};
use tagma_core::time::Zone;
use tagma_sql::TableAt;
use tagma_sql::run::{self, Partition, RunMeta};
use tagma_sql::tables::{SplitPart, is_superseded};

use super::compaction::{Output, on_blocking_thread, write_runs};
use super::error::Result;
use super::maintenance::Maintenance;
use super::manifest::{ShardManifest, TableManifest};
use super::partition::has_months;
use super::rewrite::{POINTS, delete_on_error, keys, replace_runs};
use crate::metrics;

/// A partition is checked when its current runs have grown by one part in this many.
const GROWTH_DIVISOR: u64 = 5;

/// A split is worthwhile only if at least one row in this many is superseded.
const GAIN_DIVISOR: u64 = 10;

/// A split also needs as many superseded rows as the flush row threshold divided by this: 1,024 by
/// default.
const FLUSH_ROWS_DIVISOR: u64 = 256;

/// How fast rows arrive at a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteLoad {
    /// Nothing is unflushed, or rows are flushed because of their age.
    Light,
    /// Rows are flushed because of their size. A table is then checked only when it has doubled.
    Heavy,
}

/// When each table was last checked for superseded rows. A new owner checks every table once.
#[derive(Debug, Default)]
pub struct SplitProgress(BTreeMap<Name, LastCheck>);

#[derive(Debug, Default)]
struct LastCheck {
    contents: Contents,
    /// The number of rows in each partition's current runs after its last check.
    rows: BTreeMap<Option<Partition>, u64>,
    /// The number of rows, in all shards, that changed rank since every partition was last checked.
    outranked: u64,
    /// The index up to which `outranked` is counted.
    counted_through: LogIndex,
}

/// What decides which of a table's rows are superseded, apart from the rows.
#[derive(Debug, Default, PartialEq, Eq)]
struct Contents {
    generation: LogIndex,
    /// The `_seq` below which a replacing load has replaced the table's rows.
    replaced_before: i64,
    ranking_rule: String,
    has_table_keys: bool,
}

/// Runs of one table that are split together.
struct SplitInput {
    partition: Option<Partition>,
    table: TableAt,
}

impl LastCheck {
    /// Makes every partition due if rows may be superseded in one that has not grown: after a
    /// conversion or a replacing load, or because table-wide keys were deleted or changed month.
    fn update(&mut self, manifest: &ShardManifest, table: &TableManifest, load: WriteLoad) {
        let name = &table.schema.name;
        let hidden = manifest.hidden_rows(name);
        let contents = Contents {
            generation: manifest.deleted.generation(name.as_str()),
            replaced_before: hidden.replaced_before(manifest.flushed),
            ranking_rule: table.schema.ranking_rule(),
            has_table_keys: table.schema.has_table_keys(),
        };
        if self.contents != contents {
            *self = Self {
                contents,
                counted_through: manifest.flushed,
                ..Self::default()
            };
        }
        let enough = (self.rows.values().sum::<u64>() / GAIN_DIVISOR).max(1);
        let outranked = hidden.reranked(self.counted_through, manifest.flushed);
        self.outranked += outranked.iter().take(enough as usize).count() as u64;
        self.counted_through = manifest.flushed;
        if self.outranked >= enough && load == WriteLoad::Light {
            self.outranked = 0;
            self.rows.clear();
        }
    }
}

/// Copies the kind and key scope of converted tables into the manifest; `true` if there were any.
pub async fn adopt_conversions(upkeep: &mut Maintenance) -> bool {
    let home = (&upkeep.home, upkeep.cluster_id.as_str());
    let applied = upkeep.shard.state().applied;
    let refresh = upkeep.schemas.refresh(home, applied, upkeep.limits.age);
    refresh.await;
    let manifest = &mut upkeep.checkpoint.manifest;
    let mut has_converted = false;
    for table in &mut manifest.tables {
        let generation = manifest.deleted.generation(table.schema.name.as_str());
        if let Some(declared) = upkeep.schemas.known(&table.schema.name, generation)
            && (table.schema.is_converted_by(&declared)
                || table.schema.has_table_keys() != declared.has_table_keys())
            && declared.covers(&table.schema)
        {
            // The next manifest that is committed stores the new schema.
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
/// See [`super::Error`]. After any error but `Lost`, the shard is unchanged.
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
        let last = progress.0.entry(table.schema.name.clone()).or_default();
        last.update(manifest, table, load);
        let due = due_partitions(upkeep, table, last, load).await?;
        if !due.is_empty() {
            return split(upkeep, due, last).await;
        }
    }
    Ok(false)
}

/// Checks the partitions of `table` that are due, and returns those that are worth splitting.
async fn due_partitions(
    upkeep: &Maintenance,
    table: &TableManifest,
    last: &mut LastCheck,
    load: WriteLoad,
) -> Result<Vec<SplitInput>> {
    let manifest = &upkeep.checkpoint.manifest;
    let mut partitions: BTreeMap<Option<Partition>, Vec<&RunMeta>> = BTreeMap::new();
    for run in inputs(manifest, table) {
        let partition = run.partition.filter(|_| has_months(&table.schema));
        partitions.entry(partition).or_default().push(run);
    }
    last.rows.retain(|known, _| partitions.contains_key(known));
    let mut due = Vec::new();
    for (partition, runs) in partitions {
        let rows: u64 = runs.iter().map(|run| run.rows).sum();
        let is_revived = runs.iter().any(|run| run.superseded_at.is_some());
        let checked = last.rows.entry(partition).or_default();
        *checked = rows.min(*checked);
        let growth = match load {
            WriteLoad::Light => *checked / GROWTH_DIVISOR,
            WriteLoad::Heavy => *checked,
        };
        if !is_revived && rows - *checked < growth.max(1) {
            continue;
        }
        let table = flushed_table(manifest, table, &runs);
        if is_revived || is_worth_splitting(upkeep, &table, rows).await? {
            due.push(SplitInput { partition, table });
        } else {
            *checked = rows;
        }
    }
    Ok(due)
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

fn flushed_table(manifest: &ShardManifest, table: &TableManifest, runs: &[&RunMeta]) -> TableAt {
    TableAt {
        runs: runs.iter().copied().cloned().map(Arc::new).collect(),
        departed: Arc::clone(&manifest.departed),
        retracted: Arc::clone(&manifest.retracted),
        erased: Arc::clone(&manifest.erased),
        hidden: manifest.hidden_rows(&table.schema.name),
        owners: Owners::All,
        ..TableAt::new(Arc::new(table.schema.clone()), Zone::UTC, manifest.flushed)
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

/// Splits the `due` partitions of one table in one commit, and returns whether it split any. It
/// stops early if a flush becomes due while it waits for memory.
async fn split(
    upkeep: &mut Maintenance,
    due: Vec<SplitInput>,
    last: &mut LastCheck,
) -> Result<bool> {
    let mut next = upkeep.checkpoint.clone();
    let mut done = Vec::with_capacity(due.len());
    let mut put = Vec::new();
    for input in due {
        let bytes: u64 = input.table.runs.iter().map(|run| run.bytes).sum();
        let run_bytes = bytes.min(upkeep.limits.run_bytes as u64);
        let Some(_memory) = upkeep.reserve_memory(run_bytes).await else {
            break;
        };
        let outputs = write_parts(upkeep, &input, &mut put).await;
        let outputs = delete_on_error(upkeep, &put, outputs).await?;
        replace_runs(&mut next, &input.table.schema, &input.table.runs, &outputs);
        done.push((input, outputs));
    }
    if done.is_empty() {
        return Ok(false);
    }
    upkeep.replace(next, POINTS).await?;
    for (SplitInput { partition, table }, outputs) in done {
        let rows = |is_current: bool| -> u64 {
            let runs = outputs.iter();
            let part = runs.filter(|run| run.superseded_at.is_none() == is_current);
            part.map(|run| run.rows).sum()
        };
        last.rows.insert(partition, rows(true));
        metrics::superseded(rows(false));
        let name = table.schema.name.as_str();
        upkeep.shard.rewritten(name, &keys(&table.runs), outputs);
    }
    Ok(true)
}

/// Writes the current rows and then the superseded ones, so that only one run is in memory.
async fn write_parts(
    upkeep: &Maintenance,
    input: &SplitInput,
    put: &mut Vec<String>,
) -> Result<Vec<RunMeta>> {
    let table = &input.table;
    let mut outputs = Vec::new();
    for part in [SplitPart::Current, SplitPart::Superseded] {
        let (at, blocks) = (table.clone(), upkeep.blocks.clone());
        let section_rows = upkeep.limits.section_rows;
        let open = async move { Ok(at.merge_part(part, &blocks, section_rows).await?) };
        let merger = on_blocking_thread(upkeep, open).await?;
        let output = Output {
            schema: &table.schema,
            // Superseded runs are merged by chunk, whatever their months.
            partition: input.partition.filter(|_| part == SplitPart::Current),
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
