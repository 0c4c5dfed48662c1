//! Commits a shard's manifest, allowing for lost responses.
//!
//! After any failure, the next heartbeat response shows which manifest is current. The commit is
//! retried until that is known. It is a compare-and-set, so a retry is harmless, whereas giving up
//! would leave the shard with a base that may be wrong.

use std::sync::Arc;

use tagma_core::catalog::ManifestRef;
use tagma_core::{ErrorKind, LogIndex, ShardId};
use tokio::sync::watch;

use super::error::{Error, Result};
use super::maintenance::Maintenance;
use crate::agent::{BeatAnswer, CoordinatorError, ManifestCommit};

/// Which manifest is current, according to a heartbeat response.
#[derive(Debug, PartialEq, Eq)]
enum Standing {
    /// The new manifest was committed.
    New,
    /// The old manifest is still current, as far as that coordinator knows.
    Base,
    /// The shard has another epoch, owner or manifest.
    Lost,
}

/// Replaces the current manifest with `manifest`, and returns an index at which it is committed.
pub(super) async fn commit(upkeep: &mut Maintenance, manifest: ManifestRef) -> Result<LogIndex> {
    let (shard, epoch) = (upkeep.shard.id(), upkeep.epoch);
    let lost = || Error::Lost { shard, epoch };
    loop {
        let commit = ManifestCommit {
            cluster_id: upkeep.cluster_id.clone(),
            shard,
            epoch,
            base: upkeep.base.clone(),
            manifest: manifest.clone(),
        };
        let closed = upkeep.shard.closed().clone();
        let answer = tokio::select! {
            () = closed.cancelled() => return Err(lost()),
            answer = upkeep.home.commit_manifest(commit) => answer,
        };
        let source = match answer {
            Ok(index) => return Ok(index),
            Err(source) => source,
        };
        let heard = tokio::select! {
            () = closed.cancelled() => return Err(lost()),
            heard = next_answer(&mut upkeep.owned, upkeep.base_since) => heard,
        };
        let Some(answer) = heard else {
            return Err(lost());
        };
        match standing(upkeep, shard, &answer, &manifest.object.key) {
            Standing::New => return Ok(answer.applied),
            Standing::Lost => return Err(lost()),
            Standing::Base if passes(&source) => {}
            Standing::Base => return Err(Error::Commit { shard, source }),
        }
    }
}

/// The next heartbeat response whose catalog includes the commit of the base manifest. An older
/// response would show an earlier manifest.
async fn next_answer(
    answers: &mut watch::Receiver<Arc<BeatAnswer>>,
    base_since: LogIndex,
) -> Option<Arc<BeatAnswer>> {
    loop {
        answers.changed().await.ok()?;
        let answer = answers.borrow_and_update().clone();
        if answer.applied >= base_since {
            return Some(answer);
        }
    }
}

fn standing(upkeep: &Maintenance, shard: ShardId, answer: &BeatAnswer, new: &str) -> Standing {
    let Some(owned) = answer.owned.iter().find(|owned| owned.shard == shard) else {
        return Standing::Lost;
    };
    if owned.epoch != upkeep.epoch {
        return Standing::Lost;
    }
    match owned.manifest.as_deref() {
        Some(key) if key == new => Standing::New,
        key if key == upkeep.base.as_deref() => Standing::Base,
        _ => Standing::Lost,
    }
}

/// Whether the error is transient, so that the same commit may succeed later.
fn passes(error: &CoordinatorError) -> bool {
    use ErrorKind as K;
    matches!(
        error.kind,
        K::Conflict | K::NotLeader | K::Unavailable | K::Timeout | K::Exhausted
    )
}
