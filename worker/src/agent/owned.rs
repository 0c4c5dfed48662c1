//! The shards that are open here, and those that are being opened.
//!
//! Reconciles them with the assignments from the coordinators. An open shard stays open when its
//! epoch increases by one, because a change of owner does not change its rows. If the worker has
//! missed an epoch, it cannot rely on its state, so the shard is closed and reopened.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use parking_lot::Mutex;
use tagma_core::{LogIndex, ShardEpoch, ShardId};
use tokio_util::sync::CancellationToken;

use super::coordinator_client::{BeatAnswer, OwnedShard, ShardProgress};
use crate::shard::{Shard, Status};

/// A shard that this worker holds.
#[derive(Debug, Clone)]
pub enum Slot {
    /// Its manifest is being loaded.
    Opening {
        /// Its epoch.
        epoch: ShardEpoch,
        /// Cancelled when the shard is no longer assigned to this worker.
        closed: CancellationToken,
    },
    /// The shard is open and serves requests.
    Open(Arc<Shard>),
}

impl Slot {
    fn epoch(&self) -> ShardEpoch {
        match self {
            Self::Opening { epoch, .. } => *epoch,
            Self::Open(shard) => shard.epoch(),
        }
    }

    /// Whether the slot is still valid for the epoch of this assignment.
    fn is(&self, given: &OwnedShard) -> bool {
        match self {
            Self::Opening { epoch, .. } => *epoch == given.epoch,
            Self::Open(shard) => {
                let known = shard.epoch();
                known == given.epoch || known.0 + 1 == given.epoch.0
            }
        }
    }

    fn close(&self) {
        match self {
            Self::Opening { closed, .. } => closed.cancel(),
            Self::Open(shard) => shard.closed().cancel(),
        }
    }
}

/// The shards that this worker holds, as owner or replica.
#[derive(Debug, Default)]
pub struct Owned {
    slots: Mutex<BTreeMap<ShardId, Slot>>,
    is_leaving: AtomicBool,
    /// The number of other workers that can take over shards from this one.
    takers: AtomicU32,
}

impl Owned {
    /// The shard's slot, if it is this worker's.
    pub fn slot(&self, shard: ShardId) -> Option<Slot> {
        self.slots.lock().get(&shard).cloned()
    }

    /// The progress of the open shards, in shard order. A stalled shard reports its last applied
    /// index, beyond which nothing can be read.
    pub fn progress(&self) -> Vec<ShardProgress> {
        let slots = self.slots.lock();
        let open = slots.values().filter_map(|slot| match slot {
            Slot::Open(shard) => Some(shard),
            Slot::Opening { .. } => None,
        });
        open.map(|shard| {
            let state = shard.state();
            ShardProgress {
                shard: shard.id(),
                epoch: shard.epoch(),
                applied: state.applied,
                hot_bytes: state.hot_bytes() as u64,
                hot_bytes_limit: shard.unflushed_limit().backpressure_bytes(),
                stopped: shard.status().reason(),
            }
        })
        .collect()
    }

    /// Closes the shards that `answer` no longer assigns under a compatible epoch. Returns the
    /// shards to open, each with a token that is cancelled if its assignment ends.
    pub fn follow(&self, answer: &BeatAnswer) -> Vec<(OwnedShard, CancellationToken)> {
        self.takers.store(answer.takers, Ordering::Relaxed);
        let mut slots = self.slots.lock();
        let given = answer.held().map(|(_, held)| (held.shard, held));
        let given: BTreeMap<ShardId, &OwnedShard> = given.collect();
        slots.retain(|shard, slot| match (given.get(shard), &*slot) {
            (Some(held), Slot::Open(open)) if slot.is(held) => {
                open.set_epoch(held.epoch);
                true
            }
            (Some(held), _) if slot.is(held) => true,
            _ => {
                slot.close();
                false
            }
        });
        let mut new = Vec::new();
        for (shard, owned) in given {
            slots.entry(shard).or_insert_with(|| {
                let closed = CancellationToken::new();
                new.push((owned.clone(), closed.clone()));
                Slot::Opening {
                    epoch: owned.epoch,
                    closed,
                }
            });
        }
        new
    }

    /// Puts an opened shard in its slot; `false` if its assignment has changed in the meantime.
    pub fn opened(&self, shard: &Arc<Shard>) -> bool {
        let mut slots = self.slots.lock();
        match slots.get_mut(&shard.id()) {
            Some(slot @ Slot::Opening { .. }) if slot.epoch() == shard.epoch() => {
                *slot = Slot::Open(Arc::clone(shard));
                true
            }
            _ => false,
        }
    }

    /// Closes an open shard. The next heartbeat response that assigns it causes it to be reopened.
    pub fn close(&self, shard: &Arc<Shard>) {
        shard.closed().cancel();
        let mut slots = self.slots.lock();
        let slot = slots.get(&shard.id());
        if matches!(slot, Some(Slot::Open(open)) if Arc::ptr_eq(open, shard)) {
            slots.remove(&shard.id());
        }
    }

