//! Lets decided merges and unmerges land: rows are collected from their shard's owner and go to
//! those whom they belong to by one entry.
//!
//! Unmerges come first, one entry after the other, and merges wait until what came back is served:
//! rows must have been read after the last ones moved, or some would be left behind, or go to their
//! person twice. Owns nothing that a
//! crash could lose: what is pending stands in the catalog, and a landing that was made twice is
//! taken once.

use std::{collections::BTreeMap, time::Duration};

use futures::{StreamExt, stream};
use tagma_core::{
    LogIndex, OneId, ShardId,
    catalog::{Catalog, PendingUnmerge},
    id::RowSeq,
    limits::{LANDING_BYTES, PEOPLE_PER_LANDING},
};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::{
    error::Result,
    query::{Leavers, named},
    sequencer::{MergedRows, UnmergedRows},
    service::{Context, MergeWaiters},
};

/// How often pending merges are looked at.
const TICK: Duration = Duration::from_millis(100);

/// Shards whose rows are collected at the same time: each takes [`LANDING_BYTES`] of memory.
const SHARDS_AT_ONCE: usize = 16;

/// Fewest people that a round tries to move of a shard.
const PEOPLE_MIN: usize = 64;

/// Pause before rows that could not be moved are read again.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);

/// Where nobody waits, moving rows takes one part of the time in so many: each round looks through
/// all stored rows of a shard, and the longer it is put off, the more people share it.
const SHARE: u32 = 40;

/// Longest rest between two rounds.
const REST_MAX: Duration = Duration::from_secs(30);

/// Runs until `stop`.
pub(crate) async fn land_merges(context: Context, stop: CancellationToken) {
    let mut pace = Pace::after(Instant::now(), Landed::Nothing, Duration::ZERO);
    let mut people = PEOPLE_PER_LANDING;
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            () = pace.next_round(&context) => {}
        }
        let begin = Instant::now();
        let is_leader = context.raft.leadership().borrow().is_leader;
        let landed = match is_leader {
            true => land_due(&context, people).await,
            false => Landed::Nothing,
        };
        people = next_people(people, landed);
        pace = Pace::after(Instant::now(), landed, begin.elapsed());
    }
}

/// When the next round is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Pace {
    /// Not before this.
    earliest: Instant,
    /// Then, even where nobody waits.
    latest: Instant,
}

impl Pace {
    /// What follows from a round that took so long.
    fn after(now: Instant, landed: Landed, took: Duration) -> Self {
        let (least, most) = match landed {
            Landed::Nothing => (TICK, TICK),
            Landed::Failed => (PAUSE_AFTER_FAILURE, PAUSE_AFTER_FAILURE),
            Landed::Some => (Duration::ZERO, rest(took)),
        };
        Self {
            earliest: now + least,
            latest: now + most,
        }
    }

    async fn next_round(self, context: &Context) {
        let moves = MergeWaiters::shared(context);
        sleep_until(self.earliest).await;
        tokio::select! {
            () = sleep_until(self.latest) => {}
            () = moves.are_awaited() => {}
        }
    }
}

/// How long nothing moves after a round where nobody waits.
fn rest(took: Duration) -> Duration {
    (took * (SHARE - 1)).clamp(TICK, REST_MAX)
}

/// How many people of a shard a round moves, after one that moved `people`: where so many take
/// longer than a worker may, fewer do not.
fn next_people(people: usize, landed: Landed) -> usize {
    match landed {
        Landed::Failed => people / 2,
        Landed::Nothing | Landed::Some => people * 2,
    }
    .clamp(PEOPLE_MIN, PEOPLE_PER_LANDING)
}

/// What a round came to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Landed {
    /// Nothing was due.
    Nothing,
    /// Every shard has moved rows; more may be due.
    Some,
    /// A shard could not.
    Failed,
}

