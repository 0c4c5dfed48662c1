//! The purge: rewrites every record that has data of erased people, and deletes the old objects.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{ObjectRef, PurgeProgress},
    message,
};

use super::ErasedPeople;
use crate::{
    Engine, Error, Result,
    campaign::{
        journal::unchanged,
        state::{CONVERSIONS_PREFIX, TASKS_PREFIX, run_key},
    },
    channel::REPLIES_KEY,
    codec,
    consent::RECORD_KEY,
    delivery::progress_key,
    storage::outbox,
    sync::{SetName, SetSlot},
};

const UNREACHABLE_KEY: &str = "privacy/unreachable-sets";

/// An outside set from which erased people could not be removed before the deadline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnreachableSet {
    /// Name of the channel.
    pub channel: String,
    /// Name of the set.
    pub set: String,
    /// Why they could not be removed.
    pub problem: Message,
    /// The last erasure whose people it can hold.
    erasure: LogIndex,
}

/// The progress of one purge in this term. A new leader starts over, and rewrites nothing twice.
#[derive(Default)]
pub(crate) struct PurgeState {
    through: LogIndex,
    /// The keys of the records that are done.
    purged: BTreeSet<String>,
    /// The sets whose members have been searched, and the last erasure after the last search.
    searched: BTreeSet<String>,
    erasure: LogIndex,
    /// Keeps a set in memory until the commit of its compaction is confirmed.
    compacting: BTreeMap<SetName, Arc<SetSlot>>,
    /// The outbox records that existed when everything else was done.
    outbox: Option<Vec<String>>,
    /// Rewritten, and not reported yet.
    bytes: u64,
}

/// One call of [`Engine::purge`].
struct Purge<'a> {
    engine: &'a Engine,
    erased: &'a dyn ErasedPeople,
    state: &'a mut PurgeState,
}

impl Engine {
    /// Removes what is stored about the people who were erased up to `through`. Call it until it is
    /// done. With `is_overdue`, the addresses of members who cannot be removed from an outside set
    /// are deleted too, and [`Self::unreachable_sets`] lists the set.
    ///
    /// # Errors
    /// `Unavailable` while an outside set cannot be changed, unless `is_overdue`.
    #[tagma_macros::boxed]
    pub async fn purge(&self, through: LogIndex, is_overdue: bool) -> Result<PurgeProgress> {
        let state = &mut *self.purge_state.lock().await;
        if state.through != through {
            *state = PurgeState {
                through,
                ..PurgeState::default()
            };
        }
        let erased = &*self.host.erased().await?;
        let mut purge = Purge {
            engine: self,
            erased,
            state,
        };
        // Campaigns feed ledgers, and callbacks copy OneIDs from ledgers to consent.
        purge.campaigns().await?;
        let mut done = purge.ledgers().await?;
        if done {
            self.save_clicks().await?;
            purge.consent().await?;
            let replies = self.erase_replies(erased);
            purge.record(REPLIES_KEY.to_owned(), replies).await?;
            purge.sets(is_overdue).await?;
            done = purge.is_outbox_drained() && self.delete_leftovers(through).await?;
        }
        Ok(PurgeProgress {
            done,
            bytes_rewritten: std::mem::take(&mut state.bytes),
        })
    }

    /// The outside sets that can still hold people of the erasure at `index`, once it is purged.
    pub fn unreachable_sets(&self, index: LogIndex) -> Result<Vec<UnreachableSet>> {
        let record = self.host.record(UNREACHABLE_KEY);
        let sets = record.as_ref().map(codec::from_record).transpose()?;
        let mut sets: Vec<UnreachableSet> = sets.unwrap_or_default();
        sets.retain(|set| set.erasure >= index);
        Ok(sets)
    }

    /// Deletes the objects that no record names, such as those of failed commits. Garbage
    /// collection would keep them until the term ends.
    async fn delete_leftovers(&self, through: LogIndex) -> Result<bool> {
        let objects = self.host.stored_objects().await?;
        // Each sequence of storing and committing holds one of these locks, and a writer that
        // repeats an unconfirmed commit does so here. No later commit names one of `objects` first.
        self.await_campaign_writes().await;
        drop(self.coupons.changing.lock().await);
        self.save_loaded_ledgers().await?;
        self.save_clicks().await?;
        self.save_consent().await?;
        self.save_replies().await?;
        let erasure = through.min(self.host.unpurged_erasure().unwrap_or_default());
        Ok(self.save_sets(erasure).await? && self.host.delete_unnamed(objects).await?)
    }
}

