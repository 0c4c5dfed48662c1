//! Runs the stages of a job over one shard, and stores each tag as soon as it is computed.
//!
//! Tags that share a scan are computed together as a group. Memory is bounded by the sections of
//! the groups in progress and one pack. The worker's shards divide its SQL threads among them, and
//! a budget for sections that is as large as its SQL memory.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tagma_core::limits::PACK_BYTES_MAX;
use tagma_core::schema::{OnMissing, TableSchema};
use tagma_core::time;
use tagma_engine::deciles::deciles;
use tagma_sql::tables::{EnginePeople, EngineTag};
use tagma_sql::{ShardAt, SqlThreads, TableAt};
use tagma_store::Store;

use super::error::Error;
use super::inputs::{Inputs, NewSection, parse};
use super::job::{Computed, JobOf, Pack, tables};
use super::plan::{Method, RunPlan, split};
use super::rewrite::rewrite_sections;
use super::sql::SqlRunner;
use crate::exec::error::Result;
use crate::exec::global_values::by_given;
use crate::exec::keep_last::{fill_zeros, keep_last};
use crate::exec::models::by_model;
use crate::exec::packs::PackWriter;
use crate::exec::rules::by_rules;
use crate::exec::snapshot::Snapshot;
use crate::tags::Tags;

/// A pack is stored when the next section would take it beyond this size.
pub(super) const PACK_BYTES: usize = 64 * 1024 * 1024;

/// A section builder buffers a chunk of up to 65,536 values, at this many bytes each.
const BUFFERED_VALUE_BYTES: usize = 10;

/// The maximum number of tags in one scan.
const SCAN_TAGS_MAX: usize = 1_024;

/// Computes the tags of the job and stores their sections. A tag that reads another one of the job
/// reads what the job has computed for it, not what was published before.
///
/// # Errors
/// See [`crate::exec::Error`]. After an error, no manifest refers to the packs that were already
/// stored.
pub async fn run_tags(
    threads: &SqlThreads,
    store: &Store,
    tags: &Tags,
    snapshot: &Snapshot,
    job: JobOf,
) -> Result<Pack> {
    if !job.spec.rewrites.is_empty() {
        return rewrite_sections(threads, store, snapshot, &job).await;
    }
    let zone = time::zone(&job.spec.zone).map_err(Error::Zone)?;
    let tables = tables(snapshot, &job.spec, zone)?;
    let outlines = tags.outlines().of(&job.spec);
    let plan = RunPlan::of(threads, &job.spec, &outlines).await?;
    let shards = job.local_shards.max(1);
    let parallelism = threads.threads().div_ceil(shards);
    let mut run = ShardRun {
        threads,
        tables,
        plan: &plan,
        parallelism,
        scan_bytes: threads.sql().memory_bytes() / (shards * parallelism),
        inputs: Inputs {
            store,
            tags,
            snapshot,
            job: &job,
            new: BTreeMap::new(),
        },
        input_bytes: 0,
    };
    let mut packs = PackWriter::new(store, snapshot, &job, PACK_BYTES, PACK_BYTES_MAX);
    for stage in &plan.stages {
        run.run_stage(stage, &mut packs).await?;
    }
    packs.finish().await
}

struct ShardRun<'a> {
    threads: &'a SqlThreads,
    tables: Vec<TableAt>,
    plan: &'a RunPlan<'a>,
    /// The maximum number of tag groups that are computed in parallel. A group is a single tag, or
    /// several that share a scan.
    parallelism: usize,
    /// The memory for the sections of one group of tags.
    scan_bytes: usize,
    inputs: Inputs<'a>,
    /// The size of the new sections that are kept in memory for later stages.
    input_bytes: usize,
}

enum GroupOutcome {
    Done(Vec<(usize, Computed)>),
    /// The shared scan has failed, and its tags are retried in these smaller groups.
    Retry(Vec<Vec<usize>>),
}

