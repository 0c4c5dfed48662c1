//! Suppressed addresses, stored under `suppression/CHANNEL`: those that bounced or complained.
//!
//! A suppression is separate from consent, so that loading a list of opt-ins does not lift it.

use std::sync::Arc;

use tagma_core::{OneId, catalog::Record, time::MICROS_PER_DAY};

use super::OpenChannel;
use crate::{
    ConsentCounts, Engine, Result, Suppression, SuppressionCause,
    consent::{Subject, check_request_size},
    storage::{AddressHash, KeyLog},
};

/// So many failures of a mailbox count as a hard bounce.
const FAILURES_MAX: u8 = 3;
/// After this time without a failure, the count starts again.
const FAILURE_MEMORY: i64 = 90 * MICROS_PER_DAY;

/// Those of one channel.
pub(crate) struct Suppressions {
    pub(super) addresses: KeyLog<Suppression>,
    /// How often each mailbox has failed, and when it last did.
    pub(super) failures: KeyLog<(u8, i64)>,
}

impl Suppressions {
    /// Counts at most one failure a day, because reports and messages can be repeated.
    pub(super) fn count_failure(&self, address: AddressHash, now: i64) {
        let old = self.failures.values().get(&address).copied();
        let count = match old {
            Some((_, last)) if now - last < MICROS_PER_DAY => return,
            Some((count, last)) if now - last < FAILURE_MEMORY => count + 1,
            _ => 1,
        };
        self.failures
            .update(address, |_| (count < FAILURES_MAX).then_some((count, now)));
        if count >= FAILURES_MAX {
            self.suppress(address, SuppressionCause::Bounce, now);
        }
    }

    fn get(&self, address: AddressHash) -> Option<Suppression> {
        self.addresses.values().get(&address).copied()
    }

    /// A complaint about any of a subject's addresses, or else a bounce of the current one.
    pub(crate) fn of_subject(
        &self,
        channel: &OpenChannel,
        subject: &Subject,
    ) -> Option<Suppression> {
        if self.addresses.values().is_empty() {
            return None;
        }
        let found = subject.addresses.iter().filter_map(|address| {
            let found = self.get(channel.hash(&address.text));
            found.filter(|one| address.is_current || one.cause == SuppressionCause::Complaint)
        });
        found.max_by_key(|one| one.cause == SuppressionCause::Complaint)
    }

    /// A bounce does not replace a complaint.
    pub(super) fn suppress(&self, address: AddressHash, cause: SuppressionCause, time: i64) {
        self.addresses.update(address, |old| {
            let complaint = old.filter(|old| old.cause == SuppressionCause::Complaint);
            complaint.or(Some(Suppression { cause, time }))
        });
    }
}

impl Engine {
    pub(crate) async fn suppressions(&self, channel: &str) -> Result<Arc<Suppressions>> {
        let host = &*self.host;
        let load = || async {
            Ok(Arc::new(Suppressions {
                addresses: KeyLog::load(host, format!("suppression/{channel}")).await?,
                failures: KeyLog::load(host, format!("mailbox-failures/{channel}")).await?,
            }))
        };
        let state = self.channel_state(channel)?;
        state.suppressions.get_or_try_init(load).await.cloned()
    }

    pub(crate) async fn save_suppressions(&self) -> Result<()> {
        let states = self.channel_states.lock().clone();
        for state in states.into_values() {
            if let Some(suppressions) = state.suppressions.get() {
                suppressions.addresses.save(&*self.host).await?;
            }
        }
        Ok(())
    }

    /// Adds the suppressions of a channel in another cluster. The objects of `record` must be in
    /// this cluster's store.
    #[tagma_macros::boxed]
    pub async fn adopt_suppressions(&self, channel: &str, record: Record) -> Result<()> {
        let host = &*self.host;
        let own = self.suppressions(channel).await?;
        let other = KeyLog::<Suppression>::load_record(host, String::new(), Some(record)).await?;
        for (address, one) in other.values().iter() {
            own.suppress(*address, one.cause, one.time);
        }
        own.addresses.save(host).await
    }

    /// Lifts the suppression of addresses, and of all addresses of people, on every channel of the
    /// account. Consent is unchanged. `recorded` counts the addresses that were suppressed.
    #[tagma_macros::boxed]
    pub async fn lift_suppression(
        &self,
        author: &str,
        channel: &str,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        check_request_size(addresses, people)?;
        let channel = self.open_channel(channel)?;
        let (addresses, unusable) = self.resolve(author, &channel, addresses, people).await?;
        let mut was_suppressed = vec![false; addresses.len()];
        for document in self.account_channels(&channel)? {
            let suppressions = self.suppressions(document.name.as_str()).await?;
            for (address, was_suppressed) in addresses.iter().zip(&mut was_suppressed) {
                let hash = self.address_hash(&document, address);
                if suppressions.get(hash).is_some() {
                    suppressions.addresses.update(hash, |_| None);
                    *was_suppressed = true;
                }
            }
            suppressions.addresses.save(&*self.host).await?;
        }
        let recorded = was_suppressed.into_iter().map(u64::from).sum();
        Ok(ConsentCounts {
            recorded,
            unusable,
            ..ConsentCounts::default()
        })
    }

    /// The normalized addresses of a request, and the number of its items that have none.
    async fn resolve(
        &self,
        author: &str,
        channel: &OpenChannel,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<(Vec<String>, u64)> {
        let normalize = |address: &String| Vec::from_iter(channel.client.normalize(address));
        let mut items = Vec::from_iter(addresses.iter().map(normalize));
        for person in self.subjects_on(author, channel, people).await? {
            items.push(person.addresses.into_iter().map(|one| one.text).collect());
        }
        let usable = items.iter().filter(|item| !item.is_empty()).count();
        let unusable = addresses.len() + people.len() - usable;
        Ok((items.concat(), unusable as u64))
    }
}
