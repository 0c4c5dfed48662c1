//! Whom sends, syncs, calls and exports must omit: their questions to the rule.

use std::collections::{BTreeSet, HashMap};

use tagma_core::OneId;

use super::{Address, ConsentRules, Contact, Medium, Reach, Statement, Subject};
use crate::{Engine, Person, READ_PEOPLE_MAX, Result, channel::OpenChannel};

impl Contact {
    pub(super) fn by(medium: Medium, reach: Reach, is_marketing: bool) -> Self {
        Self {
            medium,
            column_medium: medium,
            topic: String::new(),
            channel: String::new(),
            is_marketing,
            reach,
        }
    }

    pub(crate) fn anywhere(is_marketing: bool) -> Self {
        Self::by(Medium::All, Reach::Unknown, is_marketing)
    }

    pub(crate) fn call(is_marketing: bool) -> Self {
        Self::by(Medium::Call, Reach::Known, is_marketing)
    }

    /// A message on a channel.
    pub(crate) fn on(channel: &OpenChannel, is_marketing: bool, topic: &str) -> Self {
        let medium = channel.document.medium();
        let reach = if channel.kind.addresses_staff() {
            Reach::Staff
        } else if is_marketing && medium == Medium::All && channel.document.address.is_none() {
            Reach::Unknown
        } else {
            Reach::Known
        };
        Self {
            topic: topic.to_owned(),
            channel: channel.name().to_owned(),
            ..Self::by(medium, reach, is_marketing)
        }
    }
}

impl ConsentRules {
    /// Whether an opt-out that was recorded at or after a time forbids the contact. It reads only
    /// the record, so it can be the last check before a message leaves.
    pub(crate) fn has_opted_out(&self, subject: &Subject, since: i64) -> bool {
        let is_new = |one: &Statement| one.is_opt_out() && one.recorded >= since;
        self.record.log.values().latest >= since
            && self.standing(subject).refusals(&self.contact).any(is_new)
    }

    /// Whether a subject's current address has opted in, even if it has opted out since.
    pub(crate) fn has_opted_in(&self, subject: &Subject) -> bool {
        self.standing(subject).has_opted_in(&self.contact)
    }
}

impl Engine {
    /// Those of `people` whom consent keeps from a contact on a channel, each with the reason. They
    /// must have been read with the channel's fields.
    pub(crate) async fn refusing_on(
        &self,
        channel: &OpenChannel,
        contact: Contact,
        people: &[&Person],
    ) -> Result<HashMap<OneId, &'static str>> {
        let rules = self.consent_rules(contact).await?;
        if rules.is_empty() {
            return Ok(HashMap::new());
        }
        let oneids = Vec::from_iter(people.iter().map(|person| person.oneid));
        let aliases = self.host.aliases(&oneids).await?;
        let needs_addresses = !rules.record.channels().is_empty();
        let subjects = people.iter().zip(&aliases).map(|(one, aliases)| {
            if needs_addresses {
                channel.subject_of(one, aliases)
            } else {
                Subject::new(one.oneid, aliases)
            }
        });
        let subjects = Vec::from_iter(subjects);
        rules.refusing(subjects).await
    }

    /// As [`Self::refusing_on`], for up to [`READ_PEOPLE_MAX`] people who are read now. It has all
    /// OneIDs of each.
    pub(crate) async fn refusing_oneids(
        &self,
        channel: &OpenChannel,
        rules: &ConsentRules,
        people: &[OneId],
    ) -> Result<BTreeSet<OneId>> {
        if rules.is_empty() || people.is_empty() {
            return Ok(BTreeSet::new());
        }
        let mut subjects = self.subjects_on("", channel, people).await?;
        let found = rules.refusing(subjects.clone()).await?;
        subjects.retain(|one| found.contains_key(&one.oneids[0]));
        Ok(subjects.into_iter().flat_map(|one| one.oneids).collect())
    }

    /// Those of `people` whom a list that can be used for each of `media` must omit.
    #[tagma_macros::boxed]
    pub async fn refusing_by(
        &self,
        media: &[Medium],
        people: &[OneId],
        is_marketing: bool,
    ) -> Result<Vec<OneId>> {
        let mut found = BTreeSet::new();
        for medium in media {
            let contact = Contact::by(*medium, Reach::Unknown, is_marketing);
            self.check_contact(&contact).await?;
            found.extend(self.refusing_at(contact, people, &[]).await?.into_keys());
        }
        Ok(Vec::from_iter(found))
    }

    /// Those of `people` whom consent keeps from a contact at their addresses on any channel, or at
    /// their `phones`, which is empty or has the same order.
    pub(crate) async fn refusing_at(
        &self,
        contact: Contact,
        people: &[OneId],
        phones: &[&[String]],
    ) -> Result<HashMap<OneId, &'static str>> {
        let rules = self.consent_rules(contact).await?;
        let regions = self.host.address_rules();
        let address = |one: &String| Address::new(one.clone(), regions.as_deref(), true);
        let mut phones = phones.iter();
        let mut found = HashMap::new();
        for chunk in people.chunks(READ_PEOPLE_MAX).filter(|_| !rules.is_empty()) {
            let mut subjects = self.subjects(&rules, chunk).await?;
            for (subject, own) in subjects.iter_mut().zip(&mut phones) {
                subject.add_addresses(own.iter().map(address));
            }
            found.extend(rules.refusing(subjects).await?);
        }
        Ok(found)
    }
}