impl ShardRun<'_> {
    async fn run_stage(&mut self, stage: &[usize], packs: &mut PackWriter<'_>) -> Result<()> {
        let (plan, job) = (self.plan, self.inputs.job);
        let mut waiting = self.groups(stage);
        let (mut kept, mut stored, mut kept_bytes) = (Vec::new(), Vec::new(), self.input_bytes);
        let mut running = FuturesUnordered::new();
        loop {
            while running.len() < self.parallelism
                && let Some(group) = waiting.pop_front()
            {
                running.push(self.run_group(group));
            }
            let done = match running.next().await.transpose()? {
                None => break,
                Some(GroupOutcome::Done(done)) => done,
                Some(GroupOutcome::Retry(groups)) => {
                    waiting = groups.into_iter().chain(waiting).collect();
                    continue;
                }
            };
            for (position, computed) in done {
                let (name, bytes) = (&job.spec.tags[position].name, &computed.section.bytes);
                let is_read = plan.reads.iter().any(|read| read.contains(name.as_str()));
                if is_read && kept_bytes + bytes.len() <= self.scan_bytes / 4 {
                    kept_bytes += bytes.len();
                    let section = Arc::new(parse(name, bytes.clone())?);
                    kept.push((name.clone(), NewSection::InMemory(section)));
                } else if is_read {
                    stored.push(position);
                }
                packs.add(position, computed).await?;
            }
        }
        drop(running);
        for result in packs.locate(&stored).await? {
            kept.push((result.name.clone(), NewSection::Stored(Box::new(result))));
        }
        self.inputs.new.extend(kept);
        self.input_bytes = kept_bytes;
        Ok(())
    }

    /// Groups the tags of a stage into shared scans, each with as many tags as can have full chunk
    /// buffers in half of `scan_bytes`. Tags with `on_missing: keep_last` grow after the scan, so
    /// their groups allow for a value for every person.
    fn groups(&self, stage: &[usize]) -> VecDeque<Vec<usize>> {
        let people = self.inputs.snapshot.state.ordinals.max(1) as usize;
        let tags = &self.inputs.job.spec.tags;
        let keeps_last = |position: &usize| tags[*position].on_missing == OnMissing::KeepLast;
        let (growing, others): (Vec<usize>, Vec<usize>) =
            stage.iter().copied().partition(keeps_last);
        let groups = |tags: &[usize], values: usize| {
            let tags_max = self.scan_bytes / 2 / (values * BUFFERED_VALUE_BYTES);
            let tags_max = tags_max.clamp(1, SCAN_TAGS_MAX);
            self.plan.groups(tags, tags_max, self.parallelism)
        };
        let mut all = VecDeque::from(groups(&others, people.min(1 << 16)));
        all.extend(groups(&growing, people));
        all
    }

    async fn run_group(&self, group: Vec<usize>) -> Result<GroupOutcome> {
        let mut computed = Vec::with_capacity(group.len());
        if let [position] = group[..] {
            computed.push(self.alone(position).await?);
        } else {
            let mut specs = Vec::with_capacity(group.len());
            for position in &group {
                if let Method::Sql { spec, .. } = &self.plan.methods[*position] {
                    specs.push(spec.clone());
                }
            }
            let runner = self.sql_runner(group[0], Vec::new())?;
            match runner.together(specs, self.scan_bytes).await {
                Ok(sections) => computed.extend(sections.into_iter().map(Computed::from)),
                Err(parts) => return Ok(GroupOutcome::Retry(split(&group, parts))),
            }
        }
        let mut done = Vec::with_capacity(group.len());
        for (position, computed) in group.into_iter().zip(computed) {
            done.push((position, self.complete(position, computed).await?));
        }
        Ok(GroupOutcome::Done(done))
    }

    async fn alone(&self, position: usize) -> Result<Computed> {
        let (snapshot, job) = (self.inputs.snapshot, self.inputs.job);
        let (tag, reads) = (&job.spec.tags[position], &self.plan.reads[position]);
        match &self.plan.methods[position] {
            Method::Rules(plan) if tag.model().is_some() => {
                by_model(self.threads, snapshot, tag, &plan.scoring, job.format).await
            }
            Method::Rules(plan) => {
                let sections = self.inputs.of_rules(plan).await?;
                by_rules(self.threads, snapshot, (tag, *plan), &sections, job.format).await
            }
            Method::Global(spec, given) => {
                by_given(self.inputs.store, snapshot, job, spec, given).await
            }
            Method::Sql {
                spec, reads_people, ..
            } => {
                let mut columns = Vec::new();
                if *reads_people {
                    columns = self.inputs.columns(&tag.name, reads).await?;
                }
                let mut runner = self.sql_runner(position, columns)?;
                if let Some(filtered) = job.spec.filtered_tables.get(&tag.name) {
                    for table in &mut runner.shard.tables {
                        filter_outcomes(table, filtered);
                    }
                }
                runner.alone(&job.spec, snapshot.index, spec, reads).await
            }
        }
    }

    fn sql_runner(&self, position: usize, columns: Vec<EngineTag>) -> Result<SqlRunner<'_>> {
        let (snapshot, job) = (self.inputs.snapshot, self.inputs.job);
        let people = EnginePeople::new(snapshot.state.people.at(snapshot.index)?, columns);
        Ok(SqlRunner {
            threads: self.threads,
            shard: ShardAt {
                shard: snapshot.shard,
                as_of: job.as_of_tag(position),
                tables: self.tables.clone(),
                people: Arc::new(people),
            },
            target: job.target(snapshot),
        })
    }

    /// Adds the zeros of people without rows, the values that `on_missing` keeps, and the shard's
    /// deciles.
    async fn complete(&self, position: usize, computed: Computed) -> Result<Computed> {
        let Inputs {
            tags,
            snapshot,
            job,
            ..
        } = self.inputs;
        let tag = &job.spec.tags[position];
        let computed = fill_zeros(self.threads, snapshot, tag, computed).await?;
        let mut computed = keep_last(self.threads, (tags, snapshot), (job, tag), computed).await?;
        let stats = &computed.section.stats;
        let (Some(min), Some(max)) = (stats.min.clone(), stats.max.clone()) else {
            return Ok(computed);
        };
        let section = parse(&tag.name, computed.section.bytes.clone())?;
        let found = self
            .threads
            .run(async move { deciles(&section, &min, &max) });
        computed.deciles = found.await?.map_err(|source| Error::Values {
            tag: tag.name.clone(),
            source,
        })?;
        Ok(computed)
    }
}

/// Applies the filter on delivery outcomes of `filtered` wherever `table` reads that table.
fn filter_outcomes(table: &mut TableAt, filtered: &TableSchema) {
    let stored = table.schema.stored_tables();
    if stored.iter().all(|own| own.name != filtered.name) {
        return;
    }
    Arc::make_mut(&mut table.schema).change_stored(&|own| {
        if own.name == filtered.name {
            own.outcome_filter.clone_from(&filtered.outcome_filter);
        }
    });
    for input in &mut table.inputs {
        filter_outcomes(input, filtered);
    }
}
