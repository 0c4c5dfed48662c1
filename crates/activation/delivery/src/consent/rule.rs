//! The rule of consent: which of a person's refusals forbid a contact. [`Standing::decide`] is
//! the one function that sends, syncs, tasks and exports obey.
//!
//! A refusal holds until an agreement of the same person, for the same medium and topic, is known
//! to be later. `order` says when that is.

use tagma_core::known_bug;

use super::{Choice, ConsentColumn, Medium, Statement};
use crate::{delivery::LatestRestore, reason, storage::AddressHash};

/// A kind of contact that consent is asked about.
#[derive(Debug, Clone)]
pub(crate) struct Contact {
    /// `All`: it is unknown.
    pub(crate) medium: Medium,
    /// The medium by which columns are selected. A sync without a purpose obeys them all.
    pub(crate) column_medium: Medium,
    /// Empty: it can be about any.
    pub(crate) topic: String,
    /// The channel's name, or empty.
    pub(crate) channel: String,
    pub(crate) is_marketing: bool,
    pub(crate) reach: Reach,
}

/// How a contact reaches its recipient.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// By its medium, or else at the person's known addresses.
    Known,
    /// In any way that its medium allows, as an exported list can.
    Unknown,
    /// It goes to staff, so only the opt-outs of its own channel apply.
    Staff,
}

/// A statement as it relates to one person.
#[derive(Debug, Clone)]
pub(super) struct Said {
    pub(super) key: AddressHash,
    /// For a row, as the current binding judges it.
    pub(super) statement: Statement,
    /// As [`ConsentColumn::latest_row`].
    pub(super) latest_row: bool,
    /// Whether it is assigned to the person.
    pub(super) is_own: bool,
    /// Which of the person's addresses it is about.
    pub(super) address: Option<usize>,
    /// Whether messages go to that address.
    pub(super) is_current: bool,
    /// For a call, whether it is an opt-out on a channel that reaches the person by phone.
    pub(super) stops_calls: bool,
}

impl Said {
    /// Whether it is a refusal that concerns the person. What another person is known to have said
    /// does not concern the former user of their address.
    pub(super) fn refuses(&self) -> bool {
        let one = &self.statement;
        let is_foreign = !self.is_own && one.person.is_some() && !one.is_inferred;
        one.choice == Choice::Refused
            && !one.is_lifted
            && (one.is_row() || self.is_current || !is_foreign)
    }

    pub(super) fn agrees(&self) -> bool {
        self.statement.choice == Choice::Agreed && !self.statement.is_undone
    }

    pub(super) fn has_address_of(&self, other: &Self) -> bool {
        self.key == other.key || (self.address.is_some() && self.address == other.address)
    }

    /// Whether it is the person's own word, or that of the address at which they are reached.
    fn is_attributed(&self) -> bool {
        self.is_own || (self.is_current && self.statement.person.is_none())
    }

    /// Whether the author of this agreement can take back a refusal.
    pub(super) fn speaks_for(&self, refusal: &Self) -> bool {
        let author = self.statement.person;
        let refuser = refusal.statement.person;
        if refusal.statement.is_row() {
            return self.is_attributed() || self.key == refusal.key;
        }
        if !self.has_address_of(refusal) {
            // An opt-in of another address does not open the one that has refused. Nor is it a
            // person's word if they were only found to have that address later, as after a merge.
            let is_for_other_address = !refusal.is_current && !self.statement.is_inferred;
            return self.is_own && (self.statement.is_row() || is_for_other_address);
        }
        self.is_own
            || (author.is_none() && refuser.is_none())
            || (self.is_current && !refusal.is_own && (author.is_none() || author == refuser))
    }

    /// Whether this agreement is about all that a refusal is, or else about a contact.
    pub(super) fn has_scope_of(&self, refusal: &Self, contact: Option<&Contact>) -> bool {
        let own = &self.statement;
        let other = &refusal.statement;
        let is_contact_medium =
            |contact: &Contact| own.medium == Some(contact.medium) || contact.is_on_channel_of(own);
        let has_medium = own.medium == Some(Medium::All)
            || (own.medium == other.medium && own.medium.is_some())
            || (own.place == other.place && (own.is_row() || other.medium.is_none()))
            || ((own.medium == other.medium || other.place.is_empty())
                && self.has_address_of(refusal))
            || contact.is_some_and(is_contact_medium);
        let has_topic = own.topic.is_empty()
            || own.topic == other.topic
            || contact.is_some_and(|contact| *own.topic == *contact.topic);
        has_medium && has_topic
    }
}

impl Contact {
    pub(super) fn is_on_channel_of(&self, statement: &Statement) -> bool {
        !self.channel.is_empty() && *statement.place == *self.channel
    }

