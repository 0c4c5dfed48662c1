//! Consent per channel and address hash, stored under `consent/CHANNEL`.
//!
//! Identity operations cannot change an address's hash, so an opt-out survives them. A person is
//! opted out if any of their addresses is, so an opt-out also wins in a merge.
//!
//! These are only the current states, in the form that earlier versions read. The channel's
//! [`Record`] has their sources and history.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use tagma_core::{OneId, Value, message};

use super::{AccountOptOuts, OpenChannel, Recipient};
use crate::{
    Consent, Engine, ErasedPeople, Error, Host, Person, READ_PEOPLE_MAX, Result, Suppression,
    SuppressionCause,
    consent::{Choice, History, Record, Source, Statement},
    reason,
    storage::{AddressHash, KeyLog},
};

pub(crate) const CONSENT_PREFIX: &str = "consent/";
const ADDRESSES_MAX: usize = 100_000;

/// Everything by which a person can have opted out.
pub(crate) struct Identity {
    /// The address that messages go to.
    pub(crate) address: AddressHash,
    pub(crate) other_addresses: Vec<AddressHash>,
    pub(crate) oneid: OneId,
    /// The person's other OneIDs, each once.
    pub(crate) aliases: Vec<OneId>,
}

impl Identity {
    pub(crate) fn oneids(&self) -> impl Iterator<Item = OneId> {
        std::iter::once(self.oneid).chain(self.aliases.iter().copied())
    }
}

/// The consent, and who opted out if that is known.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct State(Consent, Option<OneId>);

/// The consent and the suppressed addresses of one channel.
pub(crate) struct ConsentBook {
    choices: KeyLog<State>,
    pub(super) record: Arc<Record>,
    /// The addresses that a person has ever opted out. The person's data may no longer have them.
    by_person: RwLock<BTreeSet<(OneId, AddressHash)>>,
    pub(super) suppressions: KeyLog<Suppression>,
    /// How often each mailbox has failed, and when it last did.
    pub(super) failures: KeyLog<(u8, i64)>,
    pub(super) account_opt_outs: Arc<AccountOptOuts>,
}

impl ConsentBook {
    async fn load(engine: &Engine, channel: &str) -> Result<Arc<Self>> {
        let host = &*engine.host;
        let shared = &engine.account_opt_outs;
        let account_opt_outs = shared.get_or_try_init(|| AccountOptOuts::load(host));
        let account_opt_outs = account_opt_outs.await?.clone();
        let suppressions = KeyLog::load(host, format!("suppression/{channel}")).await?;
        let failures = KeyLog::load(host, format!("mailbox-failures/{channel}")).await?;
        let choices: KeyLog<State> =
            KeyLog::load(host, format!("{CONSENT_PREFIX}{channel}")).await?;
        let by_person = {
            let values = choices.values();
            values
                .iter()
                .filter_map(|(hash, choice)| Some((choice.1?, *hash)))
                .collect()
        };
        let book = Self {
            choices,
            record: engine.consent_record(channel).await?,
            by_person: RwLock::new(by_person),
            suppressions,
            failures,
            account_opt_outs,
        };
        // The table of consent shows those that have a person.
        for (_, address) in book.by_person.read().iter() {
            book.add_unknown_source(*address, host.now());
        }
        Ok(Arc::new(book))
    }

    /// Gives an opt-out a statement if it has none: earlier versions stored no source, and an
    /// erasure removes it.
    pub(super) fn add_unknown_source(&self, address: AddressHash, now: i64) {
        let state = self.choices.values().get(&address).copied();
        let has_source = |history: &History| history.sources().next().is_some();
        if let Some(State(Consent::OptedOut, person)) = state
            && self.record.read(address, has_source) != Some(true)
        {
            let unknown = Statement::new(Choice::Refused, Source::Unknown, 0, "");
            self.record
                .change(address, person, now, |one| one.push(&unknown));
        }
    }

    pub(crate) fn get(&self, address: AddressHash) -> Option<Consent> {
        self.choices.values().get(&address).map(|choice| choice.0)
    }

    /// The consent of a normalized address. A channel that has recorded none takes over an opt-out
    /// that its account received before the channel existed.
    pub(crate) fn of_address(&self, channel: &OpenChannel, address: &str) -> Option<Consent> {
        let hash = channel.hash(address);
        if self.get(hash).is_none() && self.account_opt_outs.contains(channel, address) {
            let opt_out = State(Consent::OptedOut, None);
            self.choices.update(hash, |old| old.or(Some(opt_out)));
            let reply = Statement::new(Choice::Refused, Source::Reply, 0, "");
            let person = channel.holder(address);
            self.record
                .change(hash, person, 0, |history| history.push(&reply));
        }
        let international = channel
            .international_hash(address)
            .and_then(|other| self.get(other));
        international
            .filter(|consent| *consent == Consent::OptedOut)
            .or(self.get(hash))
    }

