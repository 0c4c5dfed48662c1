//! Undoes a load: submits the retraction to the sequencer, and waits for identities to be repaired.
//!
//! This module also holds the repair's progress for waiting callers. The repair itself runs in
//! `tasks::undo`, whether or not a caller waits.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tagma_core::{
    ErrorKind,
    catalog::{ProducerId, RequestId, Undone},
};

use super::{
    coverage::deletions_of,
    loads::{IngestService, Load},
};
use crate::{
    error::{Error, Result},
    sequencer::PeopleChange,
    service::{
        Context,
        identity::{erase::UndoDamage, merge_waiters::MergeWaiters},
        read::{
            child_placement::children_placed_within,
            guest_grouping::{GuestGrouping, ungrouped_after},
        },
    },
};

/// Longest time for which one call waits.
const SETTLING_STEP: Duration = Duration::from_secs(2);

/// The number of people whose identity is still to be repaired, by load. Only the leader has it.
#[derive(Debug, Default)]
pub(crate) struct UndoProgress(Mutex<BTreeMap<ProducerId, u64>>);

impl UndoProgress {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Records how many people remain for `load`; 0 removes its entry.
    pub(crate) fn set(&self, load: ProducerId, people: u64) {
        let mut left = self.0.lock();
        match people {
            0 => left.remove(&load),
            _ => left.insert(load, people),
        };
    }

    /// The number of people who remain; `None` if the repair has not started or has finished.
    pub(crate) fn of(&self, load: ProducerId) -> Option<u64> {
        self.0.lock().get(&load).copied()
    }
}

/// An undone load, whose identity repair may still be in progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UndoneLoad {
    pub(crate) load: Load,
    /// Whether it had been undone before.
    pub(crate) was_undone: bool,
    pub(crate) undone: Undone,
    /// The number of people whose identity is still to be repaired.
    pub(crate) people_left: u64,
}

impl IngestService {
    /// Undoes a load unless it is already undone, and waits briefly for the identity repair.
    ///
    /// # Errors
    /// NotFound, Invalid or Conflict if it cannot be undone; those of the sequencer.
    pub(crate) async fn undo_load(&self, id: ProducerId) -> Result<UndoneLoad> {
        let context = self.context();
        context.leads().await;
        // Pending merges must be applied first. While a waiter is registered, they are not delayed.
        let _waiting = MergeWaiters::shared(context).wait();
        let started = tokio::time::Instant::now();
        let was_undone = self.undone(id).is_some();
        if !was_undone {
            context.catalog().undoable(id)?;
            for deletions in deletions_of(&context.catalog(), id) {
                Box::pin(self.undo_load(deletions)).await?;
            }
            let request = RequestId(format!("undo-{}", tagma_store::Nonce::random()));
            let retract = PeopleChange::Retract(id);
            let retracted = context.sequencer.change(retract, request).await;
            // Ignore the error if a concurrent request has undone the load first.
            if self.undone(id).is_none() {
                retracted?;
            }
        }
        let mut applied = context.raft.applied();
        let is_settled = || {
            self.undone(id)
                .is_none_or(|undone| undone.settled.is_some())
        };
        let settled = applied.wait_for(|_| is_settled());
        // A timeout is not an error: the response then reports the progress.
        let _ = tokio::time::timeout(SETTLING_STEP, settled).await;
        if !is_settled() {
            UndoDamage::check(context, started)?;
        }
        let vanished = || {
            Error::new(
                ErrorKind::Internal,
                "the undone load is missing from the catalog",
            )
        };
        let mut undone = self.undone(id).ok_or_else(vanished)?;
        let is_repaired = undone.settled.is_some();
        if let Some(settled) = undone.settled {
            let placed = children_placed_within(context, settled, SETTLING_STEP).await?;
            let catalog = context.catalog();
            let load = catalog.producers.get(&id).and_then(|one| one.load.as_ref());
            let table = load.map(|load| &load.table);
            let tables =
                Vec::from_iter(table.filter(|one| GuestGrouping::is_outdated(&catalog, one)));
            let ungrouped = ungrouped_after(context, &tables, SETTLING_STEP).await;
            undone.settled = placed.filter(|_| ungrouped.is_none()).map(|_| settled);
        }
        context.in_touch()?;
        let catalog = context.catalog();
        let producer = catalog.producers.get(&id);
        let load = producer.and_then(|producer| Load::of(producer, producer.load_state(id)));
        Ok(UndoneLoad {
            load: load.ok_or_else(vanished)?,
            was_undone,
            people_left: match undone.settled {
                Some(_) => 0,
                // Only child rows are still moving.
                None if is_repaired => 1,
                // Until the repair has started, count all people as remaining.
                None => UndoProgress::shared(context)
                    .of(id)
                    .unwrap_or(context.catalog().people.created),
            },
            undone,
        })
    }

    fn undone(&self, id: ProducerId) -> Option<Undone> {
        let catalog = self.context().catalog();
        catalog.producers.get(&id)?.load.as_ref()?.undone
    }
}
