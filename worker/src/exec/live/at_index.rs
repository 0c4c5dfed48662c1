//! The values of live tags at an index: for a request, and ahead of requests.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tagma_core::id::RowSeq;
use tagma_core::schema::Name;
use tagma_core::{LogIndex, OneId, Ordinal};
use tagma_engine::eval::Sections;
use tokio::sync::OwnedMutexGuard;
use tokio::time::{sleep, timeout};

use super::inputs::{Input, Schedule, Step};
use super::update::{Updated, update};
use crate::exec::snapshot::Snapshot;
use crate::exec::{BrokenOff, Result};
use crate::shard::Shard;
use crate::tags::{LastRead, LiveKey, LiveTag, ReadKind, Tags};

/// An update is a bulk update if a tag is more than this many rows behind.
const BULK_ROWS: usize = 4_096;

/// How long a bulk update waits for requests for other tags, which a console page sends in
/// parallel, so that one update serves them all.
const BULK_DELAY: Duration = Duration::from_millis(10);

/// How long a bulk update waits for another one on its shard, which may be for other tags: this
/// much for each row that it is behind, and at least `BULK_WAIT_MIN`.
const BULK_WAIT_PER_ROW: Duration = Duration::from_micros(50);
const BULK_WAIT_MIN: Duration = Duration::from_secs(1);

/// What waits for an update, which determines how long a bulk update may be delayed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Caller {
    /// A request for all people's values. It shares its bulk update with concurrent requests.
    Scan,
    /// A request for a few people. It waits at most [`BULK_WAIT_MIN`] for another bulk update.
    Lookup,
    /// An update ahead of requests. A delay would hold back the served index.
    Background,
}

/// The sections of the `wanted` live tags, given with their version keys, at the snapshot's index.
/// A lookup loads no tag into memory: unless all are there already and can be updated, it computes
/// only its own people.
///
/// # Errors
/// The error of the first tag that cannot be computed.
#[tagma_macros::boxed]
pub(in crate::exec) async fn live_sections(
    snapshot: &Snapshot,
    tags: &Tags,
    wanted: &[(&Name, &str)],
    kind: ReadKind<'_>,
) -> Result<Sections> {
    let read = LastRead::now(snapshot.index, kind);
    let ReadKind::Lookup(people) = kind else {
        return computed_sections(snapshot, tags, wanted, read, Caller::Scan, None).await;
    };
    // The update can fail on another person's rows. The lookup then computes only its own people.
    if are_loaded(snapshot, tags, wanted, read)
        && let Ok(found) =
            computed_sections(snapshot, tags, wanted, read, Caller::Lookup, None).await
    {
        return Ok(found);
    }
    let only = Some(ordinals(snapshot, people));
    computed_sections(snapshot, tags, wanted, read, Caller::Lookup, only).await
}

/// Whether all tags are in memory.
fn are_loaded(snapshot: &Snapshot, tags: &Tags, wanted: &[(&Name, &str)], read: LastRead) -> bool {
    let key = |(tag, version): &(&Name, &str)| LiveKey {
        version: (*version).to_owned(),
        tag: (*tag).clone(),
        shard: snapshot.shard,
    };
    let is_loaded = |key| {
        tags.live()
            .get(&key, read)
            .is_some_and(|live| live.is_loaded())
    };
    wanted.iter().map(key).all(is_loaded)
}

/// Updates the `wanted` tags or, if `only` is set, computes just those people's values.
async fn computed_sections(
    snapshot: &Snapshot,
    tags: &Tags,
    wanted: &[(&Name, &str)],
    read: LastRead,
    caller: Caller,
    only: Option<Vec<Ordinal>>,
) -> Result<Sections> {
    let mut schedule = Schedule::new(tags, snapshot);
    schedule.only = only;
    let mut inputs: Vec<Input> = Vec::with_capacity(wanted.len());
    for (tag, version) in wanted {
        inputs.push(schedule.add(tag, version, read).await?);
    }
    let updated = run(snapshot, tags, schedule, caller).await?;
    if let Some((tag, error)) = updated.errors.into_iter().next() {
        return Err(error.of_live_tag(tag));
    }
    let section = |input: &Input| input.section(&updated.values);
    Ok(inputs.iter().map(section).collect())
}

/// The ordinals of those of `people` who were ever in the snapshot's shard, ascending.
fn ordinals(snapshot: &Snapshot, people: &[OneId]) -> Vec<Ordinal> {
    let own = people.iter().filter(|one| one.shard() == snapshot.shard);
    let mut ordinals = Vec::from_iter(own.map(|one| one.ordinal()));
    ordinals.retain(|ordinal| *ordinal < snapshot.state.ordinals);
    ordinals.sort_unstable();
    ordinals.dedup();
    ordinals
}

/// Updates the live tags that are in use in a shard to its newest index, so that a request has few
/// people left to compute. Also drops the cached rows of runs that were replaced.
pub async fn keep_up_live(tags: &Tags, shard: &Shard) {
    let state = shard.state();
    let runs = state.tables.values().flat_map(|table| &table.runs);
    let runs: BTreeSet<&str> = runs.map(|run| run.key.as_str()).collect();
    let rows = tags.live().rows(shard.id());
    rows.retain(&|key| runs.contains(key));
    let in_use = tags.live().in_use(shard.id());
    if in_use.is_empty() {
        return;
    }
    update_live_at(tags, shard, &in_use, state.applied).await;
    tags.live().checkpoint(&in_use);
}