    fn has_topic(&self, topic: &str) -> bool {
        topic.is_empty() || self.topic.is_empty() || topic == self.topic
    }

    /// Whether a column's values say anything about it.
    pub(super) fn obeys(&self, column: &ConsentColumn) -> bool {
        self.obeys_columns()
            && column.medium.covers(self.column_medium)
            && self.has_topic(&column.topic)
    }

    pub(crate) fn obeys_columns(&self) -> bool {
        self.is_marketing && self.reach != Reach::Staff
    }

    /// Whether a statement is about it.
    pub(super) fn is_subject_of(&self, said: &Said) -> bool {
        let one = &said.statement;
        let has_medium = match (one.medium, self.reach) {
            _ if self.is_on_channel_of(one) => true,
            (_, Reach::Staff) => false,
            _ if !one.is_row() && known_bug("bug.opt_outs_stay_on_their_channel") => false,
            (medium, Reach::Unknown) if medium.is_none() || self.medium == Medium::All => true,
            (Some(medium), _) if one.is_row() => medium.covers(self.column_medium),
            (Some(Medium::All), _) => true,
            (Some(Medium::Sms), _) if self.medium == Medium::Call => true,
            (Some(medium), _) if self.medium != Medium::All => medium == self.medium,
            _ => said.address.is_some() || said.stops_calls,
        };
        has_medium && self.has_topic(&one.topic)
    }
}

/// Everything that the record has about one person or address, by key and in the order of arrival.
#[derive(Debug, Clone, Default)]
pub(super) struct Standing {
    pub(super) all: Vec<Said>,
    /// False for an address alone.
    pub(super) has_person: bool,
    /// Whether an agreement counts only in its own column or channel, as it does in 0.5.0.
    pub(super) is_separate: bool,
    pub(super) restore: Option<LatestRestore>,
}

impl Standing {
    /// The reason for which consent forbids a contact, if it does. `columns` are the bound ones.
    pub(super) fn decide(
        &self,
        contact: &Contact,
        columns: &[ConsentColumn],
    ) -> Option<&'static str> {
        let lacks_agreement = |column: &ConsentColumn| {
            let is_required = !column.blank_agrees && !column.is_ignored && contact.obeys(column);
            is_required && !self.has_agreed(contact, column)
        };
        let refusals = Vec::from_iter(self.refusals(contact));
        if columns.iter().any(lacks_agreement) || refusals.iter().any(|one| one.is_row()) {
            return Some(reason::NO_CONSENT);
        }
        (!refusals.is_empty()).then_some(reason::OPTED_OUT)
    }

    /// The refusals that forbid a contact.
    pub(super) fn refusals<'a>(
        &'a self,
        contact: &'a Contact,
    ) -> impl Iterator<Item = &'a Statement> {
        let forbids = move |one: &&Said| {
            (contact.is_marketing || one.statement.blocks_service())
                && contact.is_subject_of(one)
                && self.holds(one, Some(contact))
        };
        self.all.iter().filter(forbids).map(|one| &one.statement)
    }

    /// Whether a statement is a refusal that no agreement has ended: for a contact, or else for
    /// all that it is about.
    pub(super) fn holds(&self, refusal: &Said, contact: Option<&Contact>) -> bool {
        let ends = |one: &Said| {
            one.agrees()
                && one.speaks_for(refusal)
                && one.has_scope_of(refusal, contact)
                && self.is_later(one, refusal, contact)
        };
        refusal.refuses() && !self.all.iter().any(ends)
    }

    /// Whether the person has an opt-out at the address of a statement.
    pub(super) fn has_own_opt_out_at(&self, said: &Said) -> bool {
        let mut own = self.all.iter().filter(|one| one.is_own);
        own.any(|one| one.statement.is_opt_out() && one.has_address_of(said))
    }

    /// Whether the person has ever agreed to what a column asks about.
    fn has_agreed(&self, contact: &Contact, column: &ConsentColumn) -> bool {
        let answers = |said: &&Said| {
            let one = &said.statement;
            let is_about = contact.is_subject_of(said)
                && one.medium.is_none_or(|own| own.covers(column.medium))
                && (one.topic.is_empty() || column.topic.is_empty() || *one.topic == column.topic);
            is_about && (!self.is_separate || *one.place == column.scope())
        };
        let mut agreements = self.all.iter().filter(answers);
        agreements.any(|one| one.agrees() && one.is_attributed())
    }

    /// Whether the address of a contact has opted in, even if it has opted out since.
    pub(super) fn has_opted_in(&self, contact: &Contact) -> bool {
        self.all.iter().any(|one| {
            let is_counted = !self.is_separate || contact.is_on_channel_of(&one.statement);
            one.agrees() && one.is_current && contact.is_subject_of(one) && is_counted
        })
    }
}
