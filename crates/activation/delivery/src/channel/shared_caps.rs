//! The frequency caps across channels: an index of all recent messages to customers, by person.
//!
//! As for a channel's own caps, the ledgers are the authority. Messages of sandboxes are counted
//! apart, so that a rehearsal uses up no real message.

use std::sync::Arc;

use parking_lot::Mutex;
use tagma_core::ErrorKind;
use tokio::sync::MutexGuard;

use super::{
    Identity, OpenChannel,
    caps::{PRUNE_INTERVAL, RecentMessages},
};
use crate::{DeliveryPolicy, Engine, Result, delivery::Header, ledger::Entry};

#[derive(Default)]
pub(crate) struct SharedCaps(Mutex<Index>);

#[derive(Default)]
struct Index {
    /// The policy that decides which messages ledgers report.
    policy: DeliveryPolicy,
    /// Whether the stored messages have yet to be added.
    is_incomplete: bool,
    /// The real messages, and the simulated ones.
    messages: [RecentMessages; 2],
    pruned_at: i64,
}

impl Index {
    fn is_for(&self, policy: &DeliveryPolicy) -> bool {
        let own = &self.policy;
        !self.is_incomplete
            && own.caps == policy.caps
            && own.exempt_channels == policy.exempt_channels
    }
}

impl SharedCaps {
    pub(super) fn each_index(&self, visit: impl FnMut(&mut RecentMessages)) {
        self.0.lock().messages.iter_mut().for_each(visit);
    }

    /// Notes that a message of a delivery to customers now may arrive, or no longer may.
    pub(crate) fn update(&self, header: &Header, old: &Entry, new: &Entry) {
        let mut index = self.0.lock();
        if index.policy.caps_apply_to(&header.spec.channel) {
            let messages = &mut index.messages[usize::from(header.simulated)];
            if new.may_arrive() {
                messages.insert(new);
            } else {
                messages.remove(old.oneid, old.time);
            }
        }
    }

    /// Whether another message to a customer on `channel` would exceed a cap.
    pub(crate) fn is_capped(&self, channel: &OpenChannel, person: &Identity, now: i64) -> bool {
        let index = self.0.lock();
        let messages = &index.messages[usize::from(channel.kind.is_simulated())];
        index.policy.caps_apply_to(channel.name())
            && messages.is_capped(&index.policy.caps, person, now)
    }
}

impl Engine {
    /// The index to which a delivery's ledger reports, unless its messages go to staff.
    pub(crate) fn shared_caps_of(&self, header: &Header) -> Option<Arc<SharedCaps>> {
        let channel = self.channel_view(&header.spec.channel);
        let kind = channel.and_then(|channel| channel.document.kind_info());
        let is_to_staff = header.is_alert() || kind.is_ok_and(|kind| kind.addresses_staff());
        (!is_to_staff).then(|| Arc::clone(&self.shared_caps))
    }

    /// Makes the index complete, and locks [`Self::reserving`] if the caps apply to `channel`, or
    /// if `is_needed`. The caller holds no ledger.
    pub(crate) async fn lock_shared_limits(
        &self,
        channel: &OpenChannel,
        is_needed: bool,
    ) -> Result<Option<MutexGuard<'_, ()>>> {
        let policy = self.delivery_policy()?;
        let is_current = self.shared_caps.0.lock().is_for(&policy);
        if is_current && !is_needed && !policy.caps_apply_to(channel.name()) {
            return Ok(None);
        }
        let guard = self.reserving.lock().await;
        self.load_shared_caps().await?;
        Ok(Some(guard))
    }

    async fn load_shared_caps(&self) -> Result<()> {
        let (policy, now) = (self.delivery_policy()?, self.host.now());
        let horizon = policy.caps.iter().map(|cap| cap.per.micros()).max();
        let since = now - horizon.unwrap_or(0);
        {
            let index = &mut *self.shared_caps.0.lock();
            if index.is_for(&policy) {
                if now - index.pruned_at > PRUNE_INTERVAL {
                    index.messages.iter_mut().for_each(|one| one.prune(since));
                    index.pruned_at = now;
                }
                return Ok(());
            }
            *index = Index {
                policy: policy.clone(),
                is_incomplete: true,
                messages: [RecentMessages::tracking(), RecentMessages::tracking()],
                pruned_at: now,
            };
        }
        let counts =
            |header: &Header| !header.is_sync && policy.caps_apply_to(&header.spec.channel);
        for delivery in self.deliveries(counts)? {
            if delivery.progress.last_sent_at <= since && !delivery.has_work() {
                continue;
            }
            let ledger = match self.lock_ledger(&delivery.id).await {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                ledger => ledger?,
            };
            if ledger.is_to_customers() {
                let mut index = self.shared_caps.0.lock();
                let messages = &mut index.messages[usize::from(delivery.header.simulated)];
                let entries = ledger.entries().iter();
                for entry in entries.filter(|one| one.may_arrive() && one.time > since) {
                    messages.insert(entry);
                }
            }
            ledger.release_if_idle();
        }
        self.shared_caps.0.lock().is_incomplete = false;
        Ok(())
    }
}
