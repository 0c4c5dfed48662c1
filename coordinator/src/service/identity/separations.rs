//! Regroups separated people, which moves misplaced identifiers and rows to the right person. It
//! runs after an unmerge, and for all separations on request.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{Command, Expected, RecordChange},
    time::MICROS_PER_DAY,
};
use tagma_identity::reresolve::{Concerned, grew_while_merged};
use tokio::sync::Mutex;
use tracing::warn;

use super::{
    history_change::{are_at_rest, change_people, wait_for_more},
    history_scan::HistoryScan,
    lookup::IdentityService,
    merge_waiters::MergeWaiters,
};
use crate::{clock::now_micros, error::Result, proposal::propose_accepted, service::Context};

/// The time after which a call of `repair_separations` examines no further separation.
const CALL_TIME: Duration = Duration::from_secs(2);

/// How far back the leader looks for interrupted unmerges to complete, in microseconds.
const RECENT_MICROS: i64 = 7 * MICROS_PER_DAY;

/// The record `unmerge/INDEX` marks a recent unmerge as complete, and says whether it needed
/// regrouping. A second regrouping could move what was merged with either person since.
const COMPLETED_PREFIX: &str = "unmerge/";

/// Keeps a request and the leader's job from completing the same unmerge.
#[derive(Default)]
struct RegroupLock(Mutex<()>);

/// Two separated people who needed a repair, by their OneIDs before it.
pub(crate) struct SeparatedPair {
    pub(crate) restored: OneId,
    pub(crate) other: OneId,
    /// Whether they have too many rows, and are unchanged.
    pub(crate) is_too_large: bool,
}

/// The result of one call of [`IdentityService::repair_separations`].
pub(crate) struct SeparationRepairs {
    pub(crate) pairs: Vec<SeparatedPair>,
    /// The `offset` for the next call; `None` after the last separation.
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

/// Completes the recent unmerges whose request was cancelled, or whose leader failed.
#[tagma_macros::boxed]
pub(crate) async fn complete_unmerges(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    // An identity map that lags would make the latest records look expired.
    context.directory.reached(catalog.applied).await?;
    let completed = catalog.records_under(COMPLETED_PREFIX);
    let mut expired = BTreeSet::from_iter(completed.map(|(index, _)| index.to_owned()));
    let mut outcome = Ok(());
    for (loser, index) in recent_unmerges(context) {
        if expired.remove(&index.0.to_string()) {
            continue;
        }
        let regrouped = regroup_unmerged(context, loser, index).await;
        outcome = outcome.and(regrouped.map(drop));
    }
    if !expired.is_empty() {
        let keys = expired
            .iter()
            .map(|index| format!("{COMPLETED_PREFIX}{index}"));
        let changes = Vec::from_iter(keys.map(|key| RecordChange::delete(key, Expected::Any)));
        propose_accepted(&context.raft, Command::ChangeRecords(changes), None).await?;
    }
    outcome
}

fn recent_unmerges(context: &Context) -> Vec<(OneId, LogIndex)> {
    let catalog = context.catalog();
    let map = context.directory.snapshot();
    let since = now_micros() - RECENT_MICROS;
    let recent = map.forest().separations().filter_map(|(loser, survivor)| {
        let edge = map
            .forest()
            .edges_of(loser)
            .rfind(|edge| edge.survivor == survivor)?;
        let index = edge.cut.filter(|index| *index <= catalog.applied)?;
        let exist = !map.is_erased(loser) && !map.is_erased(survivor);
        (exist && catalog.arrival_time(index)?.0 >= since).then_some((loser, index))
    });
    recent.collect()
}

/// Regroups the people whom the unmerge of `loser` at `index` has separated. Returns whether they
/// needed it.
pub(super) async fn regroup_unmerged(
    context: &Context,
    loser: OneId,
    index: LogIndex,
) -> Result<bool> {
    let lock: Arc<RegroupLock> = context.state();
    let _guard = lock.0.lock().await;
    let key = format!("{COMPLETED_PREFIX}{}", index.0);
    if let Some(record) = context.catalog().records.get(&key) {
        return Ok(&*record.body == "true");
    }
    let _waiting = MergeWaiters::shared(context).wait();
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
    let put = RecordChange::put(key, Expected::Any, pair.is_some().to_string());
    propose_accepted(&context.raft, Command::ChangeRecords(vec![put]), None).await?;
    Ok(pair.is_some())
}

/// Regroups two separated people. Returns `None` if no identifier or row is misplaced.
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
