//! Opt-ins and opt-outs: the statements that links, replies, staff and programs write.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use tagma_core::{OneId, catalog::SAFE_DEFAULTS_LEVEL, message};

use super::{
    Address, Choice, Contact, Medium, Record, Source, Statement, Subject, check_topic,
    lifts::checked_reason,
};
use crate::{
    Consent, ConsentCounts, Engine, Error, READ_PEOPLE_MAX, Result,
    channel::{OpenChannel, hash_key, hash_text, placeholder},
    storage::AddressHash,
};

const ADDRESSES_MAX: usize = 100_000;

/// An opt-in or an opt-out, and where it comes from.
#[derive(Debug, Clone, Copy)]
pub struct ConsentChange<'a> {
    /// What is recorded.
    pub consent: Consent,
    /// Where it comes from.
    pub source: Source,
    /// The topic that it is limited to, or empty.
    pub topic: &'a str,
    /// Why the opt-ins of an import end earlier refusals. A list only repeats what was said once,
    /// so by default it does not.
    pub overrides: Option<&'a str>,
}

pub(crate) fn check_request_size(addresses: &[String], people: &[OneId]) -> Result<()> {
    if addresses.len() > ADDRESSES_MAX || people.len() > READ_PEOPLE_MAX {
        return Err(Error::invalid(message!(
            "too_many_addresses",
            "one request can name at most 100,000 addresses and 50,000 people"
        )));
    }
    Ok(())
}

/// What a statement on a channel is about.
#[derive(Clone, Copy)]
pub(crate) enum Target<'a> {
    Address(&'a Address),
    /// An address of which only the channel's hash is known.
    Hash(AddressHash),
    /// The statement's person, who has no address.
    Person,
}

/// Writes one opt-in or opt-out for any number of addresses. It takes effect at once, and is
/// durable after [`Self::finish`].
pub(crate) struct StatementWriter<'a> {
    pub(super) engine: &'a Engine,
    pub(super) record: Arc<Record>,
    pub(super) statement: Statement,
    hash_key: [u8; 32],
}

impl Engine {
    /// The medium of a channel, if it exists and has one.
    pub(super) fn medium_of(&self, channel: &str) -> Option<Medium> {
        Some(self.channel_view(channel).ok()?.document.medium()).filter(|one| *one != Medium::All)
    }

    /// A writer of statements that are made now on a channel, which may have been deleted. An empty
    /// name stands for a vendor's account.
    pub(crate) async fn statement_writer(
        &self,
        channel: &str,
        choice: Choice,
        source: Source,
    ) -> Result<StatementWriter<'_>> {
        let record = self.consent_record().await?;
        Ok(StatementWriter {
            engine: self,
            statement: Statement {
                choice,
                source,
                place: channel.into(),
                medium: self.medium_of(channel),
                recorded: record.next_time(),
                ..Statement::default()
            },
            record,
            hash_key: hash_key(&*self.host, channel),
        })
    }
}

impl StatementWriter<'_> {
    pub(crate) fn limit_to(&mut self, topic: &str) {
        self.statement.topic = topic.into();
    }

    pub(crate) fn extend_to_all_media(&mut self) {
        self.statement.medium = Some(Medium::All);
    }

    /// `is_inferred`: whether `person` only has the address, and may not have spoken.
    pub(crate) fn write(&self, target: Target<'_>, person: Option<OneId>, is_inferred: bool) {
        let statement = Statement {
            person,
            is_inferred: is_inferred && person.is_some(),
            ..self.statement.clone()
        };
        if let Some(key) = target.key(&self.hash_key, person) {
            self.record.change(key, |history| history.push(&statement));
        }
        self.copy_for_previous_release(target, &statement);
    }

    /// Writes a person's opt-out for all of their addresses, or their opt-in for the current one.
    pub(crate) fn write_person(&self, person: &Subject) {
        let oneid = person.oneids.first().copied();
        if person.current_address().is_none() {
            self.write(Target::Person, oneid, false);
        }
        for address in &person.addresses {
            if address.is_current || self.statement.choice == Choice::Refused {
                self.write(Target::Address(address), oneid, false);
            }
        }
    }

    /// Writes it for normalized addresses. An opt-out also stays with the person whom the address
    /// identifies. An explicit opt-in is the word of the people who are reached at the address, and
    /// so not of one who has refused there and has another now, even if only by a merge.
    pub(crate) async fn write_addresses(
        &self,
        channel: &OpenChannel,
        addresses: &[String],
    ) -> Result<()> {
        let is_inferred = channel.document.address.is_some();
        if self.statement.choice == Choice::Refused || !self.statement.is_explicit() {
            for text in addresses {
                let address = channel.address(text.clone(), true);
                let holder = self.statement.is_opt_out().then(|| channel.holder(text));
                self.write(Target::Address(&address), holder.flatten(), is_inferred);
            }
            return Ok(());
        }
        let rules = self.engine.marketing_rules(channel).await?;
        let candidates = Vec::from_iter(addresses.iter().map(|text| {
            let mut refusals = rules.standing(&channel.subject_at(text)).all;
            refusals.retain(|one| one.statement.is_opt_out());
            let refusers = refusals.iter().filter_map(|one| one.statement.person);
            BTreeSet::from_iter(refusers.chain(channel.holder(text)))
        }));
        let all = Vec::from_iter(BTreeSet::from_iter(candidates.iter().flatten().copied()));
        let subjects = self.engine.subjects_on("", channel, &all).await?;
        let by_oneid = subjects
            .iter()
            .flat_map(|it| it.oneids.iter().map(move |one| (*one, it)));
        let by_oneid = HashMap::<OneId, &Subject>::from_iter(by_oneid);
        for (text, mut speakers) in addresses.iter().zip(candidates) {
            let address = channel.address(text.clone(), true);
            let is_reached = |person: &&Subject| {
                person.current_address().map(Address::spelling) == Some(address.spelling())
            };
            speakers.retain(|oneid| by_oneid.get(oneid).is_none_or(is_reached));
            if speakers.is_empty() {
                self.write(Target::Address(&address), None, false);
            }
            for speaker in speakers {
                self.write(Target::Address(&address), Some(speaker), false);
            }
        }
        Ok(())
    }

    pub(crate) async fn finish(self) -> Result<()> {
        self.record.archive().await
    }
}

