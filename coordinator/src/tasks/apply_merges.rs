//! Applies pending merges and unmerges: collects the rows from their shard, and moves them to their
//! new person in one log entry.
//!
//! Unmerges come first, one entry at a time, and merges wait until the returned rows are served.
//! Rows must be read after the previous move, or some would be left behind or moved twice. A crash
//! loses nothing: the pending work is in the catalog, and a move that is proposed twice is applied
//! once.

use std::{collections::BTreeMap, time::Duration};

use futures::{StreamExt, stream};
use tagma_core::{
    LogIndex, OneId, ShardId,
    catalog::{Catalog, PendingUnmerge},
    id::RowSeq,
    limits::{LANDING_BYTES, PEOPLE_PER_LANDING},
};
use tokio::time::{Instant, timeout};
use tracing::debug;

use super::runner::Job;
use crate::{
    error::Result,
    query::{Leavers, named},
    sequencer::{MergedRows, UnmergedRows},
    service::{Context, MergeWaiters},
};

/// Interval between checks for pending merges.
const TICK: Duration = Duration::from_millis(100);

/// The number of shards whose rows are collected concurrently: each takes up to [`LANDING_BYTES`]
/// of memory.
const SHARDS_AT_ONCE: usize = 16;

/// The lower bound of the number of people per shard that a round tries to move.
const PEOPLE_MIN: usize = 64;

/// Unless a request waits for merges, moving rows uses 1/`SHARE` of the time. Each round scans all
/// stored rows of a shard, so a longer pause spreads that cost over more people.
const SHARE: u32 = 40;

/// The longest pause between two rounds of moving rows.
const REST_MAX: Duration = Duration::from_secs(30);

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    let waiters = MergeWaiters::shared(&job.context);
    let mut people = PEOPLE_PER_LANDING;
    let mut pause = TICK;
    loop {
        let mut busy = None;
        let round = async {
            let started = Instant::now();
            let has_moved = land_due(&job.context, people).await;
            people = next_people(people, has_moved.is_ok());
            busy = has_moved?.then(|| started.elapsed());
            Ok(())
        };
        job.pass(pause, Box::pin(round)).await;
        pause = TICK;
        if let Some(took) = busy {
            let _rested = timeout(rest(took), waiters.are_awaited()).await;
            pause = Duration::ZERO;
        }
    }
}

/// The pause after a round of duration `took`, unless a request waits for merges.
fn rest(took: Duration) -> Duration {
    (took * (SHARE - 1)).clamp(TICK, REST_MAX)
}

/// The limit of people per shard for the next round. It doubles after a success, and halves after a
/// failure, because a smaller round may fit into the worker's timeout.
fn next_people(people: usize, has_succeeded: bool) -> usize {
    let people = if has_succeeded {
        people * 2
    } else {
        people / 2
    };
    people.clamp(PEOPLE_MIN, PEOPLE_PER_LANDING)
}

/// Commits one entry of a pending unmerge or, if there is none, one entry for each shard with due
/// merges, which moves at most `people` people. Returns whether anything was due.
async fn land_due(context: &Context, people: usize) -> Result<bool> {
    let catalog = context.catalog();
    let served = *context.served.watch().borrow();
    if let Some((person, unmerge)) = catalog.pending_unmerges.iter().next() {
        let is_due = served >= unmerge.decided.max(catalog.rows_moved);
        if is_due {
            give_back(context, &catalog, served, (*person, unmerge)).await?;
        }
        return Ok(is_due);
    }
    if served < catalog.rows_returned {
        return Ok(false);
    }
    let due = due(&catalog, served, people);
    let landings = due
        .into_iter()
        .map(|(shard, people)| land(context, &catalog, served, (shard, people)));
    let landings = stream::iter(landings).buffer_unordered(SHARDS_AT_ONCE);
    let outcomes: Vec<_> = landings.collect().await;
    let has_moved = !outcomes.is_empty();
    outcomes.into_iter().collect::<Result<()>>()?;
    Ok(has_moved)
}

