//! Regroups separated people: after an unmerge, and for all separations on request.

use std::time::{Duration, Instant};

use tagma_core::{ErrorKind, LogIndex, OneId};
use tagma_identity::reresolve::{Concerned, grew_while_merged};
use tracing::warn;

use super::{
    history_change::{are_at_rest, change_people, wait_for_more},
    history_scan::HistoryScan,
    lookup::IdentityService,
    merge_waiters::MergeWaiters,
};
use crate::{error::Result, service::Context};

/// The time after which a call starts on no further separation.
const CALL_TIME: Duration = Duration::from_secs(2);

/// Two separated people who needed a repair, by their OneIDs before it.
pub(crate) struct SeparatedPair {
    pub(crate) restored: OneId,
    pub(crate) other: OneId,
    /// Whether they have too many rows, and are unchanged.
    pub(crate) is_too_large: bool,
}

/// The result of one call.
pub(crate) struct SeparationRepairs {
    pub(crate) pairs: Vec<SeparatedPair>,
    /// `None` after the last separation.
    pub(crate) next_offset: Option<usize>,
    pub(crate) index: LogIndex,
}

impl IdentityService {
    /// Examines the separations from `offset` on for a while, and repairs them unless `dry_run`.
    ///
    /// # Errors
    /// Those of workers, the identity map and the sequencer.
    pub(crate) async fn repair_separations(
        &self,
        offset: usize,
        dry_run: bool,
    ) -> Result<SeparationRepairs> {
        let context = self.context();
        context.leads().await;
        let _waiting = MergeWaiters::shared(context).wait();
        context.directory.reached(context.catalog().applied).await?;
        let separations = Vec::from_iter(context.directory.snapshot().forest().separations());
        let started = Instant::now();
        let mut pairs = Vec::new();
        let mut next = offset;
        while let Some((loser, survivor)) = separations.get(next).copied() {
            pairs.extend(regroup(context, loser, survivor, dry_run).await?);
            next += 1;
            if started.elapsed() > CALL_TIME {
                break;
            }
        }
        Ok(SeparationRepairs {
            pairs,
            next_offset: (next < separations.len()).then_some(next),
            index: context.catalog().applied,
        })
    }
}

/// Regroups the people whom the unmerge of `loser` at `index` has separated. Returns whether they
/// needed it.
pub(super) async fn regroup_unmerged(
    context: &Context,
    loser: OneId,
    index: LogIndex,
) -> Result<bool> {
    context.directory.reached(index).await?;
    let map = context.directory.snapshot();
    let undone = map
        .forest()
        .edges_of(loser)
        .find(|edge| edge.cut == Some(index));
    let Some(survivor) = undone.map(|edge| edge.survivor) else {
        return Ok(false);
    };
    let pair = regroup(context, loser, survivor, false).await?;
    if pair.as_ref().is_some_and(|pair| pair.is_too_large) {
        warn!(
            log_index = index.0,
            "unmerged people have too many rows to be regrouped"
        );
    }
    Ok(pair.is_some())
}

/// `None` if nothing is misplaced.
#[tagma_macros::boxed]
async fn regroup(
    context: &Context,
    loser: OneId,
    survivor: OneId,
    dry_run: bool,
) -> Result<Option<SeparatedPair>> {
    let catalog = context.catalog();
    let has_digests = catalog
        .identifiers
        .values()
        .any(|one| one.hash_of.is_some());
    let map = context.directory.snapshot();
    if !has_digests && !grew_while_merged(map.forest(), loser, survivor) {
        return Ok(None);
    }
    while !are_at_rest(context, &[loser, survivor].into()) {
        wait_for_more(context).await;
    }
    let part = vec![Concerned {
        people: vec![loser.min(survivor), loser.max(survivor)],
        alone: false,
        separated: true,
    }];
    let scan = HistoryScan::new(context, &context.catalog()).await?;
    let is_too_large = match scan.look(&part).await {
        Ok((_, outcome)) if outcome.changed.is_empty() => return Ok(None),
        Ok(_) => !dry_run && change_people(context, None, part).await? > 0,
        Err(error) if error.kind() == ErrorKind::Exhausted => true,
        Err(error) => return Err(error),
    };
    Ok(Some(SeparatedPair {
        restored: map.forest().root(loser),
        other: map.forest().root(survivor),
        is_too_large,
    }))
}
