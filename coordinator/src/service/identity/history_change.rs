//! Commits the re-resolution of the people whom a [`HistoryScan`] has found, behind a write
//! barrier.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use tagma_core::{ErrorKind, LogIndex, OneId, catalog::Catalog};
use tagma_identity::Forest;
use tagma_store::crash_point;

use super::history_scan::{Groups, HistoryScan, halve};
use crate::{
    error::Result,
    sequencer::{IdentityRepair, PeopleHistory},
    service::Context,
};

/// The longest wait for rows that are being moved.
const PAUSE: Duration = Duration::from_secs(1);

/// Maximum time for reading the rows of several groups of people together: half of the write
/// barrier's timeout.
const READING_MAX: Duration = Duration::from_secs(5);

/// Re-resolves the people of `part`, and returns how many stay unchanged because they have too many
/// rows. `begun`: the re-resolution whose progress the entries count, if any.
#[tagma_macros::boxed]
pub(crate) async fn change_people(
    context: &Context,
    begun: Option<LogIndex>,
    part: Groups,
) -> Result<u64> {
    let mut kept = 0;
    let mut left = vec![part];
    while let Some(part) = left.pop() {
        // The barrier blocks writes, so read the rows once before it. A slow or failing read then
        // does not block writes, and the second read finds the rows cached.
        let begin = Instant::now();
        let reading = HistoryScan::new(context, &context.catalog()).await?;
        let (part, seen) = match remember(&reading, part.clone()).await {
            Err(error) if error.kind() == ErrorKind::Exhausted => {
                kept += halve(part, &mut left);
                continue;
            }
            seen => seen?,
        };
        let Some(seen) = seen else {
            continue;
        };
        if begin.elapsed() > READING_MAX {
            kept += halve(part, &mut left);
            continue;
        }
        if !are_at_rest(context, &seen.people) {
            wait_for_more(context).await;
            left.push(part);
            continue;
        }
        let still = match context.sequencer.still().await {
            // The queue is full of writes: retry this part instead of failing.
            Err(error) if error.kind() == ErrorKind::Exhausted => {
                wait_for_more(context).await;
                left.push(part);
                continue;
            }
            still => still?,
        };
        let reading = HistoryScan::at(context, &context.catalog(), still.index).await?;
        // Since the first read, a merge may have begun or rows may have arrived.
        if !are_at_rest(context, &seen.people) {
            left.push(part);
            continue;
        }
        let (_, remembered) = remember(&reading, part).await?;
        let Some(remembered) = remembered else {
            continue;
        };
        crash_point("reresolve.before_change");
        still
            .settle(IdentityRepair::Anew(PeopleHistory {
                begun,
                ..remembered
            }))
            .await?;
        crash_point("reresolve.after_change");
    }
    Ok(kept)
}

/// The groups of `part` in which a person changes, and the input for the entry that changes them.
/// The input is `None` if no person changes.
///
/// # Errors
/// Exhausted where they have too many rows for one entry.
async fn remember(
    reading: &HistoryScan<'_>,
    mut part: Groups,
) -> Result<(Groups, Option<PeopleHistory>)> {
    let (remembered, outcome) = reading.look(&part).await?;
    if outcome.changed.is_empty() {
        return Ok((part, None));
    }
    let map = reading.context.directory.snapshot();
    let changes = |person: &OneId| outcome.changed.contains(&map.forest().root(*person));
    let before = part.len();
    part.retain(|group| group.people.iter().any(changes));
    // Unchanged groups need not be read again.
    let mut remembered = match part.len() == before {
        true => remembered,
        false => reading.look(&part).await?.0,
    };
    remembered.whole = reading.rows(&outcome.rewritten, false).await?;
    remembered.written = outcome.rewritten;
    Ok((part, Some(remembered)))
}

pub(super) fn are_at_rest(context: &Context, people: &BTreeSet<OneId>) -> bool {
    let catalog = context.catalog();
    let map = context.directory.snapshot();
    nothing_moves(&catalog, map.forest(), people)
}

/// Whether no unmerge or undo is pending, nor any merge into the people's current roots.
fn nothing_moves(catalog: &Catalog, forest: &Forest, people: &BTreeSet<OneId>) -> bool {
    let people: BTreeSet<OneId> = people.iter().map(|one| forest.root(*one)).collect();
    let is_theirs = |loser: &OneId| people.contains(&forest.root(*loser));
    catalog.pending_unmerges.is_empty()
        && catalog.pending_undos.is_empty()
        && !catalog.pending_merges.keys().any(is_theirs)
}

/// Waits for the next applied entry, which may complete a pending move, for at most [`PAUSE`].
pub(crate) async fn wait_for_more(context: &Context) {
    let mut applied = context.raft.applied();
    applied.borrow_and_update();
    let _landed = tokio::time::timeout(PAUSE, applied.changed()).await;
}

#[cfg(test)]
mod tests {
    use tagma_core::{ShardId, catalog::ProducerId};
    use tagma_identity::{Evidence, ForestChange};

    use super::*;

    #[test]
    fn people_wait_for_a_merge_that_came_after_they_were_looked_at() {
        let shard = ShardId::new(1).expect("a shard");
        let [older, looked_at, other] = [0, 1, 2].map(|ordinal| OneId::new(shard, ordinal));
        let people = BTreeSet::from([looked_at]);
        let mut catalog = Catalog::default();
        let mut forest = Forest::default();
        assert!(nothing_moves(&catalog, &forest, &people));
        // The person is merged into one who is not in the set.
        let merge = ForestChange::Decided {
            loser: looked_at,
            survivor: older,
            evidence: Evidence::default(),
        };
        forest.apply(merge, LogIndex(7)).expect("two people");
        catalog.pending_merges.insert(looked_at, LogIndex(7));
        assert!(!nothing_moves(&catalog, &forest, &people));
        assert!(nothing_moves(&catalog, &forest, &BTreeSet::from([other])));
        catalog.pending_undos.insert(ProducerId(1), LogIndex(8));
        assert!(!nothing_moves(&catalog, &forest, &BTreeSet::from([other])));
    }
}
