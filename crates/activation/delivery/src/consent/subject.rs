//! A person or an address, with everything by which the record can know them.

use tagma_core::OneId;

use super::{ConsentRules, Medium, Reach, Statement};
use crate::{
    AddressRules, Engine, READ_PEOPLE_MAX, Result,
    channel::{OpenChannel, canonical},
    storage::AddressHash,
};

/// A longer text is no address of any channel.
pub const ADDRESS_BYTES_MAX: usize = 320;

#[derive(Debug, Clone, Default)]
pub(crate) struct Subject {
    /// The person's OneID, and then their other ones. Empty for an address alone.
    pub(crate) oneids: Vec<OneId>,
    /// The current ones come first.
    pub(crate) addresses: Vec<Address>,
    /// For a call, the channels that reach the person by a phone number.
    pub(super) phone_channels: Vec<String>,
    /// The hashes of the person's identifiers, once they are read.
    pub(super) accounts: Vec<AddressHash>,
    /// The person's newest value in each bound column, once they are read. The record has no
    /// agreements of people who have never refused.
    pub(super) values: Vec<Statement>,
}

/// A normalized address.
#[derive(Debug, Clone, Default)]
pub(crate) struct Address {
    pub(crate) text: String,
    /// What a channel hashes, if that is not `text`.
    canonical: Option<String>,
    /// The form of a national phone number by the cluster's identifier types. A channel's hash
    /// knows no regions, and stored hashes keep it from changing.
    international: Option<String>,
    /// Whether messages go to it.
    pub(crate) is_current: bool,
}

impl Address {
    /// `rules` are given if it can be a phone number.
    pub(crate) fn new(text: String, rules: Option<&dyn AddressRules>, is_current: bool) -> Self {
        let canonical = canonical(&text);
        let is_national = canonical.is_none() && !text.contains(char::is_alphabetic);
        let rules = rules.filter(|_| is_national);
        Self {
            international: rules.and_then(|rules| rules.phone(&text)),
            canonical,
            text,
            is_current,
        }
    }

    /// The address on a channel that sends to OneIDs.
    pub(crate) fn exact(text: String, is_current: bool) -> Self {
        Self {
            text,
            is_current,
            ..Self::default()
        }
    }

    /// The spelling under which new statements are stored.
    pub(super) fn spelling(&self) -> &str {
        let spelling = self.international.as_ref().or(self.canonical.as_ref());
        spelling.unwrap_or(&self.text)
    }

    /// The spellings under which statements can be stored.
    pub(super) fn spellings(&self) -> impl Iterator<Item = &str> {
        let national = self.international.as_ref().map(|_| self.text.as_str());
        std::iter::once(self.spelling()).chain(national)
    }
}

impl Subject {
    pub(crate) fn new(oneid: OneId, aliases: &[OneId]) -> Self {
        Self {
            oneids: [&[oneid], aliases].concat(),
            ..Self::default()
        }
    }

    pub(crate) fn with_addresses(mut self, addresses: impl IntoIterator<Item = Address>) -> Self {
        self.add_addresses(addresses);
        self
    }

    pub(super) fn add_addresses(&mut self, addresses: impl IntoIterator<Item = Address>) {
        for new in addresses {
            let mut own = self.addresses.iter_mut();
            match own.find(|one| one.text == new.text) {
                Some(known) => known.is_current |= new.is_current,
                None => self.addresses.push(new),
            }
        }
        self.addresses.sort_by_key(|one| !one.is_current);
    }

    pub(crate) fn current_address(&self) -> Option<&Address> {
        self.addresses.first().filter(|one| one.is_current)
    }

    /// Keeps the addresses that a medium can use.
    pub(super) fn by_medium(mut self, medium: Medium) -> Self {
        let is_oneid = |text: &str| self.oneids.iter().any(|one| one.to_string() == text);
        self.addresses.retain(|one| match medium {
            Medium::Email => one.text.contains('@'),
            Medium::Sms | Medium::Call => {
                !one.text.contains(char::is_alphabetic) && !is_oneid(&one.text)
            }
            Medium::All | Medium::Wechat | Medium::Push => false,
        });
        self
    }
}

impl Engine {
    /// Those of `people` who exist and whom `author` may see, with their addresses on a channel.
    pub(crate) async fn subjects_on(
        &self,
        author: &str,
        channel: &OpenChannel,
        people: &[OneId],
    ) -> Result<Vec<Subject>> {
        let mut subjects = Vec::new();
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            let people = self.host.read(author, chunk, &channel.fields()).await?;
            let people = Vec::from_iter(people.into_iter().flatten());
            let aliases = self.aliases_of(&people).await?;
            let found = people.iter().zip(&aliases);
            subjects.extend(found.map(|(one, aliases)| channel.subject_of(one, aliases)));
        }
        Ok(subjects)
    }

    /// Each of up to [`READ_PEOPLE_MAX`] people, with their addresses on all channels. For a
    /// call, those are only their phone numbers.
    pub(crate) async fn subjects(
        &self,
        rules: &ConsentRules,
        people: &[OneId],
    ) -> Result<Vec<Subject>> {
        let aliases = self.host.aliases(people).await?;
        let subjects = people.iter().zip(&aliases);
        let mut subjects = Vec::from_iter(subjects.map(|(one, others)| Subject::new(*one, others)));
        if people.is_empty() || rules.record.channels().is_empty() {
            return Ok(subjects);
        }
        let is_call = rules.contact.medium == Medium::Call && rules.contact.reach == Reach::Known;
        let documents = Vec::from_iter(self.list_channels()?.into_iter().map(|one| one.document));
        let mut sources = Vec::new();
        for document in &documents {
            let source = (&document.address, &document.kind);
            if sources.contains(&source) {
                continue;
            }
            let read = async {
                let channel = self.open_channel(document.name.as_str())?;
                let found = self.host.read("", people, &channel.fields()).await?;
                Ok((channel, found))
            };
            let read: Result<_> = read.await;
            let (channel, found) = match read {
                // A channel whose address column is gone, for example, reaches no person.
                Err(error) if error.is_permanent() => continue,
                read => read?,
            };
            let alike = documents
                .iter()
                .filter(|one| (&one.address, &one.kind) == source);
            let names = Vec::from_iter(alike.map(|one| one.name.to_string()));
            for (subject, person) in subjects.iter_mut().zip(found) {
                let Some(person) = person else { continue };
                let mut own = channel.subject_of(&person, &subject.oneids);
                if is_call {
                    own = own.by_medium(Medium::Call);
                }
                if is_call && own.current_address().is_some() {
                    subject.phone_channels.extend_from_slice(&names);
                }
                subject.add_addresses(own.addresses);
            }
            sources.push(source);
        }
        Ok(subjects)
    }

    /// The people whom `oneids` mean now, if they exist and `author` may see them.
    pub(super) async fn existing_people(
        &self,
        author: &str,
        oneids: &[OneId],
    ) -> Result<Vec<OneId>> {
        let people = self.visible_people(author, oneids).await?;
        Ok(people.into_iter().flatten().collect())
    }
}