    /// Makes all further heartbeats report that this worker is shutting down.
    pub fn leave(&self) {
        self.is_leaving.store(true, Ordering::Relaxed);
    }

    /// Whether this worker is about to stop.
    pub fn is_leaving(&self) -> bool {
        self.is_leaving.load(Ordering::Relaxed)
    }

    /// The number of shards to hand over before shutdown; 0 if no other worker can take them.
    pub fn to_hand_over(&self) -> usize {
        match self.takers.load(Ordering::Relaxed) {
            0 => 0,
            _ => self.slots.lock().len(),
        }
    }

    /// Closes all shards, including those that are being opened.
    pub fn close_all(&self) {
        for slot in std::mem::take(&mut *self.slots.lock()).values() {
            slot.close();
        }
    }

    /// Sets the oldest index that must stay readable on all open shards.
    pub fn raise_floors(&self, oldest: LogIndex) {
        for shard in self.open() {
            shard.raise_floor(oldest);
        }
    }

    /// The open shards.
    pub fn open(&self) -> Vec<Arc<Shard>> {
        let slots = self.slots.lock();
        let open = slots.values().filter_map(|slot| match slot {
            Slot::Open(shard) => Some(Arc::clone(shard)),
            Slot::Opening { .. } => None,
        });
        open.collect()
    }

    /// The number of open shards, and how many of them are stalled.
    pub fn counts(&self) -> (usize, usize) {
        let slots = self.slots.lock();
        let mut counts = (0, 0);
        for slot in slots.values() {
            if let Slot::Open(shard) = slot {
                counts.0 += 1;
                counts.1 += usize::from(matches!(shard.status(), Status::Stopped(_)));
            }
        }
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::ShardState;

    fn answer(owned: &[(u16, u64)]) -> BeatAnswer {
        let owned = owned.iter().map(|(shard, epoch)| OwnedShard {
            shard: ShardId::new(*shard).expect("a shard"),
            epoch: ShardEpoch(*epoch),
            manifest: None,
            flushed: LogIndex::ZERO,
        });
        BeatAnswer {
            owned: owned.collect(),
            ..BeatAnswer::default()
        }
    }

    fn shard(number: u16, epoch: u64) -> Arc<Shard> {
        let number = ShardId::new(number).expect("a shard");
        Arc::new(Shard::new(number, ShardEpoch(epoch), ShardState::default()))
    }

    #[test]
    fn an_open_shard_goes_on_through_one_epoch_and_not_through_two() {
        let owned = Owned::default();
        assert_eq!(owned.follow(&answer(&[(1, 1), (2, 1)])).len(), 2);
        assert!(owned.follow(&answer(&[(1, 1), (2, 1)])).is_empty());
        let (one, two) = (shard(1, 1), shard(2, 1));
        assert!(owned.opened(&one) && owned.opened(&two));
        assert!(!owned.opened(&one), "it is open already");

        assert!(owned.follow(&answer(&[(1, 2)])).is_empty());
        assert_eq!(one.epoch(), ShardEpoch(2));
        assert!(!one.closed().is_cancelled() && two.closed().is_cancelled());
        assert!(owned.slot(two.id()).is_none());

        let new = owned.follow(&answer(&[(1, 4)]));
        assert_eq!(new.len(), 1);
        assert_eq!(new[0].0.epoch, ShardEpoch(4));
        assert!(one.closed().is_cancelled());
        assert!(!owned.opened(&shard(1, 2)), "the old epoch is not put back");
        let again = shard(1, 4);
        assert!(owned.opened(&again));
        assert_eq!(owned.progress().len(), 1);

        owned.close(&one);
        assert!(owned.slot(one.id()).is_some(), "another one is left alone");
        owned.close(&again);
        assert_eq!(owned.follow(&answer(&[(1, 4)])).len(), 1);
        assert!(owned.follow(&answer(&[])).is_empty());
    }

    #[test]
    fn a_replica_stays_open_when_it_becomes_the_owner() {
        let owned = Owned::default();
        let mut given = answer(&[(1, 1)]);
        given.replicas = std::mem::take(&mut given.owned);
        given.takers = 2;
        assert_eq!(owned.follow(&given).len(), 1);
        let one = shard(1, 1);
        assert!(owned.opened(&one));
        assert_eq!(owned.to_hand_over(), 1);
        assert!(owned.follow(&answer(&[(1, 2)])).is_empty());
        assert!(!one.closed().is_cancelled());
        assert_eq!(owned.to_hand_over(), 0, "nobody else takes it any more");
    }

    #[test]
    fn a_shard_is_opened_to_the_end_whatever_its_owner_writes_meanwhile() {
        let owned = Owned::default();
        let mut given = answer(&[(1, 1)]);
        let first = owned.follow(&given);
        given.owned[0].manifest = Some("newer".to_owned());
        given.owned[0].flushed = LogIndex(7);
        assert!(owned.follow(&given).is_empty());
        assert!(!first[0].1.is_cancelled());
        assert_eq!(owned.follow(&answer(&[(1, 2)])).len(), 1);
        assert!(first[0].1.is_cancelled(), "it is given under another epoch");
    }
}
