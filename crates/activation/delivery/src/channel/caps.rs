//! Frequency caps: an index of a channel's recent messages by person.
//!
//! The ledgers are the authority. The index is built from them when a cap is first checked, and
//! they update it. A person's messages are those of all their OneIDs, so caps survive merges.
//! The messages of people whom an undo has removed count for whoever has their address.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{LogIndex, OneId, time::MICROS_PER_SECOND};

use super::{Identity, OpenChannel};
use crate::{Engine, READ_PEOPLE_MAX, Result, ledger::Entry, spec::Cap, storage::AddressHash};

pub(super) const PRUNE_INTERVAL: i64 = 3_600 * MICROS_PER_SECOND;

/// The messages that have arrived or still may.
#[derive(Default)]
pub(crate) struct RecentMessages {
    /// Person and time. No two batches have the same time.
    messages: BTreeMap<(OneId, i64), AddressHash>,
    /// Address and time of the messages whose person is gone.
    orphans: BTreeSet<(AddressHash, i64)>,
    /// The undo after which `orphans` was filled.
    undo: Option<LogIndex>,
    /// Whether ledgers report their messages.
    is_tracking: bool,
    /// How far back the index is complete, in microseconds.
    horizon: i64,
    pruned_at: i64,
}

impl RecentMessages {
    /// An empty index to which ledgers report their messages.
    pub(super) fn tracking() -> Self {
        Self {
            is_tracking: true,
            ..Self::default()
        }
    }

    /// Drops the messages up to `time`.
    pub(super) fn prune(&mut self, time: i64) {
        self.messages.retain(|message, _| message.1 > time);
        self.orphans.retain(|message| message.1 > time);
    }

    pub(crate) fn insert(&mut self, entry: &Entry) {
        if self.is_tracking {
            self.messages
                .insert((entry.oneid, entry.time), entry.address);
        }
    }

    pub(crate) fn remove(&mut self, oneid: OneId, time: i64) {
        if let Some(address) = self.messages.remove(&(oneid, time)) {
            self.orphans.remove(&(address, time));
        }
    }

    /// The people whom `undo` may have removed, unless that has been looked up.
    fn unchecked(&self, undo: LogIndex) -> impl Iterator<Item = OneId> {
        let messages = (self.undo != Some(undo)).then_some(&self.messages);
        messages
            .into_iter()
            .flat_map(BTreeMap::keys)
            .map(|message| message.0)
    }

    fn add_orphans(&mut self, undo: LogIndex, gone: &[OneId]) {
        for &oneid in gone {
            let own = self.messages.range((oneid, i64::MIN)..=(oneid, i64::MAX));
            self.orphans
                .extend(own.map(|(message, &address)| (address, message.1)));
        }
        self.undo = Some(undo);
    }

    /// Whether another message to the person would exceed one of `caps`.
    pub(crate) fn is_capped(&self, caps: &[Cap], person: &Identity, now: i64) -> bool {
        caps.iter().any(|cap| {
            let since = now - cap.per.micros() + 1;
            let count = |oneid| {
                self.messages
                    .range((oneid, since)..=(oneid, i64::MAX))
                    .count()
            };
            let orphans = self
                .orphans
                .range((person.address, since)..=(person.address, i64::MAX));
            person.oneids().map(count).sum::<usize>() + orphans.count() >= cap.messages as usize
        })
    }
}

impl Engine {
    /// Finds the counted messages of people who are gone, once after each undo. `is_shared`: the
    /// caller has locked the caps across channels.
    pub(crate) async fn find_orphans(&self, channel: &OpenChannel, is_shared: bool) -> Result<()> {
        let Some(undo) = self.host.last_undo() else {
            return Ok(());
        };
        let mut people = Vec::from_iter(channel.state.recent.lock().unchecked(undo));
        if is_shared {
            self.shared_caps
                .each_index(|index| people.extend(index.unchecked(undo)));
        }
        people.dedup();
        let mut gone = Vec::new();
        for people in people.chunks(READ_PEOPLE_MAX) {
            let found = people.iter().zip(self.host.survivors(people).await?);
            gone.extend(found.filter(|one| one.1.is_none()).map(|one| *one.0));
        }
        channel.state.recent.lock().add_orphans(undo, &gone);
        if is_shared {
            self.shared_caps
                .each_index(|index| index.add_orphans(undo, &gone));
        }
        Ok(())
    }

    /// Makes the index cover the channel's caps. The caller holds `reserving`, and no ledger.
    pub(crate) async fn load_caps(&self, channel: &OpenChannel) -> Result<()> {
        let now = self.host.now();
        let horizon = channel
            .document
            .caps
            .iter()
            .map(|cap| cap.per.micros())
            .max();
        let (horizon, recent) = (horizon.unwrap_or(0), &channel.state.recent);
        {
            let mut recent = recent.lock();
            recent.is_tracking = horizon > 0;
            if horizon < recent.horizon || now - recent.pruned_at > PRUNE_INTERVAL {
                recent.prune(now - horizon);
                (recent.horizon, recent.pruned_at) = (horizon.min(recent.horizon), now);
            }
            if horizon == recent.horizon {
                return Ok(());
            }
        }
        for delivery in self.deliveries_on(channel.name())? {
            let is_recent = delivery.progress.last_sent_at > now - horizon || delivery.has_work();
            if delivery.header.is_sync || !is_recent {
                continue;
            }
            let ledger = self.lock_ledger(&delivery.id).await?;
            let entries = ledger.entries().iter();
            let counted = entries.filter(|entry| entry.may_arrive() && entry.time > now - horizon);
            recent
                .lock()
                .messages
                .extend(counted.map(|entry| ((entry.oneid, entry.time), entry.address)));
            ledger.release_if_idle();
        }
        recent.lock().horizon = horizon;
        recent.lock().undo = None;
        Ok(())
    }
}