/// Moves rows back to an unmerged person: as many as fit into one entry, in order of arrival.
async fn give_back(
    context: &Context,
    catalog: &Catalog,
    served: LogIndex,
    (person, unmerge): (OneId, &PendingUnmerge),
) -> Result<()> {
    let leavers = Leavers {
        origins: unmerge.origins.iter().collect(),
        ..Leavers::new(unmerge.holder.shard(), vec![unmerge.holder])
    };
    let collected = context.router.collect_rows(catalog, served, &leavers);
    let rows = collected.await?;
    let is_all = rows.people > 0;
    let back = UnmergedRows {
        person,
        holder: unmerge.holder,
        origins: leavers.origins,
        // Rows that arrive later stay with the person who holds them now, even if the two people
        // were merged again.
        below: match is_all {
            true => RowSeq::end_of(served).0,
            false => rows.below,
        },
        is_all,
    };
    let leaving = MergedRows {
        people: Vec::new(),
        portion: None,
        back: Some(back),
        read_at: served,
        tables: named(rows.tables)?,
    };
    let index = context.sequencer.land(leaving).await?;
    debug!(
        log_index = index.0,
        is_all, "moved back the rows of an unmerged person"
    );
    Ok(())
}

/// For each shard, at most `people_max` merged people whose rows can move, because none of their
/// rows can arrive after `served`.
fn due(catalog: &Catalog, served: LogIndex, people_max: usize) -> BTreeMap<ShardId, Vec<OneId>> {
    let mut due: BTreeMap<ShardId, Vec<OneId>> = BTreeMap::new();
    for person in catalog.pending_merges.keys() {
        let people = due.entry(person.shard()).or_default();
        let is_due = catalog.pending_since(*person) <= Some(served);
        if is_due && people.len() < people_max {
            people.push(*person);
        }
    }
    due.retain(|_, people| !people.is_empty());
    due
}

/// Commits one entry that moves the rows of as many merged people as fit, or some of the rows of
/// one person.
async fn land(
    context: &Context,
    catalog: &Catalog,
    served: LogIndex,
    (shard, people): (ShardId, Vec<OneId>),
) -> Result<()> {
    let leavers = Leavers {
        bytes_max: LANDING_BYTES,
        ..Leavers::new(shard, people)
    };
    let rows = context
        .router
        .collect_rows(catalog, served, &leavers)
        .await?;
    let (whole, rest) = leavers
        .people
        .split_at(rows.people.min(leavers.people.len()));
    let portion = rest.first().filter(|_| whole.is_empty());
    let leaving = MergedRows {
        people: whole.to_vec(),
        portion: portion.map(|person| (*person, rows.below)),
        back: None,
        read_at: served,
        tables: named(rows.tables)?,
    };
    let index = context.sequencer.land(leaving).await?;
    debug!(
        log_index = index.0,
        shard = shard.get(),
        people = whole.len(),
        "merges applied"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rest_grows_with_the_round_within_limits() {
        assert_eq!(
            rest(Duration::from_millis(100)),
            Duration::from_millis(3_900)
        );
        assert_eq!(rest(Duration::from_secs(60)), REST_MAX);
        assert_eq!(rest(Duration::ZERO), TICK);
    }

    #[test]
    fn merges_are_due_once_their_decision_is_served() {
        let shard = |number| ShardId::new(number).expect("a shard");
        let person = |number, ordinal| OneId::new(shard(number), ordinal);
        let mut catalog = Catalog::default();
        for (person, decided) in [
            (person(1, 4), 7),
            (person(1, 2), 5),
            (person(2, 0), 9),
            (person(3, 1), 6),
        ] {
            catalog.pending_merges.insert(person, LogIndex(decided));
        }
        let expected = BTreeMap::from([
            (shard(1), vec![person(1, 2), person(1, 4)]),
            (shard(3), vec![person(3, 1)]),
        ]);
        assert_eq!(due(&catalog, LogIndex(7), 2), expected);
        let first = &due(&catalog, LogIndex(7), 1)[&shard(1)];
        assert_eq!(first.len(), 1);
    }

    #[test]
    fn a_round_that_failed_is_followed_by_a_smaller_one() {
        let half = next_people(PEOPLE_PER_LANDING, false);
        assert_eq!(half, PEOPLE_PER_LANDING / 2);
        assert_eq!(next_people(half, true), PEOPLE_PER_LANDING);
        assert_eq!(next_people(PEOPLE_MIN, false), PEOPLE_MIN);
    }
}
