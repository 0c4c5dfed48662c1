//! Evaluates the row subqueries of segments on a shard, before its bitmaps are evaluated.

use std::sync::Arc;

use futures::future::join_all;
use tagma_core::insight::{TagTally, Tally};
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{KeyCuts, Predicate, RowPlan, RowSource};
use tagma_core::time::Zone;
use tagma_core::{Ordinal, Value};
use tagma_engine::OrdinalSet;
use tagma_engine::alive::AliveView;
use tagma_engine::eval::{RowLeaves, Sections};
use tagma_sql::SqlThreads;
use tagma_sql::person_rows::{self, ShardRows};

use super::error::Result;
use super::pool::Pool;
use super::snapshot::Snapshot;
use super::tally::Tallied;
use super::units::{Target, spread};
use super::unknown::unknown_values;

/// The typical memory of one part of a shard while its rows are read, and the additional memory per
/// subquery.
const PART_BYTES: usize = 6 << 20;
const QUERY_BYTES: usize = 1 << 20;

/// The result of a row subquery for one person.
pub type Answered = Result<Value, EvalError>;

/// Finds the target's people who match each leaf condition that has a row subquery. With `keys`, it
/// also bins people by that key, for a histogram. `shards` is the number of targets that are read
/// concurrently. Dropping the future ends the work.
///
/// # Errors
/// See [`super::Error`].
pub async fn find_people(
    threads: &SqlThreads,
    target: &Target,
    keys: Option<&KeyCuts>,
    shards: usize,
) -> Result<RowLeaves> {
    let leaves = RowLeaves::clone(target.rows());
    let leaves = match keys {
        Some(keys) => leaves.with_keys(keys),
        None => leaves,
    };
    let shard = (target.snapshot(), target.sections());
    let (plan, scope) = (&target.plan().rows, target.row_scope());
    fill_among(threads, shard, plan, leaves, scope, shards).await
}

/// Fills `leaves` with the shard's people who match them, given the sections of the plan's tags.
///
/// # Errors
/// See [`super::Error`].
pub(super) async fn fill(
    threads: &SqlThreads,
    shard: (&Snapshot, &Sections),
    plan: &RowPlan,
    leaves: RowLeaves,
    row_scope: Option<Arc<OrdinalSet>>,
) -> Result<RowLeaves> {
    // A tag run is background work, which gets one thread per shard.
    fill_among(threads, shard, plan, leaves, row_scope, usize::MAX).await
}

async fn fill_among(
    threads: &SqlThreads,
    (snapshot, sections): (&Snapshot, &Sections),
    plan: &RowPlan,
    leaves: RowLeaves,
    row_scope: Option<Arc<OrdinalSet>>,
    shards: usize,
) -> Result<RowLeaves> {
    if leaves.is_empty() {
        return Ok(leaves);
    }
    let rows = shard_rows(snapshot, plan)?;
    let alive = snapshot.state.people.at(snapshot.index)?.within(row_scope);
    let (sql, plan, sections) = (threads.sql().clone(), plan.clone(), sections.clone());
    let parts = parts(threads, &plan, shards);
    let found = threads.run(async move {
        let people = (&alive, &sections);
        person_rows::find_people_in_parts(&sql, &rows, &plan, people, leaves, parts).await
    });
    Ok(found.await??)
}

/// Into how many parts each shard is divided when `shards` of them are read, so that all threads
/// have work. With fewer shards than threads, there are two parts per thread, because the oldest
/// people usually have the most rows. The parts may use at most a quarter of the SQL memory.
pub(super) fn parts(threads: &SqlThreads, plan: &RowPlan, shards: usize) -> u32 {
    if shards >= threads.threads() {
        return 1;
    }
    let part_bytes = PART_BYTES + plan.queries.len() * QUERY_BYTES;
    let affordable = threads.sql().memory_bytes() / 4 / part_bytes;
    (affordable.min(2 * threads.threads()) / shards.max(1)).max(1) as u32
}

/// Counts the people who match the plan's one predicate by their paths of events: see
/// [`KeyCuts::paths`].
///
/// # Errors
/// See [`super::Error`].
pub async fn count_paths(
    pool: &Pool,
    threads: &SqlThreads,
    targets: &[Arc<Target>],
    steps: &RowPlan,
) -> Result<Tallied> {
    let shards = targets
        .iter()
        .map(|target| shard_paths(pool, threads, target, steps));
    let shards: Vec<_> = shards.collect();
    let mut tally = Tally::default();
    for shard in join_all(shards).await {
        tally.add(shard?);
    }
    let warnings = unknown_values(targets)?;
    Ok(Tallied { tally, warnings })
}

/// The living people in the target's row scope who match the plan's one predicate.
pub(super) async fn audience(pool: &Pool, target: &Arc<Target>) -> Result<AliveView> {
    let snapshot = target.snapshot();
    let people = snapshot.state.people.at(snapshot.index)?;
    if target.plan().predicates == [Predicate::All] {
        return Ok(people.within(target.row_scope()));
    }
    let parts = spread(pool, std::slice::from_ref(target), |sets, chunks| {
        sets.members(chunks)
    });
    let mut members = OrdinalSet::new();
    parts.await?.iter().for_each(|part| members.or(part));
    Ok(people.within(Some(Arc::new(members))))
}

async fn shard_paths(
    pool: &Pool,
    threads: &SqlThreads,
    target: &Arc<Target>,
    steps: &RowPlan,
) -> Result<Tally> {
    let people = audience(pool, target).await?;
    let (sizes, rows) = (vec![people.len()], shard_rows(target.snapshot(), steps)?);
    let (sql, steps) = (threads.sql().clone(), steps.clone());
    let counted = async move { person_rows::count_paths(&sql, &rows, &steps, &people).await };
    let groups = threads.run(counted).await??;
    Ok(Tally {
        sizes,
        tags: vec![TagTally {
            present: Vec::new(),
            groups,
        }],
        ..Tally::default()
    })
}

/// The results of the plan's row subqueries for one person, in the plan's order.
///
/// # Errors
/// See [`super::Error`].
pub async fn person_rows(
    threads: &SqlThreads,
    target: &Target,
    person: Ordinal,
) -> Result<Vec<Answered>> {
    let plan = target.plan().rows.clone();
    if plan.queries.is_empty() {
        return Ok(Vec::new());
    }
    let rows = shard_rows(target.snapshot(), &plan)?;
    let sql = threads.sql().clone();
    let asked =
        threads.run(async move { person_rows::ask_person(&sql, &rows, &plan, person).await });
    Ok(asked.await??)
}

/// The tables that the plan names, each once, as the snapshot has them.
pub(super) fn shard_rows(snapshot: &Snapshot, plan: &RowPlan) -> Result<ShardRows> {
    let named = plan.sources.iter().flat_map(RowSource::tables);
    let mut schemas: Vec<_> = named.cloned().collect();
    schemas.sort_by(|a, b| a.name.cmp(&b.name));
    schemas.dedup_by(|a, b| a.name == b.name);
    let tables = schemas.into_iter().map(|schema| {
        // The coordinator has already set each table's time zone.
        snapshot.kept_table(schema, Zone::UTC)
    });
    Ok(ShardRows {
        shard: snapshot.shard,
        ordinals: snapshot.state.ordinals,
        tables: tables.collect::<Result<_, _>>()?,
    })
}