    /// Records a statement of a normalized address in all of its spellings.
    pub(super) fn set_address(&self, channel: &OpenChannel, address: &str, said: &Statement) {
        let hash = channel.hash(address);
        self.set(hash, said, channel.owner(address));
        self.assign(hash, said, || channel.holder(address));
        if let Some(international) = channel.international_hash(address) {
            self.set(international, said, None);
            self.assign(international, said, || channel.holder(address));
        }
    }

    /// Notes whose address it is, for the table of consent, if the address has a history.
    pub(super) fn assign(
        &self,
        address: AddressHash,
        said: &Statement,
        holder: impl FnOnce() -> Option<OneId>,
    ) {
        if self.record.read(address, |_| ()).is_some() {
            self.record
                .change(address, holder(), said.recorded(), |_| ());
        }
    }

    /// As [`OpenChannel::identify`], after taking over the account's opt-outs of the person.
    fn identify(
        &self,
        channel: &OpenChannel,
        person: &Person,
        aliases: &[OneId],
    ) -> (Identity, Option<Recipient>) {
        if !self.account_opt_outs.is_empty() && channel.client.account().is_some() {
            for address in channel.all_addresses(person) {
                self.of_address(channel, &address);
            }
        }
        channel.identify(person, aliases)
    }

    /// A complaint about any of a person's addresses, or else a bounce of the current one.
    pub(super) fn person_suppression(&self, person: &Identity) -> Option<Suppression> {
        let others = person.other_addresses.iter();
        let mut others = others.filter_map(|address| self.suppression(*address));
        let complaint = others.find(|one| one.cause == SuppressionCause::Complaint);
        complaint.or(self.suppression(person.address))
    }

    /// Whether an address has an opt-out that covers marketing, or else service messages.
    pub(super) fn is_address_out(&self, address: AddressHash, is_marketing: bool) -> bool {
        let spares_service = |history: &History| {
            history.sources().next().is_some() && !history.sources().any(Source::blocks_service)
        };
        self.get(address) == Some(Consent::OptedOut)
            && (is_marketing || self.record.read(address, spares_service) != Some(true))
    }

    /// As [`Self::is_address_out`], for a normalized address in any of its spellings.
    pub(crate) fn is_spelling_out(
        &self,
        channel: &OpenChannel,
        address: &str,
        is_marketing: bool,
    ) -> bool {
        let spellings = [
            Some(channel.hash(address)),
            channel.international_hash(address),
        ];
        let mut spellings = spellings.into_iter().flatten();
        self.of_address(channel, address) == Some(Consent::OptedOut)
            && spellings.any(|hash| self.is_address_out(hash, is_marketing))
    }

    pub(crate) fn is_opted_out(&self, person: &Identity, is_marketing: bool) -> bool {
        let is_out = |address: &AddressHash| self.is_address_out(*address, is_marketing);
        is_out(&person.address)
            || person.other_addresses.iter().any(is_out)
            || self.is_person_opted_out(person.oneids(), is_marketing)
    }

    /// Whether an opt-out that named one of a person's OneIDs is still in effect.
    pub(super) fn is_person_opted_out(
        &self,
        oneids: impl Iterator<Item = OneId>,
        is_marketing: bool,
    ) -> bool {
        let mut addresses = oneids.flat_map(|oneid| self.addresses_of(oneid));
        addresses.any(|address| self.is_address_out(address, is_marketing))
    }

    /// The addresses that opted out under a OneID.
    pub(super) fn addresses_of(&self, oneid: OneId) -> Vec<AddressHash> {
        let range = (oneid, AddressHash::from(0))..=(oneid, AddressHash::from(u64::MAX));
        Vec::from_iter(self.by_person.read().range(range).map(|one| one.1))
    }

