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
        let people = people.iter().zip(&aliases);
        let subjects = people.map(|(one, aliases)| channel.identify(one, aliases).0.subject);
        rules.refusing(&*self.host, subjects.collect()).await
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
        let found = rules.refusing(&*self.host, subjects.clone()).await?;
        subjects.retain(|one| found.contains_key(&one.oneids[0]));
        Ok(subjects.into_iter().flat_map(|one| one.oneids).collect())
    }

    /// Those of `people` whom a list for an unknown medium must omit.
    #[tagma_macros::boxed]
    pub async fn refusing_anywhere(
        &self,
        people: &[OneId],
        is_marketing: bool,
    ) -> Result<Vec<OneId>> {
        if is_marketing {
            self.check_consent_columns(Medium::All).await?;
        }
        let rules = self.consent_rules(Contact::anywhere(is_marketing)).await?;
        let mut found = Vec::new();
        for chunk in people.chunks(READ_PEOPLE_MAX).filter(|_| !rules.is_empty()) {
            let subjects = self.subjects(&rules, chunk).await?;
            found.extend(rules.refusing(&*self.host, subjects).await?.into_keys());
        }
        found.sort_unstable();
        Ok(found)
    }

    /// Those of `people` whom staff must not be told to call, each with the reason.
    #[tagma_macros::boxed]
    pub async fn refusing_calls(
        &self,
        people: &[OneId],
        is_marketing: bool,
    ) -> Result<HashMap<OneId, &'static str>> {
        if is_marketing {
            self.check_consent_columns(Medium::Call).await?;
        }
        let people = Vec::from_iter(people.iter().map(|one| (*one, &[][..])));
        self.refusing_calls_at(&people, is_marketing).await
    }

    /// Those of `people` who must not be called at the given numbers, or those of the channels.
    pub(crate) async fn refusing_calls_at(
        &self,
        people: &[(OneId, &[String])],
        is_marketing: bool,
    ) -> Result<HashMap<OneId, &'static str>> {
        let contact = Contact::by(Medium::Call, Reach::Known, is_marketing);
        let rules = self.consent_rules(contact).await?;
        let mut found = HashMap::new();
        for chunk in people.chunks(READ_PEOPLE_MAX).filter(|_| !rules.is_empty()) {
            let oneids = Vec::from_iter(chunk.iter().map(|one| one.0));
            let subjects = self.subjects(&rules, &oneids).await?;
            let regions = self.host.address_rules();
            let subjects = subjects
                .into_iter()
                .zip(chunk)
                .map(|(subject, (_, phones))| {
                    let address =
                        |one: &String| Address::new(one.clone(), regions.as_deref(), true);
                    let subject = subject.by_medium(Medium::Call);
                    subject.with_addresses(phones.iter().map(address))
                });
            let subjects = Vec::from_iter(subjects);
            found.extend(rules.refusing(&*self.host, subjects).await?);
        }
        Ok(found)
    }
}