impl Target<'_> {
    /// Its key on the channel with a hash key.
    pub(super) fn key(self, hash_key: &[u8; 32], person: Option<OneId>) -> Option<AddressHash> {
        match self {
            Self::Address(address) => Some(hash_text(hash_key, address.spelling())),
            Self::Hash(hash) => Some(hash),
            Self::Person => person.map(|oneid| placeholder(hash_key, oneid)),
        }
    }
}

impl Engine {
    /// Records the consent of addresses and of people. For a person, an opt-in covers the current
    /// address, and an opt-out all of them.
    #[tagma_macros::boxed]
    pub async fn change_consent(
        &self,
        author: &str,
        channel: &str,
        change: ConsentChange<'_>,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        check_request_size(addresses, people)?;
        let channel = self.open_channel(channel)?;
        if !change.topic.is_empty() {
            check_topic(change.topic)?;
            Error::require_level("topic", SAFE_DEFAULTS_LEVEL, self.host.feature_level())?;
        }
        let reason = change.overrides.map(checked_reason).transpose()?;
        let rules = self.consent_rules(Contact::on(&channel, true, change.topic));
        let rules = rules.await?;
        let mut subjects = self.subjects_on(author, &channel, people).await?;
        let agrees = change.consent == Consent::OptedIn;
        let total = addresses.len() + people.len();
        if agrees {
            // An opt-in needs an address, or else a refusal that it answers.
            let mut standings = rules.assign(&mut subjects).await?.into_iter();
            subjects.retain(|person| {
                let has_spoken = standings.next().is_some_and(|one| !one.all.is_empty());
                has_spoken || person.current_address().is_some()
            });
        }
        // An override is the word of the user who gives its reason.
        let source = match change.source {
            Source::Import if agrees && reason.is_some() => Source::Staff,
            source => source,
        };
        let choice = if agrees {
            Choice::Agreed
        } else {
            Choice::Refused
        };
        let writer = self.statement_writer(channel.name(), choice, source);
        let mut writer = writer.await?;
        writer.limit_to(change.topic);
        writer.statement.author = author.into();
        writer.statement.reason = reason.unwrap_or_default().into();
        let mut counts = ConsentCounts::default();
        let mut addresses = usable_addresses(&channel, addresses, &mut counts);
        let usable = addresses.len() + subjects.len();
        if agrees && !writer.statement.is_explicit() {
            addresses.retain(|one| !rules.has_opted_out(&channel.subject_at(one), 0));
            subjects.retain(|one| !rules.has_opted_out(one, 0));
        }
        writer.write_addresses(&channel, &addresses).await?;
        subjects.iter().for_each(|one| writer.write_person(one));
        writer.finish().await?;
        counts.recorded = (addresses.len() + subjects.len()) as u64;
        counts.skipped = usable as u64 - counts.recorded;
        counts.unusable = (total - usable) as u64;
        Ok(counts)
    }
}

/// The normalized addresses of a request. Notes the others in `counts`.
pub(super) fn usable_addresses(
    channel: &OpenChannel,
    addresses: &[String],
    counts: &mut ConsentCounts,
) -> Vec<String> {
    let mut usable = Vec::new();
    for (position, text) in (0..).zip(addresses) {
        match channel.usable_address(text) {
            Ok(address) => usable.push(address),
            Err(_) => counts.unusable_positions.push(position),
        }
    }
    usable
}