    /// The reason for which consent forbids contacting a person on `channel`, if it does.
    pub(crate) fn forbids(
        &self,
        channel: &OpenChannel,
        person: &Identity,
        is_marketing: bool,
    ) -> Option<&'static str> {
        let suppression = self.person_suppression(person).map(|one| one.cause);
        let has_complained = suppression == Some(SuppressionCause::Complaint);
        if has_complained || self.is_opted_out(person, is_marketing) {
            return Some(reason::OPTED_OUT);
        } else if suppression.is_some() {
            return Some(reason::BOUNCED);
        }
        let lacks_opt_in = channel.document.require_opt_in && !self.has_opted_in(person.address);
        lacks_opt_in.then_some(reason::NO_OPT_IN)
    }

    /// Whether any address may have opted out or complained.
    pub(super) fn has_refusals(&self, channel: &OpenChannel) -> bool {
        let is_out = |state: &State| state.0 == Consent::OptedOut;
        let is_complaint = |one: &Suppression| one.cause == SuppressionCause::Complaint;
        let has_opt_out = self.choices.values().values().any(is_out);
        has_opt_out
            || self.suppressions.values().values().any(is_complaint)
            || (!self.account_opt_outs.is_empty() && channel.client.account().is_some())
    }

    /// Whether an address has opted in, even if it has opted out since.
    pub(crate) fn has_opted_in(&self, address: AddressHash) -> bool {
        self.get(address) == Some(Consent::OptedIn)
            || self.record.read(address, |one| one.has_agreed(None)) == Some(true)
    }

    /// Records a refusal or an agreement. It takes effect at once, and is durable after
    /// [`Self::save`].
    pub(crate) fn set(&self, address: AddressHash, said: &Statement, person: Option<OneId>) {
        let consent = match said.choice() {
            Choice::Refused => Consent::OptedOut,
            _ => Consent::OptedIn,
        };
        let before = self.get(address);
        self.add_unknown_source(address, said.recorded());
        if consent == Consent::OptedOut || before == Some(Consent::OptedOut) {
            self.record
                .change(address, person, said.recorded(), |history| {
                    // A lift returns to the opt-in that came before the refusal.
                    if before == Some(Consent::OptedIn) && !history.has_agreed(None) {
                        history.push(&Statement::new(Choice::Agreed, Source::Unknown, 0, ""));
                    }
                    history.push(said);
                });
        }
        self.choices.update(address, |old| {
            let person = person.or(old.and_then(|old| old.1));
            Some(State(
                consent,
                person.filter(|_| consent == Consent::OptedOut),
            ))
        });
        if let (Some(oneid), Consent::OptedOut) = (person, consent) {
            self.by_person.write().insert((oneid, address));
        }
    }

    /// Lifts the refusals of an address that can be a user's mistake. Returns whether it had any.
    pub(super) fn lift(&self, address: AddressHash, lift: &Statement) -> bool {
        self.add_unknown_source(address, lift.recorded());
        let edit = |history: &mut History| history.lift(lift, None, |_| true);
        let is_lifted = self.record.change(address, None, lift.recorded(), edit);
        let is_free = |history: &History| history.sources().next().is_none();
        if is_lifted && self.record.read(address, is_free) == Some(true) {
            let has_agreed = self.record.read(address, |one| one.has_agreed(None));
            let state = (has_agreed == Some(true)).then_some(State(Consent::OptedIn, None));
            self.choices.update(address, |_| state);
        }
        is_lifted
    }

    /// Returns whether there was anything to record: an opt-in needs an address.
    pub(super) fn set_person(
        &self,
        channel: &OpenChannel,
        person: &Identity,
        said: &Statement,
    ) -> bool {
        let mut addresses = Vec::new();
        if said.choice() == Choice::Refused {
            addresses.extend(person.other_addresses.iter().chain([&person.address]));
        } else {
            let placeholders = person.oneids().map(|oneid| channel.placeholder(oneid));
            addresses.extend(placeholders.filter(|hash| self.get(*hash).is_some()));
            addresses.extend(
                Some(person.address).filter(|own| *own != channel.placeholder(person.oneid)),
            );
        }
        for &address in &addresses {
            self.set(address, said, Some(person.oneid));
        }
        !addresses.is_empty()
    }

    /// Applies the rules on addresses and consent. An opt-out is reported before a missing
    /// address, which would let a campaign fall back to another channel.
    pub(crate) fn admit(
        &self,
        channel: &OpenChannel,
        person: &Person,
        aliases: &[OneId],
        is_marketing: bool,
    ) -> Result<(Identity, Recipient), &'static str> {
        let (identity, recipient) = self.identify(channel, person, aliases);
        match (self.forbids(channel, &identity, is_marketing), recipient) {
            (Some(reason::OPTED_OUT), _) => Err(reason::OPTED_OUT),
            (_, None) => Err(reason::NO_ADDRESS),
            (Some(reason), _) => Err(reason),
            (None, Some(recipient)) => Ok((identity, recipient)),
        }
    }

    pub(crate) async fn save(&self, host: &dyn Host) -> Result<()> {
        // In this order, a crash cannot leave a STOP reply with the source of an earlier opt-out.
        self.record.save(host).await?;
        self.choices.save(host).await
    }

    /// Keeps the opt-outs of erased people without their OneIDs. Returns whether it wrote.
    pub(crate) async fn remove_erased(
        &self,
        host: &dyn Host,
        erased: &dyn ErasedPeople,
    ) -> Result<bool> {
        let is_erased = |choice: &State| choice.1.is_some_and(|oneid| erased.contains(oneid));
        let addresses = {
            let values = self.choices.values();
            Vec::from_iter(
                values
                    .iter()
                    .filter(|one| is_erased(one.1))
                    .map(|one| *one.0),
            )
        };
        let anonymous = |old: State| State(old.0, old.1.filter(|one| !erased.contains(*one)));
        for address in addresses {
            self.choices.update(address, |old| old.map(anonymous));
        }
        self.by_person.write().retain(|one| !erased.contains(one.0));
        self.choices.compact(host).await
    }
}

