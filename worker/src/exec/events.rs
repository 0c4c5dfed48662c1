//! Event analysis: finds the audience on each shard, and aggregates its rows.

use std::sync::Arc;

use futures::future::{join, join_all};
use tagma_core::insight::{EventSpec, EventTally, Tally};
use tagma_core::segment::RowPlan;
use tagma_engine::chunk::chunk_count;
use tagma_sql::{SqlThreads, person_rows};

use super::error::Result;
use super::pool::Pool;
use super::rows::{audience, parts, shard_rows};
use super::tally::Tallied;
use super::units::Target;
use super::unknown::unknown_values;

/// Aggregates the rows of the people who match the plan's one predicate, and those of guests if
/// `spec` counts them.
///
/// # Errors
/// See [`super::Error`]. Of several errors, that of the first shard and chunk is returned.
pub async fn tally_events(
    pool: &Pool,
    threads: &SqlThreads,
    targets: &[Arc<Target>],
    spec: &EventSpec,
) -> Result<Tallied> {
    let branches = spec.branches().chain(spec.first_branches());
    let sources = branches.flat_map(|branch| &branch.rows.sources);
    let plan = RowPlan {
        sources: sources.cloned().collect(),
        ..spec.rows.clone()
    };
    let mut parts = parts(threads, &plan, targets.len());
    // Each part of a shard loads the reference tables, so use one part per thread instead of two.
    if plan
        .sources
        .iter()
        .any(|source| source.references().next().is_some())
    {
        parts = parts.div_ceil(2);
    }
    let spec = Arc::new(spec.clone());
    let mut shards = Vec::with_capacity(targets.len());
    for target in targets {
        shards.push(shard_events(pool, threads, target, &spec, &plan, parts));
    }
    let mut events = EventTally::default();
    for shard in join_all(shards).await {
        events.add(shard?);
    }
    let tally = Tally {
        sizes: vec![events.people],
        events: Some(events),
        ..Tally::default()
    };
    let warnings = unknown_values(targets)?;
    Ok(Tallied { tally, warnings })
}

async fn shard_events(
    pool: &Pool,
    threads: &SqlThreads,
    target: &Arc<Target>,
    spec: &Arc<EventSpec>,
    plan: &RowPlan,
    parts: u32,
) -> Result<EventTally> {
    let people = audience(pool, target).await?;
    let rows = shard_rows(target.snapshot(), plan)?;
    let chunks = chunk_count(rows.ordinals);
    let size = chunks.div_ceil(parts).max(1);
    let mut tasks = Vec::new();
    for start in (0..chunks).step_by(size as usize) {
        let (sql, rows, spec) = (threads.sql().clone(), rows.clone(), Arc::clone(spec));
        let (people, sections) = (people.clone(), target.sections().clone());
        let chunks = start..chunks.min(start + size);
        tasks.push(threads.run(async move {
            person_rows::tally_events(&sql, &rows, &spec, &people, &sections, chunks).await
        }));
    }
    let mut of_guests = Vec::new();
    if spec.branches().any(|branch| branch.counts_guests) {
        let sql = threads.sql().clone();
        let spec = Arc::clone(spec);
        let guests = async move { person_rows::tally_guests(&sql, &rows, &spec).await };
        of_guests.push(threads.run(guests));
    }
    let (of_people, of_guests) = join(join_all(tasks), join_all(of_guests)).await;
    let mut events = EventTally::default();
    for part in of_people.into_iter().chain(of_guests) {
        events.add(part??);
    }
    Ok(events)
}
