//! Statements and states as the profile, the person's export and the table of consent show them.

use tagma_core::OneId;

use super::{
    Choice, ConsentColumn, ConsentRules, Contact, Medium, Reach, Source, Subject,
    rule::{Said, Standing},
};
use crate::{Consent, Engine, Result, Suppression, channel::OpenChannel, storage::AddressHash};

/// One statement of an account or an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatementView {
    /// An opaque ID of the account or address in its column or channel.
    pub account: u64,
    /// Its place among the statements of that account, from 0.
    pub position: usize,
    /// What it says.
    pub choice: Choice,
    /// Whether it is a refusal that is in effect.
    pub refuses: bool,
    /// Where it comes from.
    pub source: Source,
    /// When it arrived, if that is known.
    pub recorded: Option<i64>,
    /// The time that its row states.
    pub stated: Option<i64>,
    /// What it covers.
    pub medium: Medium,
    /// The topic that it is limited to, or empty.
    pub topic: String,
    /// The channel's name, or empty.
    pub channel: String,
    /// `TABLE.COLUMN`, or empty.
    pub column: String,
    /// The user who recorded it, or empty.
    pub author: String,
    /// The reason of a lift or an override, or empty.
    pub reason: String,
    /// Whether its load was undone.
    pub is_undone: bool,
    /// Whether it is an agreement that ends no refusal, because their order is unknown.
    pub is_unordered: bool,
}

impl StatementView {
    /// What it covers: `marketing`, or `all` messages.
    pub fn purpose(&self) -> &'static str {
        if self.source.blocks_service() && self.topic.is_empty() {
            "all"
        } else {
            "marketing"
        }
    }
}

impl Standing {
    /// The recorded statements, unless none of them has ever refused.
    pub(super) fn shown(&self) -> impl Iterator<Item = &Said> {
        let recorded = self
            .all
            .iter()
            .filter(|one| one.key != AddressHash::default());
        let has_refused = recorded
            .clone()
            .any(|one| one.statement.choice == Choice::Refused);
        // A new binding can turn a recorded refusal into an agreement.
        recorded.filter(move |one| has_refused || one.statement.is_row())
    }

    pub(super) fn view(&self, said: &Said) -> StatementView {
        let one = &said.statement;
        // One identifier has the same key in every column.
        let salt = blake3::hash(one.place.as_bytes());
        let salt = salt.as_bytes().first_chunk().copied().unwrap_or_default();
        let text_if = |is_wanted: bool, text: &str| if is_wanted { text } else { "" }.to_owned();
        // Free text about another person stays out of a person's history.
        let is_own = said.is_own || one.person.is_none() || !self.has_person;
        StatementView {
            account: u64::from(said.key) ^ u64::from_be_bytes(salt),
            position: one.position as usize,
            choice: one.choice,
            refuses: self.holds(said, None),
            source: one.source,
            recorded: one.arrival(),
            stated: one.rank.time(),
            medium: one.medium.unwrap_or(Medium::All),
            topic: one.topic.to_string(),
            channel: text_if(!one.is_in_column(), &one.place),
            column: text_if(one.is_in_column(), &one.place),
            author: one.author.to_string(),
            reason: text_if(is_own, &one.reason),
            is_undone: one.is_undone,
            is_unordered: self.is_unordered(said),
        }
    }

    /// The selected statements, oldest first.
    fn history(&self, is_selected: impl Fn(&Said) -> bool) -> Vec<StatementView> {
        let selected = self.shown().filter(|one| is_selected(one));
        let mut all = Vec::from_iter(selected.map(|one| self.view(one)));
        all.sort_by_key(|one| one.recorded);
        // One opt-out is stored under each address of the person.
        all.dedup_by(|one, other| {
            let kind = |it: &StatementView| (it.recorded, it.choice, it.source, it.refuses);
            one.column.is_empty() && other.column.is_empty() && kind(one) == kind(other)
        });
        all
    }
}

/// What a person or an address has said about a channel, apart from the columns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChannelConsent {
    /// The state for marketing without a topic. `None`: nothing is recorded.
    pub status: Option<Consent>,
    /// Oldest first. Empty if there has never been a refusal.
    pub history: Vec<StatementView>,
    /// The bounce or complaint that keeps messages from it.
    pub suppression: Option<Suppression>,
}