impl OpenChannel {
    /// All normalized addresses of a person who was read with [`Self::fields`].
    pub(crate) fn all_addresses(&self, person: &Person) -> Vec<String> {
        if self.document.address.is_none() {
            return vec![person.oneid.to_string()];
        }
        let mut all = Vec::from_iter(person.values.first().and_then(|own| self.normalize(own)));
        if let Some(Value::Set(texts)) = person.values.get(1) {
            all.extend(texts.iter().filter_map(|text| self.client.normalize(text)));
        }
        all.sort_unstable();
        all.dedup();
        all
    }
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

impl Engine {
    pub(crate) async fn consent(&self, channel: &str) -> Result<Arc<ConsentBook>> {
        let state = self.channel_state(channel)?;
        let book = state
            .consent
            .get_or_try_init(|| ConsentBook::load(self, channel));
        book.await.cloned()
    }

    /// Loads the consent of all channels, so that an opt-out applies while the store is down, and
    /// saves what a failed request has left in memory.
    #[tagma_macros::boxed]
    pub async fn maintain_consent(&self) -> Result<()> {
        let mut saved = self.save_consent().await;
        for channel in self.list_channels()? {
            saved = saved.and(self.consent(channel.document.name.as_str()).await.map(drop));
        }
        match saved {
            // Suppressions are saved once an upgrade has finished.
            Err(error) if error.kind() == tagma_core::ErrorKind::Incompatible => Ok(()),
            result => result,
        }
    }

    /// Saves the consent and the suppressions that are in memory.
    pub(crate) async fn save_consent(&self) -> Result<()> {
        let (host, states) = (&*self.host, self.channel_states.lock().clone());
        for state in states.into_values() {
            if let Some(book) = state.consent.get() {
                book.save(host).await?;
                book.suppressions.save(host).await?;
                book.account_opt_outs.log.save(host).await?;
            }
        }
        Ok(())
    }

    /// The consent of an address.
    #[tagma_macros::boxed]
    pub async fn address_consent(&self, channel: &str, address: &str) -> Result<Option<Consent>> {
        let channel = self.open_channel(channel)?;
        let address = channel.client.normalize(address);
        let address = address.ok_or_else(|| {
            Error::invalid(message!(
                "unusable_address",
                "the channel cannot use this address"
            ))
        })?;
        let book = self.consent(channel.name()).await?;
        Ok(book.of_address(&channel, &address))
    }

    /// The consent that applies to a person.
    #[tagma_macros::boxed]
    pub async fn person_consent(
        &self,
        author: &str,
        channel: &str,
        oneid: OneId,
    ) -> Result<Option<Consent>> {
        let channel = self.open_channel(channel)?;
        let book = self.consent(channel.name()).await?;
        Ok(
            match self.identities(author, &channel, &[oneid]).await?.pop() {
                Some(person) if book.is_opted_out(&person, true) => Some(Consent::OptedOut),
                Some(person) => book.get(person.address),
                None => None,
            },
        )
    }

    /// All OneIDs of those of up to [`READ_PEOPLE_MAX`] `people` who have opted out of a channel.
    pub(crate) async fn opted_out(
        &self,
        channel: &OpenChannel,
        people: &[OneId],
        is_marketing: bool,
    ) -> Result<Vec<OneId>> {
        let book = self.consent(channel.name()).await?;
        let identities = self.identities("", channel, people).await?;
        let opted_out = identities
            .iter()
            .filter(|one| book.is_opted_out(one, is_marketing));
        Ok(opted_out.flat_map(Identity::oneids).collect())
    }

    pub(super) async fn identities(
        &self,
        author: &str,
        channel: &OpenChannel,
        people: &[OneId],
    ) -> Result<Vec<Identity>> {
        if people.is_empty() {
            return Ok(Vec::new());
        }
        let people = self.host.read(author, people, &channel.fields()).await?;
        let people = Vec::from_iter(people.into_iter().flatten());
        let aliases = self.aliases_of(&people).await?;
        let book = self.consent(channel.name()).await?;
        let people = people.iter().zip(&aliases);
        let found = people.map(|(person, aliases)| book.identify(channel, person, aliases).0);
        let found = Vec::from_iter(found);
        // An address can refuse before its person is loaded, or without being an identifier.
        let now = self.host.now();
        for person in &found {
            for key in person.other_addresses.iter().chain([&person.address]) {
                book.record.assign_if_unowned(*key, person.oneid, now);
            }
        }
        Ok(found)
    }
}
