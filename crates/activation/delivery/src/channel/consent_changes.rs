//! Requests that record, lift or show the consent of a channel's addresses.

use tagma_core::OneId;

use super::{ConsentBook, Identity, OpenChannel, check_request_size};
use crate::{
    Consent, ConsentCounts, Engine, READ_PEOPLE_MAX, Result,
    consent::{Choice, Lift, Scope, Source, Statement, StatementView},
    reason,
    storage::AddressHash,
};

/// An opt-in or an opt-out, and where it comes from.
#[derive(Debug, Clone, Copy)]
pub struct ConsentChange {
    /// What is recorded.
    pub consent: Consent,
    /// Where it comes from.
    pub source: Source,
    /// Whether the opt-ins of an import end earlier refusals. A list only repeats what was said
    /// once, so by default it does not.
    pub overrides_refusals: bool,
}

impl ConsentBook {
    fn keys_of_person(&self, person: &Identity) -> Vec<AddressHash> {
        let mut keys = person.other_addresses.clone();
        keys.push(person.address);
        keys.extend(person.oneids().flat_map(|oneid| self.addresses_of(oneid)));
        keys
    }

    fn keys_of_address(&self, channel: &OpenChannel, address: &str) -> Vec<AddressHash> {
        // This takes over an opt-out of the account.
        self.of_address(channel, address);
        let international = channel.international_hash(address);
        Vec::from_iter(international.into_iter().chain([channel.hash(address)]))
    }
}

impl Engine {
    fn history_of(
        &self,
        channel: &OpenChannel,
        book: &ConsentBook,
        keys: Vec<AddressHash>,
    ) -> Vec<StatementView> {
        for key in &keys {
            book.add_unknown_source(*key, self.host.now());
        }
        Scope::of_channel(&channel.document).history(&book.record, keys)
    }

    /// As [`Self::change_consent`], for a choice that a program reports.
    #[tagma_macros::boxed]
    pub async fn set_consent(
        &self,
        author: &str,
        channel: &str,
        consent: Consent,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        let change = ConsentChange {
            consent,
            source: Source::Api,
            overrides_refusals: false,
        };
        self.change_consent(author, channel, change, addresses, people)
            .await
    }

    /// Records the consent of addresses and of people. For a person, an opt-in covers the current
    /// address, and an opt-out all of them.
    #[tagma_macros::boxed]
    pub async fn change_consent(
        &self,
        author: &str,
        channel: &str,
        change: ConsentChange,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        check_request_size(addresses, people)?;
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        let identities = self.identities(author, &channel, people).await?;
        let agrees = change.consent == Consent::OptedIn;
        let choice = if agrees {
            Choice::Agreed
        } else {
            Choice::Refused
        };
        let said = Statement::new(choice, change.source, self.host.now(), author);
        let skips_refusals =
            agrees && change.source == Source::Import && !change.overrides_refusals;
        let mut counts = ConsentCounts::default();
        for address in addresses
            .iter()
            .filter_map(|one| channel.client.normalize(one))
        {
            if skips_refusals && book.is_spelling_out(&channel, &address, true) {
                counts.skipped += 1;
            } else {
                book.set_address(&channel, &address, &said);
                counts.recorded += 1;
            }
        }
        let mut changed = Vec::new();
        for person in &identities {
            if skips_refusals && book.is_opted_out(person, true) {
                counts.skipped += 1;
            } else {
                counts.recorded += u64::from(book.set_person(&channel, person, &said));
                changed.push(person.oneid);
            }
        }
        if agrees && !changed.is_empty() {
            // The opt-out of a person also covered the other spelling of the current address.
            let read = self.host.read(author, &changed, &channel.fields()).await?;
            let values = read.iter().flatten().filter_map(|one| one.values.first());
            let current = values.filter_map(|value| channel.normalize(value));
            for hash in current.filter_map(|address| channel.international_hash(&address)) {
                book.set(hash, &said, None);
            }
        }
        book.save(&*self.host).await?;
        self.host.archive_consent().await?;
        counts.unusable =
            (addresses.len() + people.len()) as u64 - counts.recorded - counts.skipped;
        Ok(counts)
    }