impl Engine {
    async fn channel_consent(
        &self,
        channel: &OpenChannel,
        mut subject: Subject,
    ) -> Result<ChannelConsent> {
        let rules = self.marketing_rules(channel).await?;
        if !subject.oneids.is_empty() {
            rules.assign(std::slice::from_mut(&mut subject)).await?;
        }
        let standing = rules.standing(&subject);
        let contact = &rules.contact;
        let status = if standing.refusals(contact).any(|one| !one.is_row()) {
            Some(Consent::OptedOut)
        } else {
            standing.has_opted_in(contact).then_some(Consent::OptedIn)
        };
        let suppressions = self.suppressions(channel.name()).await?;
        let is_about = |one: &Said| !one.statement.is_in_column() && contact.is_subject_of(one);
        Ok(ChannelConsent {
            status,
            history: standing.history(is_about),
            suppression: suppressions.of_subject(channel, &subject),
        })
    }

    /// The rules for a channel's marketing.
    pub(super) async fn marketing_rules(&self, channel: &OpenChannel) -> Result<ConsentRules> {
        self.consent_rules(Contact::on(channel, true, "")).await
    }

    /// The consent of an address.
    #[tagma_macros::boxed]
    pub async fn address_consent(&self, channel: &str, address: &str) -> Result<ChannelConsent> {
        let channel = self.open_channel(channel)?;
        let subject = channel.subject_at(&channel.usable_address(address)?);
        self.channel_consent(&channel, subject).await
    }

    /// The consent that applies to a person.
    #[tagma_macros::boxed]
    pub async fn person_consent(
        &self,
        author: &str,
        channel: &str,
        oneid: OneId,
    ) -> Result<ChannelConsent> {
        let channel = self.open_channel(channel)?;
        let subject = self.subjects_on(author, &channel, &[oneid]).await?.pop();
        self.channel_consent(&channel, subject.unwrap_or_default())
            .await
    }

    /// Everything that the record has about a person, oldest first.
    #[tagma_macros::boxed]
    pub async fn consent_history(&self, person: OneId) -> Result<Vec<StatementView>> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let mut subjects = self.subjects(&rules, &[person]).await?;
        // This records the person's newest rows. A deleted column still has its history.
        let _standings = rules.standings(&mut subjects).await.ok();
        let standing = rules.assign(&mut subjects).await?.pop();
        let concerns = |one: &Said| one.is_own || one.is_current || one.refuses();
        Ok(standing.unwrap_or_default().history(concerns))
    }

    /// For each medium with a column or a statement, whether the person gets marketing on topics
    /// that they have not left. `Medium::All` if all are equal; `None` if a column cannot be read.
    #[tagma_macros::boxed]
    pub async fn marketing_consent(&self, person: OneId) -> Result<Vec<(Medium, Option<bool>)>> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let mut subjects = self.subjects(&rules, &[person]).await?;
        if rules.standings(&mut subjects).await.is_err() {
            return Ok(vec![(Medium::All, None)]);
        }
        let subject: Subject = subjects.pop().unwrap_or_default();
        let mut columns = rules.columns.clone();
        columns.retain(|column| column.topic.is_empty());
        let mut found = Vec::new();
        for medium in Medium::ALL.into_iter().filter(|one| *one != Medium::All) {
            let contact = Contact::by(medium, Reach::Known, true);
            let mut standing = rules.standing(&subject.clone().by_medium(medium));
            standing
                .all
                .retain(|one| one.agrees() || one.statement.topic.is_empty());
            let agrees = standing.decide(&contact, &columns).is_none();
            let is_bound = |column: &ConsentColumn| !column.is_ignored && contact.obeys(column);
            let is_stated = |one: &Said| one.agrees() && contact.is_subject_of(one);
            if !agrees || columns.iter().any(is_bound) || standing.all.iter().any(is_stated) {
                found.push((medium, Some(agrees)));
            }
        }
        if found.len() == Medium::ALL.len() - 1 && found.iter().all(|one| one.1 == found[0].1) {
            return Ok(vec![(Medium::All, found[0].1)]);
        }
        Ok(found)
    }

    /// For each bound column with any, the number of accounts that have an agreement which may be
    /// later than a refusal that still holds.
    #[tagma_macros::boxed]
    pub async fn unordered_agreements(&self) -> Result<Vec<(ConsentColumn, usize)>> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let keys = std::mem::take(&mut rules.record.changes.lock().unordered);
        let mut counts = vec![0; rules.columns.len()];
        let mut remaining = Vec::new();
        for key in keys {
            let standing = rules.standing_of_account(key);
            for (column, count) in rules.columns.iter().zip(&mut counts) {
                let scope = column.scope();
                let mut own = standing.all.iter();
                let last = own.rfind(|one| one.key == key && *one.statement.place == scope);
                if !column.is_ignored && last.is_some_and(|last| standing.is_unordered(last)) {
                    *count += 1;
                    remaining.push(key);
                }
            }
        }
        rules.record.changes.lock().unordered.extend(remaining);
        let found = rules.columns.iter().cloned().zip(counts);
        Ok(found.filter(|one| one.1 > 0).collect())
    }
}