/// Brings tags to `index` ahead of requests, if the shard has applied it. Those that are not in
/// memory are loaded as far as they fit.
#[tagma_macros::boxed]
pub(crate) async fn update_live_at(
    tags: &Tags,
    shard: &Shard,
    wanted: &[Arc<LiveTag>],
    index: LogIndex,
) {
    let snapshot = Snapshot {
        shard: shard.id(),
        state: shard.state(),
        index,
    };
    if index > snapshot.state.applied {
        return;
    }
    let (mut schedule, mut errors) = (Schedule::new(tags, &snapshot), Vec::new());
    let mut spare_bytes = None;
    for live in wanted {
        let spare = || tags.live().spare_bytes();
        if !live.is_loaded() && schedule.loaded_bytes() >= *spare_bytes.get_or_insert_with(spare) {
            tags.live().warn_of_full_cache();
            continue;
        }
        let LiveKey { tag, version, .. } = &live.key;
        if let Err(error) = schedule.add(tag, version, live.last_read()).await {
            errors.push((tag.clone(), error));
        }
    }
    if let Ok(updated) = run(&snapshot, tags, schedule, Caller::Background).await {
        errors.extend(updated.errors);
    }
    for (tag, error) in errors {
        // The next request for the tag gets the error.
        tracing::debug!(shard = %snapshot.shard, %tag, %error, "failed to update a live tag");
    }
}

/// Runs the updates in `schedule`. A bulk update may append the steps of other requests, whose
/// results and errors come after those of the schedule's own steps.
async fn run(
    snapshot: &Snapshot,
    tags: &Tags,
    mut schedule: Schedule<'_>,
    caller: Caller,
) -> Result<Updated> {
    let current = schedule.steps.iter().map(|step| step.current.clone());
    if let Some(values) = current.collect::<Option<Vec<_>>>() {
        return Ok(Updated {
            values: values.into_iter().map(Some).collect(),
            errors: Vec::new(),
        });
    }
    let own_steps = schedule.steps.len();
    let mut guard = None;
    // Concurrent updates would each find and read the same people.
    if let Some(rows) = bulk_rows(snapshot, &schedule) {
        guard = lock_bulk_update(snapshot, tags, rows, caller).await;
        if caller == Caller::Scan {
            Box::pin(schedule.add_requested()).await;
        }
    }
    let Schedule { steps, only, .. } = schedule;
    let loaded = steps.iter().filter(|step| step.is_loaded);
    let loaded = Vec::from_iter(loaded.map(|step| Arc::clone(&step.tag)));
    let (threads, rows) = (&tags.live().threads, tags.live().rows(snapshot.shard));
    let updating = update(Arc::clone(threads), rows, snapshot.clone(), steps, only);
    // A separate task completes the update even if this request is cancelled, for later requests.
    let threads = Arc::clone(threads);
    let task = tokio::spawn(async move {
        let _guard = guard;
        threads.run(updating).await
    });
    let mut updated = task.await.map_err(|_| BrokenOff)??;
    if !loaded.is_empty() {
        tags.live().checkpoint(&loaded);
    }
    if updated.values[..own_steps].iter().all(Option::is_some) {
        // Any errors belong to the steps of other requests, which get them from their own updates.
        updated.errors.clear();
    }
    Ok(updated)
}

/// Takes the shard's lock for bulk updates; `None` if the wait times out. If the lock is free, a
/// scan pauses briefly so that concurrent requests can share its update.
async fn lock_bulk_update(
    snapshot: &Snapshot,
    tags: &Tags,
    rows: usize,
    caller: Caller,
) -> Option<OwnedMutexGuard<()>> {
    let lock = tags.live().bulk_update_lock(snapshot.shard);
    if let Ok(guard) = Arc::clone(&lock).try_lock_owned() {
        if caller == Caller::Scan {
            sleep(BULK_DELAY).await;
        }
        return Some(guard);
    }
    let rows = u32::try_from(rows).unwrap_or(u32::MAX);
    let wait = match caller {
        Caller::Lookup => BULK_WAIT_MIN,
        Caller::Scan | Caller::Background => BULK_WAIT_MIN.max(BULK_WAIT_PER_ROW * rows),
    };
    timeout(wait, lock.lock_owned()).await.ok()
}

/// The maximum number of rows by which a step is behind; `None` if this is not a bulk update.
fn bulk_rows(snapshot: &Snapshot, schedule: &Schedule<'_>) -> Option<usize> {
    let behind = schedule.steps.iter().map(|step| new_rows(snapshot, step));
    let rows = behind.max()?;
    (schedule.only.is_none() && rows > BULK_ROWS).then_some(rows)
}

/// The number of rows in a step's tables that are newer than its starting state. Rows that are
/// stored in one section with older ones are not counted.
fn new_rows(snapshot: &Snapshot, step: &Step) -> usize {
    let Some(start) = step.start.as_ref().filter(|_| step.current.is_none()) else {
        return 0;
    };
    let state = &snapshot.state;
    let arrived = RowSeq::end_of(start.index).0..RowSeq::end_of(snapshot.index).0;
    let mut rows = 0;
    for table in &step.tables {
        for batch in snapshot.hot_batches(&table.name, start.index, snapshot.index) {
            rows += batch.num_rows();
        }
        let stored = state.tables.get(&table.name);
        if let Some(stored) = stored.filter(|_| start.index < state.flushed) {
            let sections = stored.runs.iter().flat_map(|run| &run.sections);
            let new = sections.filter(|section| arrived.contains(&section.seq.min));
            rows += new.map(|section| section.rows as usize).sum::<usize>();
        }
    }
    rows
}