/// One landing of every shard that has due merges, of at most `people` each.
async fn land_due(context: &Context, people: usize) -> Landed {
    let catalog = context.catalog();
    let served = *context.served.watch().borrow();
    if let Some((person, unmerge)) = catalog.pending_unmerges.iter().next() {
        return bring_back(context, &catalog, served, (*person, unmerge)).await;
    }
    if served < catalog.rows_returned {
        return Landed::Nothing;
    }
    let due = due(&catalog, served, people);
    let landings = due
        .into_iter()
        .map(|(shard, people)| land(context, &catalog, served, (shard, people)));
    let landings = stream::iter(landings).buffer_unordered(SHARDS_AT_ONCE);
    let outcomes: Vec<_> = landings.collect().await;
    for error in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
        warn!(%error, "failed to apply merges, will retry");
    }
    match outcomes.iter().any(Result::is_err) {
        true => Landed::Failed,
        false if outcomes.is_empty() => Landed::Nothing,
        false => Landed::Some,
    }
}

/// One entry of an unmerge, once everything that moved before is served.
async fn bring_back(
    context: &Context,
    catalog: &Catalog,
    served: LogIndex,
    (person, unmerge): (OneId, &PendingUnmerge),
) -> Landed {
    if served < unmerge.decided.max(catalog.rows_moved) {
        return Landed::Nothing;
    }
    match give_back(context, catalog, served, (person, unmerge)).await {
        Ok(()) => Landed::Some,
        Err(error) => {
            warn!(%error, "failed to apply an unmerge, will retry");
            Landed::Failed
        }
    }
}

/// As many rows as fit into an entry, in order of arrival.
async fn give_back(
    context: &Context,
    catalog: &Catalog,
    served: LogIndex,
    (person, unmerge): (OneId, &PendingUnmerge),
) -> Result<()> {
    let leavers = Leavers {
        shard: unmerge.holder.shard(),
        people: vec![unmerge.holder],
        origins: unmerge.origins.iter().collect(),
        tables: Vec::new(),
        bytes_max: 0,
        hidden_only: false,
        distinct_only: false,
        known_at: None,
    };
    let collected = context.router.collect_rows(catalog, served, &leavers);
    let rows = collected.await?;
    let is_all = rows.people > 0;
    let back = UnmergedRows {
        person,
        holder: unmerge.holder,
        origins: leavers.origins,
        // What arrives later is the holder's own, even where the two were merged again.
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

/// By shard at most `people_max` people whose rows can move: no row of theirs arrives after
/// `served`.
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

/// One entry: as many merges as fit, or a portion of one.
async fn land(
    context: &Context,
    catalog: &Catalog,
    served: LogIndex,
    (shard, people): (ShardId, Vec<OneId>),
) -> Result<()> {
    let leavers = Leavers {
        shard,
        people,
        origins: Vec::new(),
        tables: Vec::new(),
        bytes_max: LANDING_BYTES,
        hidden_only: false,
        distinct_only: false,
        known_at: None,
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
    fn rounds_rest_unless_somebody_waits() {
        let (now, second) = (Instant::now(), Duration::from_secs(1));
        let due = |landed, took| {
            let pace = Pace::after(now, landed, took);
            (pace.earliest - now, pace.latest - now)
        };
        let rest = (SHARE - 1) * second / 10;
        assert_eq!(due(Landed::Some, second / 10), (Duration::ZERO, rest));
        assert_eq!(due(Landed::Some, 60 * second), (Duration::ZERO, REST_MAX));
        assert_eq!(due(Landed::Some, Duration::ZERO), (Duration::ZERO, TICK));
        assert_eq!(due(Landed::Nothing, second), (TICK, TICK));
        assert_eq!(
            due(Landed::Failed, second),
            (PAUSE_AFTER_FAILURE, PAUSE_AFTER_FAILURE)
        );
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
        let half = next_people(PEOPLE_PER_LANDING, Landed::Failed);
        assert_eq!(half, PEOPLE_PER_LANDING / 2);
        assert_eq!(next_people(half, Landed::Some), PEOPLE_PER_LANDING);
        assert_eq!(next_people(PEOPLE_MIN, Landed::Failed), PEOPLE_MIN);
    }
}
