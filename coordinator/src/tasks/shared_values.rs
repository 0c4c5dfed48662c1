//! Splits the people whom a shared identifier value linked before it was quarantined.
//!
//! A split is a re-resolution of the value's person, and unbinds the value. The identity map thus
//! records what is left to do: a new leader examines all shared values, and skips the unbound ones.

use std::collections::BTreeSet;

use tagma_core::LogIndex;
use tagma_identity::reresolve::Concerned;
use tracing::{info, warn};

use super::{reresolve::others_have_landed, runner::Job};
use crate::{
    error::{Error, Result},
    service::{Context, MergeWaiters, SplitProgress, change_people},
};

/// The maximum number of people whose rows are read for one log entry.
const PEOPLE_PER_ENTRY: usize = 512;

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job) {
    loop {
        let examined = *SplitProgress::shared(&job.context).0.borrow();
        let work = Box::pin(split_pending(&job.context));
        job.pass_when(&|now| now.applied > examined, work).await;
    }
}

/// Splits the people of the values that were quarantined since [`SplitProgress`], and advances it.
async fn split_pending(context: &Context) -> Result<()> {
    let (after, through) = (
        *SplitProgress::shared(context).0.borrow(),
        context.catalog().applied,
    );
    context.directory.reached(through).await?;
    if !owners(context, after, through)?.is_empty() {
        let _waiting = MergeWaiters::shared(context).wait();
        others_have_landed(context, through).await;
        // An undo may have moved the values meanwhile.
        context.directory.reached(context.catalog().applied).await?;
        let groups = owners(context, after, through)?;
        let mut kept = 0;
        for part in groups.chunks(PEOPLE_PER_ENTRY) {
            kept += change_people(context, None, part.to_vec()).await?;
        }
        let people = groups.len() as u64 - kept;
        info!(people, "split people linked by quarantined identifiers");
        if kept > 0 {
            warn!(
                people = kept,
                "people linked by quarantined identifiers have too many rows to be split"
            );
        }
    }
    SplitProgress::shared(context).0.send_replace(through);
    Ok(())
}

/// The people who still have an identifier value that was quarantined after `after`, up to
/// `through`.
fn owners(context: &Context, after: LogIndex, through: LogIndex) -> Result<Vec<Concerned>> {
    let map = context.directory.snapshot();
    let shared = map.committed_sharing().shared_after(after);
    let mut people = BTreeSet::new();
    for (_, value) in shared.take_while(|(index, _)| *index <= through) {
        let owner = map.lookup(value.identifier);
        let owner = owner.map_err(|error| Error::wrap(error.kind(), &error))?;
        people.extend(owner.map(|owner| map.forest().root(owner.oneid)));
    }
    let groups = people.into_iter().map(|person| Concerned {
        people: vec![person],
        alone: false,
        separated: false,
    });
    Ok(groups.collect())
}