    /// Lifts the opt-outs of addresses and of people, except those from a link, a reply or a
    /// complaint, which count as `skipped`.
    #[tagma_macros::boxed]
    pub async fn lift_opt_outs(
        &self,
        lift: Lift<'_>,
        channel: &str,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        check_request_size(addresses, people)?;
        let statement = self.lift_statement(lift)?;
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        let identities = self.identities(lift.author, &channel, people).await?;
        let mut subjects = Vec::from_iter(identities.iter().map(|one| book.keys_of_person(one)));
        for address in addresses
            .iter()
            .filter_map(|one| channel.client.normalize(one))
        {
            subjects.push(book.keys_of_address(&channel, &address));
        }
        let mut counts = ConsentCounts {
            unusable: (addresses.len() + people.len() - subjects.len()) as u64,
            ..ConsentCounts::default()
        };
        for keys in subjects {
            let lifted = keys
                .iter()
                .filter(|key| book.lift(**key, &statement))
                .count();
            if keys.iter().any(|key| book.is_address_out(*key, true)) {
                counts.skipped += 1;
            } else {
                counts.recorded += u64::from(lifted > 0);
                let lacks_opt_in = channel.document.require_opt_in
                    && !keys.iter().any(|key| book.has_opted_in(*key));
                counts.without_consent += u64::from(lacks_opt_in);
            }
        }
        book.save(&*self.host).await?;
        self.host.archive_consent().await?;
        Ok(counts)
    }

    /// Those of `people` whom a send on any channel would skip as opted out.
    pub(crate) async fn opted_out_anywhere(
        &self,
        people: &[OneId],
        is_marketing: bool,
    ) -> Result<Vec<OneId>> {
        let mut found = Vec::new();
        for view in self.list_channels()? {
            let name = view.document.name.as_str();
            let book = self.consent(name).await?;
            let searched = async {
                let channel = self.open_channel(name)?;
                if !book.has_refusals(&channel) {
                    return Ok(());
                }
                let is_opted_out = |person: &Identity| {
                    book.forbids(&channel, person, is_marketing) == Some(reason::OPTED_OUT)
                };
                for chunk in people.chunks(READ_PEOPLE_MAX) {
                    let mut skipped = self.identities("", &channel, chunk).await?;
                    skipped.retain(is_opted_out);
                    found.extend(skipped.iter().map(|person| person.oneid));
                }
                Ok(())
            };
            let searched: Result<()> = searched.await;
            match searched {
                // A channel whose address column is gone, for example, sends to no person.
                Err(error) if error.is_permanent() => {}
                result => result?,
            }
        }
        Ok(found)
    }

    /// What an address has said on a channel, oldest first.
    #[tagma_macros::boxed]
    pub async fn address_history(
        &self,
        channel: &str,
        address: &str,
    ) -> Result<Vec<StatementView>> {
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        let address = channel.client.normalize(address);
        let keys = address.map(|address| book.keys_of_address(&channel, &address));
        Ok(self.history_of(&channel, &book, keys.unwrap_or_default()))
    }

    /// What a person's addresses have said on a channel, oldest first.
    #[tagma_macros::boxed]
    pub async fn channel_history(
        &self,
        author: &str,
        channel: &str,
        oneid: OneId,
    ) -> Result<Vec<StatementView>> {
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        let mut keys = Vec::new();
        for person in self.identities(author, &channel, &[oneid]).await? {
            keys.extend(book.keys_of_person(&person));
            keys.extend(person.oneids().flat_map(|one| book.record.keys_of(one)));
        }
        Ok(self.history_of(&channel, &book, keys))
    }
}
