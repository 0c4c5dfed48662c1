//! Suppressed addresses, stored under `suppression/CHANNEL`: those that bounced or complained.
//!
//! A suppression is separate from consent, so that loading a list of opt-ins does not lift it.

use tagma_core::{OneId, time::MICROS_PER_DAY};

use super::{ConsentBook, OpenChannel, consent::check_request_size};
use crate::{ConsentCounts, Engine, Result, Suppression, SuppressionCause, storage::AddressHash};

/// So many failures of a mailbox count as a hard bounce.
const FAILURES_MAX: u8 = 3;
/// After this time without a failure, the count starts again.
const FAILURE_MEMORY: i64 = 90 * MICROS_PER_DAY;

impl ConsentBook {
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

    /// Whether a normalized address has opted out or complained, for a message to no known person.
    pub(crate) fn forbids_address(
        &self,
        channel: &OpenChannel,
        address: &str,
        is_marketing: bool,
    ) -> bool {
        let cause = self.suppression(channel.hash(address)).map(|one| one.cause);
        self.is_spelling_out(channel, address, is_marketing)
            || cause == Some(SuppressionCause::Complaint)
    }

    pub(super) fn suppression(&self, address: AddressHash) -> Option<Suppression> {
        self.suppressions.values().get(&address).copied()
    }

    /// A bounce does not replace a complaint.
    pub(super) fn suppress(&self, address: AddressHash, cause: SuppressionCause, time: i64) {
        self.suppressions.update(address, |old| {
            let complaint = old.filter(|old| old.cause == SuppressionCause::Complaint);
            complaint.or(Some(Suppression { cause, time }))
        });
    }
}

impl Engine {
    /// The suppression of an address.
    #[tagma_macros::boxed]
    pub async fn address_suppression(
        &self,
        channel: &str,
        address: &str,
    ) -> Result<Option<Suppression>> {
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        let address = channel.client.normalize(address);
        Ok(address.and_then(|address| book.suppression(channel.hash(&address))))
    }

    /// The suppression that keeps messages from a person.
    #[tagma_macros::boxed]
    pub async fn person_suppression(
        &self,
        author: &str,
        channel: &str,
        oneid: OneId,
    ) -> Result<Option<Suppression>> {
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        let person = self.identities(author, &channel, &[oneid]).await?.pop();
        Ok(person.and_then(|person| book.person_suppression(&person)))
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
            let book = self.consent(document.name.as_str()).await?;
            for (address, was_suppressed) in addresses.iter().zip(&mut was_suppressed) {
                let hash = self.address_hash(&document, address);
                if book.suppression(hash).is_some() {
                    book.suppressions.update(hash, |_| None);
                    *was_suppressed = true;
                }
            }
            book.suppressions.save(&*self.host).await?;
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
        if !people.is_empty() {
            for person in self.host.read(author, people, &channel.fields()).await? {
                items.push(person.map_or(Vec::new(), |one| channel.all_addresses(&one)));
            }
        }
        let unusable = items.iter().filter(|item| item.is_empty()).count();
        Ok((items.concat(), unusable as u64))
    }
}