impl Purge<'_> {
    fn objects(&self, key: &str) -> Vec<ObjectRef> {
        let record = self.engine.host.record(key);
        Vec::from_iter(record.into_iter().flat_map(|record| record.objects))
    }

    /// Runs `rewrite`, unless the record is done. It returns whether it has changed the record.
    async fn record(
        &mut self,
        key: String,
        rewrite: impl Future<Output = Result<bool>>,
    ) -> Result<()> {
        if self.state.purged.contains(&key) {
            return Ok(());
        }
        let before = BTreeSet::from_iter(self.objects(&key).into_iter().map(|one| one.key));
        if rewrite.await? {
            let new = self.objects(&key).into_iter();
            let new = new.filter(|object| !before.contains(&object.key));
            self.state.bytes += new.map(|object| object.bytes).sum::<u64>();
        }
        self.state.purged.insert(key);
        Ok(())
    }

    async fn campaigns(&mut self) -> Result<()> {
        let (engine, erased) = (self.engine, self.erased);
        for name in engine.started_campaigns(|_| true) {
            let rewrite = engine.erase_members(&name, erased);
            self.record(run_key(&name), rewrite).await?;
        }
        for (key, _) in engine.host.records(TASKS_PREFIX) {
            let rewrite = engine.erase_tasks(&key, erased);
            self.record(key.clone(), rewrite).await?;
        }
        for (key, _) in engine.host.records(CONVERSIONS_PREFIX) {
            let rewrite = engine.erase_conversions(&key, erased);
            self.record(key.clone(), rewrite).await?;
        }
        Ok(())
    }

    /// Returns false while a message to an erased person is in flight.
    async fn ledgers(&mut self) -> Result<bool> {
        let (engine, erased) = (self.engine, self.erased);
        let mut is_done = true;
        for delivery in engine.deliveries(|header| !header.is_sync)? {
            let (key, mut is_in_flight) = (progress_key(&delivery.id), false);
            let rewrite = async {
                let mut ledger = engine.lock_current_ledger(&delivery.id).await?;
                // Unsaved outcome rows refer to texts that are about to be replaced.
                ledger.save(engine).await?;
                let is_changed = ledger.remove_erased(erased, engine.tick());
                ledger.save(engine).await?;
                is_in_flight = ledger.entries().iter().any(|it| erased.contains(it.oneid));
                ledger.release_if_idle();
                Ok(is_changed)
            };
            self.record(key.clone(), rewrite).await?;
            if is_in_flight {
                self.state.purged.remove(&key);
                is_done = false;
            }
        }
        Ok(is_done)
    }

    async fn consent(&mut self) -> Result<()> {
        let (engine, erased) = (self.engine, self.erased);
        engine.save_consent().await?;
        let rewrite = async { engine.consent_record().await?.remove_erased(erased).await };
        self.record(RECORD_KEY.to_owned(), rewrite).await
    }

    async fn sets(&mut self, is_overdue: bool) -> Result<()> {
        let (engine, erased) = (self.engine, self.erased);
        let mut sets = engine.set_names();
        sets.retain(|set| !self.state.purged.contains(&set.members_key()));
        for set in &sets {
            if !self.state.searched.contains(&set.members_key()) {
                engine.find_erased_members(set, erased, true).await?;
                self.state.searched.insert(set.members_key());
                self.state.erasure = engine.host.unpurged_erasure().unwrap_or_default();
            }
        }
        engine.advance_withdrawals().await;
        let mut blocked = None;
        for set in &sets {
            if let Some(problem) = engine.withdrawal_problem(set).await {
                if !is_overdue && engine.has_sync_channel(set) {
                    blocked = Some(message!(
                        "set_holds_erased",
                        "erased people are still in the set `{set}` of channel `{channel}`: \
                         {problem}",
                        set = set.name,
                        channel = set.channel,
                        problem
                    ));
                    continue;
                }
                self.list_unreachable(&set.channel, &set.name, problem)
                    .await?;
                engine.abandon_withdrawal(set).await?;
            }
            let slot = engine.set_slot(&set.path());
            self.state.compacting.insert(set.clone(), slot);
            let rewrite = engine.compact_set(set);
            self.record(set.members_key(), rewrite).await?;
            self.state.compacting.remove(set);
        }
        match blocked {
            Some(problem) => Err(Error::new(ErrorKind::Unavailable, problem)),
            None => Ok(()),
        }
    }

    async fn list_unreachable(&self, channel: &str, set: &str, problem: Message) -> Result<()> {
        tracing::warn!(channel, set, %problem, "cannot remove erased people from an outside set");
        let host = &*self.engine.host;
        let expected = unchanged(host.record(UNREACHABLE_KEY).as_ref());
        let mut sets = self.engine.unreachable_sets(LogIndex::ZERO)?;
        sets.retain(|other| (other.channel.as_str(), other.set.as_str()) != (channel, set));
        sets.push(UnreachableSet {
            channel: channel.to_owned(),
            set: set.to_owned(),
            problem,
            erasure: self.state.erasure.max(self.state.through),
        });
        let change = codec::put_record(UNREACHABLE_KEY.to_owned(), expected, &sets, Vec::new());
        host.commit(vec![change]).await.map(drop)
    }

    /// Whether the rows that were staged before the rewrites have left the outbox.
    fn is_outbox_drained(&mut self) -> bool {
        let host = &*self.engine.host;
        let keys = || Vec::from_iter(host.records(outbox::PREFIX).into_iter().map(|one| one.0));
        let waiting = self.state.outbox.get_or_insert_with(keys);
        waiting.retain(|key| host.record(key).is_some());
        waiting.is_empty()
    }
}
